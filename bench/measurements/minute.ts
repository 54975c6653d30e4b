// Measures the wall-clock time of a typical harness test that simulates one minute of virtual time.

import { type Measurement, metricRow } from '../harness/measurement.js';
import { callOnce } from '../harness/process.js';

export const minute: Measurement = {
  name: 'minute',
  description:
    'A test that uses the API to create a ring of ten emulated nodes, publish one message per node, advance one minute and check delivery',
  repetitions: 5,
  jobs: [{ name: 'test', run: () => callOnce('minute', 'run', { nodes: 10, minutes: 1 }) }],
  rows: [
    metricRow('minute.seconds', 'time from the first call to the last', 's', ['test', 'seconds']),
    metricRow('minute.missing', 'rumors missing at the end', 'rumors', ['test', 'missing']),
  ],
};
