// Measures the speedup of a parallel sweep over the same runs executed sequentially.

import { type Figures, figure, type Measurement, ratioRow } from '../harness/measurement.js';
import { withDirectory } from '../harness/process.js';
import { program, timeToExit } from '../harness/program.js';

const FILE = 'examples/networks/bursts.yaml';
const RUNS = 500;

function play(command: 'run' | 'sweep'): Promise<Figures> {
  return withDirectory(async (directory) => {
    const to = command === 'sweep' ? ['--output-dir', directory] : [];
    return { milliseconds: await timeToExit(program('network', command, FILE, '--runs', String(RUNS), ...to)) };
  });
}

export const sweep: Measurement = {
  name: 'sweep',
  about: `${RUNS} runs of bursts.yaml with \`peerster network sweep\`, including process startup`,
  repetitions: 3,
  jobs: [
    { name: 'run', hasNoDatagrams: true, run: () => play('run') },
    { name: 'sweep', hasNoDatagrams: true, run: () => play('sweep') },
  ],
  rows: [
    ratioRow(
      'sweep.ratio',
      'speedup over sequential runs with `peerster network run --runs`',
      'milliseconds',
      ['run', 'sweep'],
    ),
    { id: 'sweep.run', about: 'time per run', unit: 'ms', value: (round) => figure(round, 'sweep', 'milliseconds') / RUNS },
  ],
};
