import { once } from 'node:events';
import { chownSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { build } from 'esbuild';
import { expect, onTestFinished, test, vi } from 'vitest';
import { makePartialFilePath } from '../../src/system/partial-files.js';
import { requires } from '../support/requires.js';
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

test('a process removes the orphaned temporary directories of its own user only', requires('root'), async () => {
  const directory = newDirectory();
  vi.stubEnv('TMPDIR', directory);
  onTestFinished(() => void vi.unstubAllEnvs());
  const deadProcess = basename(makePartialFilePath(directory)).replace(/^\.peerster-(\w+)-.*/, '$1_99999999_');
  for (const kind of ['own', 'foreign']) mkdirSync(join(directory, `peerster-${kind}-${deadProcess}`));
  chownSync(join(directory, `peerster-foreign-${deadProcess}`), 61_002, 61_002);
  vi.resetModules(); // Only the first call in a process removes orphans.
  (await import('../../src/system/partial-files.js')).makeTemporaryDirectory('new');
  expect(readdirSync(directory).map((name) => name.split('-')[1])).toEqual(['foreign', 'new']);
});
