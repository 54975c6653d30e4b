// Measures download throughput and memory growth against a minimal UDP file transfer.

import { createCipheriv } from 'node:crypto';
import { appendFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DEFAULT_SETTINGS } from '../../src/core/protocol/settings.js';
import { type Measurement, type Metrics, metricRow, ratioRow } from '../harness/measurement.js';
import { type Worker, withDirectory, withWorkers } from '../harness/process.js';

const MiB = 1_048_576;
const FILE_BYTES = 64 * MiB;
const ZEROS = Buffer.alloc(MiB);
const CHUNKS = FILE_BYTES / 8_192;

interface DownloadResult {
  readonly seconds: number;
  readonly rssGrowth: number;
}

/**
 * Files that are downloaded as a warm-up before the timed download. V8 keeps optimizing code throughout these
 * downloads, which would otherwise distort the measurement.
 */
const WARM_UP_FILES = ['first', 'second'];

/**
 * Calls `action` with a directory that contains a 64 MiB pseudorandom file and the warm-up files. Stops all workers and
 * removes the directory afterward.
 */
function withFile(action: (directory: string, start: (name: string) => Worker) => Promise<Metrics>): Promise<Metrics> {
  return withDirectory(async (directory) => {
    const zeros = Buffer.alloc(FILE_BYTES);
    const bytes = createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16)).update(zeros);
    writeFileSync(join(directory, 'film'), bytes);
    WARM_UP_FILES.forEach((name, at) => writeFileSync(join(directory, name), rotate(bytes, at + 1)));
    return withWorkers((start) => action(directory, start));
  });
}

/** Rotates the bytes by `offset`, so that the result shares no chunk with the original. */
function rotate(bytes: Buffer, offset: number): Buffer {
  return Buffer.concat([bytes.subarray(offset), bytes.subarray(0, offset)]);
}

/**
 * Writes and deletes a scratch file to warm up the memory that the page cache uses for a download. In a virtual
 * machine, the first access to idle memory is slow (90 ms instead of 15 ms for 64 MiB), which would penalize the job
 * that writes second.
 */
function touchMemory(directory: string): void {
  const scratch = join(directory, 'scratch');
  for (let mebibytes = 0; mebibytes < (4 * FILE_BYTES) / MiB; mebibytes++) appendFileSync(scratch, ZEROS);
  rmSync(scratch);
}

const bare = (): Promise<Metrics> =>
  withFile(async (directory, start) => {
    const { port } = await start('bare-files').call<{ port: number }>('source', { file: join(directory, 'film') });
    const request = { port, chunks: CHUNKS, window: DEFAULT_SETTINGS.downloadWindow };
    const downloader = start('bare-files');
    for (const name of WARM_UP_FILES)
      await downloader.call('fetch', { ...request, file: join(directory, `${name} copy`) });
    touchMemory(directory);
    const { seconds } = await downloader.call<DownloadResult>('fetch', { ...request, file: join(directory, 'copy') });
    return { rate: FILE_BYTES / 1e6 / seconds };
  });

const nodes = (): Promise<Metrics> =>
  withFile(async (directory, start) => {
    const [source, downloader] = [start('file-node'), start('file-node')];
    const { address } = await source.call<{ address: string }>('open', { name: 'n0', peers: [], directory });
    await downloader.call('open', { name: 'n1', peers: [address], directory });
    await source.call('waitForRoute', { name: 'n1' });
    await downloader.call('waitForRoute', { name: 'n0' });
    const fetch = async (path: string): Promise<DownloadResult> => {
      const { metahash } = await source.call<{ metahash: string }>('share', { path });
      touchMemory(directory);
      return downloader.call<DownloadResult>('fetch', { metahash, name: path, from: 'n0' });
    };
    const warmUps: DownloadResult[] = [];
    for (const name of WARM_UP_FILES) warmUps.push(await fetch(name));
    const [first] = warmUps as [DownloadResult];
    const { seconds } = await fetch('film');
    const [sent, received] = [join(directory, 'film'), join(directory, 'n1', 'film')].map((file) => readFileSync(file));
    if (!sent?.equals(received as Buffer)) throw new Error('the downloaded file differs from the original');
    return { rate: FILE_BYTES / 1e6 / seconds, rssGrowth: first.rssGrowth / 1e6 };
  });

export const files: Measurement = {
  name: 'files',
  description:
    'A 64 MiB download over loopback, with one process per node. The baseline uses the same process layout and window size, but only reads, sends, hashes and writes 8 KiB chunks',
  repetitions: 3,
  jobs: [
    { name: 'bare', run: bare },
    { name: 'nodes', run: nodes },
  ],
  rows: [
    ratioRow('files.ratio', 'Download: throughput ÷ bare UDP transfer', 'rate', ['nodes', 'bare']),
    metricRow('files.rate', 'Download: throughput', 'MB/s', ['nodes', 'rate']),
    metricRow('files.memory', 'Download: RSS growth for a 64 MiB file', 'MB', ['nodes', 'rssGrowth']),
  ],
};
