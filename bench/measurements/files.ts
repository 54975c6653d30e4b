// Measures the memory growth of a download.

import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Measurement, type Metrics, metricRow } from '../harness/measurement.js';
import { withDirectory, withWorkers } from '../harness/process.js';

const FILE_BYTES = 64 * 2 ** 20;

function download(directory: string): Promise<Metrics> {
  const bytes = randomBytes(FILE_BYTES);
  writeFileSync(join(directory, 'film'), bytes);
  return withWorkers(async (start) => {
    const [source, downloader] = [start('file-node'), start('file-node')];
    const { address } = await source.call<{ address: string }>('open', { name: 'n0', peers: [], directory });
    await downloader.call('open', { name: 'n1', peers: [address], directory });
    await source.call('waitForRoute', { name: 'n1' });
    await downloader.call('waitForRoute', { name: 'n0' });
    const { metahash } = await source.call<{ metahash: string }>('share', { path: 'film' });
    const request = { metahash, name: 'film', from: 'n0' };
    const { rssGrowth } = await downloader.call<{ rssGrowth: number }>('fetch', request);
    if (!readFileSync(join(directory, 'n1', 'film')).equals(bytes))
      throw new Error('the downloaded file differs from the original');
    return { rssGrowth: rssGrowth / 1e6 };
  });
}

export const files: Measurement = {
  name: 'files',
  description: 'A 64 MiB download over loopback, with one new process per node',
  repetitions: 3,
  jobs: [{ name: 'nodes', run: () => withDirectory(download) }],
  rows: [metricRow('files.memory', 'Download: RSS growth for a 64 MiB file', 'MB', ['nodes', 'rssGrowth'])],
};
