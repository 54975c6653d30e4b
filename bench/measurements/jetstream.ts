// Compares Peerster with NATS JetStream from the publishing clients to the watching clients. The Go program in
// bench/jetstream starts five server processes, runs the workload and verifies every delivery.

import { execFile, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import { type Job, type Measurement, type Metrics, metricRow, type Row, ratioRow } from '../harness/measurement.js';
import { withDirectory } from '../harness/process.js';
import { PROGRAM_PATH } from '../harness/program.js';

export const NATS_VERSION = 'v2.15.3';
const NATS_DIRECTORY = resolve(`.cache/go/nats-${NATS_VERSION}`);
const DRIVER_PATH = resolve('.cache/go/bin/jetstream-bench');

const SYSTEMS = {
  peerster: { label: 'Peerster', program: PROGRAM_PATH },
  jetstream: { label: 'JetStream', program: `${NATS_DIRECTORY}/nats-server` },
};
type System = keyof typeof SYSTEMS;

/** Arguments of `unshare` that run a command in a network namespace whose loopback interface has Ethernet's MTU. */
const WITH_ETHERNET_MTU = ['-rn', 'sh', '-c', 'ip link set lo mtu 1500 up && exec "$@"', 'sh'];

interface Workload {
  readonly name: string;
  readonly label: string;
  /** Flags of the Go program. The message counts keep each burst to a few seconds. */
  readonly flags: Readonly<Record<string, number | boolean>>;
  readonly hasEthernetMtu?: true;
  /** Set if the burst stores enough data for the growth of the servers' memory to stand out from their garbage. */
  readonly measuresMemory?: true;
}

/** Each workload differs in one factor from the first, except that the last differs in one factor from `large`. */
export const WORKLOADS: readonly Workload[] = [
  { name: 'base', label: '100 bytes, in memory', flags: { messages: 100_000 }, measuresMemory: true },
  { name: 'disk', label: 'On disk', flags: { messages: 100_000, disk: true }, measuresMemory: true },
  { name: 'large', label: '4 kB messages', flags: { messages: 8_000, bytes: 4_000 }, measuresMemory: true },
  { name: 'publishers', label: 'Five publishers', flags: { messages: 40_000, publishers: 5 } },
  { name: 'watchers', label: '100 watchers', flags: { messages: 6_000, watchers: 20, samples: 60 } },
  { name: 'mtu', label: 'MTU 1,500', flags: { messages: 40_000 }, hasEthernetMtu: true },
  { name: 'large-mtu', label: '4 kB, MTU 1,500', flags: { messages: 8_000, bytes: 4_000 }, hasEthernetMtu: true },
];

export const METRICS = [
  { name: 'rate', label: 'Messages per second', unit: '/s', isHigherBetter: true },
  { name: 'cpu', label: 'Server CPU per delivery', unit: 'µs', isHigherBetter: false },
  { name: 'latency', label: 'Median latency', unit: 'ms', isHigherBetter: false },
  { name: 'memory', label: 'Memory per message', unit: 'bytes', isHigherBetter: false },
] as const;

/** Builds the Go program and installs nats-server. Returns the reason if either step fails. */
function buildPrograms(): string | undefined {
  const go = (...args: string[]): boolean =>
    spawnSync('go', args, { cwd: 'bench/jetstream', stdio: 'inherit', env: { ...process.env, GOBIN: NATS_DIRECTORY } })
      .status === 0;
  if (!go('build', '-o', DRIVER_PATH, '.'))
    return 'cannot build bench/jetstream, which needs Linux and Go 1.26 or later';
  if (existsSync(SYSTEMS.jetstream.program)) return undefined;
  const module = `github.com/nats-io/nats-server/v2@${NATS_VERSION}`;
  return go('install', module) ? undefined : `cannot install ${module}`;
}

function checkNamespaces(): string | undefined {
  const { status, error, stderr } = spawnSync('unshare', [...WITH_ETHERNET_MTU, 'true'], { encoding: 'utf8' });
  if (status === 0) return undefined;
  return `setting the MTU needs unshare, ip and unprivileged user namespaces (${error?.message ?? stderr.trim()})`;
}

function jobOf({ name, flags, hasEthernetMtu }: Workload, system: System): Job {
  const run = async (directory: string): Promise<Metrics> => {
    const values = { system, program: SYSTEMS[system].program, directory, ...flags };
    const args = Object.entries(values).map(([flag, value]) => `-${flag}=${value}`);
    const { stdout, stderr } = await (hasEthernetMtu
      ? promisify(execFile)('unshare', [...WITH_ETHERNET_MTU, DRIVER_PATH, ...args])
      : promisify(execFile)(DRIVER_PATH, args));
    process.stderr.write(stderr);
    return JSON.parse(stdout) as Metrics;
  };
  return {
    name: `${name}.${system}`,
    // A user's cluster also has to recover from the datagrams that its own load causes the kernel to drop.
    toleratesDrops: true,
    ...(hasEthernetMtu && { checkPrerequisites: checkNamespaces }),
    run: () => withDirectory(run),
  };
}

function rowsOf({ name, label, measuresMemory }: Workload): Row[] {
  return METRICS.filter((metric) => metric.name !== 'memory' || measuresMemory).flatMap((metric) => {
    const id = `jetstream.${name}.${metric.name}`;
    const description = `${label}: ${metric.label}`;
    return [
      ratioRow(`${id}.ratio`, `${description} ÷ JetStream`, metric.name, [`${name}.peerster`, `${name}.jetstream`]),
      ...Object.entries(SYSTEMS).map(([system, { label: systemLabel }]) =>
        metricRow(`${id}.${system}`, `${description}, ${systemLabel}`, metric.unit, [`${name}.${system}`, metric.name]),
      ),
    ];
  });
}

export const jetstream: Measurement = {
  name: 'jetstream',
  description: 'Five server processes with Go publishers and watchers, beside NATS JetStream with five replicas',
  repetitions: 1,
  checkPrerequisites: buildPrograms,
  jobs: WORKLOADS.flatMap((workload) => [jobOf(workload, 'peerster'), jobOf(workload, 'jetstream')]),
  rows: WORKLOADS.flatMap(rowsOf),
};
