// Mutants of the engines that run networks.

/**
 * Each entry is a name, a file in src/testbed/engines, the source text to find, and its replacement.
 *
 * @type {import('./mutants.mjs').MutantEntry[]}
 */
export const ENGINES = [
  ['convergence-waits-for-message-on-crashed-nodes', 'convergence.ts', '!isRunning(engine, messages.replica) ||', ''],
  [
    'convergence-ignores-paused-node',
    'convergence.ts',
    "return state === 'up' || state === 'paused';",
    "return state === 'up';",
  ],
  [
    'publish-returns-before-sync',
    'emulated/emulated-engine.ts',
    '    if (this.logDisks !== undefined) await wait(() => this.control(index)?.storage?.saved());\n',
    '',
  ],
  [
    'restored-rumors-count-as-missing',
    'emulated/emulated-engine.ts',
    'if (this.logDisks?.of(index) !== undefined) this.reportAccepted(index);',
    '',
  ],
  [
    'resumed-node-drops-queued-datagrams',
    'emulated/emulated-engine.ts',
    'for (const datagram of deferred?.datagrams ?? []) this.arrive(datagram);',
    'deferred?.datagrams.length;',
  ],
  [
    'in-flight-datagram-survives-link-failure',
    'emulated/simulator.ts',
    'else if (event.cuts === this.links.cutsOf(event.from, event.to)) this.arrive(event);',
    'else this.arrive(event);',
  ],
  [
    'scheduled-action-overtakes-same-time-response',
    'emulated/virtual-time.ts',
    "if (mustWait()) return 'deferred';",
    '',
  ],
  [
    'duplicate-shares-delay-of-original',
    'sockets/proxy/link-emulator.ts',
    'this.forward(from, to, bytes, link, now, behavior.transitTime(from, to, bytes.length, now));',
    'this.forward(from, to, bytes, link, now, delay);',
  ],
  [
    'proxy-accepts-unknown-sender',
    'sockets/proxy/proxy-ports.ts',
    'if (port === this.target?.port && host === this.target.host)',
    'if (true)',
  ],
  ['removed-link-leaks-socket', 'sockets/proxy/proxy-ports.ts', 'if (this.senderOf === undefined) this.close();', ''],
  [
    'address-named-node-gets-several-addresses',
    'sockets/proxy/udp-proxy.ts',
    'if (senderOf !== undefined) this.sockets.set(node, socket);',
    '',
  ],
  ['data-directories-are-not-removed', 'sockets/socket-engine.ts', 'await this.directories.remove();', ''],
  [
    'concurrent-runs-split-attached-nodes',
    'attached/attached-engine.ts',
    'if (gossip !== this.first) await this.firstAcquired;',
    '',
  ],
  [
    'wrong-node-address-is-retried',
    'attached/attached-engine.ts',
    "if (reportedName !== '')\n",
    "if (isLastTry && reportedName !== '')\n",
  ],
  [
    'network-change-restarts-fault',
    'attached/node/outbound-links.ts',
    'if (wanted.get(id)?.text === text) continue;',
    '',
  ],
  [
    'attached-node-keeps-unlinked-peer',
    'attached/node/attachable-node.ts',
    'for (const peer of this.peers) if (!neighbors.includes(peer)) node.command((core) => core.removePeer(peer));',
    '',
  ],
  [
    'process-node-has-no-data-directory',
    'processes/process-engine.ts',
    "...(data === undefined ? [] : [`-data=${data}`, '-forget-peers']),",
    '',
  ],
  [
    'convergence-check-does-not-wrap-around',
    'convergence.ts',
    'index + 1 < all ? index + 1 : 0',
    'Math.min(index + 1, all - 1)',
  ],
  [
    'lost-own-rumor-hides-later-rumors',
    'inference/inferred-state.ts',
    'if (isOwn && this.isOverdue(now)) this.nextToReport',
    'if (isOwn && now < 0) this.nextToReport',
  ],
  [
    'rejected-message-counts-as-published',
    'emulated/stdio-manager.ts',
    'if (rejection !== undefined)\n      throw new',
    'if (rejection === null)\n      throw new',
  ],
];
