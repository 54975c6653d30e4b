// Mutants of the web UI.

/**
 * Each entry is a name, a file in src/web, the source text to find, and its replacement.
 *
 * @type {import('./mutants.mjs').MutantEntry[]}
 */
export const WEB = [
  [
    'hidden-page-keeps-its-connection',
    'network/model/network-watcher.ts',
    'isVisible ? undefined : connection.abort(TAB_HIDDEN)',
    'void isVisible',
  ],
  [
    'lost-connection-shows-the-past-twice',
    'network/model/network-watcher.ts',
    'this.resumeToken = response.resumeToken;',
    '',
  ],
  [
    'replaced-network-is-followed-on',
    'network/model/network-watcher.ts',
    "|| this.state.value.kind === 'replaced'",
    '',
  ],
  ['silent-server-counts-as-live', 'network/model/network-watcher.ts', 'this.connection.abort(error);', 'void error;'],
  [
    'reborn-node-keeps-its-rumors',
    'network/model/network-model.ts',
    "if (change === 'restarted-without-state') this.rumors.recordStateLoss(node, at);",
    '',
  ],
  [
    'past-shows-the-present-nodes',
    'network/model/network-model.ts',
    'return isLive.value ? this.changes : this.changes.at(displayedTime.value);',
    'return isLive.value ? this.changes : this.changes;',
  ],
  ['missed-events-are-not-told', 'network/model/network-model.ts', 'this.missed.value += count;', ''],
  [
    'link-has-two-names',
    'network/model/changes.ts',
    'return a < b ? `${a} ${b}` : `${b} ${a}`;',
    'return `${a} ${b}`;',
  ],
  [
    'old-event-changes-the-present',
    'network/model/changes.ts',
    'const isInSnapshot = change.at < this.snapshotTime;',
    'const isInSnapshot = false;',
  ],
  [
    'chosen-rumor-is-dropped-with-the-old-ones',
    'network/model/rumors.ts',
    'if (key !== this.pinnedKey) {',
    "if (key !== '') {",
  ],
  [
    'picture-runs-ahead-of-the-network',
    'network/model/playback.ts',
    'Math.min(endTime, displayedTime.value + elapsed * this.livePace)',
    'displayedTime.value + elapsed * this.livePace',
  ],
  [
    'new-quality-is-added-to-the-old-one',
    'network/commands.ts',
    'if (ids.length > 0) await api.networks.healFaults({ network, ids });',
    '',
  ],
  [
    'command-goes-to-nodes-that-refuse-it',
    'network/commands.ts',
    "nodes.filter((node) => from.includes(model.changes.states[node] ?? 'removed'))",
    'nodes.filter(() => from.length > 0)',
  ],
  [
    'effect-is-told-before-the-page-knows-of-it',
    'network/commands.ts',
    'waited < MODEL_UPDATE_TIMEOUT_MS && !isApplied()',
    'waited < 0 && !isApplied()',
  ],
  [
    'paused-node-passes-messages-on',
    'network/command-results.ts',
    "state === 'up' && adjacency.set",
    "state !== 'down' && adjacency.set",
  ],
  [
    'replay-of-a-link-starts-programs',
    'network/replay.ts',
    'engine: NetworkEngine.EMULATED }',
    'engine: request.engine ?? NetworkEngine.EMULATED }',
  ],
  ['broken-replay-leaves-its-network', 'network/replay.ts', 'await networks.deleteNetwork({ network: name });', ''],
  ['link-of-a-replay-unpacks-without-end', 'network/replay.ts', 'MAX_REPLAY_BYTES)', 'Number.POSITIVE_INFINITY)'],
  ['moved-node-slips-back', 'network/graph/force-layout.ts', '{ fx: x, fy: y, x, y }', '{ x, y }'],
  [
    'own-answer-is-a-conversation-with-oneself',
    'node/messages.ts',
    'return origin === this.ownName ? destination : origin;',
    'return origin;',
  ],
  ['marks-of-an-earlier-run-hide-new-messages', 'node/messages.ts', '&& incarnation === this.incarnation', ''],
  [
    'message-is-shown-twice',
    'node/messages.ts',
    'messages.filter(({ offset }) => !known.has(offset))',
    'messages.filter(() => known.size >= 0)',
  ],
  ['stream-is-not-given-back', 'node/messages.ts', 'release?.();', ''],
  ['silent-node-is-waited-for', 'node/messages.ts', 'call.abort(noResponseError());', 'void noResponseError;'],
  [
    'restarted-node-is-read-from-the-old-place',
    'node/messages.ts',
    "this.resumeToken = isLogReset ? '' : resumeToken;",
    'this.resumeToken = resumeToken;',
  ],
  [
    'upload-replaces-a-file-unasked',
    'node/files.ts',
    'const name = uniqueName(original.name, taken);',
    'const { name } = original;',
  ],
  ['removed-upload-goes-on', 'node/files.ts', '?.stop.abort();', ';'],
  [
    'second-download-waits-for-the-first',
    'node/files.ts',
    'if (this.isWatching) void this.startInBackground(entry);\n    else void',
    'if (!this.isWatching) void',
  ],
  ['lost-search-begins-anew', 'node/files.ts', 'searchId: this.id };', 'searchId: 0 };'],
  [
    'upload-that-cannot-be-read-has-no-reason',
    'playground/worker-transport.ts',
    'toFailure: (error) => failed.abort(error)',
    'toFailure: () => failed.abort()',
  ],
  ['emulator-goes-on-for-a-caller-that-left', 'playground/ports.ts', '    onLeave();\n', ''],
];
