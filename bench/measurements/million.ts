// Measures the time and memory needed to spread one rumor among a million emulated nodes.

import { type Figures, figureRow, type Measurement, type Row } from '../harness/measurement.js';
import { playMillion } from '../large-run.mjs';

/** Packet loss probabilities of the links. Each probability is a separate job. */
const LOSSES = [0, 0.05];

function rowsOf(loss: number): Row[] {
  const job = `million.${loss}`;
  const about = loss === 0 ? 'no packet loss' : `${loss * 100}% packet loss`;
  const row = (name: string, what: string, unit: string): Row =>
    figureRow(`${job}.${name}`, `${about}: ${what}`, unit, [job, name]);
  return [
    row('seconds', 'total time', 's'),
    row('cpuSeconds', 'CPU', 's'),
    row('mebibytes', 'peak RSS', 'MiB'),
    row('datagrams', 'datagrams', 'datagrams'),
    row('missing', 'undelivered fraction', ''),
  ];
}

async function play(loss: number): Promise<Figures> {
  const { report, cost } = playMillion(`loss=${loss}`);
  return { ...cost, datagrams: report.traffic.reduce((sum, { packets }) => sum + packets, 0), missing: report.residue };
}

/** Runs only one round because each job takes minutes. */
export const million: Measurement = {
  name: 'million',
  about: 'One rumor in a random 8-regular graph of 1,000,000 emulated nodes: `peerster network run bench/million.yaml`',
  repetitions: 1,
  jobs: LOSSES.map((loss) => ({ name: `million.${loss}`, run: () => play(loss) })),
  rows: LOSSES.flatMap(rowsOf),
};
