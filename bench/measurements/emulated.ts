// Measures the event rate and memory use of the emulated engine against a minimal discrete-event loop.

import {
  byTurns,
  type Figures,
  figureRow,
  type Job,
  type Measurement,
  type Row,
  ratioOfTurns,
  ratioRow,
} from '../harness/measurement.js';
import { askOnce } from '../harness/process.js';

const SIZES = [10_000, 100_000];
const WAYS = { objects: false, encoded: true } as const;
type Way = keyof typeof WAYS;
/** Networks with many rumors, for which the total time is measured, including setup. */
const CROWDS = [
  { nodes: 1_000, rumors: 60 },
  { nodes: 10_000, rumors: 60 },
];

const emulate = (question: 'warm' | 'cold' | 'small', facts: object): Promise<Figures> =>
  askOnce('emulated', question, facts);

/** The baseline runs again for each network size, because the machine's speed changes over time. */
const jobs: readonly Job[] = [
  ...SIZES.flatMap((nodes): Job[] => [
    { name: `loop.${nodes}`, run: () => askOnce('event-loop', 'run', { nodes }) },
    ...(Object.keys(WAYS) as Way[]).map((way) => ({
      name: `${way}.${nodes}`,
      run: () => emulate('warm', { nodes, rumors: 1, encoded: WAYS[way] }),
    })),
  ]),
  ...byTurns(
    { name: 'loop.100', run: () => askOnce('event-loop', 'run', { nodes: 100, rumors: 10 }) },
    { name: 'small', run: () => emulate('small', { runs: 200 }) },
  ),
  ...CROWDS.map(({ nodes, rumors }) => ({
    name: `crowd.${nodes}`,
    run: () => emulate('cold', { nodes, rumors, encoded: false }),
  })),
];

function rowsOf(way: Way, nodes: number): Row[] {
  const job = `${way}.${nodes}`;
  const about = `${nodes.toLocaleString('en-GB')} nodes, packets ${way === 'objects' ? 'passed as objects' : 'encoded and decoded'}`;
  return [
    ratioRow(`emulated.${job}.ratio`, `${about}: event rate ÷ baseline`, 'eventsPerSecond', [
      job,
      `loop.${nodes}`,
    ]),
    figureRow(`emulated.${job}.events`, `${about}: events per run`, 'events', [job, 'events']),
    figureRow(`emulated.${job}.rate`, `${about}: event rate`, '/s', [job, 'eventsPerSecond']),
    figureRow(`emulated.${job}.bytes`, `${about}: memory`, 'bytes/node', [job, 'bytesPerNode']),
    figureRow(`emulated.${job}.missing`, `${about}: undelivered fraction`, '', [job, 'missing']),
  ];
}

export const emulated: Measurement = {
  name: 'emulated',
  about: 'One rumor in an emulated random 8-regular graph. The baseline is a discrete-event loop without a protocol',
  repetitions: 3,
  jobs,
  rows: [
    ...SIZES.map((nodes) =>
      figureRow(`emulated.loop.${nodes}`, `baseline event rate, ${nodes.toLocaleString('en-GB')} nodes`, '/s', [
        `loop.${nodes}`,
        'eventsPerSecond',
      ]),
    ),
    ...SIZES.flatMap((nodes) => (Object.keys(WAYS) as Way[]).flatMap((way) => rowsOf(way, nodes))),
    ratioOfTurns(
      'emulated.small.ratio',
      "100 nodes, 10 messages, mongering, with setup and report: datagram rate ÷ baseline",
      'eventsPerSecond',
      ['small', 'loop.100'],
    ),
    figureRow('emulated.small.runs', '100 nodes: run rate', 'runs/min', ['small', 'runsPerMinute']),
    ...CROWDS.map(({ nodes, rumors }) =>
      figureRow(
        `emulated.crowd.${nodes}.seconds`,
        `${nodes.toLocaleString('en-GB')} nodes, ${rumors} rumors from ${rumors} origins: total time with setup`,
        's',
        [`crowd.${nodes}`, 'seconds'],
      ),
    ),
  ],
};
