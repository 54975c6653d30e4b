import { once } from 'node:events';
import { readdirSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { Worker } from 'node:worker_threads';
import { build } from 'esbuild';
import { expect, test } from 'vitest';
import { makePartialFilePath } from '../../../src/node/storage/partial-files.js';
import { newDirectory } from '../../support/test-directory.js';

test('a worker thread keeps the partial files of the other threads in its process', { tags: ['slow'] }, async () => {
  const directory = newDirectory();
  const partial = makePartialFilePath(directory);
  writeFileSync(partial, 'a part');
  const contents = `require('./partial-files.ts').removeAbandonedFiles(${JSON.stringify(directory)})`;
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: 'src/node/storage' },
    bundle: true,
    platform: 'node',
    write: false,
  });
  expect(await once(new Worker(outputFiles[0]?.text ?? '', { eval: true }), 'exit')).toEqual([0]);
  expect(readdirSync(directory)).toEqual([basename(partial)]);
});
