// Unit tests for the parts of the attached engine: outbound links, clock offset estimation, update coalescing and
// attachment order.

import { existsSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { formatAddress } from '../../../../src/core/protocol/address.js';
import type { Peer } from '../../../../src/core/protocol/context.js';
import { LIMITS } from '../../../../src/core/protocol/limits.js';
import { Random } from '../../../../src/core/protocol/random.js';
import { settings } from '../../../../src/core/protocol/settings.js';
import { createPeer } from '../../../../src/node/udp/addresses/address-book.js';
import type { UdpNode } from '../../../../src/node/udp/udp-node.js';
import {
  AttachedEngine,
  AttachedLinks,
  AttachmentQueue,
} from '../../../../src/testbed/engines/attached/attached-engine.js';
import { AttachableNode, RunAttachment } from '../../../../src/testbed/engines/attached/node/attachable-node.js';
import {
  encodeReachabilityCheck,
  OutboundLinks,
  type ReportedDatagram,
  RunDatagramPrefix,
} from '../../../../src/testbed/engines/attached/node/outbound-links.js';
import {
  ClockOffset,
  NodeAttachment,
  UpdateCoalescer,
} from '../../../../src/testbed/engines/attached/node-attachment.js';
import type { LinksContext } from '../../../../src/testbed/engines/sockets/socket-links.js';
import type { AttachedNode } from '../../../../src/testbed/scenario/attached-node.js';
import { ActiveFaults } from '../../../../src/testbed/scenario/faults/active-faults.js';
import { DROP } from '../../../../src/testbed/scenario/links/link-rule.js';
import { isEqual } from '../../../support/bytes.js';
import { openTestEngine } from '../test-engine.js';

const [BOB, EVE] = [createPeer('10.0.0.2', 5_000, 4), createPeer('10.0.0.3', 5_000, 4)];
const HELLO = Uint8Array.of(1, 2, 3);
/** HELLO as it appears on the wire, with the run's tag. */
const TAGGED_HELLO = new RunDatagramPrefix('run').add(HELLO);

let links: OutboundLinks;

/**
 * Creates the links of node ann, whose only neighbor is bob. Returns the list of sent datagrams, excluding reachability
 * check requests.
 */
function openAnnLinks(): Uint8Array[] {
  const sent: Uint8Array[] = [];
  const checkRequest = encodeReachabilityCheck({ kind: 'request', name: 'ann' }).toString();
  links = new OutboundLinks({
    run: 'run',
    name: 'ann',
    seed: 1,
    send: (bytes) => void (bytes.toString() === checkRequest || sent.push(bytes)),
  });
  onTestFinished(() => links.close());
  links.update({ names: ['ann', 'bob', 'eve'], neighbors: [{ name: 'bob', peer: BOB }], faults: [] });
  return sent;
}

test('OutboundLinks drops datagrams from non-neighbors and records their addresses', () => {
  openAnnLinks();
  expect([
    links.receive(TAGGED_HELLO, '10.0.0.2', 5_000),
    links.receive(TAGGED_HELLO, '::ffff:10.0.0.3', 5_000),
  ]).toEqual([HELLO, undefined]);
  expect(links.unknownSenders).toEqual(['10.0.0.3:5000']);
});

test('OutboundLinks exchanges greeting packets with manually added peers and blocks traffic on a removed link', () => {
  const sent = openAnnLinks();
  links.send(HELLO, EVE);
  expect(sent).toEqual([encodeReachabilityCheck({ kind: 'greeting', name: 'ann' }), TAGGED_HELLO]);
  // dan is not part of this run.
  expect(links.receive(encodeReachabilityCheck({ kind: 'greeting', name: 'dan' }), '10.0.0.4', 5_000)).toBeUndefined();
  expect(links.receive(TAGGED_HELLO, '10.0.0.4', 5_000)).toBeUndefined();
  expect(links.receive(encodeReachabilityCheck({ kind: 'greeting', name: 'eve' }), '10.0.0.5', 5_000)).toBeUndefined();
  expect(links.receive(TAGGED_HELLO, '10.0.0.5', 5_000)).toEqual(HELLO);
  links.update({ names: ['ann', 'bob', 'eve'], neighbors: [], faults: [] });
  sent.length = 0;
  links.send(HELLO, BOB);
  expect([sent, links.receive(TAGGED_HELLO, '10.0.0.2', 5_000)]).toEqual([[], undefined]);
});

test("OutboundLinks drops a neighbor's datagrams unless they are tagged as belonging to the current run", () => {
  openAnnLinks();
  for (const bytes of [HELLO, new RunDatagramPrefix('another run').add(HELLO)])
    expect(links.receive(bytes, '10.0.0.2', 5_000)).toBeUndefined();
});

test('OutboundLinks delivers datagrams of the maximum size', () => {
  const sent = openAnnLinks();
  for (const length of [LIMITS.datagramBytes, LIMITS.datagramBytes - 7, LIMITS.datagramBytes - 8]) {
    const datagram = new Uint8Array(length).fill(7);
    links.send(datagram, BOB);
    const bytes = sent.pop() as Uint8Array;
    expect(bytes.length).toBeLessThanOrEqual(LIMITS.datagramBytes);
    expect(isEqual(links.receive(bytes, '10.0.0.2', 5_000), datagram)).toBe(true);
  }
});

test("OutboundLinks answers a reachability check without passing it to the node, and stores the neighbor's name", () => {
  const sent = openAnnLinks();
  expect(links.neighbors.map(({ reportedName }) => reportedName)).toEqual(['']);
  expect(links.receive(encodeReachabilityCheck({ kind: 'request', name: 'bob' }), '10.0.0.2', 5_000)).toBeUndefined();
  expect(links.neighbors.map(({ reportedName }) => reportedName)).toEqual(['bob']);
  expect(sent).toEqual([encodeReachabilityCheck({ kind: 'response', name: 'ann' })]);
});

test('OutboundLinks adds and removes faults on each update and preserves the state of unchanged faults', async () => {
  const sent = openAnnLinks();
  const view = { names: ['ann', 'bob', 'eve'], neighbors: [{ name: 'bob', peer: BOB }] };
  const cut = { id: 'cut', on: { links: 'all' }, fault: { kind: 'linkFailure' } } as const;
  const narrow = {
    id: 'narrow',
    on: { links: 'all' },
    fault: { kind: 'bandwidth', bytesPerSecond: 1, queueBytes: 31 },
  } as const;
  const reports = links.reports.watch(AbortSignal.timeout(10_000));
  await reports.next();
  for (const faults of [[cut], [narrow], [narrow], []]) {
    links.update({ ...view, faults });
    links.send(HELLO, BOB);
  }
  const sentDatagrams = (await reports.next()).value as readonly ReportedDatagram[];
  // The bandwidth fault kept its queue across the update. The second datagram still fills that queue, so the third is
  // dropped.
  expect(sentDatagrams.map(({ delay }) => delay)).toEqual([DROP, 31_000, DROP, 0]);
  expect(sent).toEqual([TAGGED_HELLO]);
  await reports.return(undefined);
});

test('ClockOffset estimates the offset from the round-trip sample with the smallest error', () => {
  const clock = new ClockOffset();
  expect([clock.ms, clock.error]).toEqual([0, Number.POSITIVE_INFINITY]);
  clock.add(1_000, 1_100, 6_090);
  clock.add(2_000, 2_010, 7_006);
  clock.add(3_000, 3_040, 8_039);
  expect([clock.ms, clock.error]).toEqual([5_001, 5]);
});

test('ClockOffset discards old round-trip samples so that it can track clock drift', () => {
  const clock = new ClockOffset();
  clock.add(0, 0, 10);
  for (let trip = 0; trip < 16; trip++) clock.add(100, 102, 151);
  expect(clock.ms).toBe(50);
});

test('UpdateCoalescer combines all requests that arrive during an update into one follow-up update with the latest state', async () => {
  let state = 1;
  const sentStates: number[] = [];
  const responses: ((error?: Error) => void)[] = [];
  const updates = new UpdateCoalescer(() => {
    sentStates.push(state);
    return new Promise((resolve, reject) =>
      responses.push((error) => (error === undefined ? resolve() : reject(error))),
    );
  });
  const first = updates.request();
  const [second, third] = [updates.request(), updates.request()];
  state = 2;
  expect(sentStates).toEqual([1]);
  responses[0]?.(new Error('lost'));
  await expect(first).rejects.toThrow('lost');
  await expect.poll(() => sentStates).toEqual([1, 2]);
  responses[1]?.();
  await Promise.all([second, third]);
  expect(sentStates).toEqual([1, 2]);
});

test('AttachmentQueue attaches the node with the lowest address before all other nodes', async () => {
  const nodes = ['b:1', 'a:1', 'c:1'].map((gossip) => ({ gossip }) as AttachedNode);
  const queue = new AttachmentQueue(nodes);
  const taken: string[] = [];
  let admit: () => void = () => {};
  const admission = new Promise<void>((resolve) => (admit = resolve));
  const takes = nodes.map((node) => queue.take(node, () => (taken.push(node.gossip), admission)));
  await new Promise(setImmediate);
  expect(taken).toEqual(['a:1']);
  admit();
  await Promise.all(takes);
  expect(taken).toEqual(['a:1', 'b:1', 'c:1']);
});

test('AttachmentQueue attaches a node that joins an empty network', async () => {
  expect(await new AttachmentQueue([]).take({ gossip: 'a:1' } as AttachedNode, async () => 'attached')).toBe(
    'attached',
  );
});

test("AttachedEngine fails to open, instead of hanging, if the first node's token file is missing", async () => {
  const attached = [
    { name: 'n0', api: '127.0.0.1:1', gossip: '127.0.0.1:2', tokenFile: '/no/tokens' },
    { name: 'n1', api: '127.0.0.1:1', gossip: '127.0.0.1:3' },
  ];
  const linkFaults = { faults: new ActiveFaults(new Random(1), ['n0', 'n1']), described: [] };
  const opened = openTestEngine((options) => AttachedEngine.open(options), {
    nodes: 2,
    topology: 'line',
    attached,
    linkFaults,
  });
  await expect(opened).rejects.toThrow('/no/tokens does not exist');
});

test("awaitNeighbors fails immediately if the wrong node responds at a neighbor's address", async () => {
  let refreshCount = 0;
  const names = ['ann', 'bob'];
  const linkFaults = { faults: new ActiveFaults(new Random(1), names), described: [] };
  const attachedLinks = new AttachedLinks({ names } as unknown as LinksContext, linkFaults, (name) => ({
    name,
    api: '',
    gossip: `${name}:1`,
  }));
  const state = { neighbors: [{ address: '10.0.0.2:1', reportedName: 'eve' }], unknownSenders: [] };
  const done = async () => {};
  await attachedLinks.add(0, {
    state,
    watchDatagrams: done,
    update: done,
    refresh: async () => void refreshCount++,
  } as unknown as NodeAttachment);
  await attachedLinks.link(0, 1);
  await expect(attachedLinks.awaitNeighbors()).rejects.toThrow(
    'ann expected node bob at bob:1 but found eve; correct "gossip"',
  );
  expect(refreshCount).toBe(1);
});

const RUN_OPTIONS = {
  run: 'run',
  holder: 'me',
  leaseMs: 60_000,
  settings: settings({}),
  strategy: 'tree',
  hasStorage: false,
  seed: 1,
};

test.each(['restarts', 'exits'])('AttachableNode keeps the log of a finished run until the node %s', (next) => {
  const node = { closing: new AbortController().signal, info: { name: 'ann' }, storage: {}, query: () => [] };
  const attachable = new AttachableNode('tree');
  void attachable.begin(node as unknown as UdpNode);
  attachable.attach({ ...RUN_OPTIONS, hasStorage: true });
  const options = { peers: [], directories: { data: 'data' } };
  const directory = dirname(attachable.takeOptions(options).directories.data);
  attachable.detach('run');
  expect(existsSync(directory)).toBe(true);
  if (next === 'restarts') attachable.takeOptions(options);
  else attachable.close();
  expect(existsSync(directory)).toBe(false);
});

test('RunAttachment adds new neighbors as peers and removes former neighbors', async () => {
  const changes: string[] = [];
  const note = (change: string) => (peer: Peer) => void changes.push(`${change} ${formatAddress(peer)}`);
  const core = { listPeers: () => [], addPeer: note('add'), removePeer: note('remove') };
  const act = (command: (at: typeof core) => unknown) => command(core);
  const resolve = async (address: string) => [BOB, EVE].find((peer) => formatAddress(peer) === address);
  const node = { closing: new AbortController().signal, query: act, command: act, resolve } as unknown as UdpNode;
  const attachment = new RunAttachment(
    RUN_OPTIONS,
    'ann',
    () => {},
    () => {},
  );
  for (const [name, peer] of Object.entries({ bob: BOB, eve: EVE }))
    await attachment.update(node, { names: ['ann', 'bob', 'eve'], neighbors: [{ name, peer }], faults: [] });
  expect(changes).toEqual(['add 10.0.0.2:5000', 'remove 10.0.0.2:5000', 'add 10.0.0.3:5000']);
  attachment.end();
});

test("NodeAttachment prefixes an error with the node's name even if the name is a single letter", () => {
  const entry = { name: 'a', api: '127.0.0.1:1', gossip: '127.0.0.1:2' };
  const attachment = new NodeAttachment({ entry } as ConstructorParameters<typeof NodeAttachment>[0]);
  expect(attachment.toAttachmentError(new Error('what was read is late')).message).toBe(
    'a at 127.0.0.1:1: what was read is late',
  );
});
