// Measures download throughput and memory growth, directly and through a relay, against a minimal UDP file transfer.

import { createCipheriv } from 'node:crypto';
import { appendFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DEFAULT_SETTINGS } from '../../src/core/protocol/settings.js';
import { type Measurement, type Metrics, metricRow, type Row, ratioRow } from '../harness/measurement.js';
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
const WARM_UP_FILES = ['first', 'second', 'third', 'fourth'];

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

const bare = (relays: number) => (): Promise<Metrics> =>
  withFile(async (directory, start) => {
    let { port } = await start('bare-files').call<{ port: number }>('source', { file: join(directory, 'film') });
    for (let relay = 0; relay < relays; relay++)
      ({ port } = await start('bare-files').call<{ port: number }>('relay', { port }));
    const request = { port, chunks: CHUNKS, window: DEFAULT_SETTINGS.downloadWindow };
    const downloader = start('bare-files');
    for (const name of WARM_UP_FILES)
      await downloader.call('fetch', { ...request, file: join(directory, `${name} copy`) });
    touchMemory(directory);
    const { seconds } = await downloader.call<DownloadResult>('fetch', { ...request, file: join(directory, 'copy') });
    return { rate: FILE_BYTES / 1e6 / seconds };
  });

const nodes = (relays: number) => (): Promise<Metrics> =>
  withFile(async (directory, start) => {
    const line: Worker[] = [];
    let peers: string[] = [];
    for (let at = 0; at < relays + 2; at++) {
      const node = start('file-node');
      peers = [(await node.call<{ address: string }>('open', { name: `n${at}`, peers, directory })).address];
      line.push(node);
    }
    const [source, downloader] = [line[0], line.at(-1)] as [Worker, Worker];
    await source.call('waitForRoute', { name: `n${relays + 1}` });
    await downloader.call('waitForRoute', { name: 'n0' });
    const fetch = async (path: string): Promise<DownloadResult> => {
      const { metahash } = await source.call<{ metahash: string }>('share', { path });
      touchMemory(directory);
      return downloader.call<DownloadResult>('fetch', { metahash, name: path, from: 'n0' });
    };
    const warmUps: DownloadResult[] = [];
    for (const name of WARM_UP_FILES) warmUps.push(await fetch(name));
    const [first] = warmUps as [DownloadResult];
    const { seconds, rssGrowth } = await fetch('film');
    const [sent, received] = [join(directory, 'film'), join(directory, `n${relays + 1}`, 'film')].map((file) =>
      readFileSync(file),
    );
    return {
      rate: FILE_BYTES / 1e6 / seconds,
      firstRate: FILE_BYTES / 1e6 / first.seconds,
      rssGrowth: first.rssGrowth / 1e6,
      totalRssGrowth: rssGrowth / 1e6,
      corrupted: sent?.equals(received as Buffer) === true ? 0 : 1,
    };
  });

function rowsOf(route: string, description: string): Row[] {
  const [job, baseline] = [route, `bare-${route}`];
  return [
    ratioRow(`files.${route}.ratio`, `${description}: throughput ÷ baseline`, 'rate', [job, baseline]),
    metricRow(`files.${route}.rate`, `${description}: throughput`, 'MB/s', [job, 'rate']),
    metricRow(`files.${route}.first`, `${description}: throughput for a process's first file`, 'MB/s', [
      job,
      'firstRate',
    ]),
    metricRow(`files.bare-${route}.rate`, `${description}: baseline throughput`, 'MB/s', [baseline, 'rate']),
    metricRow(`files.${route}.grown`, `${description}: downloader RSS growth after one file`, 'MB', [job, 'rssGrowth']),
    metricRow(`files.${route}.grown.in-all`, `${description}: downloader RSS growth after five files`, 'MB', [
      job,
      'totalRssGrowth',
    ]),
    metricRow(`files.${route}.wrong`, `${description}: corrupted files`, 'files', [job, 'corrupted']),
  ];
}

export const files: Measurement = {
  name: 'files',
  description:
    'A 64 MiB download over loopback, with one process per node. The baseline uses the same process layout and window size, but only reads, sends, hashes and writes 8 KiB chunks',
  repetitions: 5,
  jobs: [
    { name: 'bare-direct', run: bare(0) },
    { name: 'direct', run: nodes(0) },
    { name: 'bare-relay', run: bare(1) },
    { name: 'relay', run: nodes(1) },
  ],
  rows: [...rowsOf('direct', 'from a neighbor'), ...rowsOf('relay', 'through one relay')],
};
