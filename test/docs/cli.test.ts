import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../architecture/sources.js';
import { piecesIn } from '../support/pieces.js';

const LINES = readFileSync(join(ROOT, 'docs/reference/cli.md'), 'utf8').split('\n');
/** Characters of a line that most terminals show whole. */
const WIDTH = 110;

test('no default of an option is shown as an object', () => {
  expect(LINES.filter((line) => /\[object|undefined|NaN/.test(line))).toEqual([]);
});

test('an option with a choice shows all values', () => {
  expect(LINES.join(' ').replaceAll(/ +/g, ' ')).toContain(
    '--kind <kind> show only messages of this kind (choices: rumor, simple, private)',
  );
});

test('no example is longer than a terminal is wide', () => {
  const examples = LINES.filter((line) => /^ {2,}peerster /.test(line));
  expect(examples.length).toBeGreaterThan(50);
  expect(examples.filter((line) => line.length > WIDTH)).toEqual([]);
});

/** What `--help` says, by the command. */
const HELP = new Map(
  LINES.join('\n')
    .split(/^#+ `peerster /m)
    .slice(1)
    .map((section) => [section.slice(0, section.indexOf('`')), section]),
);

/** The command lines of peerster in a piece for a shell, without comments, texts in quotes, the commands of external nodes, and errors. */
function commandsIn(piece: string): readonly string[] {
  const plain = piece
    .replaceAll('\\\n', ' ')
    .replaceAll(/'[^']*'|"[^"]*"/g, '…')
    .replaceAll(/#.*$| -- .*$/gm, '');
  return [...plain.matchAll(/(?:^|[|&(] *)(?:\$ )?(?:\w+=\S+ )*peerster (?!\w+: )([^|&)\n]*)/gm)].map(
    ([, line]) => line as string,
  );
}

/** What is wrong with a command line: the options that its command does not have, or all of it. */
function unknownIn(line: string): readonly string[] {
  const words = line.trim().split(/ +/);
  const help = [3, 2, 1].map((count) => HELP.get(words.slice(0, count).join(' '))).find((found) => found !== undefined);
  if (help === undefined) return words[0]?.startsWith('-') ? [] : [line];
  const options = words.filter((word) => /^--?[a-zA-Z]/.test(word)).map((word) => word.split('=')[0] as string);
  return options
    .filter((option) => !new RegExp(`(^|[ ,[(])${option}\\b(?!-)`, 'm').test(help))
    .map((option) => `${option} in ${line}`);
}

test('pages show commands and options that there are', () => {
  const shown = ['sh', 'bash', 'console'].flatMap(piecesIn).flatMap(({ text }) => commandsIn(text));
  expect(shown.length).toBeGreaterThan(100);
  expect(shown.flatMap(unknownIn)).toEqual([]);
  expect(['network run x.yaml --nonsense', 'netwrok run'].flatMap(unknownIn)).toHaveLength(2);
});
