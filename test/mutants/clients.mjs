// Mutants of the clients and the libraries for writing nodes.

/**
 * Each entry is a name, a file in clients, the source text to find, and its replacement.
 *
 * @type {import('./mutants.mjs').MutantEntry[]}
 */
export const CLIENTS = [
  [
    'typescript-watch-drops-resume-token',
    'typescript/src/watch.ts',
    'this.start = { resumeToken: response.resumeToken, fromBeginning: false };',
    '',
  ],
  [
    'typescript-watch-yields-duplicates',
    'typescript/src/watch.ts',
    'if (logReset) state.deduplicator.startNewLog();',
    '',
  ],
  [
    'typescript-watch-retries-after-close',
    'typescript/src/errors.ts',
    'TRANSIENT_CODES.has(this.code) && this.reason !== CLIENT_CLOSED',
    'TRANSIENT_CODES.has(this.code)',
  ],
  [
    'typescript-close-does-not-abort-calls',
    'typescript/src/lazy-connection.ts',
    'for (const call of this.controllers) call.abort();',
    '',
  ],
  [
    'typescript-list-returns-only-first-page',
    'typescript/src/values.ts',
    "if (response.nextPageToken === '') return;",
    'return;',
  ],
  ['typescript-private-message-is-broadcast', 'typescript/src/node.ts', 'destination: to,', "destination: '',"],
  [
    'typescript-restart-inverts-keep-memory',
    'typescript/src/lifecycle.ts',
    'memory = keepMemory ?',
    'memory = !keepMemory ?',
  ],
  [
    'typescript-failed-create-leaks-server',
    'typescript/src/network.ts',
    'await connection.close();\n      throw error;',
    'throw error;',
  ],
  [
    'typescript-duplicate-delivery-is-not-reported',
    'typescript/src/network.ts',
    'if (left.includes(other)) left.splice',
    'while (left.includes(other)) left.splice',
  ],
  [
    'typescript-error-omits-reason',
    'typescript/src/errors.ts',
    'PeersterError(error.code, detail.reason,',
    "PeersterError(error.code, '',",
  ],
  [
    'typescript-token-includes-scope',
    'typescript/src/credentials.ts',
    'return first.split(/\\s+/).at(-1) as string;',
    'return first;',
  ],
  [
    'typescript-invalid-grade-exits-as-failure',
    'typescript/src/run-result.ts',
    "{ outcome: 'INVALID', exitCode: 3 }",
    "{ outcome: 'INVALID', exitCode: 1 }",
  ],
  [
    'python-watch-drops-resume-token',
    'python/src/peerster/_resume.py',
    'self.request.resume_token = response.resume_token',
    'pass',
  ],
  ['python-watch-yields-duplicates', 'python/src/peerster/_resume.py', 'self._earlier = dict(self._highest)', 'pass'],
  [
    'python-program-directory-stays-relative',
    'python/src/peerster/_creation.py',
    'program.directory = os.path.abspath(program.directory)',
    'pass',
  ],
  [
    'python-seconds-are-treated-as-milliseconds',
    'python/src/peerster/_requests.py',
    'timedelta(seconds=time)',
    'timedelta(milliseconds=time)',
  ],
  [
    'python-shared-file-has-no-default-name',
    'python/src/peerster/_content.py',
    'yield name or Path(content).name, file',
    'yield name, file',
  ],
  [
    'python-token-file-comment-is-parsed-as-token',
    'python/src/peerster/_credentials.py',
    'line.partition("#")[0].split()',
    'line.split()',
  ],
  [
    'go-watch-drops-resume-token',
    'go/watch.go',
    'w.request.ResumeToken = response.ResumeToken',
    'w.request.ResumeToken = ""',
  ],
  ['go-watch-yields-duplicates', 'go/watch.go', 's.earlier[key] = id', 's.earlier[key] = id - id'],
  [
    'go-watch-hides-deadline-error',
    'go/watch.go',
    'if errors.Is(w.ctx.Err(), context.DeadlineExceeded) {',
    'if errors.Is(nil, context.DeadlineExceeded) {',
  ],
  ['go-watch-retries-after-close', 'go/errors.go', 'return false // The caller closed the connection.', 'return true'],
  ['go-duplicate-delivery-is-not-reported', 'go/network.go', 'return counts[text] >= 0', 'return counts[text] >= -1'],
  ['go-file-pieces-are-truncated', 'go/files.go', 'bytes.Clone(piece)', 'bytes.Clone(piece[:1])'],
  ['go-list-returns-only-first-page', 'go/files.go', 'token = next;', 'token = next[:0];'],
  [
    'typescript-aborted-call-still-runs',
    'typescript/src/lazy-connection.ts',
    'if (signal?.aborted) call.abort(signal.reason);',
    '',
  ],
  [
    'go-failed-create-leaks-server',
    'go/start.go',
    'credentialsFor(ready)...)\n\tif err != nil {\n\t\tprocess.Stop()\n\t\treturn nil, err\n\t}\n\tnetwork.process',
    'credentialsFor(ready)...)\n\tif err != nil {\n\t\treturn nil, err\n\t}\n\tnetwork.process',
  ],
];
