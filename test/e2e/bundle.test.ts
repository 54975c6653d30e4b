import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { ROOT } from '../architecture/sources.js';

test('the JavaScript bundle contains only ASCII, so that V8 stores it with one byte per character', () => {
  const bundles = readdirSync(`${ROOT}dist`).filter((file) => /^peerster-\w+\.cjs$/.test(file));
  expect(bundles).toHaveLength(1);
  expect(readFileSync(`${ROOT}dist/${bundles[0]}`, 'utf8').match(/[\u0080-\uffff]/g)).toBeNull();
});
