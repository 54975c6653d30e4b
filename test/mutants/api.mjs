// Mutants of the gRPC server and the HTTP gateway.

/**
 * Each entry is a name, a file in src/api, the source text to find, and its replacement.
 *
 * @type {import('./mutants.mjs').MutantEntry[]}
 */
export const API = [
  [
    'reused-id-is-treated-as-duplicate',
    'methods/send.ts',
    '({ areIdsFinal }) => areIdsFinal',
    '({ isSettled }) => isSettled',
  ],
  ['send-returns-before-sync', 'methods/send.ts', 'if (storage === undefined) return response;', 'return response;'],
  [
    'idempotency-cache-keeps-failures',
    'server/idempotency-cache.ts',
    'if (this.entries.get(id) === cached) this.entries.delete(id);',
    '',
  ],
  [
    'resumed-watch-repeats-message',
    'service-context.ts',
    'toBatchResponse([message], message.resumeToken)',
    'toBatchResponse([message], this.resumeTokenAt(position))',
  ],
  ['revoked-token-keeps-stream-open', 'access/access-control.ts', 'if (scope !== undefined) this.trackCall(call);', ''],
  ['token-accepted-without-tls', 'access/access-control.ts', '|| (this.usesTls && !isEncrypted(socket))', ''],
];
