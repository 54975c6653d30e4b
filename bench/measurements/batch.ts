// Compares the message rates of BatchSendMessages and SendMessage at a `peerster node` process.

import { type Measurement, type Metrics, metricRow } from '../harness/measurement.js';
import { withDirectory, withWorkers } from '../harness/process.js';
import { startNode } from '../harness/program.js';

const BATCH_SIZE = 100;
const IN_FLIGHT = [1, 16] as const;
const [PASSES, SLICE_MS, WARM_UP_MS] = [4, 300, 1_500];

/** Starts a node with the given flags and alternates between single messages and batches. */
function run(...flags: readonly string[]): Promise<Metrics> {
  return withWorkers(async (start) => {
    const client = start('call');
    const node = await startNode(...flags);
    /** Applies a load for one time slice and returns the number of messages per second. */
    const measure = async (inFlight: number, ms: number, batchSize?: number): Promise<number> => {
      const load = { name: 'node', inFlight, ms, batchSize };
      const { calls, seconds } = await client.call<{ calls: number; seconds: number }>('send', load);
      return (calls * (batchSize ?? 1)) / seconds;
    };
    try {
      await client.call('connect', { name: 'node', address: `127.0.0.1:${node.uiPort}` });
      await measure(16, WARM_UP_MS);
      await measure(16, WARM_UP_MS, BATCH_SIZE);
      const metrics: Record<string, number> = {};
      for (const inFlight of IN_FLIGHT) {
        let [single, batched] = [0, 0];
        for (let pass = 0; pass < PASSES; pass++) {
          single += (await measure(inFlight, SLICE_MS)) / PASSES;
          batched += (await measure(inFlight, SLICE_MS, BATCH_SIZE)) / PASSES;
        }
        metrics[`${inFlight}.single`] = single;
        metrics[`${inFlight}.rate`] = batched;
        metrics[`${inFlight}.ratio`] = batched / single;
      }
      return metrics;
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
    { name: 'memory', hasNoDatagrams: true, run: () => run() },
    { name: 'disk', hasNoDatagrams: true, run: () => withDirectory((directory) => run(`-data=${directory}`)) },
  ],
  rows: ['memory', 'disk'].flatMap((job) =>
    IN_FLIGHT.flatMap((inFlight) => {
      const row = (metric: string, description: string, unit: string) =>
        metricRow(
          `batch.${job}.${inFlight}.${metric}`,
          `${job === 'disk' ? 'on disk' : 'in memory'}, ${inFlight} in flight: ${description}`,
          unit,
          [job, `${inFlight}.${metric}`],
        );
      return [
        row('ratio', 'message rate of batches ÷ SendMessage', '×'),
        row('rate', 'message rate of batches', '/s'),
        row('single', 'message rate of SendMessage', '/s'),
      ];
    }),
  ),
};
