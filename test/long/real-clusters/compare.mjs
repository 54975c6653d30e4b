// Implements `make figures FIGURE=serf`: runs the scenarios with Serf and with Peerster, and replaces the results in
// docs/studies/serf.md. The rest of that page is written by hand, so check its conclusions afterward.
//
//   node test/long/real-clusters/compare.mjs [--runs=5]
import { readFileSync, writeFileSync } from 'node:fs';
import { cpus, loadavg } from 'node:os';
import { parseArgs } from 'node:util';
import { requirePositiveInteger } from '../../../scripts/lib/arguments.mjs';
import { formatFigure } from '../../../scripts/lib/figure.mjs';
import { requireTools, runScenario } from './run-scenario.mjs';

const PAGE = new URL('../../../docs/studies/serf.md', import.meta.url);
const RESULTS = /(?<=<!-- Results generated .* -->\n)[^]*(?=<!-- End of results\. -->)/;
/** The default timings in src/core/protocol/settings.ts, in milliseconds. */
const TIMINGS = { keepaliveInterval: 1_000, linkTimeout: 2_500, failureDelay: 1_000 };

const { values } = parseArgs({ options: { runs: { type: 'string', default: '5' } } });
const runs = Number(requirePositiveInteger('--runs', values.runs));
requireTools('serf');

/** The one-minute load average after each timed run. */
const loads = [];
const [serf, serfLocal, peerster] = await measureFailures({
  'Serf `lan` (default)': { program: 'serf', flags: [] },
  'Serf `local`': { program: 'serf', flags: ['-profile=local'] },
  'Peerster (default)': { program: 'peerster', flags: [] },
});
// Scaling all timings by one factor scales the detection time, and keeps the number of keepalives per timeout.
const factor = median(sorted(serf, 'detectionSeconds')) / median(sorted(peerster, 'detectionSeconds'));
const flags = Object.entries(TIMINGS).map(([name, ms]) => `--set=${name}=${Math.round((ms * factor) / 10) * 10}ms`);
const [matched] = await measureFailures({ 'Peerster (matched)': { program: 'peerster', flags } });

// These scenarios count packets and reports in clusters that use almost no CPU time, so they can run concurrently.
const columns = await Promise.all(
  [serf, serfLocal, peerster, matched].map(async (column) => {
    const [idle, chain] = await Promise.all(['idle', 'chain'].map((scenario) => measure(scenario, column)));
    return { ...column, idle, chain };
  }),
);

/** @type {Record<string, (column: (typeof columns)[number]) => string | number | null | undefined>} */
const ROWS = {
  'Crash known to all members (s)': (column) => formatRange(sorted(column, 'detectionSeconds')),
  'Graceful leave known to all members (s)': (column) => formatRange(sorted(column, 'leaveSeconds')),
  'Deliveries after the crash, worst run': (column) =>
    `${sorted(column, 'deliveries')[0]} of ${sorted(column, 'expected')[0]}`,
  'Idle packets per second per member': ({ idle }) => formatFigure(idle.packetsPerSecond),
  'Idle bytes per second per member': ({ idle }) => formatFigure(idle.bytesPerSecond),
  'Resident memory per process (MiB)': ({ idle }) => formatFigure(idle.residentMiB),
  'Resident memory without mapped files (MiB)': ({ idle }) => formatFigure(idle.anonymousMiB),
  'False failure reports in the chain': ({ chain }) => chain.falseFailures,
};
const formatRow = (cells) => `| ${cells.join(' | ')} |`;
const results = [
  '',
  formatRow(['', ...columns.map(({ title }) => title)]),
  formatRow(['---', ...columns.map(() => '---:')]),
  ...Object.entries(ROWS).map(([label, format]) => formatRow([label, ...columns.map(format)])),
  '',
  `Times are the median and range of ${runs} runs. The other scenarios ran once. The matched settings were`,
  `\`${flags.join(' ')}\`.`,
  '',
  `Measured on ${cpus().length} cores (${cpus()[0].model}) with Node.js ${process.versions.node}.`,
  `The load average during the timed runs was ${Math.min(...loads).toFixed(1)} to ${Math.max(...loads).toFixed(1)}.`,
  '\n',
].join('\n');
console.log(results);
writeFileSync(PAGE, readFileSync(PAGE, 'utf8').replace(RESULTS, results));

/**
 * Runs the failure scenario. The systems take turns, so that a change in the machine's load affects them alike.
 *
 * @param {Record<string, import('./cluster.mjs').System>} systems The systems by column title.
 */
async function measureFailures(systems) {
  const measured = Object.entries(systems).map(([title, system]) => ({
    title,
    system,
    failures: /** @type {object[]} */ ([]),
  }));
  for (let run = 0; run < runs; run++) {
    for (const column of measured) {
      column.failures.push(await measure('failure', column));
      loads.push(loadavg()[0]);
    }
  }
  return measured;
}

async function measure(scenario, { title, system }) {
  const figures = await runScenario(scenario, system);
  console.log(`${title}, ${scenario}: ${JSON.stringify(figures)}`);
  return figures;
}

/** Returns one figure of all runs of the failure scenario in ascending order. A timeout counts as infinity. */
function sorted({ failures }, figure) {
  return failures.map((figures) => figures[figure] ?? Infinity).sort((a, b) => a - b);
}

function median(ascending) {
  return (ascending[(ascending.length - 1) >> 1] + ascending[ascending.length >> 1]) / 2;
}

function formatRange(ascending) {
  const format = (seconds) => (Number.isFinite(seconds) ? formatFigure(seconds) : 'timeout');
  return `${format(median(ascending))} (${format(ascending[0])} to ${format(ascending.at(-1))})`;
}
