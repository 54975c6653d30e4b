// Runs steps of steps.mk in order, even after a failure. Prints one line per step, and the output of each failed step.
//
//   node scripts/check/run-steps.mjs DIRECTORY STEP...
//
// The script writes each step's output to DIRECTORY/STEP.log, and creates DIRECTORY/STEP.passed if the step succeeds.
// A failed step does not affect the exit status, because summary.mjs decides whether the whole run has passed.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';

const [directory, ...steps] = process.argv.slice(2);
const labels = steps.map((step, index) => `${`[${index + 1}/${steps.length}]`.padEnd(7)} make ${step}`);
const labelWidth = Math.max(...labels.map((label) => label.length));
// The steps inherit Make's variables but not its options, because `make -i` would report a failed step as passed.
const env = {
  ...process.env,
  MAKEFLAGS: `--no-print-directory ${/(^| )-- .*/.exec(process.env.MAKEFLAGS ?? '')?.[0] ?? ''}`,
};

/** @type {import('node:child_process').ChildProcess | undefined} */
let make;
/** @type {NodeJS.Signals | undefined} */
let stopSignal;
for (const signal of /** @type {const} */ (['SIGINT', 'SIGTERM'])) {
  process.on(signal, () => {
    stopSignal = signal;
    // The terminal sends SIGINT to the step's processes too.
    if (signal === 'SIGTERM') make?.kill(signal);
  });
}

console.log(`The full output of each step is in ${join(directory, 'STEP.log')}.\n`);
for (const [index, step] of steps.entries()) {
  const path = join(directory, step);
  const finishLine = startLine(labels[index].padEnd(labelWidth));
  const log = openSync(`${path}.log`, 'a');
  make = spawn('make', [step], { env, stdio: ['ignore', log, log] });
  closeSync(log);
  const [status, signal] = await once(make, 'exit');
  // The exit of an interrupted step can be reported before this process handles its own signal.
  if (signal === 'SIGINT') stopSignal ??= signal;
  if (status === 0) {
    finishLine('ok');
    writeFileSync(`${path}.passed`, '');
  } else {
    finishLine(stopSignal ? 'interrupted' : 'FAILED');
    console.log(`\n${readFailures(`${path}.log`)}\n`);
  }
  if (stopSignal) {
    process.exitCode = 128 + constants.signals[stopSignal];
    break;
  }
}

/** Prints a step's label, with a running clock on a terminal. Returns a function that adds the time and the outcome. */
function startLine(label) {
  const start = performance.now();
  const printTime = () => {
    const seconds = ((performance.now() - start) / 1000).toFixed(0);
    process.stdout.write(`${process.stdout.isTTY ? `\r${label}` : ''} ${seconds.padStart(4)} s`);
  };
  process.stdout.write(label);
  const clock = process.stdout.isTTY ? setInterval(printTime, 1000) : undefined;
  return (outcome) => {
    clearInterval(clock);
    printTime();
    console.log(`  ${outcome}`);
  };
}

/** Returns a log without the passed and skipped tests that Vitest lists before the details of the failures. */
function readFailures(file) {
  const [progress, ...details] = stripVTControlCharacters(readFileSync(file, 'utf8')).split(/^(?=⎯)/m);
  return [progress.replace(/^ +[✓↓] .*\n/gm, ''), ...details].join('').trimEnd();
}
