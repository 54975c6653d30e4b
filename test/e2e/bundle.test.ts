import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { ROOT } from '../architecture/sources.js';
import { PROGRAM } from '../support/build.js';

test('the JavaScript bundle contains only ASCII, so that V8 stores it with one byte per character', () => {
  const bundles = readdirSync(`${ROOT}dist`).filter((file) => /^peerster-\w+\.cjs$/.test(file));
  expect(bundles).toHaveLength(1);
  expect(readFileSync(`${ROOT}dist/${bundles[0]}`, 'utf8').match(/[\u0080-\uffff]/g)).toBeNull();
});

test.for([
  ['18.20.8', 1],
  ['20.9.0', 1],
  ['20.19.0', 0],
  ['22.0.0', 0],
] as const)('with Node.js %s, the launcher exits with status %i', ([version, expected]) => {
  const script = `Object.defineProperty(process.versions, 'node', { value: '${version}' }); require(process.argv[1]);`;
  const { status, stderr } = spawnSync(process.execPath, ['-e', script, PROGRAM, '--version'], { encoding: 'utf8' });
  expect([status, stderr.includes('requires Node.js 20.19 or later')]).toEqual([expected, expected === 1]);
});
