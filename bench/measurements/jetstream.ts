// Compares Peerster with NATS JetStream from the publishing clients to the watching clients. The Go program in
// bench/comparison starts five server processes, runs the workload and verifies every delivery. One workload also runs
// on the floor, a minimal Node.js program with Peerster's shape (see bench/workers/floor.ts).
//
// All systems of a workload run at the same time and take turns of about a second, because the speed of a shared machine
// drifts by a factor of two. Each ratio compares two results of the same turn.

import { setTimeout as sleep } from 'node:timers/promises';
import { type Measurement, type Metrics, type Round, type Row, readMetric } from '../harness/measurement.js';
import {
  buildPrograms,
  type Driver,
  type DriverCommand,
  SYSTEM_NAMES,
  SYSTEMS,
  type System,
  withDriver,
} from './comparison-driver.js';

/** Size of a new process's first burst, as a multiple of the workload's `burst`. */
export const FIRST_BURSTS = 5;
/** Number of turns that warm up the systems after the first burst, and number of turns that are measured. */
export const WARM_UP_TURNS = 10;
export const MEASURED_TURNS = 9;
/** Number of single messages in a turn that warms up the systems, and in a turn that measures the latency. */
export const WARM_UP_SINGLES = 300;
const LATENCY_SAMPLES = 30;
/** Length of a pause, in milliseconds. Within this time, links become idle and V8 shrinks its heap. */
export const PAUSE_MS = 20_000;
const PAUSED_TURNS = 3;

type Flags = Readonly<Record<string, number | boolean>>;

/** All systems encrypt the traffic between their servers, and acknowledge a message when three servers have it. */
const COMMON_FLAGS: Flags = { encrypt: true, replicas: 3 };

interface Workload {
  readonly name: string;
  readonly label: string;
  /** Flags of the Go program, in addition to `COMMON_FLAGS`. */
  readonly flags: Flags;
  /** Number of messages that a system publishes in one turn. */
  readonly burst: number;
  /** Set if the workload also measures the metrics that are marked as detailed. */
  readonly isDetailed?: true;
  /** A system that also runs the workload. The floor supports one publisher and has no disk storage. */
  readonly thirdSystem?: System;
}

/** Each workload differs from the first only in the factors that its label names. */
export const WORKLOADS: readonly Workload[] = [
  { name: 'base', label: 'In memory', flags: {}, burst: 20_000, isDetailed: true, thirdSystem: 'floor' },
  {
    name: 'disk',
    label: 'On disk',
    flags: { disk: true },
    burst: 20_000,
    isDetailed: true,
  },
  {
    name: 'sequential',
    label: 'On disk, one call at a time',
    flags: { disk: true, sequential: true },
    burst: 500,
  },
  { name: 'large', label: '4 kB messages', flags: { bytes: 4_000 }, burst: 2_000, thirdSystem: 'small-bundles' },
  { name: 'publishers', label: 'Five publishers', flags: { publishers: 5 }, burst: 15_000 },
  { name: 'watchers', label: '100 watchers', flags: { watchers: 20 }, burst: 2_000 },
];

export const METRICS = [
  { name: 'rate', label: 'Messages per second', unit: '/s', isHigherBetter: true, turns: MEASURED_TURNS },
  { name: 'first-rate', label: 'Messages per second in a new process', unit: '/s', isHigherBetter: true, turns: 1 },
  {
    name: 'paused-rate',
    label: 'Messages per second after a pause',
    unit: '/s',
    isHigherBetter: true,
    turns: PAUSED_TURNS,
    isDetailed: true,
  },
  { name: 'cpu', label: 'Server CPU per delivery', unit: 'µs', isHigherBetter: false, turns: MEASURED_TURNS },
  {
    name: 'latency',
    label: 'Median latency',
    unit: 'ms',
    isHigherBetter: false,
    turns: MEASURED_TURNS,
    isDetailed: true,
  },
  { name: 'memory', label: 'Memory per message', unit: 'bytes', isHigherBetter: false, turns: 1, isDetailed: true },
] as const;

/** The results of one turn, by system. */
type Turn = ReadonlyMap<System, Metrics>;

/** Returns the systems that run a workload beside Peerster and JetStream. */
function otherSystemsOf({ thirdSystem }: Workload): readonly System[] {
  return thirdSystem ? [thirdSystem] : [];
}

function systemsOf(workload: Workload): readonly System[] {
  return [...SYSTEM_NAMES, ...otherSystemsOf(workload)];
}

