// Checks backpressure: a watcher that stops reading must neither increase the node's memory use nor miss messages.

import { connect, jobOfTwo, LONE_NODE, SERVER } from '../harness/connect.js';
import { type Figures, figure, figureRow, type Job, type Measurement, type Round } from '../harness/measurement.js';
import type { Worker } from '../harness/process.js';

const [STEPS, STEP] = [10, 10_000];

/** Returns a job with zero or one watchers. A watcher reads nothing until all messages have been published. */
function job(name: string, watchers: number): Job {
  const run = async (server: Worker, client: Worker): Promise<Figures> => {
    await connect(server, client, 'node', LONE_NODE);
    await client.ask('watch', { name: SERVER, watchers, fromBeginning: false });
    const memory = await pass(server);
    const { missing } = await client.ask<{ missing: number }>('read', { messages: STEPS * STEP });
    return { ...memory, missing };
  };
  return jobOfTwo(name, run, ['--expose-gc']);
}

/** Publishes the messages in steps, and returns the server's live memory after each step, in bytes. */
async function pass(server: Worker): Promise<Figures> {
  const memory: Record<string, number> = {};
  for (let step = 1; step <= STEPS; step++) {
    await server.ask('feed', { messages: STEP, each: 100 });
    memory[`bytes.${step}`] = (await server.ask<{ bytes: number }>('memory')).bytes;
  }
  return memory;
}

function megabytes(round: Round): number {
  const beyond = Array.from({ length: STEPS }, (_, index) => {
    const bytes = (name: string): number => figure(round, name, `bytes.${index + 1}`);
    return bytes('stalled') - bytes('unwatched');
  });
  return Math.max(...beyond) / 1e6;
}

export const stalled: Measurement = {
  name: 'stalled',
  about: 'A watcher that stops reading while 100,000 messages are published, then catches up. Memory is sampled every 10,000 messages',
  repetitions: 3,
  jobs: [job('unwatched', 0), job('stalled', 1)],
  rows: [
    {
      id: 'stalled.megabytes',
      about: 'maximum extra live memory compared with no watcher',
      unit: 'MB',
      value: megabytes,
    },
    figureRow('stalled.missing', 'missing after the watcher catches up', 'messages', ['stalled', 'missing']),
    {
      id: 'stalled.log',
      about: 'live memory after the last message, with no watcher',
      unit: 'MB',
      value: (round) => figure(round, 'unwatched', `bytes.${STEPS}`) / 1e6,
    },
  ],
};
