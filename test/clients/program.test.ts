import fs, { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { Program } from '../../clients/typescript/src/testing/program.js';
import { newDirectory } from '../support/test-directory.js';

test('stopping a program removes its directory and ignores a failed removal', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'peerster-program-'));
  const script = join(directory, 'script.cjs');
  writeFileSync(script, `console.log('{"ready":true}'); process.stdin.resume();`);
  vi.stubEnv('PEERSTER_PROGRAM', script);
  const [stopped, program] = [new Program([]), new Program([])];
  onTestFinished(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
    vi.unstubAllEnvs();
    for (const each of [directory, program.directory]) rmSync(each, { recursive: true });
  });
  await program.ready();
  await stopped.stop();
  expect(existsSync(stopped.directory)).toBe(false);
  // Test files share loaded modules, so `vi.mock` would have no effect if another file has already imported `Program`.
  vi.spyOn(fs, 'rmSync').mockImplementation(() => {
    throw new Error('ENOTEMPTY');
  });
  syncBuiltinESMExports();
  await program.stop(); // Must neither throw nor cause an unhandled rejection.
  await new Promise((resolve) => setImmediate(resolve));
  expect(program.output).toEqual([]);
});

test('runs a PEERSTER_PROGRAM that is an executable instead of a script', async () => {
  const executable = join(newDirectory(), 'peerster');
  writeFileSync(executable, `#!/bin/sh\necho '{"ready":true,"name":"'$1'"}'; read -r line\n`, { mode: 0o700 });
  vi.stubEnv('PEERSTER_PROGRAM', executable);
  onTestFinished(() => void vi.unstubAllEnvs());
  await using program = new Program(['alice']);
  expect(await program.ready()).toMatchObject({ name: 'alice' });
});
