import { once } from 'node:events';
import { mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { build } from 'esbuild';
import { expect, onTestFinished, test, vi } from 'vitest';
import { makePartialFilePath } from '../../src/system/partial-files.js';
import { newDirectory } from '../support/test-directory.js';

test('a worker thread keeps the partial files of the other threads in its process', { tags: ['slow'] }, async () => {
  const directory = newDirectory();
  const partial = makePartialFilePath(directory);
  writeFileSync(partial, 'a part');
  const contents = `require('./partial-files.ts').removeAbandonedFiles(${JSON.stringify(directory)})`;
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: 'src/system' },
    bundle: true,
    platform: 'node',
    write: false,
  });
  expect(await once(new Worker(outputFiles[0]?.text ?? '', { eval: true }), 'exit')).toEqual([0]);
  expect(readdirSync(directory)).toEqual([basename(partial)]);
});

test.for([
  ['removes an orphaned temporary directory of its own user', 0, ['new']],
  ['keeps an orphaned temporary directory of another user', 1, ['new', 'orphan']],
] as const)('a process %s', async ([, userOffset, remaining]) => {
  const directory = newDirectory();
  vi.stubEnv('TMPDIR', directory);
  onTestFinished(() => void vi.unstubAllEnvs());
  const deadProcess = basename(makePartialFilePath(directory)).replace(/^\.peerster-(\w+)-.*/, '$1_99999999_');
  mkdirSync(join(directory, `peerster-orphan-${deadProcess}`));
  // Only root can change the owner of the directory, so the test changes the user of the process instead.
  const getuid = vi.spyOn(process as Required<typeof process>, 'getuid');
  getuid.mockReturnValue(statSync(directory).uid + userOffset);
  onTestFinished(() => getuid.mockRestore());
  vi.resetModules(); // Only the first call in a process removes orphans.
  (await import('../../src/system/partial-files.js')).makeTemporaryDirectory('new');
  expect(readdirSync(directory).map((name) => name.split('-')[1])).toEqual(remaining);
});
