// Sends bursts of private messages and files across relays and slow links.

import { describe, expect, test } from 'vitest';
import { COURSE_MODE, PLAIN_MODE } from '../../../src/core/protocol/node-mode.js';
import { DROP, type LinkRule, PASS } from '../../../src/testbed/scenario/links/link-rule.js';
import { bandwidth } from '../../../src/testbed/scenario/links/rate-limited-queue.js';
import { isEqual, seededBytes } from '../../support/bytes.js';
import { MemoryNetwork, type MemoryNode } from '../../support/memory-network.js';

const LINE = ['01', '12', '23'];

/** A network of nodes n0, n1, ... with links of 10 Mbit/s. A link is written as the two digits of its nodes. */
class Network extends MemoryNetwork {
  readonly nodes: MemoryNode[] = [];
  /** The steps of route repair at all nodes. */
  readonly repairs: string[] = [];
  private readonly throttles = new Map<number, LinkRule>();

  constructor(
    private readonly links: readonly string[],
    private readonly courseNode?: number,
  ) {
    super(1, { delay: { min: 5, max: 5 } }, courseNode === undefined ? PLAIN_MODE : COURSE_MODE);
    for (const digit of new Set(links.join(''))) this.start(Number(digit));
    this.run(3_000);
    for (const node of this.nodes) node.command((core) => core.issueRoute());
    this.run(20_000);
    const fast = bandwidth(1_250_000, 65_536);
    this.rules.add((from, to, bytes, now) => (this.throttles.get(to) ?? fast)(from, to, bytes, now));
  }

  start(index: number, start = 0): void {
    const peers = this.links
      .filter((link) => link.includes(`${index}`))
      .map((link) => Number(link.replace(`${index}`, '')));
    const node = this.spawn({
      name: `n${index}`,
      index,
      peers,
      start,
      settings: { extensions: index !== this.courseNode },
    });
    node.onEvent = (event) => void (event.kind === 'route-repair' && this.repairs.push(event.step));
    this.nodes[index] = node;
  }

  at(index: number): MemoryNode {
    return this.nodes[index] as MemoryNode;
  }

  throttleInto(node: number, bytesPerSecond: number, queueBytes = 65_536): void {
    this.throttles.set(node, bandwidth(bytesPerSecond, queueBytes));
  }

  /** Sends private messages as fast as the sender accepts them. */
  burst(from: number, to: number, count: number, bytes = 1_000): void {
    const sender = this.at(from);
    for (let number = 0; number < count; number++) {
      this.runUntil(() => sender.node.services.hasRoomFor(`n${to}`), 60_000);
      sender.command(({ services }) =>
        services.sendPrivate(`${from} ${this.now} ${number} `.padEnd(bytes, 'x'), `n${to}`),
      );
    }
  }

  countSent(node: number): number {
    return this.at(node).counters.byKind.private.packetsOut;
  }
}

function expectExactlyOnce(network: Network, node: number, count: number, withinMs: number): void {
  network.run(withinMs);
  const texts = network.at(node).texts();
  expect([texts.length, new Set(texts).size]).toEqual([count, count]);
}

