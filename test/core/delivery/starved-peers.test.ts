// Tests that undeliverable rumors and expensive Statuses cannot starve a peer of new messages. Most tests run a star of
// real nodes with 1 ms of link latency.
import { describe, expect, test } from 'vitest';
import { type Packet, type Rumor, routeRumor, rumor } from '../../../src/core/protocol/packet.js';
import { encodedSize } from '../../../src/wire/codec.js';
import { countCalls } from '../count-calls.js';
import {
  CourseHarness,
  courseVector,
  MODES,
  type NodeHarness,
  type NodeHarnessOptions,
  peer,
  peers,
} from '../node-harness.js';

const [HUB, SOURCE] = [peer(100), peer(99)];

/** Returns one rumor for each of `count` origins. */
function rumorsFromOrigins(count: number, text = 'x', ending = ''): Rumor[] {
  return Array.from({ length: count }, (_, at) => rumor(`origin ${at}${ending}`, 1, text));
}

interface StarOptions {
  readonly settings?: NodeHarnessOptions['settings'];
  /** Memory budget of each leaf, in bytes. */
  readonly memory?: number;
  readonly isLost?: (packet: Packet) => boolean;
  readonly seed?: number;
}

class Star {
  readonly hub: NodeHarness;
  readonly leaves: readonly NodeHarness[];
  /** Whether all links are down in both directions. */
  isLinkDown = false;
  private readonly isLost: (packet: Packet) => boolean;

  constructor(
    Harness: typeof NodeHarness,
    count: number,
    { settings, memory, isLost = () => false, seed = 1 }: StarOptions = {},
  ) {
    const all = { antiEntropy: 1_000, ...settings };
    this.isLost = isLost;
    this.hub = new Harness({ name: 'hub', peers: [...peers(count), SOURCE], seed, settings: all });
    this.leaves = peers(count).map(
      ({ port }) =>
        new Harness({
          name: `leaf ${port}`,
          peers: [HUB],
          seed: seed + port,
          settings: all,
          ...(memory && { memory }),
        }),
    );
  }

  run(ms: number, isDone: () => boolean = () => false): this {
    for (const end = this.hub.now + ms; this.hub.now < end && !isDone();) {
      const sent = this.hub.takeSent().filter(({ packet }) => !this.isLinkDown && !this.isLost(packet));
      const answers = this.leaves.map((leaf) => leaf.takeSent().map(({ packet }) => packet));
      this.hub.wait(1);
      for (const [at, leaf] of this.leaves.entries()) {
        const packets = sent.filter(({ to }) => to === peer(at + 1)).map(({ packet }) => packet);
        const replies = answers[at] as Packet[];
        leaf.wait(1);
        // Each call checks all invariants of the node, which is too costly to repeat without packets.
        if (packets.length > 0) leaf.receive(HUB, ...packets);
        if (replies.length > 0 && !this.isLinkDown) this.hub.receive(peer(at + 1), ...replies);
      }
    }
    return this;
  }

  /**
   * Publishes `published` messages at the hub, and returns how many of the hub's messages the first leaf has received
   * in total.
   */
  countDelivered(published: number): number {
    for (let time = 0; time < published; time++) {
      this.hub.publish('hello');
      this.run(500);
    }
    this.run(5_000);
    return (this.leaves[0] as NodeHarness).log.filter((line) => line.startsWith('hub ')).length;
  }
}

