// Measures the wall-clock time of a typical harness test that simulates one minute of virtual time.

import { figureRow, type Measurement } from '../harness/measurement.js';
import { askOnce } from '../harness/process.js';

export const minute: Measurement = {
  name: 'minute',
  about:
    'Ten emulated nodes in a ring, a text of each, a minute of virtual time and a look at what is lacking, over the API in a new process',
  repetitions: 5,
  jobs: [{ name: 'play', run: () => askOnce('minute', 'run', { nodes: 10, minutes: 1 }) }],
  rows: [
    figureRow('minute.seconds', 'from the first call to the last', 's', ['play', 'seconds']),
    figureRow('minute.missing', 'rumors lacking at the end', 'rumors', ['play', 'missing']),
  ],
};
