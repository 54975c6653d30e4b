// Compares Peerster with NATS JetStream from the publishing clients to the watching clients. The Go program in
// bench/jetstream starts five server processes, runs the workload and verifies every delivery. Some workloads also run
// on the floor, a minimal Node.js program with Peerster's shape (see bench/workers/floor.ts).

import { spawnSync } from 'node:child_process';
import { type Job, type Measurement, metricRow, type Row, ratioRow } from '../harness/measurement.js';
import { buildPrograms, runDriver, SYSTEM_NAMES, SYSTEMS, type System } from './jetstream-driver.js';

/** Arguments of `unshare` that run a command in a network namespace whose loopback interface has Ethernet's MTU. */
const WITH_ETHERNET_MTU = ['-rn', 'sh', '-c', 'ip link set lo mtu 1500 up && exec "$@"', 'sh'];

interface Workload {
  readonly name: string;
  readonly label: string;
  /** Flags of the Go program. */
  readonly flags: Readonly<Record<string, number | boolean>>;
  readonly hasEthernetMtu?: true;
  /** Set if the burst stores enough data for the growth of the servers' memory to stand out from their garbage. */
  readonly measuresMemory?: true;
  /** Set if the floor also runs the workload. The floor supports one publisher and has no disk storage. */
  readonly hasFloor?: true;
}

const ON_DISK = { disk: true, replicas: 3 };

/** Each workload differs from the first only in the factors that its label names. */
export const WORKLOADS: readonly Workload[] = [
  { name: 'base', label: '20,000 messages of 100 bytes', flags: {}, hasFloor: true },
  { name: 'disk', label: 'On disk, three acknowledgments', flags: ON_DISK },
  { name: 'large', label: '4 kB messages', flags: { bytes: 4_000 }, measuresMemory: true },
  { name: 'publishers', label: 'Five publishers', flags: { publishers: 5 } },
  { name: 'watchers', label: '100 watchers', flags: { watchers: 20 } },
  { name: 'mtu', label: 'MTU 1,500', flags: {}, hasEthernetMtu: true },
  { name: 'large-mtu', label: '4 kB, MTU 1,500', flags: { bytes: 4_000 }, hasEthernetMtu: true },
  { name: 'long', label: '100,000 messages', flags: { messages: 100_000 }, measuresMemory: true, hasFloor: true },
  {
    name: 'long-disk',
    label: '100,000 messages, on disk, three acknowledgments',
    flags: { messages: 100_000, ...ON_DISK },
    measuresMemory: true,
  },
];

export const METRICS = [
  { name: 'rate', label: 'Messages per second', unit: '/s', isHigherBetter: true },
  { name: 'cpu', label: 'Server CPU per delivery', unit: 'µs', isHigherBetter: false },
  { name: 'latency', label: 'Median latency', unit: 'ms', isHigherBetter: false },
  { name: 'memory', label: 'Memory per message', unit: 'bytes', isHigherBetter: false },
] as const;

function checkNamespaces(): string | undefined {
  const { status, error, stderr } = spawnSync('unshare', [...WITH_ETHERNET_MTU, 'true'], { encoding: 'utf8' });
  if (status === 0) return undefined;
  return `setting the MTU needs unshare, ip and unprivileged user namespaces (${error?.message ?? stderr.trim()})`;
}

function jobOf({ name, flags, hasEthernetMtu }: Workload, system: System): Job {
  return {
    name: `${name}.${system}`,
    // A user's cluster also has to recover from the datagrams that its own load causes the kernel to drop.
    toleratesDrops: true,
    ...(hasEthernetMtu && { checkPrerequisites: checkNamespaces }),
    run: () => runDriver({ system, ...flags }, hasEthernetMtu && ['unshare', ...WITH_ETHERNET_MTU]),
  };
}

function systemsOf({ hasFloor }: Workload): readonly System[] {
  return hasFloor ? ['floor', ...SYSTEM_NAMES] : SYSTEM_NAMES;
}

function rowsOf(workload: Workload): Row[] {
  const { name, label, measuresMemory, hasFloor } = workload;
  return METRICS.filter((metric) => metric.name !== 'memory' || measuresMemory).flatMap((metric) => {
    const id = `jetstream.${name}.${metric.name}`;
    const description = `${label}: ${metric.label}`;
    const ratioTo = (baseline: System, suffix: string) =>
      ratioRow(`${id}.${suffix}`, `${description} ÷ ${SYSTEMS[baseline].label}`, metric.name, [
        `${name}.peerster`,
        `${name}.${baseline}`,
      ]);
    return [
      ratioTo('jetstream', 'ratio'),
      ...(hasFloor ? [ratioTo('floor', 'floor-ratio')] : []),
      ...systemsOf(workload).map((system) =>
        metricRow(`${id}.${system}`, `${description}, ${SYSTEMS[system].label}`, metric.unit, [
          `${name}.${system}`,
          metric.name,
        ]),
      ),
    ];
  });
}

export const jetstream: Measurement = {
  name: 'jetstream',
  description: 'Five server processes with Go publishers and watchers, beside NATS JetStream with five replicas',
  repetitions: 3,
  checkPrerequisites: buildPrograms,
  jobs: WORKLOADS.flatMap((workload) => systemsOf(workload).map((system) => jobOf(workload, system))),
  rows: [
    ...WORKLOADS.flatMap(rowsOf),
    ...WORKLOADS.filter(({ hasEthernetMtu }) => hasEthernetMtu).map(({ name, label }) =>
      metricRow(`jetstream.${name}.fragments`, `${label}: IP fragments per message, Peerster`, 'fragments', [
        `${name}.peerster`,
        'fragments',
      ]),
    ),
  ],
};
