// Spreads one rumor among a million emulated nodes and draws docs/media/million.svg. Takes several minutes and 5 GiB of
// memory.
//
//   node scripts/media/million.mjs [NODES]
import { mkdirSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { runMillionNodes } from '../../bench/large-run.mjs';
import { loadCharts } from './load-charts.mjs';

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
const { report, cost } = runMillionNodes(`nodes=${process.argv[2] ?? 1_000_000}`);
if (report.residue > 0) throw new Error('the rumor did not reach every node');
const { composeFigure, coverageChart } = await loadCharts();
const { nodes, curve, completion, lowerBounds, traffic } = report;
const times = [0, ...curve.fractions.map((_, at) => (at + 1) * curve.step)];
const datagrams = traffic.reduce((sum, { packets }) => sum + packets, 0);
const title = `One rumor, ${formatInteger(nodes)} nodes: delivered to all in ${formatInteger(completion)} ms; ${formatInteger(datagrams)} datagrams in ${formatInteger(cost.seconds)} s and ${formatInteger(cost.mebibytes)} MiB`;
const chart = coverageChart([{ times, mean: [0, ...curve.fractions] }], lowerBounds.ms);
mkdirSync('docs/media', { recursive: true });
writeFileSync('docs/media/million.svg', composeFigure(title, [chart]));
console.log(`${title} (peak RSS); ${formatInteger(cost.cpuSeconds)} s of CPU time`);

function formatInteger(value) {
  return Math.round(Number(value)).toLocaleString('en-GB');
}
