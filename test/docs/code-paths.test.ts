import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../architecture/sources.js';

const CORE = join(ROOT, 'src/core');

/** Whether a file defines a function, method, class or constant with the given name. */
function defines(file: string, name: string): boolean {
  if (!existsSync(file)) return false;
  const modifiers = '(?:(?:export|default|protected|private|static|override|abstract|async|get|set) )*';
  const method = `\\*?${name}(?:<.*>)?\\((?:[^()]|\\([^()]*\\))*\\)(?:: .+)? \\{$`;
  const definition = new RegExp(`^ *${modifiers}(?:(?:function\\*?|class|const) ${name}\\b|${method})`, 'm');
  return definition.test(readFileSync(file, 'utf8'));
}

test('every function that the tour of the core names is defined in the linked file', () => {
  const links = [...readFileSync(join(CORE, 'TOUR.md'), 'utf8').matchAll(/\[`([\w.]+)`\]\(([\w./-]+\.ts)\)/g)];
  expect(links).not.toEqual([]);
  const stale = links.filter(([, symbol = '', file = '']) =>
    symbol.split('.').some((name) => !defines(join(CORE, file), name)),
  );
  expect(stale.map(([link]) => link)).toEqual([]);
});
