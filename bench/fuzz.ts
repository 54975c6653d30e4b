// Implements `make verify CHECK=fuzz`: sends ten million hostile datagrams from `PacketFuzzer` to three plain nodes
// on UDP sockets.
//
// Each round first sends honest datagrams, which are the baseline for CPU cost. The round then sends a batch of each
// hostile kind while a new node joins the network. Hostile datagrams come from unvalidated senders, which never
// respond, and from validated senders, which answer address challenges.
//
// The run fails if traffic amplification, memory use, memory growth, CPU time per datagram or join time exceeds its
// limit.

import type { Socket } from 'node:dgram';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { fromHex } from '../src/core/hashing/hash.js';
import { joinOrigin } from '../src/core/protocol/epoch.js';
import { IP_UDP_HEADER_BYTES } from '../src/core/protocol/limits.js';
import { PLAIN_MODE } from '../src/core/protocol/node-mode.js';
import { rumor } from '../src/core/protocol/packet.js';
import { bundle, encode } from '../src/wire/codec.js';
import { withEnvelope } from '../src/wire/envelope.js';
import {
  PACKET_KINDS,
  PacketFuzzer,
  respondToChallenge,
  UNVALIDATED_PEER_KINDS,
} from '../test/simulation/hostile/packet-fuzzer.js';
import { Worker } from './harness/process.js';
import { openUdpSocket } from './harness/udp-socket.js';

/** Number of datagrams in a full run, which is enough to fill the log and every other bounded data structure. */
const FULL_RUN_DATAGRAMS = 10_000_000;
const DATAGRAMS = Number(process.argv[2] ?? FULL_RUN_DATAGRAMS);
const SEED = Number(process.argv[3] ?? process.env['PEERSTER_DEFAULT_SEED'] ?? Date.now() % 2 ** 32);
const NAMES = ['a', 'b', 'c'];
/** Number of messages that each node publishes at startup. It is higher than any rumor ID that the fuzzer forges. */
const INITIAL_MESSAGES = 1_100;
/** Number of senders of each type. There are more unvalidated senders than a node can track as discovered peers. */
const [UNVALIDATED_SENDERS, VALIDATED_SENDERS] = [1_100, 16];
/**
 * `BATCH_SIZE` is the number of datagrams per packet kind and sender type in a round. `WINDOW_SIZE` is the number of
 * datagrams sent to each node between two flow control checks.
 */
const [BATCH_SIZE, WINDOW_SIZE] = [Math.min(20_000, Math.ceil(DATAGRAMS / PACKET_KINDS.length / 8)), 32];
/** Labels of the honest batches, which are the baseline for the CPU cost of hostile datagrams. */
const [HONEST_SINGLE, HONEST_BUNDLE] = ['honest: 1 message', 'honest: 10 messages'];
const HONEST_EPOCH = '1'.repeat(16);

class Sender {
  sent = 0;
  received = 0;

  constructor(
    private readonly socket: Socket,
    readonly isUnvalidated: boolean,
  ) {
    socket.on('message', (bytes, { port }) => {
      this.received += bytes.length + IP_UDP_HEADER_BYTES;
      const response = isUnvalidated ? undefined : respondToChallenge(bytes);
      if (response !== undefined) this.send(withEnvelope(response, PLAIN_MODE), port);
    });
  }

  send(bytes: Uint8Array, port: number): void {
    this.sent += bytes.length + IP_UDP_HEADER_BYTES;
    this.socket.send(bytes, port, '127.0.0.1');
  }
}

const openSenders = (count: number, isUnvalidated: boolean): Promise<Sender[]> =>
  Promise.all(Array.from({ length: count }, async () => new Sender(await openUdpSocket(), isUnvalidated)));

interface Report {
  readonly cpu: number;
  readonly memory: number;
  readonly lost: number;
}

/** Totals for one kind of datagram across all nodes. `cpu` is in microseconds. */
interface Cost {
  datagrams: number;
  bytes: number;
  cpu: number;
}

const sockets = await Promise.all(NAMES.map(openUdpSocket));
const ports = sockets.map((socket) => socket.address().port);
sockets.forEach((socket) => socket.close());

interface OpenedNode {
  readonly node: Worker;
  readonly origin: string;
  /** The metahash of the file that the node shares. */
  readonly file: string;
}

