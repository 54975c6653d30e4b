// Runs six files from examples/networks on each engine, compares the real-time engines with the emulated engine, and
// writes docs/agreement.md. Takes minutes because the networks run in real time.
//
//   node scripts/verify/engine-agreement.mjs [--runs 10] [--only NAME] [--check]
//
// With --check, the script fails if a run fails or a checked median differs by more than 10%.
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { cpus, loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs, promisify } from 'node:util';
import { requireKnownNames, requirePositiveInteger } from '../lib/arguments.mjs';

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
const execute = promisify(execFile);
const { values } = parseArgs({
  options: {
    runs: { type: 'string', default: '10' },
    only: { type: 'string' },
    check: { type: 'boolean', default: false },
  },
});

const ALL_FILES = ['broadcast', 'cars', 'fire', 'partition', 'bursts', 'churn'];
const FILES = values.only === undefined ? ALL_FILES : [values.only];
requireKnownNames('--only', FILES, ALL_FILES);
requirePositiveInteger('--runs', values.runs);
const REAL = ['local', 'processes'];
const ENGINES = ['emulated', ...REAL];
const TOLERANCE = 0.1;
/** @type {Metric[]} Metrics that must agree within the tolerance. */
const CHECKED_NUMBERS = [
  ['completion', 'time to full delivery, ms', 0],
  ['packetsPerDelivery', 'packets per delivery', 2],
];
/** @type {Metric[]} Metrics that are only reported. */
const SHOWN_NUMBERS = [
  ['timeTo50', 'half of the deliveries, ms after publication', 0],
  ['timeTo99', '99%, ms after publication', 0],
];

/** @typedef {[key: string, label: string, decimals: number]} Metric */

const directory = mkdtempSync(join(tmpdir(), 'peerster-agree-'));
const found = new Map();
const loads = [];
try {
  for (const file of FILES) {
    for (const engine of ENGINES) await measure(file, engine); // Concurrent runs would compete for CPU time.
  }
} finally {
  rmSync(directory, { recursive: true });
}
const off = report();
if (values.check && off > 0) process.exitCode = 1;

async function measure(file, engine) {
  const out = join(directory, `${engine}.json`);
  const argv = [
    'dist/peerster.cjs',
    'network',
    'run',
    `examples/networks/${file}.yaml`,
    '--engine',
    engine,
    '--runs',
    values.runs,
    '--json',
    out,
  ];
  let broken = '';
  await execute('node', argv, { maxBuffer: 2 ** 26 }).catch((error) => (broken = error.stderr.trim()));
  const text = readFileSync(out, 'utf8');
  if (text === '') throw new Error(broken);
  if (broken !== '') console.error(broken);
  loads.push(Math.round(loadavg()[0]));
  const { summary } = JSON.parse(text);
  console.error(
    `${file}, ${engine}: ${CHECKED_NUMBERS.map(([what]) => `${what} ${summary.metrics[what]?.median}`).join(', ')}`,
  );
  found.set(`${file} ${engine}`, { numbers: summary.metrics, broken: broken !== '' });
}

function report() {
  const rows = FILES.flatMap((file) => [...CHECKED_NUMBERS, ...SHOWN_NUMBERS].map((what) => row(file, what)));
  const page = `<!-- Made by \`make verify CHECK=engine-agreement\`. -->
# Do the engines agree?

The six files of [networks/](networks/README.md), each ${values.runs} times on every engine with the seeds 1 to ${values.runs}: the medians, and in
brackets how far those of the real engines are from the emulated one. The same seed gives the same network on all engines, but only in
virtual time the same run: on real sockets chance has the last word. Every link delays by 20 ms or more, so that what the machine itself
takes is small beside it.

**Time to full delivery** is from the first publication to the last delivery. It and the packets per delivery are to be within 10 %; what is
farther off is bold. The times after publication are told beside them: they are tails of distributions, which ${values.runs} runs pin down less well.

| file | | ${ENGINES.join(' | ')} |
| --- | --- | --: | --: | --: |
${rows.map(({ cells }) => `| ${cells.join(' | ')} |`).join('\n')}

Measured on ${new Date().toISOString().slice(0, 10)}, Node ${process.version}, ${cpus().length} × ${cpus()[0]?.model.trim()}, by \`make verify CHECK=engine-agreement\`; load average ${Math.min(...loads)} to
${Math.max(...loads)}. Nodes in processes that wait for a busy machine are late: what they take is part of the times after publication.
`;
  if (values.only === undefined) writeFileSync('docs/agreement.md', page);
  console.log(page);
  return rows.filter(({ isOff }) => isOff).length + [...found.values()].filter(({ broken }) => broken).length;
}

function row(file, [what, words, digits]) {
  const [emulated, ...real] = ENGINES.map(
    (engine) => found.get(`${file} ${engine}`).numbers[what]?.median ?? undefined,
  );
  const isHeld = CHECKED_NUMBERS.some(([name]) => name === what);
  const parts = real.map((value) => {
    if (value === undefined || emulated === undefined) return { text: 'never', isOff: isHeld };
    const away = value / emulated - 1;
    const isOff = isHeld && Math.abs(away) > TOLERANCE;
    const text = `${value.toFixed(digits)} (${away < 0 ? '−' : '+'}${Math.abs(away * 100).toFixed(1)}%)`;
    return { text: isOff ? `**${text}**` : text, isOff };
  });
  const name = what === CHECKED_NUMBERS[0][0] ? `[${file}](../examples/networks/${file}.yaml)` : '';
  return {
    cells: [name, words, emulated?.toFixed(digits) ?? 'never', ...parts.map(({ text }) => text)],
    isOff: parts.some(({ isOff }) => isOff),
  };
}
