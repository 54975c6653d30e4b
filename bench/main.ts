// Entry point of `make bench` and `make bench-check`. Runs the selected measurements, prints their tables and stores
// the results. run.mjs bundles and starts this file.

import { parseArgs } from 'node:util';
import { describe, type Section, writeDocs, writeJson } from './harness/report.js';
import { type RowResult, resultsOf } from './harness/results.js';
import { runRounds } from './harness/rounds.js';
import { formatTable } from './harness/table.js';
import { MEASUREMENTS } from './measurements/all.js';

const { values } = parseArgs({
  options: {
    check: { type: 'boolean', default: false },
    only: { type: 'string' },
    reps: { type: 'string' },
    write: { type: 'boolean', default: false },
  },
});
const names = values.only?.split(',');
const unknown = names?.find((name) => !MEASUREMENTS.some((each) => each.name === name));
if (unknown !== undefined) {
  console.error(`invalid --only value "${unknown}": must be one of ${MEASUREMENTS.map(({ name }) => name).join(', ')}`);
  process.exit(2);
}
if (values.reps !== undefined && !/^[1-9]\d*$/.test(values.reps)) {
  console.error(`invalid --reps value "${values.reps}": must be a positive integer`);
  process.exit(2);
}

const sections: Section[] = [];
for (const measurement of MEASUREMENTS) {
  if (names?.includes(measurement.name) === false) continue;
  const { name, description: about } = measurement;
  const skipReason = measurement.checkPrerequisites?.();
  if (skipReason !== undefined) {
    console.error(`${name}: skipped because ${skipReason}`);
    continue;
  }
  const repetitions = values.reps === undefined ? measurement.repetitions : Number(values.reps);
  const results = resultsOf(measurement, await runRounds(measurement, repetitions, (line) => console.error(line)));
  const section = { name, about, repetitions, results };
  sections.push(section);
  console.log(`\n${name}: ${describe(section)}\n\n${formatTable(results)}\n`);
}
console.log(`JSON: ${writeJson(sections)}`);
// Only a complete run with the default options updates the documentation, unless --write is given.
if (values.write || (names === undefined && values.reps === undefined && !values.check)) writeDocs(sections);

const failed = sections
  .flatMap(({ results }) => results)
  .filter(({ verdict }) => verdict === 'missed' || verdict === 'invalid');
for (const each of failed) console.log(describeFailure(each));
process.exit(values.check && failed.length > 0 ? 1 : 0);

function describeFailure({ id, about, verdict, median, threshold }: RowResult): string {
  if (verdict === 'invalid') return `invalid: ${id} (${about}): the kernel dropped datagrams in every attempt`;
  return `missed: ${id} (${about}): median ${median}, threshold ${JSON.stringify(threshold)}`;
}
