import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../architecture/sources.js';

/** Whether a line names a function, method or class of an existing file. */
function namesExistingSymbol(line: string): boolean {
  const [, file, name] = /^\d+\. `(src\/[\w./-]+\.ts)`: `(?:\w+\.)?(\w+)`: \S/.exec(line) ?? [];
  if (file === undefined || !existsSync(join(ROOT, file))) return false;
  const modifiers = '(?:(?:export|default|protected|private|static|override|abstract|async|get|set) )*';
  const method = `\\*?${name}(?:<.*>)?\\((?:[^()]|\\([^()]*\\))*\\)(?:: .+)? \\{$`;
  const definition = new RegExp(`^ *${modifiers}(?:(?:function\\*?|class|const) ${name}\\b|${method})`, 'm');
  return definition.test(readFileSync(join(ROOT, file), 'utf8'));
}

test('every step of the message path in ARCHITECTURE.md names an existing function', () => {
  const [, section = ''] = readFileSync(join(ROOT, 'ARCHITECTURE.md'), 'utf8').split(/^## The path of one message$/m);
  const lines = section.split(/^## /m)[0]?.match(/^\d+\. .*$/gm) ?? [];
  expect(lines).not.toEqual([]);
  expect(lines.filter((line) => !namesExistingSymbol(line))).toEqual([]);
});
