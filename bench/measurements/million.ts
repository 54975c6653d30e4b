// Measures the time and memory needed to spread one rumor among a million emulated nodes.

import { type Measurement, type Metrics, metricRow, type Row } from '../harness/measurement.js';
import { runMillionNodes } from '../large-run.mjs';

/** Packet loss probabilities of the links. Each probability is a separate job. */
const LOSSES = [0, 0.05];

function rowsOf(loss: number): Row[] {
  const job = `million.${loss}`;
  const description = loss === 0 ? 'no packet loss' : `${loss * 100}% packet loss`;
  const row = (name: string, label: string, unit: string): Row =>
    metricRow(`${job}.${name}`, `${description}: ${label}`, unit, [job, name]);
  return [
    row('seconds', 'total time', 's'),
    row('cpuSeconds', 'CPU', 's'),
    row('mebibytes', 'peak RSS', 'MiB'),
    row('datagrams', 'datagrams', 'datagrams'),
    row('missing', 'undelivered fraction', ''),
  ];
}

async function runWithLoss(loss: number): Promise<Metrics> {
  const { report, cost } = runMillionNodes(`loss=${loss}`);
  return { ...cost, datagrams: report.traffic.reduce((sum, { packets }) => sum + packets, 0), missing: report.residue };
}

/** Runs only one round because each job takes minutes. */
export const million: Measurement = {
  name: 'million',
  description:
    'One rumor in a random 8-regular graph of 1,000,000 emulated nodes: `peerster network run bench/million.yaml`',
  repetitions: 1,
  jobs: LOSSES.map((loss) => ({ name: `million.${loss}`, run: () => runWithLoss(loss) })),
  rows: LOSSES.flatMap(rowsOf),
};
