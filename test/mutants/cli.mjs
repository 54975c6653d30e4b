// Mutants of the command line.

/**
 * Each entry is a name, a file in src/cli, the source text to find, and its replacement.
 *
 * @type {import('./mutants.mjs').MutantEntry[]}
 */
export const CLI = [
  ['usage-error-exits-with-status-1', 'main.ts', 'return 2;\n  }\n  const message', 'return 1;\n  }\n  const message'],
  [
    'environment-overrides-flag',
    'commander-command.ts',
    'if (text !== undefined && !isOnCommandLine)',
    'if (text !== undefined)',
  ],
  ['next-flag-is-parsed-as-path', 'io.ts', 'if (/^-./.test(path))', 'if (path === undefined)'],
  [
    'first-repeated-flag-wins',
    'go-flags.ts',
    'get: (name) => values.get(name)?.at(-1)',
    'get: (name) => values.get(name)?.at(0)',
  ],
  ['trailing-newline-is-published', 'io.ts', ".replace(/\\r?\\n$/, '')", ''],
  ['strict-client-ignores-send-failure', 'client.ts', "return values.isEnabled('strict') ? 1 : 0;", 'return 0;'],
  ['client-ignores-download-source', 'client.ts', "sources: source === '' ? [] : [source]", 'sources: []'],
  [
    'network-flag-overrides-request',
    'call.ts',
    "if (request.network === '') request.network = network;",
    'if (request.network !== undefined) request.network = network || request.network;',
  ],
  [
    'decode-ignores-detected-dialect',
    'decode.ts',
    'if (explanation.senderDialect !== null) dialects.set(from, explanation.senderDialect);',
    '',
  ],
  ['decode-accepts-truncated-datagram', 'decode.ts', 'isComplete: capturedEnd === end', 'isComplete: true'],
  [
    'sign-key-does-not-enable-signing',
    'node/flags.ts',
    "values.isEnabled('sign') || values.get('sign-key') !== undefined ||",
    "values.isEnabled('sign') || ",
  ],
  ['send-omits-request-id', 'node-client/messages.ts', 'topic: flags.topic, requestId,', 'topic: flags.topic,'],
  ['private-message-listing-omits-destination', 'node-client/messages.ts', '? message.destination :', "? '' :"],
  [
    'unmet-condition-exits-successfully',
    'network/client/commands.ts',
    'if (response.conditionMet) return;',
    'if (response !== undefined) return;',
  ],
  [
    'one-way-link-failure-is-bidirectional',
    'network/client/commands.ts',
    'return { receivers: readNodes(into), oneWay: true };',
    'return { receivers: readNodes(into) };',
  ],
  ['invalid-run-exits-successfully', 'network/run/run-file.ts', 'throw new ExitError(INVALID_STATUS);', ''],
  [
    'reproduce-command-omits-strategy',
    'network/run/run-file.ts',
    '{ ...flags, compare: undefined, strategy: strategy.title }',
    '{ ...flags, compare: undefined }',
  ],
  [
    'sweep-ignores-shard',
    'network/sweep/sweep.ts',
    '.filter((run) => shardOfRun(loaded.sweep, run, shards) === shard)',
    '',
  ],
  ['differing-runs-exit-successfully', 'network/diff.ts', 'throw new ExitError(RUNS_DIFFER_STATUS);', 'return;'],
  [
    'render-overwrites-edited-manifests',
    'network/render.ts',
    'return text === appendSourceComment(text.slice(0, Math.max(0, text.lastIndexOf(SOURCE_PREFIX))), source);',
    'return text.includes(JSON.stringify(source));',
  ],
  [
    'shrink-overwrites-input-file',
    'network/shrink.ts',
    "if (isThere && source !== '-' && realpathSync(to) === realpathSync(source))",
    "if (isThere && source !== '-' && to === source)",
  ],
];
