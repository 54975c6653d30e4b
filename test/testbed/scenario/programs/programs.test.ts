import { describe, expect, test } from 'vitest';
import { CommandTemplate, splitShellWords } from '../../../../src/testbed/scenario/programs/commands.js';
import { DEFAULT_PROGRAM, type ExternalProgram } from '../../../../src/testbed/scenario/programs/external-program.js';
import { checkProgram } from '../../../../src/testbed/scenario/programs/program-check.js';

const HOLES = ['ui', 'name', 'peers', 'text'];

describe('a command line with placeholders', () => {
  test('is filled', () => {
    const template = CommandTemplate.parse('./Peerster -UIPort={ui} -name={name} -peers={peers}', HOLES);
    expect(template.expand({ ui: '10000', name: 'A', peers: '' })).toEqual([
      './Peerster',
      '-UIPort=10000',
      '-name=A',
      '-peers=',
    ]);
  });

  test('may be given as words, which are not split again', () => {
    expect(CommandTemplate.parse(['a b', '{name} {ui}'], HOLES).expand({ name: 'c d', ui: '1' })).toEqual([
      'a b',
      'c d 1',
    ]);
  });

  test('leaves out what there is nothing for, with the flag before it', () => {
    const template = CommandTemplate.parse('client -UIPort {ui} -msg {text} -dest={name} -v', HOLES);
    expect(template.expand({ ui: '1' })).toEqual(['client', '-UIPort', '1', '-v']);
  });

  test('keeps braces that came with a filling', () => {
    expect(CommandTemplate.parse('a {text}', HOLES).expand({ text: '{ui} $&' })).toEqual(['a', '{ui} $&']);
  });

  test('refuses a placeholder that has no value, and says which one was meant', () => {
    expect(() => CommandTemplate.parse('a {nane}', HOLES)).toThrow(
      'unknown placeholder {nane} in command; did you mean {name}?',
    );
    expect(() => CommandTemplate.parse('a {zzzzzzz}', HOLES)).toThrow(
      'valid placeholders: {ui}, {name}, {peers}, {text}',
    );
  });

  test('has at least one word', () => {
    expect(() => CommandTemplate.parse('  ', HOLES)).toThrow('the command must not be empty');
  });

  test('tells its placeholders and takes more words', () => {
    const template = CommandTemplate.parse('a {ui}', HOLES).append('-simple');
    expect(template.has('ui')).toBe(true);
    expect(template.has('name')).toBe(false);
    expect(template.expand({ ui: '7' })).toEqual(['a', '7', '-simple']);
  });
});

describe('words', () => {
  test.each([
    [' a  b ', ['a', 'b']],
    [`'a b' "c \\" d" e\\ f`, ['a b', 'c " d', 'e f']],
    [`-x='a'b"c"`, ['-x=abc']],
    [`'' ""`, ['', '']],
    ['', []],
  ])('%j', (text, words) => {
    expect(splitShellWords(text)).toEqual(words);
  });

  test.each([`a 'b`, 'a "b', 'a\\'])('%j ends in the middle', (text) => {
    expect(() => splitShellWords(text)).toThrow('unterminated quote');
  });
});

const NODE = '-gossipAddr={gossip} -name={name} -peers={peers}';

function program(changes: Partial<ExternalProgram>): ExternalProgram {
  return { ...DEFAULT_PROGRAM, node: `Peerster ${NODE}`, ...changes };
}

function complaintAbout(changes: Partial<ExternalProgram>): string {
  try {
    checkProgram(program(changes));
    return 'none';
  } catch (error) {
    return (error as Error).message;
  }
}

describe('an external program', () => {
  test.each([
    ['an absolute path', { node: `/opt/Peerster ${NODE}` }],
    ['a program that the system finds', { node: `python3 node.py ${NODE}` }],
    ['a path in its directory', { node: `./Peerster ${NODE}`, directory: '/opt', build: ['go build'] }],
    ['a client and a ready pattern', { client: 'client -msg={text} -dest={dest}', readyPattern: 'Gossiper running$' }],
  ])('may have %s', (_what, changes) => {
    expect(complaintAbout(changes)).toBe('none');
  });

  test.each([
    [
      'no hole for its name',
      { node: 'Peerster -gossipAddr={gossip} -peers={peers}' },
      /the node command must contain \{name\}; for example, add/,
    ],
    ['a hole that there is not', { node: `Peerster ${NODE} -port={ui_port}` }, /node: .*\{ui_port\}/],
    ['a client that takes no text', { client: 'client -dest={dest}' }, /the client command must contain \{text\}/],
    ['a client with a hole of the node', { client: 'client -msg={text} -rtimer={rtimer}' }, /client: .*\{rtimer\}/],
    ['a quote without end', { node: `Peerster ${NODE} "` }, /node: unterminated quote/],
    ['a pattern that is none', { readyPattern: '(' }, /readyPattern is not a valid regular expression/],
    [
      'a path from nowhere',
      { node: `./Peerster ${NODE}` },
      /"\.\/Peerster" .* "directory" must be set to the directory that contains the program/,
    ],
    ['a client from nowhere', { client: 'client/client -msg={text}' }, /"client\/client" .* directory/],
    [
      'something to build nowhere',
      { build: ['go build'] },
      /the program has build commands, so "directory" must be set/,
    ],
  ])('cannot have %s', (_what, changes, complaint) => {
    expect(complaintAbout(changes)).toMatch(complaint);
  });
});
