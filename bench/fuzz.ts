// `make verify CHECK=fuzz`: three nodes on sockets, one of which signs, get ten million datagrams of somebody who knows the protocol and means harm (`PacketFuzzer`).
//
// Each round sends as many of every kind: from strangers, which never answer, and from insiders, which have shown that they are at their addresses. Before them
// come honest datagrams, by which their cost is measured, and meanwhile a new node joins. The end is a verdict, with figures.

import type { Socket } from 'node:dgram';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { fromHex } from '../src/core/hashing/hash.js';
import { IP_UDP_HEADER_BYTES } from '../src/core/protocol/limits.js';
import { rumor } from '../src/core/protocol/packet.js';
import { Ed25519, generateKey } from '../src/node/ed25519.js';
import { bundle, encode } from '../src/wire/codec.js';
import { ProtobufSignatureScheme } from '../src/wire/rumor-signatures.js';
import {
  PACKET_KINDS,
  PacketFuzzer,
  respondToChallenge,
  UNVALIDATED_PEER_KINDS,
} from '../test/simulation/hostile/packet-fuzzer.js';
import { Worker } from './harness/process.js';
import { openUdpSocket } from './harness/udp-socket.js';

/** Datagrams that fill the log, and whatever else has a bound. */
const FULL_RUN = 10_000_000;
const DATAGRAMS = Number(process.argv[2] ?? FULL_RUN);
const SEED = Number(process.argv[3] ?? Date.now() % 2 ** 32);
const NAMES = ['a', 'b', 'c'];
/** Of each node, before it begins: more than the ids that the fuzzer forges. */
const TEXTS = 1_100;
/** More strangers than a node keeps learned peers. */
const [STRANGERS, INSIDERS] = [1_100, 16];
/** Datagrams of one kind and sender in a round, and those that go to a node before it is asked how it is. */
const [BATCH, WINDOW] = [Math.min(20_000, Math.ceil(DATAGRAMS / PACKET_KINDS.length / 8)), 32];
/** What the cost of others is compared with. */
const [ONE_TEXT, MANY_TEXTS] = ['honest: one text', 'honest: ten texts'];

class Sender {
  sent = 0;
  drawn = 0;

  constructor(
    private readonly socket: Socket,
    readonly isStranger: boolean,
  ) {
    socket.on('message', (bytes, { port }) => {
      this.drawn += bytes.length + IP_UDP_HEADER_BYTES;
      const answer = isStranger ? undefined : respondToChallenge(bytes);
      if (answer !== undefined) this.send(answer, port);
    });
  }

  send(bytes: Uint8Array, port: number): void {
    this.sent += bytes.length + IP_UDP_HEADER_BYTES;
    this.socket.send(bytes, port, '127.0.0.1');
  }
}

const openSenders = (count: number, isStranger: boolean): Promise<Sender[]> =>
  Promise.all(Array.from({ length: count }, async () => new Sender(await openUdpSocket(), isStranger)));

interface Report {
  readonly cpu: number;
  readonly memory: number;
  readonly lost: number;
}

/** What datagrams have cost all nodes together: µs. */
interface Cost {
  datagrams: number;
  bytes: number;
  cpu: number;
}

const sockets = await Promise.all(NAMES.map(openUdpSocket));
const ports = sockets.map((socket) => socket.address().port);
sockets.forEach((socket) => socket.close());

async function open(
  name: string,
  port: number,
  texts: number,
): Promise<{ readonly node: Worker; readonly file: string }> {
  const node = Worker.start('fuzzed-node', ['--expose-gc', '--max-old-space-size=1024']);
  const peers = ports.filter((each) => each !== port).map((each) => `127.0.0.1:${each}`);
  const options = {
    name,
    peers,
    texts,
    gossipAddress: `127.0.0.1:${port}`,
    settings: { signatures: name === 'a' ? 1 : 0 },
  };
  return { node, file: await node.ask<string>('open', options) };
}

const opened = await Promise.all(NAMES.map((name, at) => open(name, ports[at] as number, TEXTS)));
const nodes = opened.map(({ node }) => node);
const signatures = new ProtobufSignatureScheme(new Ed25519(generateKey()));
const fuzzer = new PacketFuzzer(SEED, NAMES, fromHex((opened[0] as { file: string }).file) as Uint8Array, signatures);
const [strangers, insiders] = [await openSenders(STRANGERS, true), await openSenders(INSIDERS, false)];

const report = (collects = false): Promise<Report[]> =>
  Promise.all(nodes.map((node) => node.ask<Report>('report', { collects })));
const cpu = async (): Promise<number> => (await report()).reduce((sum, node) => sum + node.cpu, 0);

let isJoining = false;

/** Ms until a new node has everything. */
async function join(): Promise<number> {
  isJoining = true;
  const { node } = await open('new', 0, 0);
  const ms = await node.ask<number>('holds', { names: NAMES, texts: TEXTS });
  await node.stop();
  isJoining = false;
  return ms;
}

const costs = new Map<string, Cost>();

/** Resolves once the nodes have read what was sent before it was asked for. */
let lastRead: Promise<unknown> = Promise.resolve();

/**
 * Waits until the nodes have read all but the latest: they work while the next is made. While a node joins, they get a quarter of the time: they may hold
 * it up, and not the lack of processors.
 */
