// Measures how fast the clients' event loops run applications on an emulated network.

import { readFileSync } from 'node:fs';
import { BASELINE_COMMIT } from '../harness/baseline.js';
import { type Measurement, metricRow, type Row, ratioRow } from '../harness/measurement.js';
import { LANGUAGES, suiteJobs } from '../harness/suites.js';

/** The unit of CPU times in /proc (USER_HZ). */
const TICKS_PER_SECOND = 100;

/** Returns the CPU time of a process and its descendants, from a file that bench/suites/snapshot.sh has written. */
function readCpuSeconds(path: string, rootPid: number): number {
  const processes = readFileSync(path, 'utf8')
    .split('\n')
    .map((line) => {
      // See proc_pid_stat(5). The fields after the program's name start with the state.
      const fields = line.slice(line.lastIndexOf(')') + 2).split(' ');
      const ticks = Number(fields[11]) + Number(fields[12]);
      return { pid: Number.parseInt(line, 10), parent: Number(fields[1]), ticks };
    });
  const tree = processes.filter(({ pid }) => pid === rootPid);
  for (const { pid } of tree) tree.push(...processes.filter(({ parent }) => parent === pid));
  return tree.reduce((sum, { ticks }) => sum + ticks, 0) / TICKS_PER_SECOND;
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
  description: `Deliveries to five busy applications per CPU second. The baseline is commit ${BASELINE_COMMIT}`,
  repetitions: 1,
  checkPrerequisites: () => (process.platform === 'linux' ? undefined : 'reading CPU times from /proc requires Linux'),
  jobs: suiteJobs({
    name: 'events',
    count: 2_000,
    measure: ({ count, cwd, pid }) => ({
      rate: count / (readCpuSeconds(`${cwd}/after`, pid) - readCpuSeconds(`${cwd}/before`, pid)),
    }),
  }),
  rows: rateRows('loop-events', 'Events per CPU second', 'events/s'),
};

export const loopSeeds: Measurement = {
  name: 'loop-seeds',
  description: `Seeds per minute for the tutorial's partition test. The baseline is commit ${BASELINE_COMMIT}`,
  repetitions: 1,
  jobs: suiteJobs({
    name: 'seeds',
    // At the target ratio of 5, both runs take equally long, so the start of the test runner favors neither.
    count: 50,
    baselineCount: 10,
    measure: ({ count, seconds }) => ({ rate: (60 * count) / seconds }),
  }),
  rows: rateRows('loop-seeds', 'Seeds per minute', 'seeds/min'),
};
