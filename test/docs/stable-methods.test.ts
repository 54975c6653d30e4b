import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ROOT } from '../architecture/sources.js';

const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');
const findAll = (text: string, pattern: RegExp) => [...text.matchAll(pattern)].map(([, group = '']) => group);

// `unrelated` lists the names that belong to the standard library or to the generated code of peerster.v1.
test.each([
  { language: 'python', column: 2, unrelated: ['append', 'text', 'uniform', 'values'] },
  { language: 'go', column: 3, unrelated: ['Context', 'Fatal', 'T'] },
])('the $language tests in the README use only stable methods', ({ language, column, unrelated }) => {
  const [section = ''] = findAll(read('clients/README.md'), /^## Stable methods$(.*?)^## /gms);
  const stable = section.split('\n').flatMap((row) => findAll(row.split('|')[column] ?? '', /(\w+)[.`]/g));
  const code = findAll(read('README.md'), new RegExp(`^\`\`\`${language}$(.*?)^\`\`\``, 'gms')).join('');
  const used = findAll(code.replaceAll('github.com', ''), /((?<=\.)[a-z]\w*|\bpeerster_\w+)/gi);
  expect(used).not.toEqual([]);
  expect(used.filter((name) => !stable.includes(name) && !unrelated.includes(name))).toEqual([]);
});
