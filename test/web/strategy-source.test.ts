// Tests for how the strategy editor converts a module to a script and explains syntax errors.

import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { findHint, toFunction } from '../../src/web/strategy-editor/source.js';

const load = (source: string) => runInNewContext(`${toFunction('load', source)}load()`);

test.for([
  'export default () => 1',
  'export default function () { return 1; }',
  'export default function one() { return one.value; }\none.value = 1;',
  'export function helper() { return 1; }\nexport default () => helper();',
  'export async function a() {} export class B {} export let c = 1, d; export default () => c;',
  'const one = () => 1\nexport {\n  one as default, // the strategy, as a function\n}',
  'const text = `\nexport default 2`;\n// export default 3\nexport /* a */\ndefault () => text.length - 16;',
  'let exports = 1\nexport default () => exports',
])('toFunction returns the default export of %j and keeps its lines', (source) => {
  expect(load(source).default()).toBe(1);
  expect(toFunction('load', source).split('\n').length).toBe(source.split('\n').length + 2);
});

test('toFunction returns the parameters only if they are exported', () => {
  expect(load('export const a = 1, parameters = { k: 2 };').parameters).toEqual({ k: 2 });
  expect(load('const parameters = { k: 2 };').parameters).toBeUndefined();
});

test.for([
  ["import {\n  a,\n} from 'b';", /cannot import/],
  ["export * from 'b';", /cannot import/],
  ['interface A {}', /TypeScript/],
  ['const a = new Map<string, number>();', /TypeScript/],
  ['const a = b as C;', /TypeScript/],
] as const)('findHint explains why the editor refuses %j', ([source, hint]) => {
  expect(findHint(source, 1)).toMatch(hint);
});

test('a missing bracket is never blamed on an import, a type or an export', () => {
  const source = `export const parameters = { fanout: 2 };
export default (node) => ({
  onRumor: (rumor, from) => {
    const count = from === undefined ? node.peers.length : Math.min(2, node.peers[0].length);
    for (let i = 0; i < count; i++) node.after(10, () => node.send(rumor, node.randomPeer(from)));
  },
});`;
  for (const { index } of source.matchAll(/[()[\]{}]/g)) {
    const broken = source.slice(0, index) + source.slice(index + 1);
    expect(() => load(broken), broken).toThrow(/^(?!.*export)/i);
    for (let line = 1; line <= 8; line++) expect(findHint(broken, line), broken).toBeUndefined();
  }
});
