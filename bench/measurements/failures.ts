// Compares Peerster with NATS JetStream while servers fail. bench/comparison/faults.go runs the scenarios.

import { type Measurement, metricRow, type Round, readMetric, type Series } from '../harness/measurement.js';
import { buildPrograms, SYSTEM_NAMES, SYSTEMS, withDriver } from './comparison-driver.js';

/** Flags of the Go program, by job name. */
const JOBS = {
  'leader.peerster': { system: 'peerster', fault: 'leader', replicas: 3 },
  'leader.jetstream': { system: 'jetstream', fault: 'leader', replicas: 3 },
  'relay.peerster': { system: 'peerster', fault: 'relay', replicas: 3 },
  'other.peerster': { system: 'peerster', fault: 'other', replicas: 3 },
  'other.jetstream': { system: 'jetstream', fault: 'other', replicas: 3 },
  'freeze.peerster': { system: 'peerster', fault: 'freeze', replicas: 3 },
  'freeze.jetstream': { system: 'jetstream', fault: 'freeze', replicas: 3 },
  'freeze-local.peerster': { system: 'peerster', fault: 'freeze', replicas: 1 },
} as const;

/**
 * The scenarios, each with its job for both systems. JetStream needs fewer jobs, because its leader is also its relay
 * and because a stream with five replicas always waits for three.
 */
export const SCENARIOS = [
  {
    name: 'leader',
    label: 'The leader or the seed is killed',
    peerster: 'leader.peerster',
    jetstream: 'leader.jetstream',
  },
  {
    name: 'relay',
    label: 'The relay to the watcher is killed',
    peerster: 'relay.peerster',
    jetstream: 'leader.jetstream',
  },
  { name: 'other', label: 'Another server is killed', peerster: 'other.peerster', jetstream: 'other.jetstream' },
  { name: 'freeze', label: 'Three servers freeze', peerster: 'freeze.peerster', jetstream: 'freeze.jetstream' },
  {
    name: 'freeze-local',
    label: 'Three servers freeze, and Peerster acknowledges locally',
    peerster: 'freeze-local.peerster',
    jetstream: 'freeze.jetstream',
  },
] as const;

export const FAILURE_METRICS = [
  { name: 'pause', label: 'Pause at the fault', unit: 'ms' },
  { name: 'longest-pause', label: 'Longest pause', unit: 'ms' },
  { name: 'failed', label: 'Failed calls', unit: 'calls' },
  { name: 'catch-up', label: 'Time to catch up', unit: 'ms' },
] as const;

/** Returns the number of deliveries over time, in seconds, for the round in which a job had its median pause. */
function deliveriesOf(rounds: readonly Round[], job: string): Series {
  const sorted = rounds.toSorted((a, b) => readMetric(a, job, 'pause') - readMetric(b, job, 'pause'));
  return Object.entries(sorted[Math.floor(sorted.length / 2)]?.[job] ?? {})
    .filter(([name]) => name.startsWith('delivered@'))
    .map(([name, count]) => [Number(name.split('@')[1]), count] as const)
    .sort(([a], [b]) => a - b);
}

export const failures: Measurement = {
  name: 'failures',
  description: 'A publisher and a watcher while some of five servers fail, beside NATS JetStream with five replicas',
  repetitions: 5,
  checkPrerequisites: buildPrograms,
  jobs: Object.entries(JOBS).map(([name, flags]) => ({
    name,
    // The receive buffer of a frozen node overflows.
    toleratesDrops: true,
    run: () => withDriver({ ...flags, disk: true, encrypt: true }, ({ initial }) => initial),
  })),
  rows: SCENARIOS.flatMap((scenario) =>
    FAILURE_METRICS.flatMap(({ name, label, unit }) =>
      SYSTEM_NAMES.map((system) =>
        metricRow(
          `failures.${scenario.name}.${name}.${system}`,
          `${scenario.label}: ${label}, ${SYSTEMS[system].label}`,
          unit,
          [scenario[system], name],
        ),
      ),
    ),
  ),
  series: (rounds) => ({
    peerster: deliveriesOf(rounds, 'relay.peerster'),
    jetstream: deliveriesOf(rounds, 'leader.jetstream'),
  }),
};
