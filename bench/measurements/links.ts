// Measures how accurately the UDP proxy applies link delay and packet loss, against the machine's timer accuracy.

import { figure, figureRow, type Job, type Measurement, type Row } from '../harness/measurement.js';
import { askOnce } from '../harness/process.js';

const FACTS = { packets: 100_000, rate: 5_000, loss: 0.2, delay: { min: 5, max: 60 } };

const JOBS: readonly Job[] = [
  { name: 'relay', run: () => askOnce('links', 'relay', FACTS) },
  { name: 'sleeper', run: () => askOnce('links', 'sleeper', { sleeps: 5_000 }) },
];

function rowsOf(job: string, about: string): Row[] {
  return [
    figureRow(`links.${job}.median`, `${about}: median`, 'ms', [job, 'median']),
    figureRow(`links.${job}.p99`, `${about}: 99th percentile`, 'ms', [job, 'p99']),
    {
      id: `links.${job}.within`,
      about: `${about}: within 2 ms`,
      unit: '%',
      value: (round) => 100 * figure(round, job, 'within'),
    },
  ];
}

export const links: Measurement = {
  name: 'links',
  about:
    '100,000 datagrams at 5,000 per second over a proxied link with a delay of 5 to 60 ms and 20% packet loss',
  repetitions: 3,
  jobs: JOBS,
  rows: [
    ...rowsOf('relay', 'delivery lateness'),
    ...rowsOf('sleeper', 'baseline lateness of a 1 ms sleep'),
    {
      id: 'links.loss',
      about: 'deviation from the configured loss rate',
      unit: 'points',
      value: (round) => Math.abs(100 * (figure(round, 'relay', 'lost') - FACTS.loss)),
    },
    {
      id: 'links.arrived',
      about: 'delivery rate of datagrams not selected for loss',
      unit: '%',
      value: (round) => 100 * figure(round, 'relay', 'arrived'),
    },
  ],
};
