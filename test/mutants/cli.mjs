// Mutants of the command line.

/**
 * Each entry is a name, a file in src/cli, the source text to find, and its replacement.
 *
 * @type {import('./mutants.mjs').MutantEntry[]}
 */
export const CLI = [
  ['wrong-use-ends-like-a-failure', 'main.ts', 'return 2;\n  }\n  const message', 'return 1;\n  }\n  const message'],
  [
    'variable-outranks-an-option',
    'commander-command.ts',
    'if (text !== undefined && !isOnCommandLine)',
    'if (text !== undefined)',
  ],
  ['next-option-is-taken-for-a-path', 'io.ts', 'if (/^-./.test(path))', 'if (path === undefined)'],
  [
    'first-of-two-flags-wins',
    'go-flags.ts',
    'get: (name) => values.get(name)?.at(-1)',
    'get: (name) => values.get(name)?.at(0)',
  ],
  ['line-end-of-echo-is-published', 'io.ts', ".replace(/\\r?\\n$/, '')", ''],
  [
    'lost-text-is-a-success-for-a-strict-client',
    'client.ts',
    "return values.isEnabled('strict') ? 1 : 0;",
    'return 0;',
  ],
  ['client-downloads-from-anybody', 'client.ts', "sources: source === '' ? [] : [source]", 'sources: []'],
  [
    'option-outranks-the-network-of-a-request',
    'call.ts',
    "if (request.network === '') request.network = network;",
    'if (request.network !== undefined) request.network = network || request.network;',
  ],
  [
    'private-messages-of-a-capture-are-read-in-one-way',
    'decode.ts',
    'if (explanation.senderDialect !== null) dialects.set(from, explanation.senderDialect);',
    '',
  ],
  ['datagram-that-was-cut-short-is-explained', 'decode.ts', 'isComplete: capturedEnd === end', 'isComplete: true'],
  [
    'node-with-a-key-does-not-sign',
    'node/flags.ts',
    "values.isEnabled('sign') || values.get('sign-key') !== undefined ||",
    "values.isEnabled('sign') || ",
  ],
  ['repeated-message-is-published-again', 'node-client/messages.ts', '{ to: flags.to, requestId,', '{ to: flags.to,'],
  ['private-message-is-listed-without-its-destination', 'node-client/messages.ts', '? message.destination :', "? '' :"],
  [
    'network-that-has-not-converged-is-a-success',
    'network/client/commands.ts',
    'if (response.conditionMet) return;',
    'if (response !== undefined) return;',
  ],
  [
    'cut-into-a-node-works-both-ways',
    'network/client/commands.ts',
    'return { receivers: readNodes(into), oneWay: true };',
    'return { receivers: readNodes(into) };',
  ],
  ['invalid-run-is-a-success', 'network/run/run-file.ts', 'throw new ExitError(INVALID_STATUS);', ''],
  [
    'broken-strategy-is-not-in-the-command-that-repeats-it',
    'network/run/run-file.ts',
    '{ ...flags, compare: undefined, strategy: strategy.title }',
    '{ ...flags, compare: undefined }',
  ],
  [
    'shards-of-a-sweep-play-all-runs-each',
    'network/sweep/sweep.ts',
    '.filter((run) => shardOfRun(loaded.sweep, run, shards) === shard)',
    '',
  ],
  ['runs-that-differ-are-a-success', 'network/diff.ts', 'throw new ExitError(RUNS_DIFFER_STATUS);', 'return;'],
  [
    'manifests-that-somebody-changed-are-overwritten',
    'network/render.ts',
    'return text === appendSourceComment(text.slice(0, Math.max(0, text.lastIndexOf(SOURCE_PREFIX))), source);',
    'return text.includes(JSON.stringify(source));',
  ],
  [
    'network-file-is-overwritten-by-its-smallest-case',
    'network/shrink.ts',
    "if (isThere && source !== '-' && realpathSync(to) === realpathSync(source))",
    "if (isThere && source !== '-' && to === source)",
  ],
];
