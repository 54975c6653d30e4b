// Checks the generated command-line reference (docs/reference/cli) and the `peerster` commands in the other
// documents.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../architecture/sources.js';
import { codeBlocksIn } from '../support/code-blocks.js';

const PAGES = ['cli.md', ...readdirSync(join(ROOT, 'docs/reference/cli')).map((name) => `cli/${name}`)];
const LINES = PAGES.flatMap((page) => readFileSync(join(ROOT, 'docs/reference', page), 'utf8').split('\n'));
/** Maximum length of an example, in characters. Longer lines wrap in most terminals. */
const MAX_LINE_LENGTH = 110;

test('the help text never shows [object Object], undefined or NaN as a default value', () => {
  expect(LINES.filter((line) => /\[object|undefined|NaN/.test(line))).toEqual([]);
});

test('the help text lists all choices of an enumerated option', () => {
  expect(LINES.join(' ').replaceAll(/ +/g, ' ')).toContain(
    '`--kind <kind>` Show only messages of this kind (choices: rumor, simple, private, gap)',
  );
});

test('every example in the help text fits on one terminal line', () => {
  const examples = LINES.filter((line) => /^ *peerster /.test(line)).map((line) => `  ${line}`); // As indented in the help.
  expect(examples.length).toBeGreaterThan(50);
  expect(examples.filter((line) => line.length > MAX_LINE_LENGTH)).toEqual([]);
});

test('every flag has a heading with a unique anchor', () => {
  const anchors = LINES.flatMap((line) => /^#### <a id="(.+?)">/.exec(line)?.[1] ?? []);
  expect(anchors).toEqual(expect.arrayContaining(['peerster-node--name', 'peerster-network-up--nodes']));
  expect(anchors).toEqual([...new Set(anchors)]);
  expect(LINES.filter((line) => /^(\w+ )*(options|flags)( \[.*\])?:$/i.test(line))).toEqual([]);
});

/** Maps each command name to its section of the reference. */
const HELP = new Map(
  LINES.join('\n')
    .split(/^#+ `peerster /m)
    .slice(1)
    .map((section) => [section.slice(0, section.indexOf('`')), section]),
);

/**
 * Returns the arguments of each `peerster` command in a shell code block. Ignores comments, quoted strings, the
 * commands of external nodes and error messages.
 */
function commandsIn(script: string): readonly string[] {
  const plain = script
    .replaceAll('\\\n', ' ')
    .replaceAll(/'[^']*'|"[^"]*"/g, '…')
    .replaceAll(/#.*$| -- .*$/gm, '');
  return [...plain.matchAll(/(?:^|[|&(] *)(?:\$ )?(?:\w+=\S+ )*peerster (?!\w+: )([^|&)\n]*)/gm)].map(
    ([, line]) => line as string,
  );
}

/** Returns the unknown options in a command line, or the whole line if the command is unknown. */
function findUnknownOptions(line: string): readonly string[] {
  const words = line.trim().split(/ +/);
  const help = [3, 2, 1].map((count) => HELP.get(words.slice(0, count).join(' '))).find((found) => found !== undefined);
  if (help === undefined) return words[0]?.startsWith('-') ? [] : [line];
  const options = words.filter((word) => /^--?[a-zA-Z]/.test(word)).map((word) => word.split('=')[0] as string);
  return options
    .filter((option) => !new RegExp(`(^|[ ,[(\`])${option}\\b(?!-)`, 'm').test(help))
    .map((option) => `${option} in ${line}`);
}

test('shell examples in the documentation use only existing commands and options', () => {
  const shown = ['sh', 'bash', 'console'].flatMap(codeBlocksIn).flatMap(({ text }) => commandsIn(text));
  expect(shown.length).toBeGreaterThan(100);
  expect(shown.flatMap(findUnknownOptions)).toEqual([]);
  expect(['network run x.yaml --nonsense', 'netwrok run'].flatMap(findUnknownOptions)).toHaveLength(2);
});
