// Mutants of the node's socket, storage, logging and metrics.

/**
 * Each entry is a name, a file in src/node, the source text to find, and its replacement.
 *
 * @type {import('./mutants.mjs').MutantEntry[]}
 */
export const NODE = [
  ['close-does-not-flush-endpoint', 'udp/udp-node.ts', 'if (this.backlog === undefined) this.endpoint.flush();', ''],
  [
    'resume-drops-queued-datagrams',
    'udp/udp-node.ts',
    'for (const { bytes, host, port } of datagrams) this.onDatagram(bytes, host, port);',
    'void datagrams;',
  ],
  [
    'failed-start-leaves-volume-open',
    'udp/open-udp-node.ts',
    'if (storedFiles !== undefined) closeVolume(storedFiles.volume);',
    '',
  ],
  ['default-sync-mode-is-interval', 'udp/open-udp-node.ts', "options.sync ?? 'always'", "options.sync ?? 'interval'"],
  [
    'working-peer-is-dropped-with-its-dns-record',
    'udp/addresses/configured-peers.ts',
    'for (const peer of silent) {',
    'for (const peer of entry.peers) {',
  ],
  ['await-returns-before-sync', 'control/change-notifier.ts', 'await awaitMessagesSaved(control);', ''],
  ['forgery-logging-is-not-throttled', 'logging/event-logger.ts', 'return throttle.allows(kind);', 'return true;'],
  [
    'restored-backup-is-not-detected',
    'storage/log/read-log.ts',
    'if (identity !== last.identity)',
    "if (identity === '')",
  ],
  ['overwritten-log-is-not-detected', 'storage/log/read-log.ts', 'if (end < known)', 'if (end < 0)'],
  [
    'node-continues-after-disk-failure',
    'storage/node-storage.ts',
    'if (store.failure !== undefined) return this.fail(store.failure);',
    'if (store.failure !== undefined) return;',
  ],
  [
    'removed-peer-returns-after-restart',
    'storage/peer-store.ts',
    'if (!peers.has(address)) this.store.setMetadata(PEER_PREFIX + address, undefined);',
    'void address;',
  ],
  ['member-link-is-restored-as-peer', 'storage/peer-store.ts', ' && !node.isLinked(peer)', ''],
  ['final-log-lines-are-not-flushed', 'logging/line-writer.ts', 'this.flush();\n    const end', 'const end'],
];
