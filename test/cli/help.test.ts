// Checks `--help`, `peerster help COMMAND` and the generated reference against the parsers of all commands.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { LOADERS } from '../../src/cli/main.js';
import type { Parser } from '../../src/cli/parser/declarations.js';
import { formatRules } from '../../src/cli/parser/help-layout.js';
import { ROOT } from '../architecture/sources.js';
import { FakeIo, run } from './fake-io.js';

const MAX_HELP_LINES = 50;
const REFERENCE = readdirSync(join(ROOT, 'docs/reference/cli'))
  .map((page) => readFileSync(join(ROOT, 'docs/reference/cli', page), 'utf8'))
  .join('\n');

/** Returns the name and parser of a command and of all its visible subcommands. */
function listCommands(name: string, parser: Parser): [string, Parser][] {
  const subcommands = parser.createHelp().visibleCommands(parser.helpCommand(false));
  return [[name, parser], ...subcommands.flatMap((each) => listCommands(`${name} ${each.name()}`, each))];
}

const commands: [string, Parser][] = [];
for (const [name, load] of Object.entries(LOADERS))
  commands.push(...listCommands(name, (await load()).parser(new FakeIo())));

/** Counts the lines that a text occupies in an 80-column terminal, which wraps longer lines. */
function countLines(text: string): number {
  return text.trimEnd().match(/.{1,80}|^$/gm)?.length ?? 0;
}

async function readHelp(line: string): Promise<string> {
  const { status, io } = await run(...line.split(' '));
  expect([status, io.stderr]).toEqual([0, '']);
  return io.stdout;
}

test.each(commands)('"%s --help" is short, and the full help and the reference omit nothing', async (name, parser) => {
  const [short, full] = [await readHelp(`${name} --help`), await readHelp(`help ${name}`)];
  expect(countLines(short)).toBeLessThanOrEqual(MAX_HELP_LINES);
  expect(short).toContain(`Usage: peerster ${name} `);
  const excerpt = new RegExp(`\nExamples:\n  peerster .*\nCommon options:\n.*"peerster help ${name}"`, 's');
  const matchesExcerpt: unknown = expect.stringMatching(excerpt);
  const withoutRules = full.replace(formatRules(parser), '');
  expect(short).toEqual(countLines(withoutRules) > MAX_HELP_LINES ? matchesExcerpt : withoutRules);

  const unwrap = (text: string): string => text.replaceAll(/\s+/g, ' ');
  const section = REFERENCE.split(/^## /m).find((each) => each.startsWith(`\`peerster ${name}\``));
  expect(unwrap(full)).toContain(unwrap(parser.description()));
  for (const { flags, description } of parser.options.filter(({ hidden }) => !hidden)) {
    expect(unwrap(full)).toContain(unwrap(`${flags} ${description}`));
    expect(section).toContain(`</a>\`${flags}\``);
  }
  for (const example of short.match(/(?<=^ {2})peerster .*/gm) ?? []) {
    expect(full).toContain(example);
    expect(section).toContain(example);
  }
});

test('"node --help" starts with the options that connect two nodes', async () => {
  const options = (await readHelp('node --help')).match(/(?<=^ {2})--\S+/gm);
  expect(options?.slice(0, 4)).toEqual(['--name', '--ui-port', '--gossip-addr', '--peers']);
});

test('"peerster help" rejects an unknown subcommand, but ignores the arguments of a command', async () => {
  const { status, io } = await run('help', 'network', 'nonsense');
  expect([status, io.stderr]).toEqual([
    2,
    'peerster help: unknown command "nonsense"; run "peerster help network" for a list of commands\n',
  ]);
  expect(await readHelp('help peers add')).toBe(await readHelp('help peers'));
});

test.each([
  ['start', 'up'],
  ['help', 'peerster help network'],
])('"network %s" suggests "%s" instead of a command with a similar spelling', async (word, suggestion) => {
  expect((await run('network', word)).io.stderr).toContain(`did you mean "${suggestion}"?`);
});
