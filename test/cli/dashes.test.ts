// Tests that the commands built on commander accept options with one or two dashes.

import { Command as Parser } from 'commander';
import { expect, test } from 'vitest';
import { addressOption, commanderCommand } from '../../src/cli/commander-command.js';
import { FakeIo, run } from './fake-io.js';

/** Runs a command that has one subcommand, and returns the options and arguments that the subcommand received. */
async function parse(line: string, env: Record<string, string> = {}): Promise<unknown> {
  let received: unknown;
  const command = commanderCommand(() => {
    const parser = new Parser('test');
    parser
      .command('sub [words...]')
      .addOption(addressOption('address', 1))
      .option('--all')
      .option('--no-wait')
      .option('--text <text>')
      .option('--state <state...>')
      .action((words: string[], _, sub: Parser) => {
        received = { words, ...sub.opts() };
      });
    return parser;
  });
  await command(line.split(' '), Object.assign(new FakeIo(), { env }));
  return received;
}

test.for([
  ...['-address 7', '-address=7', '--address 7', '-a 7', '-a7', '-a=7', '--a 7'].map(
    (option) => [`sub ${option}`, { address: '127.0.0.1:7' }] as const,
  ),
  ['sub -about:7', { address: 'bout:7' }],
  ['sub -all -no-wait', { all: true, wait: false }],
  ['sub -all=true --no-wait=1', { all: true, wait: false }],
  ['sub -all=false --all --no-wait=false', { all: true, wait: true }],
  ['sub -text -all=false', { text: '-all=false' }],
  ['sub -state a b -all', { state: ['a', 'b'], all: true }],
  ['sub -text=a=b', { text: 'a=b' }],
  ['sub -text -no-wait', { text: '-no-wait', wait: true }],
  ['sub -text -all', { text: '-all' }],
  ['sub --text -help', { text: '-help' }],
  ['sub -5 -all', { words: ['-5'], all: true }],
  ['sub all address', { words: ['all', 'address'] }],
  ['sub -all -- -text -address -help', { all: true, words: ['-text', '-address', '-help'] }],
] as const)('parses "%s"', async ([line, expected]) => {
  expect(await parse(line)).toMatchObject(expected);
});

test('disables a boolean option with =false, overriding an earlier option and the environment variable', async () => {
  const env = { TEST_SUB_ALL: 'true' };
  expect(await parse('sub', env)).toHaveProperty('all', true);
  expect(await parse('sub --all --all=false', env)).not.toHaveProperty('all', true);
});

test('rejects a value of a boolean option that is not true or false', async () => {
  const { status, io } = await run('members', '--json=out.json');
  expect([status, io.stderr]).toEqual([2, expect.stringContaining('invalid --json value "out.json": must be true or')]);
});

test.for(['members', 'network', 'network run', 'tls'])('"peerster %s -help" prints the help', async (command) => {
  const { status, io } = await run(...command.split(' '), '-help');
  expect([status, io.stdout]).toEqual([0, expect.stringContaining(`Usage: peerster ${command} `)]);
});

test('reports a misspelled one-dash option instead of reading it as -a with a value', async () => {
  const { status, io } = await run('members', '-addresses', '1');
  expect([status, io.stderr]).toEqual([2, expect.stringMatching(/unknown option.*--address/)]);
});
