// Mutants of the clients and the libraries for writing nodes.

/**
 * Each entry is a name, a file in clients, the source text to find, and its replacement.
 *
 * @type {import('./mutants.mjs').MutantEntry[]}
 */
export const CLIENTS = [
  [
    'typescript-watch-begins-anew-after-a-cut',
    'typescript/src/watch.ts',
    'this.start = { resumeToken: response.resumeToken, fromBeginning: false };',
    '',
  ],
  [
    'typescript-watch-tells-rumors-again',
    'typescript/src/watch.ts',
    'if (logReset) state.deduplicator.startNewLog();',
    '',
  ],
  [
    'typescript-watch-outlives-its-client',
    'typescript/src/errors.ts',
    'TRANSIENT_CODES.has(this.code) && this.reason !== CLIENT_CLOSED',
    'TRANSIENT_CODES.has(this.code)',
  ],
  [
    'typescript-calls-outlive-their-client',
    'typescript/src/lazy-connection.ts',
    'for (const call of this.controllers) call.abort();',
    '',
  ],
  [
    'typescript-list-ends-with-its-first-page',
    'typescript/src/values.ts',
    "if (response.nextPageToken === '') return;",
    'return;',
  ],
  ['typescript-private-message-goes-to-everybody', 'typescript/src/node.ts', 'destination: to,', "destination: '',"],
  [
    'typescript-restart-loses-what-it-should-keep',
    'typescript/src/lifecycle.ts',
    'memory = keepMemory ?',
    'memory = !keepMemory ?',
  ],
  [
    'typescript-refused-network-leaves-its-server',
    'typescript/src/network.ts',
    'await connection.close();\n      throw error;',
    'throw error;',
  ],
  [
    'typescript-message-that-came-twice-is-not-told',
    'typescript/src/network.ts',
    'if (left.includes(other)) left.splice',
    'while (left.includes(other)) left.splice',
  ],
  [
    'typescript-error-has-no-reason',
    'typescript/src/errors.ts',
    'PeersterError(error.code, detail.reason,',
    "PeersterError(error.code, '',",
  ],
  [
    'typescript-token-is-read-with-its-scope',
    'typescript/src/credentials.ts',
    'return first.split(/\\s+/).at(-1) as string;',
    'return first;',
  ],
  [
    'typescript-unfit-machine-fails-the-program',
    'typescript/src/run-result.ts',
    "{ outcome: 'INVALID', exitCode: 3 }",
    "{ outcome: 'INVALID', exitCode: 1 }",
  ],
  [
    'python-watch-loses-its-position-on-reconnect',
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
    'python-seconds-are-milliseconds',
    'python/src/peerster/_requests.py',
    'timedelta(seconds=time)',
    'timedelta(milliseconds=time)',
  ],
  [
    'python-file-has-no-name',
    'python/src/peerster/_content.py',
    'yield name or Path(content).name, file',
    'yield name, file',
  ],
  [
    'python-comment-is-a-token',
    'python/src/peerster/_credentials.py',
    'line.partition("#")[0].split()',
    'line.split()',
  ],
  [
    'go-watch-begins-anew-after-a-cut',
    'go/watch.go',
    'w.request.ResumeToken = response.ResumeToken',
    'w.request.ResumeToken = ""',
  ],
  ['go-watch-tells-rumors-again', 'go/watch.go', 's.earlier[key] = id', 's.earlier[key] = id - id'],
  [
    'go-wait-in-vain-ends-as-if-a-message-had-come',
    'go/watch.go',
    'if errors.Is(w.ctx.Err(), context.DeadlineExceeded) {',
    'if errors.Is(nil, context.DeadlineExceeded) {',
  ],
  ['go-watch-outlives-its-client', 'go/errors.go', 'return false // The caller closed the connection.', 'return true'],
  ['go-message-that-came-twice-is-not-told', 'go/network.go', 'return counts[text] >= 0', 'return counts[text] >= -1'],
  ['go-pieces-of-a-file-lose-their-end', 'go/files.go', 'bytes.Clone(piece)', 'bytes.Clone(piece[:1])'],
  ['go-list-ends-with-its-first-page', 'go/files.go', 'token = next;', 'token = next[:0];'],
  [
    'typescript-aborted-call-is-carried-out',
    'typescript/src/lazy-connection.ts',
    'if (signal?.aborted) call.abort(signal.reason);',
    '',
  ],
  [
    'go-refused-network-leaves-its-server',
    'go/start.go',
    'credentialsFor(ready)...)\n\tif err != nil {\n\t\tprocess.Stop()\n\t\treturn nil, err\n\t}\n\tnetwork.process',
    'credentialsFor(ready)...)\n\tif err != nil {\n\t\treturn nil, err\n\t}\n\tnetwork.process',
  ],
];
