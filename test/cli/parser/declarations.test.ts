// Tests that the declarations of an option decide how it is parsed and documented, and that the wording of help does not.

import { expect, test } from 'vitest';
import { LOADERS } from '../../../src/cli/main.js';
import { commanderCommand } from '../../../src/cli/parser/commander-command.js';
import type { Parser } from '../../../src/cli/parser/declarations.js';
import { optionVariable } from '../../../src/cli/parser/variable-names.js';
import { runCommand } from '../../../src/cli/run-command.js';
import { FakeIo, run } from '../fake-io.js';

interface Wording {
  readonly description: string;
  readonly placeholder: string;
}

function listLeaves(parser: Parser, path: string[] = []): [string[], Parser][] {
  if (parser.commands.length === 0) return [[path, parser]];
  return parser.commands.flatMap((each) => listLeaves(each, [...path, each.name()]));
}

/** Parses a command line without running the command, and returns the status, the options and the error. */
async function parse(build: () => Parser, argv: string[], env: Record<string, string>, wording?: Wording) {
  const io = new FakeIo(env);
  const command = commanderCommand(() => {
    const parser = build();
    for (const [, leaf] of listLeaves(parser)) {
      leaf.action(() => io.out(JSON.stringify(leaf.opts())));
      if (wording === undefined) continue;
      // Parsers share option objects, so reword copies.
      const options = leaf.options.map((option) =>
        Object.assign(Object.create(option), {
          description: wording.description,
          flags: option.flags.replace(/<.*>/, wording.placeholder),
        }),
      );
      Object.assign(leaf, { options });
    }
    return parser;
  });
  return [await runCommand('test', async () => command, argv, io), io.stdout, io.stderr];
}

test.for(['send', 'download', 'node', 'tls', 'network', 'grade'] as const)(
  'rewording the help of "%s" does not change how it parses',
  { tags: ['slow'] },
  async (name) => {
    const { parser } = await LOADERS[name]();
    const build = () => parser(new FakeIo());
    const leaves = listLeaves(build()).filter(([[word]]) => name !== 'network' || word === 'run');
    for (const [path, leaf] of leaves) {
      const words = [...path, ...leaf.registeredArguments.map(() => 'a')];
      for (const option of leaf.options.filter(({ required }) => required)) {
        const flag = option.documentedName;
        const env = { [optionVariable(option, leaf) ?? 'NONE']: 'seed=7' };
        for (const rest of [[`${flag}=2`, `${flag}=3`], [flag, '--json'], [`${flag}=-x`], ['--seed=1']]) {
          const expected = await parse(build, [...words, ...rest], env);
          for (const wording of [
            { description: 'can be repeated (repeatable)', placeholder: '<dir>' },
            { description: 'something', placeholder: '<thing>' },
          ])
            expect(await parse(build, [...words, ...rest], env, wording), rest.join(' ')).toEqual(expected);
        }
      }
    }
  },
);

test.for([
  ['download', 'download only from this node (repeatable; default: any node found by a search)'],
  ['send', '--lines cannot be used with --to, --best-effort or --request-id.'],
  ['send', 'If --tls or --min-replicas is repeated, the last value wins.'],
  ['node', 'If an option with a single value is repeated, the last value wins.'],
] as const)('the full help of "%s" states its declared rule "%s"', async ([name, sentence]) => {
  expect((await run('help', name)).io.stdout.replaceAll(/\s+/g, ' ')).toContain(sentence);
});

test('"peerster --help" ends with its examples', async () => {
  expect((await run('--help')).io.stdout).toMatch(/\nExamples:(\n {2}.+)+\n$/);
});

test.for([
  ['watch --time=1s', "unknown option '--time' (Did you mean --timeout?)"],
  ['watch --helps', "unknown option '--helps' (Did you mean --help?)"],
  ['watch -a', '--address requires a value: use --address <host:port>'],
  ['network up --engine=x', 'invalid --engine value "x": must be one of emulated,'],
] as const)('words the error of "%s" from the declarations', async ([line, message]) => {
  const { status, io } = await run(...line.split(' '));
  expect([status, io.stderr]).toEqual([2, expect.stringContaining(message)]);
});
