// Mutants of the engines that run networks.

/**
 * Each entry is a name, a file in src/testbed/engines, the source text to find, and its replacement.
 *
 * @type {import('./mutants.mjs').MutantEntry[]}
 */
export const ENGINES = [
  ['text-that-only-lost-nodes-hold-is-waited-for', 'convergence.ts', '!isRunning(engine, messages.replica) ||', ''],
  [
    'paused-node-is-not-waited-for',
    'convergence.ts',
    "return state === 'up' || state === 'paused';",
    "return state === 'up';",
  ],
  [
    'text-is-answered-before-it-is-saved',
    'emulated/emulated-engine.ts',
    '    if (this.logDisks !== undefined) await wait(() => this.control(index)?.storage?.saved());\n',
    '',
  ],
  [
    'what-a-disk-has-kept-counts-as-missing',
    'emulated/emulated-engine.ts',
    'if (this.logDisks?.of(index) !== undefined) this.reportAccepted(index);',
    '',
  ],
  [
    'resumed-node-has-lost-what-waited-for-it',
    'emulated/emulated-engine.ts',
    'for (const datagram of datagrams) this.arrive(datagram);',
    'datagrams.length;',
  ],
  [
    'datagram-outlives-the-cut-of-its-link',
    'emulated/simulator.ts',
    'else if (event.cuts === this.links.cutsOf(event.from, event.to)) this.arrive(event);',
    'else this.arrive(event);',
  ],
  [
    'planned-action-comes-before-an-answer-of-the-same-ms',
    'emulated/virtual-time.ts',
    "if (mustWait()) return 'deferred';",
    '',
  ],
  [
    'copy-arrives-with-its-original',
    'sockets/proxy/link-emulator.ts',
    'this.forward(from, to, bytes, link, now, behavior.transitTime(from, to, bytes.length, now));',
    'this.forward(from, to, bytes, link, now, delay);',
  ],
  [
    'stranger-sends-over-a-link',
    'sockets/proxy/proxy-ports.ts',
    'if (port === this.target?.port && host === this.target.host)',
    'if (true)',
  ],
  [
    'socket-of-a-cut-link-stays-open',
    'sockets/proxy/proxy-ports.ts',
    'if (this.senderOf === undefined) this.close();',
    '',
  ],
  [
    'node-that-is-called-by-its-address-has-several',
    'sockets/proxy/udp-proxy.ts',
    'if (senderOf !== undefined) this.sockets.set(node, socket);',
    '',
  ],
  ['data-directories-outlive-their-network', 'sockets/socket-engine.ts', 'await this.directories.remove();', ''],
  [
    'two-runs-take-half-of-the-nodes-each',
    'attached/attached-engine.ts',
    'if (gossip !== this.first) await this.firstAcquired;',
    '',
  ],
  [
    'wrong-address-in-the-list-of-nodes-is-waited-for',
    'attached/attached-engine.ts',
    "if (reportedName !== '')\n",
    "if (isLastTry && reportedName !== '')\n",
  ],
  [
    'fault-begins-anew-whenever-the-network-changes',
    'attached/node/outbound-links.ts',
    'if (wanted.get(id)?.text === text) continue;',
    '',
  ],
  [
    'node-of-a-run-keeps-a-neighbor-without-a-link',
    'attached/node/attachable-node.ts',
    'for (const peer of this.peers) if (!neighbors.includes(peer)) node.command((core) => core.removePeer(peer));',
    '',
  ],
  [
    'node-in-a-process-has-no-log-on-disk',
    'processes/process-engine.ts',
    "...(data === undefined ? [] : [`-data=${data}`, '-forget-peers']),",
    '',
  ],
  [
    'node-that-held-all-is-not-looked-at-again',
    'convergence.ts',
    'index + 1 < all ? index + 1 : 0',
    'Math.min(index + 1, all - 1)',
  ],
  [
    'event-a-round-ahead-comes-at-once',
    'emulated/timing-wheel.ts',
    'time >= this.start + SLOT_COUNT',
    'time > this.start + SLOT_COUNT',
  ],
  [
    'lost-own-rumor-hides-all-later-ones',
    'inference/inferred-state.ts',
    'if (isOwn && this.isOverdue(now)) this.nextToReport',
    'if (isOwn && now < 0) this.nextToReport',
  ],
  [
    'text-that-a-program-refuses-is-published',
    'emulated/stdio-manager.ts',
    'if (rejection !== undefined)\n      throw new',
    'if (rejection === null)\n      throw new',
  ],
];
