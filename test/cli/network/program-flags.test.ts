// Tests the options for external nodes and the options of `peerster conform`.

import { join, resolve } from 'node:path';
import { describe, expect, test } from 'vitest';
import { parseProfile, parseRequirements } from '../../../src/cli/coursework/conform.js';
import { UsageError } from '../../../src/cli/io.js';
import { parseCommandWords } from '../../../src/cli/programs/external-programs.js';
import {
  formatProgramFlags,
  type ProgramFlags,
  programFromFlags,
  resolveProgramAssignments,
} from '../../../src/cli/programs/options.js';
import { selectRequirements } from '../../../src/coursework/conformance/checks/all.js';
import { parseClientCommand, parseNodeCommand } from '../../../src/testbed/scenario/programs/commands.js';
import type { ExternalProgram } from '../../../src/testbed/scenario/programs/external-program.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { run } from '../fake-io.js';

const { path: directory, write } = makeTestDirectory();

/** Name of a file that exists in the working directory. The tests also rely on the `test` directory next to it. */
const PACKAGE = 'package.json';
const NODE = './Peerster -gossipAddr={gossip} -name={name} -peers={peers}';

describe('external node options', () => {
  test('no external program is used if none of the external node options is set', () => {
    expect(programFromFlags({})).toBeUndefined();
    expect(resolveProgramAssignments({})).toEqual([]);
  });

  test('--node applies to all nodes, and --directory is resolved against the working directory', () => {
    const [choice] = resolveProgramAssignments({
      node: NODE,
      directory: 'submission',
      build: 'go build',
      readyPattern: 'running',
    });
    expect(choice).toMatchObject({
      nodes: ['*'],
      program: {
        interface: 'sockets',
        node: NODE,
        directory: resolve('submission'),
        build: ['go build'],
        readyPattern: 'running',
        isInPlace: false,
        isSandboxed: false,
        client: undefined,
      },
    });
  });

  test('--node accepts an argument that is longer than any valid file name, such as an inline script', () => {
    const script = 'x'.repeat(300);
    expect(programFromFlags({ node: `node -e ${script}` })).toMatchObject({ node: `'node' '-e' '${script}'` });
  });

  test("file names in a node command are resolved against the working directory, and the course's flags are appended", () => {
    const program = programFromFlags({ node: `node ${PACKAGE} test`, client: `./${PACKAGE}` });
    expect(program).toMatchObject({ node: `'node' '${resolve(PACKAGE)}' 'test'`, client: `'${resolve(PACKAGE)}'` });
    expect(
      parseNodeCommand((program as ExternalProgram).node).expand({ ui: '1', gossip: 'g', name: 'n', peers: 'p' }),
    ).toEqual(['node', resolve(PACKAGE), 'test', '-UIPort=1', '-gossipAddr=g', '-name=n', '-peers=p']);
    expect(parseClientCommand((program as ExternalProgram).client as string).expand({ ui: '1', text: 't' })).toEqual([
      resolve(PACKAGE),
      '-UIPort=1',
      '-msg=t',
    ]);
  });

  test('commands are detected automatically if only --directory is set, and --build makes ./Peerster the default node', () => {
    const directory = resolve('submission');
    expect(programFromFlags({ directory: 'submission' })).toMatchObject({
      directory,
      build: [],
      node: '',
      client: undefined,
    });
    const built = { directory, build: ['make'], node: expect.stringMatching(/^\.\/Peerster -UIPort=/) };
    expect(programFromFlags({ directory: 'submission', build: 'make' })).toMatchObject(built);
    const fromFile = [{ nodes: ['*'], program: programFromFlags({ directory: 'other' }) as ExternalProgram }];
    expect(resolveProgramAssignments({ directory: 'submission', build: 'make' }, fromFile)).toMatchObject([
      { program: built },
    ]);
  });

  test("--directory changes the directory of the network file's programs, whereas --node replaces those programs", () => {
    const fromFile = resolveProgramAssignments({ node: NODE, directory: 'other', build: 'make' });
    expect(resolveProgramAssignments({ directory: 'submission' }, fromFile)).toMatchObject([
      { program: { directory: resolve('submission'), build: ['make'] } },
    ]);
    expect(resolveProgramAssignments({ directory: 'submission', node: `${NODE} -v` }, fromFile)).toMatchObject([
      { program: { node: `${NODE} -v`, build: [] } },
    ]);
  });

  test.each<[string, ProgramFlags, RegExp]>([
    [
      '--client without --node',
      { client: 'client -msg={text}' },
      /^--client applies only to external nodes and requires --node/,
    ],
    [
      'a node command with missing placeholders',
      { node: 'Peerster -name={name}' },
      /^the node command must contain \{gossip\}, \{peers\}; .* -gossipAddr=\{gossip\} -peers=\{peers\}$/,
    ],
    [
      'a missing program',
      { node: NODE },
      /^file not found: \.\/Peerster; build it first, or specify its directory with --directory$/,
    ],
    ['a missing script', { node: 'python3 node.py', interface: 'stdio' }, /^file not found: node\.py; /],
    [
      'several problems at once',
      { node: './Peerster -name={name}', client: './client -dest={dest}', build: 'make' },
      /the node command must contain .*; the client command must contain \{text\}.*; file not found: \.\/Peerster.*; file not found: \.\/client.*; --build requires --directory/,
    ],
  ])('the external node options cause a usage error for %s', (_what, flags, message) => {
    expect(() => programFromFlags(flags)).toThrow(UsageError);
    expect(() => programFromFlags(flags)).toThrow(message);
  });

  test('formatProgramFlags quotes the option values for a POSIX shell', () => {
    const again = formatProgramFlags({ node: `${NODE} -msg='a b'`, directory: 'x', inPlace: true });
    expect(again).toBe(
      String.raw` --directory 'x' --node './Peerster -gossipAddr={gossip} -name={name} -peers={peers} -msg='\''a b'\''' --in-place`,
    );
    expect(formatProgramFlags({})).toBe('');
  });
});

