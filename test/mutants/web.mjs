// Mutants of the web UI.

/**
 * Each entry is a name, a file in src/web, the source text to find, and its replacement.
 *
 * @type {import('./mutants.mjs').MutantEntry[]}
 */
export const WEB = [
  [
    'hidden-tab-stays-connected',
    'network/model/network-watcher.ts',
    'isVisible ? undefined : connection.abort(TAB_HIDDEN)',
    'void isVisible',
  ],
  ['reconnect-repeats-events', 'network/model/network-watcher.ts', 'this.resumeToken = response.resumeToken;', ''],
  [
    'replaced-network-is-still-watched',
    'network/model/network-watcher.ts',
    "|| this.state.value.kind === 'replaced'",
    '',
  ],
  [
    'unresponsive-server-counts-as-live',
    'network/model/network-watcher.ts',
    'this.connection.abort(error);',
    'void error;',
  ],
  [
    'restart-without-state-keeps-rumors',
    'network/model/network-model.ts',
    'this.rumors.recordStateLoss(node, at);',
    '',
  ],
  [
    'playback-shows-current-nodes',
    'network/model/network-model.ts',
    'return isLive.value ? this.changes : this.changes.at(displayedTime.value);',
    'return isLive.value ? this.changes : this.changes;',
  ],
  ['missed-events-are-not-counted', 'network/model/network-model.ts', 'this.missed.value += count;', ''],
  [
    'link-key-depends-on-direction',
    'network/model/changes.ts',
    'return a < b ? `${a} ${b}` : `${b} ${a}`;',
    'return `${a} ${b}`;',
  ],
  [
    'old-event-modifies-snapshot',
    'network/model/changes.ts',
    'const isInSnapshot = change.at < this.snapshotTime;',
    'const isInSnapshot = false;',
  ],
  ['pinned-rumor-is-evicted', 'network/model/rumors.ts', 'if (key !== this.pinnedKey) {', "if (key !== '') {"],
  [
    'playback-runs-ahead-of-network',
    'network/model/playback.ts',
    'Math.min(endTime, displayedTime.value + elapsed * this.livePace)',
    'displayedTime.value + elapsed * this.livePace',
  ],
  [
    'link-quality-faults-accumulate',
    'network/commands.ts',
    'if (ids.length > 0) await api.networks.healFaults({ network, ids });',
    '',
  ],
  [
    'command-ignores-node-state',
    'network/commands.ts',
    "nodes.filter((node) => from.includes(model.changes.states[node] ?? 'removed'))",
    'nodes.filter(() => from.length > 0)',
  ],
  [
    'command-result-precedes-model-update',
    'network/commands.ts',
    'waited < MODEL_UPDATE_TIMEOUT_MS && !isApplied()',
    'waited < 0 && !isApplied()',
  ],
  [
    'paused-node-counts-as-relay',
    'network/command-results.ts',
    "state === 'up' && adjacency.set",
    "state !== 'down' && adjacency.set",
  ],
  [
    'replay-link-starts-programs',
    'network/replay.ts',
    'engine: NetworkEngine.EMULATED }',
    'engine: request.engine ?? NetworkEngine.EMULATED }',
  ],
  ['failed-replay-leaks-network', 'network/replay.ts', 'await networks.deleteNetwork({ network: name });', ''],
  ['replay-decompression-is-unbounded', 'network/replay.ts', 'MAX_REPLAY_BYTES)', 'Number.POSITIVE_INFINITY)'],
  ['dragged-node-is-not-pinned', 'network/graph/force-layout.ts', '{ fx: x, fy: y, x, y }', '{ x, y }'],
  [
    'own-reply-creates-self-conversation',
    'node/messages.ts',
    'return origin === this.ownName ? destination : origin;',
    'return origin;',
  ],
  ['stale-read-markers-hide-new-messages', 'node/messages.ts', '&& incarnation === this.incarnation', ''],
  [
    'message-is-shown-twice',
    'node/messages.ts',
    'messages.filter(({ offset }) => !known.has(offset))',
    'messages.filter(() => known.size >= 0)',
  ],
  ['stream-is-not-released', 'node/messages.ts', 'release?.();', ''],
  ['unresponsive-node-never-times-out', 'node/messages.ts', 'call.abort(noResponseError());', 'void noResponseError;'],
  [
    'log-reset-keeps-resume-token',
    'node/messages.ts',
    "this.resumeToken = isLogReset ? '' : resumeToken;",
    'this.resumeToken = resumeToken;',
  ],
  [
    'upload-overwrites-existing-file',
    'node/files.ts',
    'const name = uniqueName(original.name, taken);',
    'const { name } = original;',
  ],
  ['removed-upload-is-not-aborted', 'node/files.ts', '?.stop.abort();', ';'],
  [
    'second-download-waits-for-first',
    'node/files.ts',
    'if (this.isWatching) void this.startInBackground(entry);\n    else void',
    'if (!this.isWatching) void',
  ],
  ['interrupted-search-restarts', 'node/files.ts', 'searchId: this.id };', 'searchId: 0 };'],
  [
    'upload-read-error-has-no-reason',
    'playground/worker-transport.ts',
    'toFailure: (error) => failed.abort(error)',
    'toFailure: () => failed.abort()',
  ],
  ['emulator-continues-after-caller-disconnects', 'playground/ports.ts', '    onLeave();\n', ''],
];
