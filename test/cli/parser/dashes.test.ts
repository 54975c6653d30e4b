// Tests that the commands built on commander accept options with one or two dashes.

import { expect, test } from 'vitest';
import { addressOption } from '../../../src/cli/connection/options.js';
import { main } from '../../../src/cli/main.js';
import { clusterOptions } from '../../../src/cli/network/options.js';
import { commanderCommand } from '../../../src/cli/parser/commander-command.js';
import { Option, Parser } from '../../../src/cli/parser/declarations.js';
import { hostParser } from '../../../src/cli/parser/values.js';
import { FakeIo, run } from '../fake-io.js';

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
      .addOption(new Option('--text <text>').text())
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
  ['sub --state=--all', { state: ['--all'] }],
  ['sub -text=a=b', { text: 'a=b' }],
  ['sub -text -no-wait', { text: '-no-wait', wait: true }],
  ['sub -text -all', { text: '-all' }],
  ['sub --text -help', { text: '-help' }],
  ['sub -5 -all', { words: ['-5'], all: true }],
  ['sub a -5% b -1s -text -2x c', { words: ['a', '-5%', 'b', '-1s', 'c'], text: '-2x' }],
  ['sub -\tmilk -all -all\tdone', { words: ['-\tmilk', '-all\tdone'], all: true }],
  ['sub -text=a\tb', { words: [], text: 'a\tb' }],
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

test('explains how to send a text that looks like an option', async () => {
  const { status, io } = await run('send', '-xyz');
  expect([status, io.stderr]).toEqual([2, expect.stringContaining('put -- before the text')]);
});

test('validates each value in the environment variable of a list option', async () => {
  const io = new FakeIo({ PEERSTER_MEMBERS_STATE: 'alive,dead' });
  expect(await main(['members', '--address', '1'], io)).toBe(2);
  expect(io.stderr).toContain('invalid PEERSTER_MEMBERS_STATE value "dead"');
});

test.for(['--ack-timeout', '-ack-timeout', '--acktimeout', '-acktimeout'])(
  '"peerster course start" accepts %s',
  async (option) => {
    const { io } = await run('course', 'start', option, 'soon');
    expect(io.stderr).toContain('invalid --ack-timeout value "soon"');
  },
);

test('the help of "peerster course start" lists the course\'s spellings as aliases', async () => {
  expect((await run('course', 'start', '--help')).io.stdout).toMatch(/--node-addr <address>[^<]*alias:\s+--nodeaddr/);
});

test('a repeated --join adds seed nodes, as it does for a node', () => {
  const parser = new Parser();
  for (const option of clusterOptions()) parser.addOption(option);
  expect(parser.parse(['--join', 'n1,n2', '--join', 'n3'], { from: 'user' }).opts()['join']).toEqual([
    'n1',
    'n2',
    'n3',
  ]);
});

test.for([
  ['node --name --ui-port=10005', 'invalid --name value "--ui-port=10005": looks like an option'],
  ['node -cluster -simple', 'invalid --cluster value "-simple": looks like an option'],
  ['client -dest -msg=secret', 'invalid --dest value "-msg=secret": looks like an option'],
  ['send hello --topic --json', 'invalid --topic value "--json": looks like an option'],
  ['node --ui-addr=127.0.0.1:10003', 'set the port with --ui-port=10003'],
  ['node --ui-addr=10003', 'set the port with --ui-port=10003'],
  ['client -UIAddr=[::1]:10003 -msg=hello', 'set the port with --ui-port=10003'],
  ['network serve --host=http://localhost:9000', 'set the port with --port=9000'],
  ['send --ui-port 10001 hello', 'Did you mean --address?'],
  ['members -UIPort=10001', 'Did you mean --address?'],
  ['network up --node 5', 'set the number of nodes with --nodes'],
] as const)('explains the mistake in "peerster %s"', async ([line, advice]) => {
  const { status, io } = await run(...line.split(' '));
  expect([status, io.stderr]).toEqual([2, expect.stringContaining(advice)]);
});

test.for(['::', '::1', '[::1]', 'fe80::1:2', '10.0.0.1', 'node1'])('accepts %s as a host without a port', (host) => {
  expect(hostParser('--port')(host)).toBe(host);
});