async function pause(startedAt: number): Promise<number> {
  await lastRead;
  lastRead = report();
  if (!isJoining) return performance.now();
  await lastRead;
  await sleep(3 * (performance.now() - startedAt));
  return performance.now();
}

/** Sends datagrams to all nodes in turn. */
async function play(
  what: string,
  count: number,
  from: readonly Sender[],
  next: (to: number) => Uint8Array,
): Promise<void> {
  const cost = costs.get(what) ?? { datagrams: 0, bytes: 0, cpu: 0 };
  costs.set(what, cost);
  const before = await cpu();
  let startedAt = performance.now();
  for (let sent = 0; sent < count; sent++) {
    const bytes = next(sent % nodes.length);
    cost.bytes += bytes.length;
    fuzzer.pick(from).send(bytes, ports[sent % nodes.length] as number);
    if (sent % (WINDOW * nodes.length) === 0) startedAt = await pause(startedAt);
  }
  await lastRead;
  cost.datagrams += count;
  cost.cpu += (await cpu()) - before;
}

/** Waits until the nodes have dealt with what came before: they use less than a fifth of a processor, or ten seconds have passed. */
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
/** Of each round: the time to join for the usual one, that of the quiet network right before. Machines do not keep their speed for an hour. */
const slowdowns: number[] = [];

/** The next texts of an honest node, another one for each target and round: if one is lost, the others of its round wait for it. */
const lastIds = NAMES.map(() => 0);
function honestTexts(to: number, count: number): Uint8Array {
  const first = (lastIds[to] as number) + 1;
  lastIds[to] = first + count - 1;
  return encode(
    bundle(
      Array.from({ length: count }, (_, at) => rumor(`honest ${memory.length} ${to}`, first + at, 'hello'.padEnd(100))),
    ),
    'course',
  );
}

console.log(`seed ${SEED}: replay with ARGS="${DATAGRAMS} ${SEED}"`);
await join(); // the first finds code that was never run
for (let sent = 0; sent < DATAGRAMS; ) {
  lastIds.fill(0);
  await play(ONE_TEXT, BATCH / 10, insiders, (to) => honestTexts(to, 1));
  await play(MANY_TEXTS, Math.ceil(BATCH / 3), insiders, (to) => honestTexts(to, 10)); // they fill the log in the first half
  await settle();
  const usual = await join();
  const joining = join();
  for (const kind of UNVALIDATED_PEER_KINDS)
    await play(`stranger: ${kind}`, BATCH, strangers, () => fuzzer.next(kind, true));
  for (const kind of PACKET_KINDS) await play(`insider: ${kind}`, BATCH, insiders, () => fuzzer.next(kind, false));
  slowdowns.push((await joining) / usual);
  sent += BATCH * (UNVALIDATED_PEER_KINDS.length + PACKET_KINDS.length);
  memory.push(Math.max(...(await report(true)).map((node) => node.memory)) / 1e6);
  const [latest, slowdown] = [memory.at(-1)?.toFixed(0), slowdowns.at(-1)?.toFixed(1)];
  console.log(
    `${sent.toLocaleString('en')} datagrams; ${latest} MB; a node joined in ${slowdown} times the usual ${usual.toFixed(0)} ms`,
  );
}

/** The cost of datagrams for that of honest ones of the same size: of one text, or of as many as fit. */
function ratio({ datagrams, bytes, cpu }: Cost): number {
  const [one, many] = [costs.get(ONE_TEXT) as Cost, costs.get(MANY_TEXTS) as Cost];
  return cpu / Math.max((datagrams * one.cpu) / one.datagrams, (bytes * many.cpu) / many.bytes);
}

for (const [what, cost] of costs)
  console.log(
    `${what.padEnd(25)} ${(cost.bytes / cost.datagrams).toFixed(0).padStart(6)} bytes ${(cost.cpu / cost.datagrams).toFixed(0).padStart(6)} µs, ${ratio(cost).toFixed(1)} times an honest one`,
  );
const bound = Number(
  /^\| Total \|.* ([\d,]+) \|$/m.exec(readFileSync('docs/settings.md', 'utf8'))?.[1]?.replaceAll(',', ''),
);
const half = memory.slice(Math.floor(memory.length / 2));
const figures: readonly (readonly [what: string, value: number, most: number])[] = [
  [
    'bytes that a stranger drew for each of its own',
    Math.max(...strangers.map(({ sent, drawn }) => (sent === 0 ? 0 : drawn / sent))),
    3,
  ],
  ['MB of a node, with the sum of the bounds', Math.max(...memory), bound],
  [
    'growth of that in the second half',
    Math.max(...half) / (half[0] as number),
    DATAGRAMS < FULL_RUN ? Number.POSITIVE_INFINITY : 1.1,
  ],
  [
    'processor time of a hostile datagram for that of an honest one',
    Math.max(...[...costs].map(([what, cost]) => (what.startsWith('honest') ? 0 : ratio(cost)))),
    5,
  ],
  ['time to join for the usual one (median)', slowdowns.toSorted((a, b) => a - b)[slowdowns.length >> 1] as number, 2],
];
for (const [what, value, most] of figures)
  console.log(`${value <= most ? 'ok  ' : 'FAIL'} ${what}: ${value.toFixed(2)}, at most ${most}`);
console.log(`${(await report())[0]?.lost} datagrams were lost in full sockets of this machine`);
await Promise.all(nodes.map((node) => node.stop()));
process.exit(figures.every(([, value, most]) => value <= most) ? 0 : 1);
