// Measures the wall-clock time of a typical harness test that simulates one minute of virtual time.

import { figureRow, type Measurement } from '../harness/measurement.js';
import { askOnce } from '../harness/process.js';

export const minute: Measurement = {
  name: 'minute',
  about:
    'A test that uses the API to create a ring of ten emulated nodes, publish one message per node, advance one minute and check delivery',
  repetitions: 5,
  jobs: [{ name: 'test', run: () => askOnce('minute', 'run', { nodes: 10, minutes: 1 }) }],
  rows: [
    figureRow('minute.seconds', 'time from the first call to the last', 's', ['test', 'seconds']),
    figureRow('minute.missing', 'rumors missing at the end', 'rumors', ['test', 'missing']),
  ],
};
