// Measures download throughput and memory growth, directly and through a relay, against a minimal UDP file transfer.

import { createCipheriv } from 'node:crypto';
import { appendFileSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DEFAULT_SETTINGS } from '../../src/core/protocol/settings.js';
import { type Figures, figureRow, type Measurement, type Row, ratioRow } from '../harness/measurement.js';
import { type Worker, withDirectory, withWorkers } from '../harness/process.js';

const MiB = 1_048_576;
const BYTES = 64 * MiB;
const ZEROS = Buffer.alloc(MiB);
const CHUNKS = BYTES / 8_192;

interface Fetched {
  readonly seconds: number;
  readonly grown: number;
}

/**
 * Files that are downloaded before the timed download. V8 still recompiles code during each of these downloads, which
 * would take CPU time from the measurement.
 */
const WARM_UPS = ['first', 'second', 'third', 'fourth'];

/**
 * Calls `action` with a directory that contains a 64 MiB pseudorandom file and the warm-up files. Stops all workers and
 * removes the directory afterward.
 */
function withFile(act: (directory: string, start: (name: string) => Worker) => Promise<Figures>): Promise<Figures> {
  return withDirectory(async (directory) => {
    const zeros = Buffer.alloc(BYTES);
    const bytes = createCipheriv('aes-128-ctr', Buffer.alloc(16), Buffer.alloc(16)).update(zeros);
    writeFileSync(join(directory, 'film'), bytes);
    WARM_UPS.forEach((name, at) => writeFileSync(join(directory, name), turned(bytes, at + 1)));
    return withWorkers((start) => act(directory, start));
  });
}

/** Rotates the bytes by `offset`, so that the result shares no chunk with the original. */
function turned(bytes: Buffer, by: number): Buffer {
  return Buffer.concat([bytes.subarray(by), bytes.subarray(0, by)]);
}

/**
 * Writes and deletes a scratch file to warm up the memory that the page cache uses for a download. In a virtual
 * machine, the first access to idle memory is slow (90 ms instead of 15 ms for 64 MiB), which would penalize the job
 * that writes second.
 */
function touchMemory(directory: string): void {
  const scratch = join(directory, 'scratch');
  for (let mebibytes = 0; mebibytes < (4 * BYTES) / MiB; mebibytes++) appendFileSync(scratch, ZEROS);
  rmSync(scratch);
}

const bare = (relays: number) => (): Promise<Figures> =>
  withFile(async (directory, start) => {
    let { port } = await start('bare-files').ask<{ port: number }>('source', { file: join(directory, 'film') });
    for (let relay = 0; relay < relays; relay++)
      ({ port } = await start('bare-files').ask<{ port: number }>('relay', { port }));
    const order = { port, chunks: CHUNKS, window: DEFAULT_SETTINGS.downloadWindow };
    const getter = start('bare-files');
    for (const name of WARM_UPS) await getter.ask('fetch', { ...order, file: join(directory, `${name} copy`) });
    touchMemory(directory);
    const { seconds } = await getter.ask<Fetched>('fetch', { ...order, file: join(directory, 'copy') });
    return { rate: BYTES / 1e6 / seconds };
  });

const nodes = (relays: number) => (): Promise<Figures> =>
  withFile(async (directory, start) => {
    const line: Worker[] = [];
    let peers: string[] = [];
    for (let at = 0; at < relays + 2; at++) {
      const node = start('file-node');
      peers = [(await node.ask<{ address: string }>('open', { name: `n${at}`, peers, directory })).address];
      line.push(node);
    }
    const [source, getter] = [line[0], line.at(-1)] as [Worker, Worker];
    await source.ask('waitForRoute', { name: `n${relays + 1}` });
    await getter.ask('waitForRoute', { name: 'n0' });
    const fetch = async (path: string): Promise<Fetched> => {
      const { metahash } = await source.ask<{ metahash: string }>('share', { path });
      touchMemory(directory);
      return getter.ask<Fetched>('fetch', { metahash, name: path, from: 'n0' });
    };
    const warmUps: Fetched[] = [];
    for (const name of WARM_UPS) warmUps.push(await fetch(name));
    const [first] = warmUps as [Fetched];
    const { seconds, grown } = await fetch('film');
    const [sent, got] = [join(directory, 'film'), join(directory, `n${relays + 1}`, 'film')].map((file) =>
      readFileSync(file),
    );
    return {
      rate: BYTES / 1e6 / seconds,
      firstRate: BYTES / 1e6 / first.seconds,
      grown: first.grown / 1e6,
      grownInAll: grown / 1e6,
      wrong: sent?.equals(got as Buffer) === true ? 0 : 1,
    };
  });

function rowsOf(way: string, about: string): Row[] {
  const [ours, yardstick] = [way, `bare-${way}`];
  return [
    ratioRow(`files.${way}.ratio`, `${about}: throughput ÷ baseline`, 'rate', [ours, yardstick]),
    figureRow(`files.${way}.rate`, `${about}: throughput`, 'MB/s', [ours, 'rate']),
    figureRow(`files.${way}.first`, `${about}: throughput for a process's first file`, 'MB/s', [ours, 'firstRate']),
    figureRow(`files.bare-${way}.rate`, `${about}: baseline throughput`, 'MB/s', [yardstick, 'rate']),
    figureRow(`files.${way}.grown`, `${about}: downloader RSS growth after one file`, 'MB', [
      ours,
      'grown',
    ]),
    figureRow(`files.${way}.grown.in-all`, `${about}: downloader RSS growth after five files`, 'MB', [ours, 'grownInAll']),
    figureRow(`files.${way}.wrong`, `${about}: corrupted files`, 'files', [ours, 'wrong']),
  ];
}

export const files: Measurement = {
  name: 'files',
  about:
    'A 64 MiB download over loopback, with one process per node. The baseline only reads, sends, hashes and writes 8 KiB chunks, with the same processes and window',
  repetitions: 5,
  jobs: [
    { name: 'bare-direct', run: bare(0) },
    { name: 'direct', run: nodes(0) },
    { name: 'bare-relay', run: bare(1) },
    { name: 'relay', run: nodes(1) },
  ],
  rows: [...rowsOf('direct', 'from a neighbor'), ...rowsOf('relay', 'through one relay')],
};