async function open(name: string, port: number, messages: number): Promise<OpenedNode> {
  const node = Worker.start('fuzzed-node', ['--expose-gc', '--max-old-space-size=1024']);
  const peers = ports.filter((each) => each !== port).map((each) => `127.0.0.1:${each}`);
  const options = { name, peers, messages, gossipAddress: `127.0.0.1:${port}` };
  return { node, ...(await node.call<Omit<OpenedNode, 'node'>>('open', options)) };
}

const opened = await Promise.all(NAMES.map((name, at) => open(name, ports[at] as number, INITIAL_MESSAGES)));
const nodes = opened.map(({ node }) => node);
const origins = opened.map(({ origin }) => origin);
const block = fromHex((opened[0] as OpenedNode).file) as Uint8Array;
const fuzzer = new PacketFuzzer(SEED, [...NAMES, ...origins], block);
const [unvalidatedSenders, validatedSenders] = [
  await openSenders(UNVALIDATED_SENDERS, true),
  await openSenders(VALIDATED_SENDERS, false),
];

const report = (collectGarbage = false): Promise<Report[]> =>
  Promise.all(nodes.map((node) => node.call<Report>('report', { collectGarbage })));
const cpu = async (): Promise<number> => (await report()).reduce((sum, node) => sum + node.cpu, 0);

let isJoining = false;

/** Starts a new node and returns the time until it has every initial message, in milliseconds. */
async function timeJoin(): Promise<number> {
  isJoining = true;
  const { node } = await open('new', 0, 0);
  const ms = await node.call<number>('waitForMessages', { origins, messages: INITIAL_MESSAGES });
  await node.stop();
  isJoining = false;
  return ms;
}

const costs = new Map<string, Cost>();

/**
 * Resolves when all nodes have responded to the latest request for a report. By then, they have read every datagram
 * that was sent before the request.
 */
let lastRead: Promise<unknown> = Promise.resolve();

/**
 * Applies flow control by waiting until the nodes have read all but the latest window of datagrams. The nodes process
 * that window while the fuzzer generates the next one.
 *
 * While a node joins, the fuzzer runs only a quarter of the time, so that the join time reflects the attack rather than
 * a shortage of CPUs.
 *
 * @returns The start time of the next window.
 */
async function throttle(startedAt: number): Promise<number> {
  await lastRead;
  lastRead = report();
  if (!isJoining) return performance.now();
  await lastRead;
  await sleep(3 * (performance.now() - startedAt));
  return performance.now();
}

/** Sends `count` datagrams to the nodes in round-robin order, and adds their cost to the totals for `label`. */
async function sendBatch(
  label: string,
  count: number,
  from: readonly Sender[],
  next: (to: number) => Uint8Array,
): Promise<void> {
  const cost = costs.get(label) ?? { datagrams: 0, bytes: 0, cpu: 0 };
  costs.set(label, cost);
  const before = await cpu();
  let startedAt = performance.now();
  for (let sent = 0; sent < count; sent++) {
    const bytes = next(sent % nodes.length);
    cost.bytes += bytes.length;
    fuzzer.pick(from).send(bytes, ports[sent % nodes.length] as number);
    if (sent % (WINDOW_SIZE * nodes.length) === 0) startedAt = await throttle(startedAt);
  }
  await lastRead;
  cost.datagrams += count;
  cost.cpu += (await cpu()) - before;
}

/** Waits until the nodes together use less than 20% of a CPU, or for at most ten seconds. */
async function settle(): Promise<void> {
  let before = await cpu();
  for (let tries = 0; tries < 20; tries++) {
    await sleep(500);
    const after = await cpu();
    if (after - before < 100_000) return;
    before = after;
  }
}

const memory: number[] = [];
/**
 * For each round, the join time under attack divided by the join time in the idle network just before. The baseline is
 * measured in every round because a machine's speed varies during the run.
 */
const slowdowns: number[] = [];

/**
 * Last rumor ID of the honest origin for each target node. Every round uses new origins, so a lost datagram blocks only
 * the later rumors of the same round.
 */
const lastIds = NAMES.map(() => 0);
function createHonestDatagram(to: number, count: number): Uint8Array {
  const first = (lastIds[to] as number) + 1;
  lastIds[to] = first + count - 1;
  const origin = joinOrigin(`honest ${memory.length} ${to}`, HONEST_EPOCH);
  const fields = { publishedAt: Date.now(), requestId: '', requestIndex: 0, previous: undefined };
  const text = 'hello'.padEnd(100);
  const rumors = Array.from({ length: count }, (_, at) => rumor(origin, first + at, text, undefined, fields));
  return withEnvelope(encode(bundle(rumors), 'course'), PLAIN_MODE);
}

