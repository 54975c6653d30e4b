// Helpers for jobs that run one server process and one client process.

import type { Job, Metrics } from './measurement.js';
import { type Worker, withWorkers } from './process.js';

/** Name under which the client process stores its connection to a job's only server. */
export const SERVER = 'server';

/** Network options for a single node without peers. */
export const SINGLE_NODE = { nodes: 1, topology: 'line', extensions: 1, seed: 5 };

/** Starts a bare gRPC server or a node in the server process, and connects the client process to it. */
export async function connect(
  server: Worker,
  client: Worker,
  method: 'bare' | 'node',
  params: object = {},
): Promise<void> {
  const { address } = await server.call<{ address: string }>(method, params);
  await client.call('connect', { name: SERVER, address });
}

/**
 * Returns a job that runs a server and a client in separate processes.
 *
 * @param flags Node.js flags for the server process.
 */
export function clientServerJob(
  name: string,
  run: (server: Worker, client: Worker) => Promise<Metrics>,
  flags: readonly string[] = [],
): Job {
  return { name, run: () => withWorkers((start) => run(start('serve', flags), start('call'))) };
}
