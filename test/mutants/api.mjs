// Mutants of the gRPC server and the HTTP gateway.

/**
 * Each entry is a name, a file in src/api, the source text to find, and its replacement.
 *
 * @type {import('./mutants.mjs').MutantEntry[]}
 */
export const API = [
  [
    'another-text-under-a-forgotten-id-is-a-copy',
    'node-service.ts',
    '({ areIdsFinal }) => areIdsFinal',
    '({ isSettled }) => isSettled',
  ],
  [
    'text-is-confirmed-before-it-is-saved',
    'node-service.ts',
    'if (storage === undefined) return response;',
    'return response;',
  ],
  [
    'refused-text-stays-refused',
    'server/idempotency-cache.ts',
    'if (this.entries.get(id) === cached) this.entries.delete(id);',
    '',
  ],
  [
    'resumed-watch-repeats-a-message',
    'service-context.ts',
    'toBatchResponse([message], message.resumeToken)',
    'toBatchResponse([message], this.resumeTokenAt(position))',
  ],
  [
    'taken-back-token-keeps-its-watch',
    'access/access-control.ts',
    'if (scope !== undefined) this.trackCall(call);',
    '',
  ],
  ['token-in-plain-text-counts', 'access/access-control.ts', '|| (this.usesTls && !isEncrypted(socket))', ''],
];
