// Tests command templates, shell word splitting and the validation of external programs.

import { describe, expect, test } from 'vitest';
import { CommandTemplate, splitShellWords } from '../../../../src/testbed/scenario/programs/commands.js';
import { DEFAULT_PROGRAM, type ExternalProgram } from '../../../../src/testbed/scenario/programs/external-program.js';
import { checkProgram } from '../../../../src/testbed/scenario/programs/program-check.js';

const PLACEHOLDERS = ['ui', 'name', 'peers', 'text'];

describe('CommandTemplate', () => {
  test('CommandTemplate.expand replaces each placeholder with its value', () => {
    const template = CommandTemplate.parse('./Peerster -UIPort={ui} -name={name} -peers={peers}', PLACEHOLDERS);
    expect(template.expand({ ui: '10000', name: 'A', peers: '' })).toEqual([
      './Peerster',
      '-UIPort=10000',
      '-name=A',
      '-peers=',
    ]);
  });

  test('CommandTemplate.parse does not split arguments that are given as an array', () => {
    expect(CommandTemplate.parse(['a b', '{name} {ui}'], PLACEHOLDERS).expand({ name: 'c d', ui: '1' })).toEqual([
      'a b',
      'c d 1',
    ]);
  });

  test('CommandTemplate.expand omits a placeholder that has no value, together with its flag', () => {
    const template = CommandTemplate.parse('client -UIPort {ui} -msg {text} -dest={name} -v', PLACEHOLDERS);
    expect(template.expand({ ui: '1' })).toEqual(['client', '-UIPort', '1', '-v']);
  });

  test('CommandTemplate.expand keeps a flag that does not belong to the omitted placeholder', () => {
    const template = CommandTemplate.parse('node -noGUI {simple} {text} {name}', ['simple', 'text', 'name']);
    expect(template.expand({ text: '-x' })).toEqual(['node', '-noGUI', '-x']);
  });

  test('CommandTemplate.expand does not interpret braces or dollar signs inside substituted values', () => {
    expect(CommandTemplate.parse('a {text}', PLACEHOLDERS).expand({ text: '{ui} $&' })).toEqual(['a', '{ui} $&']);
  });

  test('CommandTemplate.parse rejects an unknown placeholder and suggests the closest valid placeholder', () => {
    expect(() => CommandTemplate.parse('a {nane}', PLACEHOLDERS)).toThrow(
      'unknown placeholder {nane} in command; did you mean {name}?',
    );
    expect(() => CommandTemplate.parse('a {zzzzzzz}', PLACEHOLDERS)).toThrow(
      'valid placeholders: {ui}, {name}, {peers}, {text}',
    );
  });

  test('CommandTemplate.parse rejects an empty command', () => {
    expect(() => CommandTemplate.parse('  ', PLACEHOLDERS)).toThrow('the command must not be empty');
  });

  test('CommandTemplate reports which placeholders it contains and supports appending arguments', () => {
    const template = CommandTemplate.parse('a {ui}', PLACEHOLDERS).append('-simple');
    expect(template.has('ui')).toBe(true);
    expect(template.has('name')).toBe(false);
    expect(template.expand({ ui: '7' })).toEqual(['a', '7', '-simple']);
  });
});

describe('splitShellWords', () => {
  test.each([
    [' a  b ', ['a', 'b']],
    [`'a b' "c \\" d" e\\ f`, ['a b', 'c " d', 'e f']],
    [`-x='a'b"c"`, ['-x=abc']],
    [`'' ""`, ['', '']],
    [String.raw`"\d+\\ \$" \d`, [String.raw`\d+\ $`, 'd']],
    ['a \\\n b\\\nc "d\\\ne"', ['a', 'bc', 'de']],
    ['', []],
  ])('splitShellWords splits %j as a shell would', (text, words) => {
    expect(splitShellWords(text)).toEqual(words);
  });

  test.each([`a 'b`, 'a "b', 'a\\'])('splitShellWords rejects the unterminated input %j', (text) => {
    expect(() => splitShellWords(text)).toThrow('unterminated quote');
  });
});

const NODE = '-gossipAddr={gossip} -name={name} -peers={peers}';

function program(changes: Partial<ExternalProgram>): ExternalProgram {
  return { ...DEFAULT_PROGRAM, node: `Peerster ${NODE}`, ...changes };
}

function errorMessageFor(changes: Partial<ExternalProgram>): string {
  try {
    checkProgram(program(changes));
    return 'none';
  } catch (error) {
    return (error as Error).message;
  }
}

describe('checkProgram', () => {
  test.each([
    ['an absolute path', { node: `/opt/Peerster ${NODE}` }],
    ['a quoted absolute path', { node: `"/opt/my node/Peerster" ${NODE}` }],
    ['an executable on the PATH', { node: `python3 node.py ${NODE}` }],
    ['a path relative to its directory', { node: `./Peerster ${NODE}`, directory: '/opt', build: ['go build'] }],
    ['a client and a ready pattern', { client: 'client -msg={text} -dest={dest}', readyPattern: 'Gossiper running$' }],
  ])('checkProgram accepts a program with %s', (_what, changes) => {
    expect(errorMessageFor(changes)).toBe('none');
  });

  test.each([
    [
      'no {name} placeholder',
      { node: 'Peerster -gossipAddr={gossip} -peers={peers}' },
      /the node command must contain \{name\}; for example, add/,
    ],
    ['an unknown placeholder', { node: `Peerster ${NODE} -port={ui_port}` }, /node: .*\{ui_port\}/],
    ['a client command without {text}', { client: 'client -dest={dest}' }, /the client command must contain \{text\}/],
    [
      'a node placeholder in its client command',
      { client: 'client -msg={text} -rtimer={rtimer}' },
      /client: .*\{rtimer\}/,
    ],
    ['an unterminated quote', { node: `Peerster ${NODE} "` }, /node: unterminated quote/],
    ['an invalid regular expression', { readyPattern: '(' }, /readyPattern is not a valid regular expression/],
    [
      'a relative node path but no directory',
      { node: `./Peerster ${NODE}` },
      /"\.\/Peerster" .* "directory" must be set to the directory that contains the program/,
    ],
    [
      'a relative client path but no directory',
      { client: 'client/client -msg={text}' },
      /"client\/client" .* directory/,
    ],
    [
      'build commands but no directory',
      { build: ['go build'] },
      /the program has build commands, so "directory" must be set/,
    ],
  ])('checkProgram rejects a program with %s', (_what, changes, message) => {
    expect(errorMessageFor(changes)).toMatch(message);
  });
});
