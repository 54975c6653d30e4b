import type { Figures, Job } from './measurement.js';
import { type Worker, withWorkers } from './process.js';

/** How the one server of a job is called where the client asks for a name. */
export const SERVER = 'server';

/** What a serving process is asked for to have a node without neighbors. */
export const LONE_NODE = { nodes: 1, topology: 'line', extensions: 1, seed: 5 };

/** Starts what `question` asks the serving process for, and connects the calling process to it. */
export async function connect(
  server: Worker,
  client: Worker,
  question: 'bare' | 'node',
  facts: object = {},
): Promise<void> {
  const { address } = await server.ask<{ address: string }>(question, facts);
  await client.ask('connect', { name: SERVER, address });
}

/** A job with a server and a client, each in a process of its own. `flags`: of the server, for Node. */
export function jobOfTwo(
  name: string,
  run: (server: Worker, client: Worker) => Promise<Figures>,
  flags: readonly string[] = [],
): Job {
  return { name, run: () => withWorkers((start) => run(start('serve', flags), start('call'))) };
}