describe('bursts of private messages', () => {
  test('a burst crosses three hops with a slow last link without an end-to-end retry', { tags: ['slow'] }, () => {
    const network = new Network(LINE);
    network.throttleInto(3, 20_000);
    network.burst(0, 3, 500);
    expectExactlyOnce(network, 3, 500, 16_000);
    expect(network.repairs).toEqual([]);
    expect(network.countSent(2)).toBe(500);
  });

  test("a message that waits behind another sender's burst is sent once", () => {
    const network = new Network([...LINE, '14']);
    network.throttleInto(3, 20_000);
    network.burst(0, 3, 250);
    network.run(1_000);
    network.burst(4, 3, 1);
    expectExactlyOnce(network, 3, 251, 15_000);
    expect([network.countSent(4), network.repairs]).toEqual([1, []]);
  });

  test('a slow destination makes its sender fail, and delays no other destination', () => {
    const network = new Network([...LINE, '24']);
    network.throttleInto(3, 20_000);
    network.burst(0, 3, 270);
    expect(() => network.at(0).command(({ services }) => services.sendPrivate('x', 'n3'))).toThrow(
      expect.objectContaining({ code: 'BACKLOG_FULL' }),
    );
    network.burst(0, 4, 10);
    expectExactlyOnce(network, 4, 10, 100);
  });

  test('a relay with a full queue refuses messages, which their senders send later', { tags: ['slow'] }, () => {
    const senders = [2, 3, 4, 5, 6, 7, 8];
    const network = new Network(['01', ...senders.map((sender) => `1${sender}`)]);
    network.throttleInto(0, 125_000);
    for (const sender of senders) network.burst(sender, 0, 55, 8_000);
    expectExactlyOnce(network, 0, 55 * senders.length, 40_000);
    expect(network.at(1).counters.drops.busy).toBeGreaterThan(0);
    expect(network.repairs).toEqual([]);
  });

  test('each hop repairs its own losses', () => {
    const network = new Network(LINE);
    network.conditions = { ...network.conditions, loss: 0.1, duplication: 0.05 };
    network.burst(0, 3, 300);
    expectExactlyOnce(network, 3, 300, 10_000);
  });

  test.each([1, 2])('a burst survives the restart of relay %i', { tags: ['slow'] }, (relay) => {
    const network = new Network(LINE);
    network.throttleInto(3, 100_000);
    network.burst(0, 3, 300);
    network.at(relay).stop();
    network.run(200);
    network.start(relay, 1);
    expectExactlyOnce(network, 3, 300, 15_000);
  });

  test('a burst takes another path when a relay crashes with a full queue', () => {
    const network = new Network([...LINE, '14', '43']);
    network.throttleInto(3, 100_000);
    network.burst(0, 3, 300);
    network.at(network.countSent(2) > 0 ? 2 : 4).stop();
    expectExactlyOnce(network, 3, 300, 10_000);
  });

  test('a neighbor accepts the messages of a sender that has restarted', () => {
    const network = new Network(['01']);
    network.burst(0, 1, 20);
    network.run(100);
    network.at(0).stop();
    network.start(0, 1);
    network.runUntil(() => network.at(0).node.services.router.hasRoute('n1'), 5_000);
    network.burst(0, 1, 20);
    expectExactlyOnce(network, 1, 40, 500);
  });

  test('messages cross a course relay, which sees no checkpoints, and then a slow last link', () => {
    const network = new Network(LINE, 1);
    network.throttleInto(3, 20_000);
    for (let round = 0; round < 6; round++) {
      network.burst(0, 3, 50);
      network.run(100);
    }
    expectExactlyOnce(network, 3, 300, 20_000);
    expect(network.at(1).counters.byKind.checkpoint.packetsIn).toBe(0);
    expect(network.countSent(2)).toBe(300);
  });

  test('a message that its path cannot carry holds up the next one, and both arrive when the path can carry it', () => {
    const network = new Network(['01']);
    let maxBytes = 500;
    network.rules.add((_from, _to, bytes) => (bytes > maxBytes ? DROP : PASS));
    network.burst(0, 1, 1);
    network.run(45_000);
    expect(network.repairs).toContain('parked');
    network.at(0).command(({ services }) => services.sendPrivate('small', network.at(1).node.context.name));
    network.run(5_000);
    expect(network.at(1).texts()).not.toContain('small');
    maxBytes = Number.POSITIVE_INFINITY;
    network.run(45_000);
    expect(network.at(1).texts().at(-1)).toBe('small');
    expect(network.at(0).node.unconfirmedPrivateMessages.destinations).toEqual([]);
  });
});

describe('downloads', () => {
  const FILE = seededBytes(2_000_000, 1);

  /** Starts a download from n0 to n3. Returns a function that waits for the file. */
  function startDownload(network: Network): (withinMs: number) => void {
    const metahash = network.at(0).share('file', FILE);
    const download = network.at(3).command(({ files }) => files.download(metahash, 'file', ['n0']));
    return (withinMs) => {
      network.runUntil(() => download.hasEnded, withinMs);
      expect(isEqual(network.at(3).disk?.results.get('file'), FILE)).toBe(true);
    };
  }

  test.each([
    { relay: 'Peerster', courseNode: undefined },
    { relay: 'course', courseNode: 1 },
  ])(
    'a download through a $relay relay fills a slow last link without flooding it',
    { tags: ['slow'] },
    ({ courseNode }) => {
      const network = new Network(LINE, courseNode);
      network.throttleInto(3, 125_000);
      startDownload(network)(21_000);
      const { data_reply: replies, fragment } = network.at(2).counters.byKind;
      expect(replies.bytesOut + fragment.bytesOut).toBeLessThan(1.15 * FILE.length);
    },
  );

  test('a download from a course node keeps a short timeout behind a queue of three chunks', { tags: ['slow'] }, () => {
    const network = new Network(['01'], 0);
    network.throttleInto(1, 20_000, 25_000);
    const metahash = network.at(0).share('file', FILE.subarray(0, 500_000));
    const download = network.at(1).command(({ files }) => files.download(metahash, 'file', ['n0']));
    network.runUntil(() => download.hasEnded, 200_000);
    expect(download.state).toBe('done');
  });

  test('a private message does not wait behind the blocks in the queue of a relay', { tags: ['slow'] }, () => {
    const network = new Network(LINE);
    network.throttleInto(3, 125_000);
    startDownload(network);
    network.run(10_000);
    network.burst(0, 3, 1);
    expectExactlyOnce(network, 3, 1, 600);
  });

  test('a download does not starve rumors on a link whose queue is smaller than a block', () => {
    const network = new Network(['01']);
    network.throttleInto(1, 32_000, 4_500);
    const metahash = network.at(0).share('file', FILE);
    network.at(1).command(({ files }) => files.download(metahash, 'file', ['n0']));
    network.run(1_000);
    for (let count = 1; count <= 3; count++) {
      network.at(0).publish(`${count}`.padEnd(1_200, 'x'));
      expectExactlyOnce(network, 1, count, 15_000);
    }
  });

  test('a download survives the restart of a relay with a full queue', { tags: ['slow'] }, () => {
    const network = new Network(LINE);
    network.throttleInto(3, 125_000);
    const finish = startDownload(network);
    network.run(3_000);
    network.at(2).stop();
    network.start(2, 1);
    finish(25_000);
  });
});
