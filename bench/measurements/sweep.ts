// Measures the speedup of a parallel sweep over the same runs executed sequentially.

import { type Measurement, type Metrics, ratioRow, readMetric } from '../harness/measurement.js';
import { withDirectory } from '../harness/process.js';
import { programArgs, timeToExit } from '../harness/program.js';

const FILE = 'examples/networks/bursts.yaml';
const RUNS = 500;

function timeCommand(command: 'run' | 'sweep'): Promise<Metrics> {
  return withDirectory(async (directory) => {
    const outputFlags = command === 'sweep' ? ['--output-dir', directory] : [];
    return {
      milliseconds: await timeToExit(programArgs('network', command, FILE, '--runs', String(RUNS), ...outputFlags)),
    };
  });
}

export const sweep: Measurement = {
  name: 'sweep',
  description: `${RUNS} runs of bursts.yaml with \`peerster network sweep\`, including process startup`,
  repetitions: 3,
  jobs: [
    { name: 'run', hasNoDatagrams: true, run: () => timeCommand('run') },
    { name: 'sweep', hasNoDatagrams: true, run: () => timeCommand('sweep') },
  ],
  rows: [
    ratioRow('sweep.ratio', 'speedup over sequential runs with `peerster network run --runs`', 'milliseconds', [
      'run',
      'sweep',
    ]),
    {
      id: 'sweep.run',
      description: 'time per run',
      unit: 'ms',
      value: (round) => readMetric(round, 'sweep', 'milliseconds') / RUNS,
    },
  ],
};