describe('a course node as a neighbor', () => {
  test.each([1, 2, 3, 4])(
    'a neighbor receives new messages even if other rumors exceed the path MTU (seed %i)',
    (seed) => {
      const star = new Star(CourseHarness, 1, {
        isLost: (packet) => encodedSize(packet) > 10_000,
        seed,
      }).run(3_000);
      star.hub.receive(SOURCE, ...rumorsFromOrigins(16, 'x'.repeat(20_000)));
      expect(star.countDelivered(20)).toBe(20);
    },
  );

  test('a neighbor with a full origin table still receives new messages from known origins', { tags: ['slow'] }, () => {
    const star = new Star(CourseHarness, 1, { memory: 8_000_000 }).run(2_000);
    expect(star.countDelivered(1)).toBe(1);
    star.hub.receive(SOURCE, ...rumorsFromOrigins(1_000));
    expect(star.run(10_000).countDelivered(20)).toBe(21);
  });

  test('a neighbor with a full origin table catches up within one anti-entropy period even if many other peers are behind', {
    tags: ['slow'],
  }, () => {
    const star = new Star(CourseHarness, 1, { settings: { coin: 0 }, memory: 8_000_000 }).run(2_000);
    expect(star.countDelivered(1)).toBe(1);
    star.hub.receive(SOURCE, ...rumorsFromOrigins(1_000));
    for (let port = 200; port < 330; port++) star.hub.receive(peer(port), courseVector('origin 0', 2));
    const hasAll = () => star.leaves[0]?.node.nextId('hub') === star.hub.node.nextId('hub');
    for (let time = 0; time < 5; time++) {
      star.run(1_500);
      star.hub.publish('hello');
      expect(star.run(1_100, hasAll) && hasAll()).toBe(true);
    }
  });

  test('a neighbor receives new messages even if its version vector does not fit in a Status packet', {
    tags: ['slow'],
  }, () => {
    const star = new Star(CourseHarness, 1, { settings: { coin: 0 } });
    // The Status omits about 200 origins, among which the hub finds the missing one by chance, about ten per second.
    const [leaf, known] = [star.leaves[0] as NodeHarness, rumorsFromOrigins(2_000, 'x', ' with a longer name')];
    star.hub
      .receive(SOURCE, ...known, rumor('Zoe', 1, 'x'))
      .wait(5_000)
      .clear();
    leaf
      .receive(HUB, ...known)
      .wait(5_000)
      .clear();
    const hasIt = () => leaf.node.nextId('Zoe') === 2;
    expect(star.run(120_000, hasIt) && hasIt()).toBe(true);
  });
});

describe.each(MODES)('an outage in the $name mode', ({ Harness }) => {
  test.each([1_000, 1_500, 3_000])('a neighbor catches up promptly after an outage of %i ms', (outage) => {
    const star = new Star(Harness, 1).run(3_000);
    for (let time = 0; time < 20; time++) star.hub.publish('before');
    star.run(2_000);
    for (let time = 0; time < 10; time++) star.hub.publish('during');
    star.isLinkDown = true;
    star.run(outage).isLinkDown = false;
    const hasAll = () => star.leaves[0]?.nextId('hub') === star.hub.nextId('hub');
    expect(star.run(1_500, hasAll) && hasAll()).toBe(true);
  });
});

test('a message that replaces a route rumor reaches all 70 neighbors of a busy node', { tags: ['slow'] }, () => {
  const star = new Star(CourseHarness, 70).run(3_000);
  star.hub.receive(SOURCE, routeRumor('Ref', 1), ...[1, 2, 3, 4, 5, 6].map((id) => rumor('Bob', id, 'x')));
  star.run(3_000);
  expect(new Set(star.leaves.map((leaf) => leaf.node.nextId('Ref')))).toEqual(new Set([2]));
  star.hub.receive(SOURCE, rumor('Ref', 1, 'text'));
  star.run(1_000);
  expect(star.leaves.filter((leaf) => leaf.log.includes('Ref 1 text'))).toHaveLength(70);
});

test('a node examines only a few origins at a time when a neighbor is behind on thousands of origins', {
  tags: ['slow'],
}, () => {
  const star = new Star(CourseHarness, 1).run(3_000);
  star.hub
    .receive(SOURCE, ...rumorsFromOrigins(4_000, 'x'.repeat(1_000)))
    .wait(60_000)
    .clear();
  const [leaf] = star.leaves as [NodeHarness];
  leaf.wait(60_000).clear();
  star.run(2_000, () => leaf.log.length > 0);
  expect(countCalls('sentAt', () => void star.run(200))).toBeLessThan(20_000);
});

test.each(MODES)(
  'processing Status packets from 100 different ports costs less than twice as much as processing them from one port ($name mode)',
  {
    tags: ['slow'],
  },
  ({ Harness, rumorFrom, vector }) => {
    const node = new Harness({ peers: [SOURCE], settings: { coin: 0 } }).receive(
      SOURCE,
      ...Array.from({ length: 16_000 }, (_, at) => rumorFrom(`origin ${at}`, 1, 'x')),
    );
    const cost = (portOf: (at: number) => number): number => {
      node.wait(300).clear();
      return countCalls('nextIdFor', () => {
        for (let at = 0; at < 100; at++) node.receive(peer(portOf(at)), vector('origin 0', 2));
      });
    };
    expect(cost((at) => 200 + at)).toBeLessThan(2 * cost(() => 200));
  },
);
