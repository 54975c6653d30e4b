// Checks backpressure: a watcher that stops reading must neither increase the node's memory use nor miss messages.
// The run without a watcher also measures the memory per stored message.

import { type Job, type Measurement, type Metrics, type Round, readMetric } from '../harness/measurement.js';
import { type Worker, withWorkers } from '../harness/process.js';

const [STEPS, MESSAGES_PER_STEP] = [10, 10_000];

/** Returns a job with zero or one watchers. A watcher reads nothing until all messages have been published. */
function job(name: string, watchers: number): Job {
  const run = async (server: Worker, client: Worker): Promise<Metrics> => {
    await client.call('connect', await server.call<object>('node'));
    await client.call('watch', { watchers });
    const memory = await publishInSteps(server);
    await client.call('read', { messages: STEPS * MESSAGES_PER_STEP });
    return memory;
  };
  return { name, run: () => withWorkers((start) => run(start('serve', ['--expose-gc']), start('call'))) };
}

/** Publishes the messages in steps, and returns the server's live memory after each step, in bytes. */
async function publishInSteps(server: Worker): Promise<Metrics> {
  const memory: Record<string, number> = {};
  for (let step = 1; step <= STEPS; step++) {
    await server.call('feed', { messages: MESSAGES_PER_STEP, each: 100 });
    memory[`bytes.${step}`] = (await server.call<{ bytes: number }>('memory')).bytes;
  }
  return memory;
}

function megabytes(round: Round): number {
  const extraBytes = Array.from({ length: STEPS }, (_, index) => {
    const bytes = (name: string): number => readMetric(round, name, `bytes.${index + 1}`);
    return bytes('stalled') - bytes('unwatched');
  });
  return Math.max(...extraBytes) / 1e6;
}

export const stalled: Measurement = {
  name: 'stalled',
  description:
    'A watcher that stops reading while 100,000 messages are published, then catches up. Memory is sampled every 10,000 messages',
  repetitions: 1,
  jobs: [job('unwatched', 0), job('stalled', 1)],
  rows: [
    {
      id: 'stalled.megabytes',
      description: 'Stalled watcher: extra live memory',
      unit: 'MB',
      value: megabytes,
    },
    {
      id: 'stalled.per-message',
      description: 'Live memory per stored message of 100 bytes',
      unit: 'bytes',
      value: (round) =>
        (readMetric(round, 'unwatched', `bytes.${STEPS}`) - readMetric(round, 'unwatched', 'bytes.1')) /
        ((STEPS - 1) * MESSAGES_PER_STEP),
    },
  ],
};
