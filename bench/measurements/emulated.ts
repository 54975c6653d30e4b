// Measures the event rate and memory use of the emulated engine against a minimal discrete-event loop.

import {
  interleave,
  interleavedRatioRow,
  type Job,
  type Measurement,
  type Metrics,
  metricRow,
  type Row,
  ratioRow,
} from '../harness/measurement.js';
import { callOnce } from '../harness/process.js';

const SIZES = [10_000, 100_000];
const PACKET_MODES = { objects: false, encoded: true } as const;
type PacketMode = keyof typeof PACKET_MODES;
/** Networks that spread many rumors. Their measured time includes the setup. */
const MANY_RUMOR_NETWORKS = [
  { nodes: 1_000, rumors: 60 },
  { nodes: 10_000, rumors: 60 },
];

const emulate = (method: 'warm' | 'cold' | 'small', params: object): Promise<Metrics> =>
  callOnce('emulated', method, params);

/** The baseline runs again for each network size, because the machine's speed changes over time. */
const jobs: readonly Job[] = [
  ...SIZES.flatMap((nodes): Job[] => [
    { name: `loop.${nodes}`, run: () => callOnce('event-loop', 'run', { nodes }) },
    ...(Object.keys(PACKET_MODES) as PacketMode[]).map((mode) => ({
      name: `${mode}.${nodes}`,
      run: () => emulate('warm', { nodes, rumors: 1, encoded: PACKET_MODES[mode] }),
    })),
  ]),
  ...interleave(
    { name: 'loop.100', run: () => callOnce('event-loop', 'run', { nodes: 100, rumors: 10 }) },
    { name: 'small', run: () => emulate('small', { runs: 200 }) },
  ),
  ...MANY_RUMOR_NETWORKS.map(({ nodes, rumors }) => ({
    name: `crowd.${nodes}`,
    run: () => emulate('cold', { nodes, rumors, encoded: false }),
  })),
];

function rowsOf(mode: PacketMode, nodes: number): Row[] {
  const job = `${mode}.${nodes}`;
  const description = `${nodes.toLocaleString('en-GB')} nodes, packets ${mode === 'objects' ? 'passed as objects' : 'encoded and decoded'}`;
  return [
    ratioRow(`emulated.${job}.ratio`, `${description}: event rate ÷ baseline`, 'eventsPerSecond', [
      job,
      `loop.${nodes}`,
    ]),
    metricRow(`emulated.${job}.events`, `${description}: events per run`, 'events', [job, 'events']),
    metricRow(`emulated.${job}.rate`, `${description}: event rate`, '/s', [job, 'eventsPerSecond']),
    metricRow(`emulated.${job}.bytes`, `${description}: memory`, 'bytes/node', [job, 'bytesPerNode']),
    metricRow(`emulated.${job}.missing`, `${description}: undelivered fraction`, '', [job, 'missing']),
  ];
}

export const emulated: Measurement = {
  name: 'emulated',
  description:
    'One rumor in an emulated random 8-regular graph. The baseline is a discrete-event loop without a protocol',
  repetitions: 3,
  jobs,
  rows: [
    ...SIZES.map((nodes) =>
      metricRow(`emulated.loop.${nodes}`, `baseline event rate, ${nodes.toLocaleString('en-GB')} nodes`, '/s', [
        `loop.${nodes}`,
        'eventsPerSecond',
      ]),
    ),
    ...SIZES.flatMap((nodes) => (Object.keys(PACKET_MODES) as PacketMode[]).flatMap((mode) => rowsOf(mode, nodes))),
    interleavedRatioRow(
      'emulated.small.ratio',
      '100 nodes, 10 messages, mongering, with setup and report: datagram rate ÷ baseline',
      'eventsPerSecond',
      ['small', 'loop.100'],
    ),
    metricRow('emulated.small.runs', '100 nodes: run rate', 'runs/min', ['small', 'runsPerMinute']),
    ...MANY_RUMOR_NETWORKS.map(({ nodes, rumors }) =>
      metricRow(
        `emulated.crowd.${nodes}.seconds`,
        `${nodes.toLocaleString('en-GB')} nodes, ${rumors} rumors from ${rumors} origins: total time with setup`,
        's',
        [`crowd.${nodes}`, 'seconds'],
      ),
    ),
  ],
};