/** Returns the metrics that a workload measures. */
export function metricsOf({ isDetailed }: Workload): (typeof METRICS)[number][] {
  return METRICS.filter((metric) => isDetailed || !('isDetailed' in metric));
}

/** Starts the clusters of all remaining systems, and then measures them. */
function runWorkload(workload: Workload, drivers: ReadonlyMap<System, Driver> = new Map()): Promise<Metrics> {
  const system = systemsOf(workload)[drivers.size];
  if (system === undefined) return measure(workload, drivers);
  const flags = { ...COMMON_FLAGS, ...workload.flags };
  return withDriver({ system, ...flags }, (driver) => runWorkload(workload, new Map(drivers).set(system, driver)));
}

async function measure({ burst, isDetailed }: Workload, drivers: ReadonlyMap<System, Driver>): Promise<Metrics> {
  const takeTurns = async (turnCount: number, command: DriverCommand, messageCount: number): Promise<Turn[]> => {
    const turns = Array.from({ length: turnCount }, () => new Map<System, Metrics>());
    for (const turn of turns)
      for (const [system, driver] of drivers) turn.set(system, await driver.run(command, messageCount));
    return turns;
  };
  const first = await takeTurns(1, 'burst', FIRST_BURSTS * burst);
  await takeTurns(WARM_UP_TURNS, 'burst', burst);
  const steady = await takeTurns(MEASURED_TURNS, 'burst', burst);
  const metrics = {
    ...flattenTurns(first, 'rate', 'first-rate'),
    ...flattenTurns(steady, 'rate'),
    ...flattenTurns(steady, 'cpu'),
  };
  if (!isDetailed) return metrics;
  await takeTurns(WARM_UP_TURNS, 'singles', WARM_UP_SINGLES);
  const singles = await takeTurns(MEASURED_TURNS, 'latency', LATENCY_SAMPLES);
  const paused: Turn[] = [];
  while (paused.length < PAUSED_TURNS) {
    await sleep(PAUSE_MS);
    paused.push(...(await takeTurns(1, 'burst', burst)));
  }
  return {
    ...metrics,
    ...flattenTurns(first, 'memory'),
    ...flattenTurns(singles, 'latency'),
    ...flattenTurns(paused, 'rate', 'paused-rate'),
  };
}

/** Returns one metric of each turn and system, under the name `NAME.SYSTEM@TURN`. */
function flattenTurns(turns: readonly Turn[], metric: string, name = metric): Metrics {
  return Object.fromEntries(
    turns.flatMap((turn, index) =>
      Array.from(turn, ([system, metrics]) => [`${name}.${system}@${index}`, metrics[metric] as number]),
    ),
  );
}

/** Returns the rows of a workload, each of which has one sample per turn. */
function rowsOf(workload: Workload): Row[] {
  return metricsOf(workload).flatMap(({ name, label, unit, turns }) => {
    const id = `jetstream.${workload.name}.${name}`;
    const description = `${workload.label}: ${label}`;
    const samplesOf = (round: Round, system: System): number[] =>
      Array.from({ length: turns }, (_, turn) => readMetric(round, workload.name, `${name}.${system}@${turn}`));
    const valueRow = (system: System): Row => ({
      id: `${id}.${system}`,
      description: `${description}, ${SYSTEMS[system].label}`,
      unit,
      value: (round) => samplesOf(round, system),
    });
    const ratioRow = (baseline: System, suffix: string): Row => ({
      id: `${id}.${suffix}`,
      description: `${description} ÷ ${SYSTEMS[baseline].label}`,
      unit: '×',
      value(round) {
        const divisors = samplesOf(round, baseline);
        return samplesOf(round, 'peerster').map((value, turn) => value / (divisors[turn] as number));
      },
    });
    return [
      ratioRow('jetstream', 'ratio'),
      ...otherSystemsOf(workload).map((system) => ratioRow(system, `${system}-ratio`)),
      ...systemsOf(workload).map(valueRow),
    ];
  });
}

export const jetstream: Measurement = {
  name: 'jetstream',
  description: 'Five server processes with Go publishers and watchers, beside NATS JetStream with five replicas',
  // The turns are the repetitions. Another round would have to warm up new processes.
  repetitions: 1,
  checkPrerequisites: buildPrograms,
  jobs: WORKLOADS.map((workload) => ({
    name: workload.name,
    // A user's cluster also has to recover from the datagrams that its own load causes the kernel to drop.
    toleratesDrops: true,
    run: () => runWorkload(workload),
  })),
  rows: WORKLOADS.flatMap(rowsOf),
};
