import type * as FileSystem from 'node:fs';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Program } from '../../clients/typescript/src/testing/program.js';

const removal = vi.hoisted(() => ({ fails: false }));
vi.mock('node:fs', async (load) => {
  const fs = await load<typeof FileSystem>();
  const remove: typeof FileSystem.rmSync = (...args) => {
    if (removal.fails) throw new Error('ENOTEMPTY');
    fs.rmSync(...args);
  };
  return { ...fs, rmSync: remove };
});

test('a directory goes with its program; that something still writes there is no failure of whoever ended it', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'peerster-program-'));
  const script = join(directory, 'script.cjs');
  writeFileSync(script, `console.log('{"ready":true}'); process.stdin.resume();`);
  vi.stubEnv('PEERSTER_PROGRAM', script);
  const [ended, program] = [new Program([]), new Program([])];
  onTestFinished(() => {
    removal.fails = false;
    vi.unstubAllEnvs();
    for (const each of [directory, program.directory]) rmSync(each, { recursive: true });
  });
  await program.ready();
  await ended.stop();
  expect(existsSync(ended.directory)).toBe(false);
  removal.fails = true;
  await program.stop(); // an error would be nobody's, and end this process
  await new Promise((resolve) => setImmediate(resolve));
  expect(program.lines).toEqual([]);
});
