import { spawnSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { makeTestFolder } from '../support/test-folder.js';

const { path: folder } = makeTestFolder();

/** What `buf breaking` prints where node.proto has another text in place of one. */
function breaksWith(old: string, changed: string): string {
  cpSync('proto', folder, { recursive: true });
  const path = join(folder, 'peerster/v1/node.proto');
  const text = readFileSync(path, 'utf8');
  expect(text).toContain(old);
  writeFileSync(path, text.replace(old, changed));
  return spawnSync('node_modules/.bin/buf', ['breaking', folder, '--against', 'scripts/frozen'], { encoding: 'utf8' })
    .stdout;
}

test('a field of the API of a node may be added, and none renamed', () => {
  const field = 'string received_from = 5;';
  expect(breaksWith(field, `${field}\n  string added = 99;`)).toBe('');
  expect(breaksWith(field, 'string relay = 5;')).toContain('changed name from "received_from" to "relay"');
});