console.log(`seed ${SEED}: replay with ARGS="${DATAGRAMS} ${SEED}"`);
await timeJoin(); // Warm-up. The first join runs code that V8 has not optimized yet.
for (let sent = 0; sent < DATAGRAMS;) {
  lastIds.fill(0);
  await sendBatch(HONEST_SINGLE, BATCH_SIZE / 10, validatedSenders, (to) => createHonestDatagram(to, 1));
  // These batches fill the log during the first half of the run.
  await sendBatch(HONEST_BUNDLE, Math.ceil(BATCH_SIZE / 3), validatedSenders, (to) => createHonestDatagram(to, 10));
  await settle();
  const baselineMs = await timeJoin();
  const joining = timeJoin();
  for (const kind of UNVALIDATED_PEER_KINDS)
    await sendBatch(`unvalidated: ${kind}`, BATCH_SIZE, unvalidatedSenders, () =>
      fuzzer.wrap(fuzzer.next(kind, true), PLAIN_MODE),
    );
  for (const kind of PACKET_KINDS)
    await sendBatch(`validated: ${kind}`, BATCH_SIZE, validatedSenders, () =>
      fuzzer.wrap(fuzzer.next(kind, false), PLAIN_MODE),
    );
  slowdowns.push((await joining) / baselineMs);
  sent += BATCH_SIZE * (UNVALIDATED_PEER_KINDS.length + PACKET_KINDS.length);
  memory.push(Math.max(...(await report(true)).map((node) => node.memory)) / 1e6);
  const [latest, slowdown] = [memory.at(-1)?.toFixed(0), slowdowns.at(-1)?.toFixed(1)];
  console.log(
    `${sent.toLocaleString('en')} datagrams; ${latest} MB; join time ${slowdown}× the baseline of ${baselineMs.toFixed(0)} ms`,
  );
}

/**
 * Returns the CPU cost of a kind of datagram relative to honest traffic. The baseline is the same number of
 * single-message datagrams or the same number of bytes in bundles, whichever costs more.
 */
function relativeCost({ datagrams, bytes, cpu }: Cost): number {
  const [one, many] = [costs.get(HONEST_SINGLE) as Cost, costs.get(HONEST_BUNDLE) as Cost];
  return cpu / Math.max((datagrams * one.cpu) / one.datagrams, (bytes * many.cpu) / many.bytes);
}

for (const [label, cost] of costs)
  console.log(
    `${label.padEnd(28)} ${(cost.bytes / cost.datagrams).toFixed(0).padStart(6)} bytes ${(cost.cpu / cost.datagrams).toFixed(0).padStart(6)} µs, ${relativeCost(cost).toFixed(1)}× an honest datagram`,
  );
const memoryLimit = Number(
  /^\| Total \|.* ([\d,]+) \|$/m.exec(readFileSync('docs/reference/settings.md', 'utf8'))?.[1]?.replaceAll(',', ''),
);
const half = memory.slice(Math.floor(memory.length / 2));
const checks: readonly (readonly [label: string, value: number, limit: number])[] = [
  [
    'bytes returned per byte from an unvalidated sender',
    Math.max(...unvalidatedSenders.map(({ sent, received }) => (sent === 0 ? 0 : received / sent))),
    3,
  ],
  ['peak memory of a node in MB', Math.max(...memory), memoryLimit],
  [
    'memory growth factor in the second half of the run',
    Math.max(...half) / (half[0] as number),
    DATAGRAMS < FULL_RUN_DATAGRAMS ? Number.POSITIVE_INFINITY : 1.1,
  ],
  [
    'CPU time of a hostile datagram relative to an honest datagram',
    Math.max(...[...costs].map(([label, cost]) => (label.startsWith('honest') ? 0 : relativeCost(cost)))),
    5,
  ],
  [
    'median join time relative to the baseline',
    slowdowns.toSorted((a, b) => a - b)[slowdowns.length >> 1] as number,
    2,
  ],
];
for (const [label, value, limit] of checks)
  console.log(`${value <= limit ? 'ok  ' : 'FAIL'} ${label}: ${value.toFixed(2)} (limit ${limit})`);
console.log(`${(await report())[0]?.lost} datagrams were dropped because a receive buffer was full`);
await Promise.all(nodes.map((node) => node.stop()));
process.exit(checks.every(([, value, limit]) => value <= limit) ? 0 : 1);
