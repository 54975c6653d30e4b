// Measures what a test harness does: it starts five default nodes and publishes with single calls. JetStream, core
// NATS and the floor run the same workload. Every round starts new processes, so nothing is warmed up.

import { type Job, type Measurement, metricRow, ratioRow } from '../harness/measurement.js';
import { buildPrograms, SYSTEM_NAMES, SYSTEMS, type System, withDriver } from './comparison-driver.js';

/** Number of messages whose latency is measured. */
export const LATENCY_SAMPLES = 150;
export const CALL_COUNT = 500;
export const BATCHED_MESSAGES = 50_000;

export const NEW_CLUSTER_SYSTEMS = ['peerster', 'jetstream', 'nats', 'floor'] as const;

export const NEW_CLUSTER_METRICS = [
  { name: 'latency', label: 'Latency until delivery everywhere', unit: 'ms' },
  { name: 'rate', label: 'Messages delivered per second', unit: '/s' },
  { name: 'first-delivery', label: 'Time from the start to the first delivery', unit: 'ms' },
  { name: 'memory', label: 'Memory per server', unit: 'MB' },
] as const;

function jobOf(system: System): Job {
  return {
    name: system,
    run: () =>
      withDriver({ system, cold: true, sequential: true }, async ({ initial, run }) => ({
        ...initial,
        ...(await run('singles', LATENCY_SAMPLES)),
        ...(await run('calls', CALL_COUNT)),
      })),
  };
}

function batchJobOf(system: System): Job {
  return {
    name: `batches.${system}`,
    // A user's cluster also has to recover from the datagrams that its own load causes the kernel to drop.
    toleratesDrops: true,
    run: () => withDriver({ system, cold: true }, ({ run }) => run('burst', BATCHED_MESSAGES)),
  };
}

const batchRows = SYSTEM_NAMES.map((system) =>
  metricRow(
    `new-cluster.batch-rate.${system}`,
    `New cluster: Messages delivered per second in batches, ${SYSTEMS[system].label}`,
    '/s',
    [`batches.${system}`, 'rate'],
  ),
);

export const newCluster: Measurement = {
  name: 'new-cluster',
  description: 'Five newly started default nodes with single calls, beside JetStream, core NATS and the floor',
  repetitions: 5,
  checkPrerequisites: buildPrograms,
  jobs: [...NEW_CLUSTER_SYSTEMS.map(jobOf), ...SYSTEM_NAMES.map(batchJobOf)],
  rows: NEW_CLUSTER_METRICS.flatMap(({ name, label, unit }) =>
    NEW_CLUSTER_SYSTEMS.flatMap((system) => {
      const id = `new-cluster.${name}.${system}`;
      const description = `New cluster: ${label}`;
      const value = metricRow(id, `${description}, ${SYSTEMS[system].label}`, unit, [system, name]);
      if (system === 'peerster') return value;
      return [value, ratioRow(`${id}-ratio`, `${description} ÷ ${SYSTEMS[system].label}`, name, ['peerster', system])];
    }),
  ).concat(batchRows),
};