describe('peerster conform', () => {
  test.each([
    ['G5,M', ['G5', 'M']],
    [' g5 , o1', ['G5', 'O1']],
    ['Anti-entropy,M', ['anti-entropy', 'M']],
  ])('--only %s selects the named requirements, sections and chapters', (text, names) => {
    expect(parseRequirements(text)).toEqual(new Set(names.flatMap(selectRequirements)));
  });

  test.each(['12', 'Y1', 'G5;M', 'gossip', ''])('--only rejects %j and quotes the value in the error', (text) => {
    expect(() => parseRequirements(text)).toThrow(`unknown requirement "${text}"`);
  });

  test.each([
    ['2018', { ack: 1_000, antiEntropy: 1_000, year: 2018 }],
    ['2019', { ack: 10_000, antiEntropy: 10_000, year: 2019 }],
    ['10', { ack: 10_000, antiEntropy: 10_000 }],
    ['0.4', { ack: 400, antiEntropy: 400 }],
    ['anti-entropy=10', { ack: 1_000, antiEntropy: 10_000 }],
    ['ack=0.4,anti-entropy=0.6', { ack: 400, antiEntropy: 600 }],
  ])('--profile %s sets the acknowledgment timeout and the anti-entropy interval', (text, profile) => {
    expect(parseProfile(text)).toEqual(profile);
  });

  test.each(['0', 'fast', 'ack=', 'acknowledgment=1', 'ack=1;anti-entropy=2', '9999', '2021'])(
    '--profile rejects the invalid value %j',
    (text) => {
      expect(() => parseProfile(text)).toThrow('must be 2018, 2019, a number of seconds');
    },
  );

  test('peerster conform splits a command given as one argument into words, unless the argument is the path of an existing file', () => {
    const file = join(directory, 'my programs', 'Peerster');
    expect(parseCommandWords([file])).toHaveLength(2);
    write('my programs/Peerster', '');
    expect(parseCommandWords([file])).toEqual([file]);
    expect(parseCommandWords([`'${file}' -rtimer=10`])).toEqual([file, '-rtimer=10']);
  });

  test.each([
    [[], 'missing node command'],
    [
      ['--interface', 'maelstrom', '--', './Peerster'],
      'peerster network run FILE --node COMMAND --interface maelstrom',
    ],
    [['--', './Peerster', '-name={nane}'], 'unknown placeholder {nane} in command; did you mean {name}?'],
    [['--only', 'Y', '--', './Peerster'], 'unknown requirement'],
    [['--only', 'G99', '--', './Peerster'], 'unknown requirement "G99"'],
    [['--client', "'", '--', './Peerster'], 'unterminated quote'],
    [['--directory', 'no/such', '--', './Peerster'], 'invalid --directory value "no/such": no such directory'],
    [['--jobs', '0', '--', './Peerster'], 'between 1 and 64'],
  ])('conform exits with status 2 and a one-line error for the arguments %j', async (argv, message) => {
    const { status, io } = await run('conform', ...argv);
    expect([status, io.stderr]).toEqual([2, expect.stringMatching(/^peerster conform: [^\n]+\n$/)]);
    expect(io.stderr).toContain(message);
  });
});
