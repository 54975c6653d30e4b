// Mutants of the node's socket, storage, logging and metrics.

/**
 * Each entry is a name, a file in src/node, the source text to find, and its replacement.
 *
 * @type {import('./mutants.mjs').MutantEntry[]}
 */
export const NODE = [
  [
    'last-texts-do-not-leave-a-closing-node',
    'udp/udp-node.ts',
    'if (this.backlog === undefined) this.endpoint.flush();',
    '',
  ],
  [
    'datagrams-of-a-pause-are-lost',
    'udp/udp-node.ts',
    'for (const { bytes, host, port } of datagrams) this.onDatagram(bytes, host, port);',
    'void datagrams;',
  ],
  [
    'failed-start-keeps-its-data-directory',
    'udp/open-udp-node.ts',
    'if (volume !== undefined) closeVolume(volume);',
    '',
  ],
  [
    'node-does-not-sync-unless-told-to',
    'udp/open-udp-node.ts',
    "options.sync ?? 'always'",
    "options.sync ?? 'interval'",
  ],
  [
    'silent-peer-is-not-looked-up-again',
    'udp/addresses/hosts.ts',
    '&& performance.now() - heardAt < SILENCE_TIMEOUT_MS',
    '',
  ],
  ['awaited-rumors-are-not-saved-yet', 'control/change-notifier.ts', 'await awaitSavedForReaders(control);', ''],
  ['forger-fills-the-log', 'logging/event-logger.ts', 'isPowerOfTwo(++counts[event.kind])', '++counts[event.kind] > 0'],
  [
    'restored-backup-goes-unnoticed',
    'storage/log/read-log.ts',
    'if (identity !== last.identity)',
    "if (identity === '')",
  ],
  ['backup-over-a-log-goes-unnoticed', 'storage/log/read-log.ts', 'if (end < known)', 'if (end < 0)'],
  [
    'node-goes-on-without-its-disk',
    'storage/node-storage.ts',
    'if (store.failure !== undefined) return this.fail(store.failure);',
    'if (store.failure !== undefined) return;',
  ],
  [
    'removed-peer-is-back-after-a-restart',
    'storage/peer-store.ts',
    'if (!peers.has(address)) this.store.setMetadata(PEER_PREFIX + address, undefined);',
    'void address;',
  ],
  ['last-lines-are-lost', 'logging/line-writer.ts', 'this.flush();\n    const end', 'const end'],
];
