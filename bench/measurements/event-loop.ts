// Measures how fast the clients' event loops run applications on an emulated network.

import { readFileSync } from 'node:fs';
import { readCpuSeconds, readParentPid } from '../harness/cpu-time.js';
import { type Measurement, metricRow, type Row, ratioRow } from '../harness/measurement.js';
import { LANGUAGES, suiteJobs } from '../harness/suites.js';

const EVENTS = 2_000;
const SEEDS = 50;

/** Returns the CPU time of processes and their descendants, from a file that bench/suites/snapshot.sh has written. */
function readSnapshot(path: string, rootPids: readonly number[]): number {
  const processes = readFileSync(path, 'utf8')
    .split('\n')
    .map((line) => ({ pid: Number.parseInt(line, 10), parent: readParentPid(line), seconds: readCpuSeconds(line) }));
  const tree = processes.filter(({ pid }) => rootPids.includes(pid));
  for (const { pid } of tree) tree.push(...processes.filter(({ parent }) => parent === pid));
  return tree.reduce((sum, { seconds }) => sum + seconds, 0);
}

function rateRows(name: string, label: string, unit: string): Row[] {
  return Object.entries(LANGUAGES).flatMap(([job, language]) => [
    ratioRow(`${name}.${job}.ratio`, `${label} in ${language} ÷ baseline`, 'rate', [job, `${job}-baseline`]),
    metricRow(`${name}.${job}`, `${label} in ${language}`, unit, [job, 'rate']),
    metricRow(`${name}.${job}.baseline`, `${label} in ${language}, baseline`, unit, [`${job}-baseline`, 'rate']),
  ]);
}

export const loopEvents: Measurement = {
  name: 'loop-events',
  description: 'Deliveries to five busy applications per CPU second, compared with bare gRPC calls',
  repetitions: 3,
  checkPrerequisites: () => (process.platform === 'linux' ? undefined : 'reading CPU times from /proc requires Linux'),
  jobs: suiteJobs({
    name: 'events',
    count: EVENTS,
    // Each send is one call and causes five events.
    floor: { tests: 1, callsPerTest: EVENTS / 5 },
    measure: ({ cwd, pids }) => ({
      rate: EVENTS / (readSnapshot(`${cwd}/after`, pids) - readSnapshot(`${cwd}/before`, pids)),
    }),
  }),
  rows: rateRows('loop-events', 'Events per CPU second', 'events/s'),
};

export const loopSeeds: Measurement = {
  name: 'loop-seeds',
  description: "Seeds per minute for the tutorial's partition test, compared with bare gRPC calls",
  repetitions: 3,
  jobs: suiteJobs({
    name: 'seeds',
    count: SEEDS,
    // A test makes nine sends and three member lookups, and creates, awaits, partitions, heals and deletes its network.
    floor: { tests: SEEDS, callsPerTest: 17 },
    measure: ({ seconds }) => ({ rate: (60 * SEEDS) / seconds }),
  }),
  rows: rateRows('loop-seeds', 'Seeds per minute', 'seeds/min'),
};
