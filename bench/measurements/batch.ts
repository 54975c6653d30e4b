// Compares the message rates of BatchSendMessages and SendMessage at a `peerster node` process.

import { type Measurement, type Metrics, metricRow } from '../harness/measurement.js';
import { withDirectory, withWorkers } from '../harness/process.js';
import { startNode } from '../harness/program.js';

const BATCH_SIZE = 100;
const IN_FLIGHT = 16;
const [PASSES, SLICE_MS, WARM_UP_MS] = [3, 300, 1_000];

/** Starts a node with the given flags and alternates between single messages and batches. */
function run(...flags: readonly string[]): Promise<Metrics> {
  return withWorkers(async (start) => {
    const client = start('call');
    const node = await startNode(...flags);
    /** Applies a load for one time slice and returns the number of messages per second. */
    const measure = async (ms: number, batchSize?: number): Promise<number> => {
      const load = { name: 'node', inFlight: IN_FLIGHT, ms, batchSize };
      const { calls, seconds } = await client.call<{ calls: number; seconds: number }>('send', load);
      return (calls * (batchSize ?? 1)) / seconds;
    };
    try {
      await client.call('connect', { name: 'node', address: `127.0.0.1:${node.uiPort}` });
      await measure(WARM_UP_MS);
      await measure(WARM_UP_MS, BATCH_SIZE);
      let [single, batched] = [0, 0];
      for (let pass = 0; pass < PASSES; pass++) {
        single += (await measure(SLICE_MS)) / PASSES;
        batched += (await measure(SLICE_MS, BATCH_SIZE)) / PASSES;
      }
      return { rate: batched, ratio: batched / single };
    } finally {
      await node.stop();
    }
  });
}

export const batch: Measurement = {
  name: 'batch',
  description: `BatchSendMessages of ${BATCH_SIZE} messages of 100 bytes to a peerster node process without peers`,
  repetitions: 3,
  jobs: [
    { name: 'memory', toleratesDrops: true, run: () => run() },
    { name: 'disk', toleratesDrops: true, run: () => withDirectory((directory) => run(`--data=${directory}`)) },
  ],
  rows: Object.entries({ memory: 'in-memory log', disk: 'on-disk log' }).flatMap(([job, log]) => [
    metricRow(`batch.${job}.ratio`, `Batches of ${BATCH_SIZE}, ${log}: message rate ÷ SendMessage`, '×', [
      job,
      'ratio',
    ]),
    metricRow(`batch.${job}.rate`, `Batches of ${BATCH_SIZE}, ${log}: messages`, '/s', [job, 'rate']),
  ]),
};
