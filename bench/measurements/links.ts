// Measures how accurately the UDP proxy applies link delay and packet loss. The baseline is the accuracy of the
// machine's timers.

import { type Job, type Measurement, metricRow, type Row, readMetric } from '../harness/measurement.js';
import { callOnce } from '../harness/process.js';

const LINK_PARAMS = { packets: 100_000, rate: 5_000, loss: 0.2, delay: { min: 5, max: 60 } };

const JOBS: readonly Job[] = [
  { name: 'relay', run: () => callOnce('links', 'relay', LINK_PARAMS) },
  { name: 'sleeper', run: () => callOnce('links', 'sleeper', { sleeps: 5_000 }) },
];

function rowsOf(job: string, description: string): Row[] {
  return [
    metricRow(`links.${job}.median`, `${description}: median`, 'ms', [job, 'median']),
    metricRow(`links.${job}.p99`, `${description}: 99th percentile`, 'ms', [job, 'p99']),
    {
      id: `links.${job}.within`,
      description: `${description}: within 2 ms`,
      unit: '%',
      value: (round) => 100 * readMetric(round, job, 'within'),
    },
  ];
}

export const links: Measurement = {
  name: 'links',
  description:
    '100,000 datagrams at 5,000 per second over a proxied link with a delay of 5 to 60 ms and 20% packet loss',
  repetitions: 3,
  isOptIn: true,
  jobs: JOBS,
  rows: [
    ...rowsOf('relay', 'delivery lateness'),
    ...rowsOf('sleeper', 'baseline lateness of a 1 ms sleep'),
    {
      id: 'links.loss',
      description: 'deviation from the configured loss rate',
      unit: 'points',
      value: (round) => Math.abs(100 * (readMetric(round, 'relay', 'lost') - LINK_PARAMS.loss)),
    },
    {
      id: 'links.arrived',
      description: 'delivery rate of datagrams not selected for loss',
      unit: '%',
      value: (round) => 100 * readMetric(round, 'relay', 'arrived'),
    },
  ],
};
