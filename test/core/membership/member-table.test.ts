import { describe, expect, test } from 'vitest';
import { infoOf } from '../../../src/core/membership/records.js';
import { LIMITS, SAFE_PACKET_BYTES } from '../../../src/core/protocol/limits.js';
import { type MemberRecord, type MemberUpdate, memberUpdate, validateTags } from '../../../src/core/protocol/member.js';
import { VIRTUAL_EPOCH_MS } from '../../../src/core/protocol/virtual-epoch.js';
import { decode, encodedSize } from '../../../src/wire/codec.js';
import { TableNetwork, type TableNode, takeChanges, viewOf } from './table-network.js';

const SEEDS = [1, 2, 3, 4, 5];

/** Returns the records of `count` members that form a chain, which starts at `anchor`. */
function chainOfRecords(network: TableNetwork, anchor: MemberRecord, count: number): MemberRecord[] {
  const epochs = Array.from({ length: count }, () => network.drawEpoch());
  return epochs.map((epoch, at) => ({
    ...anchor,
    name: `m${at}`,
    epoch,
    neighbors: [epochs[at - 1] ?? anchor.epoch, ...epochs.slice(at + 1, at + 2)].sort(),
  }));
}

/** Gives a node a neighbor that never responds, and `count` members in all behind that link. */
function attachMembers(network: TableNetwork, node: TableNode, count: number): MemberRecord[] {
  const records = chainOfRecords(network, node.table.self, count);
  const gateway = network.add('gateway');
  gateway.isRunning = false;
  node.table.onLinkUp({ ...(records[0] as MemberRecord), peer: gateway });
  network.inject(gateway, node, ...records);
  network.run(100);
  return records;
}

function countRecordsSent(network: TableNetwork, from: TableNode, to: TableNode): number {
  return network.sent
    .filter((datagram) => datagram.from === from && datagram.to === to)
    .reduce((sum, { bytes }) => sum + ((decode(bytes, 'course') as Partial<MemberUpdate>).records?.length ?? 0), 0);
}

describe('failure detection', () => {
  test('lists members that are several links away, with their neighbors and next hops', () => {
    const [a, b] = new TableNetwork().chain('a', 'b', 'c');
    expect(a.table.members.list().map(({ name, neighbors }) => [name, neighbors])).toEqual([
      ['a', ['b']],
      ['b', ['a', 'c']],
      ['c', ['b']],
    ]);
    expect(a.table.nextHopTo('c')).toBe(b);
    expect([a.table.nextHopTo('a'), a.table.nextHopTo('z')]).toEqual([undefined, undefined]);
  });

  test('reports a failure once, after failureDelay', () => {
    const network = new TableNetwork();
    const [a, , c] = network.chain('a', 'b', 'c');
    network.crash(c);
    network.run(950);
    expect(takeChanges(a)).toEqual([]);
    network.run(150);
    expect(takeChanges(a)).toEqual(['c unreachable']);
    network.run(10_000);
    expect([takeChanges(a), a.table.members.count('alive'), a.table.members.count('failed')]).toEqual([[], 2, 1]);
  });

  test('ignores a link that only one end lists', () => {
    const network = new TableNetwork();
    const [a, b, c] = network.chain('a', 'b', 'c');
    network.inject(b, a, { ...c.table.self, sequence: 100, neighbors: [] });
    network.inject(b, a, { ...c.table.self, sequence: 101, neighbors: [a.table.self.epoch] });
    expect(a.table.members.find('a')?.neighbors).toEqual(['b']);
    expect(a.table.nextHopTo('c')).toBeUndefined();
  });

  test.each(SEEDS)(
    'reports nothing if a member changes neighbors under heavy packet loss (seed %i)',
    { tags: ['slow'] },
    (seed) => {
      const network = new TableNetwork(seed);
      const [a, b, c, d, e] = network.chain('a', 'b', 'c', 'd', 'e');
      network.loss = 0.3;
      for (let round = 0; round < 10; round++) {
        const [from, to] = round % 2 === 0 ? [d, c] : [c, d];
        network.link(e, to);
        network.run(300);
        network.unlink(e, from);
        network.run(2_000);
      }
      expect([a, b, c, d, e].flatMap(takeChanges)).toEqual([]);
    },
  );

  test('does not revive a member that died during a partition', () => {
    const network = new TableNetwork();
    const [a, b, c, d] = network.chain('a', 'b', 'c', 'd');
    network.unlink(a, b);
    network.run(2_000);
    network.crash(d);
    network.run(2_000);
    takeChanges(a);
    network.link(a, b);
    // The old record of c, which lists d, connects before its replacement arrives.
    network.loss = 1;
    network.inject(b, a, b.table.self);
    network.run(200);
    network.loss = 0;
    network.run(5_000);
    expect(takeChanges(a)).toEqual(['b recovered', 'c recovered']);
    expect(a.table.hash).toBe(c.table.hash);
  });

  test('revives a member whose record did not change during a partition', () => {
    const network = new TableNetwork();
    const [a, b] = network.chain('a', 'b', 'c');
    network.unlink(a, b);
    network.run(2_000);
    network.link(a, b);
    network.run(1_200);
    expect(viewOf(a)).toEqual(['a alive', 'b alive', 'c alive']);
  });

  test("revives a failed member at once if its new record arrives before its neighbor's", () => {
    const network = new TableNetwork();
    const [a, b, c] = network.chain('a', 'b', 'c');
    const [linkedB, linkedC] = [b.table.self, c.table.self];
    network.crash(c);
    network.run(2_000);
    for (const record of [linkedC, linkedB]) {
      network.inject(b, a, { ...record, sequence: 100 });
      network.run(100);
    }
    expect(takeChanges(a)).toEqual(['c unreachable', 'c recovered']);
  });

  test('reports no failure while it recovers from its own pause', () => {
    const network = new TableNetwork();
    const [a, b] = network.chain('a', 'b');
    network.unlink(a, b);
    network.run(100);
    a.isRunning = false;
    network.run(10_000);
    a.isRunning = true;
    network.run(2_000);
    network.link(a, b);
    network.run(5_000);
    expect([takeChanges(a), takeChanges(b)]).toEqual([[], ['a unreachable', 'a recovered']]);
  });

  test('delays a report by the time lost in a stall and by an equal margin, until it has run without stalls', () => {
    const network = new TableNetwork();
    const [b, a, c] = network.chain('b', 'a', 'c');
    network.crash(b);
    network.run(900);
    a.isRunning = false;
    // The node's timer fires about 600 ms late.
    network.run(700);
    a.isRunning = true;
    network.run(500);
    expect(takeChanges(a)).toEqual([]);
    network.run(200);
    expect(takeChanges(a)).toEqual(['b unreachable']);
    network.run(10_000);
    network.crash(c);
    network.run(1_050);
    expect(takeChanges(a)).toEqual(['c unreachable']);
  });

  test('forgets a failed member after memberExpiry, and does not learn it again from a neighbor', () => {
    const network = new TableNetwork(1, { memberExpiry: 5_000 });
    const [a, b, c] = network.chain('a', 'b', 'c');
    const { epoch } = c.table.self;
    network.crash(c);
    network.run(2_000);
    const joiner = network.add('joiner');
    network.link(joiner, b);
    network.run(3_900);
    expect(takeChanges(a)).toEqual(['c unreachable', 'joiner joined']);
    network.run(5_000);
    expect(takeChanges(a)).toEqual(['c forgotten']);
    expect([a.table.recordOf(epoch), joiner.table.recordOf(epoch)]).toEqual([undefined, undefined]);
  });
});

describe('leaving', () => {
  test.each(SEEDS)('reaches every member within 1 s under heavy packet loss (seed %i)', (seed) => {
    const network = new TableNetwork(seed);
    const [a, ...others] = network.chain('a', 'b', 'c', 'd', 'e');
    network.loss = 0.3;
    a.table.leave();
    expect(a.table.hasLeft).toBe(false);
    network.run(1_000);
    expect([a.table.hasLeft, ...others.map(takeChanges)]).toEqual([true, ...others.map(() => ['a left'])]);
  });

  test('ends after a timeout if a neighbor does not respond', () => {
    const network = new TableNetwork();
    const [a, b] = network.chain('a', 'b');
    b.isRunning = false;
    a.table.leave();
    network.run(600);
    expect([a.table.hasLeft, a.timers.next()]).toEqual([true, Number.POSITIVE_INFINITY]);
  });

  test('does not change the routes of the leaving node', () => {
    const [a, b] = new TableNetwork().chain('a', 'b', 'c');
    a.table.leave();
    expect(a.table.nextHopTo('c')).toBe(b);
  });

  test('becomes known across a partition when the partition heals', () => {
    const network = new TableNetwork();
    const [a, b, c] = network.chain('a', 'b', 'c');
    network.unlink(a, b);
    network.run(10_000);
    c.table.leave();
    network.run(20_000);
    network.link(a, b);
    network.run(100);
    expect(viewOf(a)).toEqual(['a alive', 'b alive', 'c left']);
  });
});

describe('repair', () => {
  test('brings a joiner up to date with 1,000 members in small packets and bounded bursts', () => {
    const network = new TableNetwork();
    const [a, joiner] = [network.add('a'), network.add('joiner')];
    attachMembers(network, a, 1_000);
    network.link(a, joiner);
    for (let step = 0; step < 100; step++) {
      network.sent.length = 0;
      network.run(5);
      const sizes = network.sent.filter(({ to }) => to === joiner).map(({ bytes }) => bytes.length);
      expect(Math.max(0, ...sizes)).toBeLessThanOrEqual(SAFE_PACKET_BYTES);
      expect(sizes.length).toBeLessThanOrEqual(12);
    }
    expect(joiner.table.members.count('alive')).toBe(1_002);
  });

  test('sends only the ranges that differ', { tags: ['slow'] }, () => {
    const network = new TableNetwork();
    const [a, b] = network.chain('a', 'b');
    const record = attachMembers(network, a, 1_000)[500] as MemberRecord;
    network.run(1_000);
    network.sent.length = 0;
    // A record is not flooded back to its source, so only repair can bring it to b.
    network.inject(b, a, { ...record, sequence: 100, tags: { role: 'db' } });
    network.run(2_500);
    expect(b.table.members.find(record.name)?.tags).toEqual({ role: 'db' });
    expect(countRecordsSent(network, a, b)).toBeLessThan(30);
  });

  test("answers an outdated record with the member's departure", () => {
    const network = new TableNetwork();
    const [a, b, c] = network.chain('a', 'b', 'c');
    const outdated = c.table.self;
    c.table.leave();
    network.run(2_000);
    network.sent.length = 0;
    network.inject(a, b, outdated);
    network.run(100);
    expect(countRecordsSent(network, b, a)).toBe(1);
  });

  test('sends nothing while the tables agree', () => {
    const network = new TableNetwork();
    network.chain('a', 'b', 'c');
    network.sent.length = 0;
    network.run(10_000);
    expect(network.sent).toEqual([]);
  });
});

describe('names', () => {
  test('replaces a restarted member when its old epoch becomes unreachable, without a failure', () => {
    const network = new TableNetwork();
    const [a, b, old] = network.chain('a', 'b', 'c');
    old.isRunning = false;
    const restarted = network.add('c');
    network.link(restarted, a);
    network.run(2_500);
    expect(takeChanges(a)).toEqual([]);
    network.crash(old);
    network.run(200);
    expect(b.table.members.find('c')?.epoch).toBe(restarted.table.self.epoch);
    network.run(10_000);
    expect([takeChanges(a), restarted.table.hasLeft]).toEqual([['c restarted'], false]);
  });

  test('keeps a restarted node running while its dead previous epoch is still reachable', () => {
    const network = new TableNetwork();
    const [a, , old] = network.chain('a', 'b', 'c');
    old.isRunning = false;
    const restarted = network.add('c');
    network.link(restarted, a);
    network.run(10_000);
    network.crash(old);
    network.run(200);
    expect([takeChanges(a), restarted.table.hasLeft]).toEqual([['c restarted'], false]);
  });

  test('makes the later of two members with one name leave when they meet', () => {
    const network = new TableNetwork();
    const [first, a] = network.chain('twin', 'a');
    const [b, second] = network.chain('b', 'twin');
    network.link(a, b);
    network.run(5_000);
    expect([first.table.hasLeft, second.table.hasLeft]).toEqual([false, true]);
    expect(second.events.at(-1)).toEqual({ kind: 'join-refused', reason: 'name-in-use', address: first.host });
    expect(takeChanges(b)).toEqual(['a joined', 'twin name-conflict', 'twin restarted']);
    expect(takeChanges(a)).toEqual(['b joined']);
  });

  test.each([-1e10, 1e10])('makes the later member leave if its clock is off by %i ms', (clockOffsetMs) => {
    const network = new TableNetwork();
    const [first, a] = network.chain('twin', 'a');
    const second = network.add('twin', 'elsewhere', clockOffsetMs);
    network.link(a, second);
    network.run(5_000);
    expect([first.table.hasLeft, second.table.hasLeft]).toEqual([false, true]);
  });

  test('does not decide a second name conflict by the uptime from the first conflict', () => {
    const network = new TableNetwork();
    const [first, a] = network.chain('twin', 'a');
    const [second, third] = [network.add('twin'), network.add('twin')];
    for (const rival of [second, third]) {
      network.link(a, rival);
      network.run(20_000);
    }
    expect([first, second, third].map(({ table }) => table.hasLeft)).toEqual([false, true, true]);
  });

  test.each(SEEDS)('makes exactly one member leave if both started at the same time (seed %i)', (seed) => {
    const network = new TableNetwork(seed);
    const twins = network.chain('twin', 'twin');
    network.run(5_000);
    expect(twins.filter(({ table }) => table.hasLeft)).toHaveLength(1);
  });

  test('treats a name as in use only while another epoch at another address is reachable', () => {
    const network = new TableNetwork();
    const [a, b] = network.chain('a', 'b');
    const epoch = network.drawEpoch();
    expect([
      a.table.findRival('a', epoch, 'elsewhere'),
      a.table.findRival('b', epoch, 'elsewhere'),
      a.table.findRival('b', epoch, b.host),
      a.table.findRival('b', b.table.self.epoch, 'elsewhere'),
    ]).toEqual([a.table.self, b.table.self, undefined, undefined]);
    network.crash(b);
    network.run(100);
    expect(a.table.findRival('b', epoch, 'elsewhere')).toBeUndefined();
  });

  test('gives up a refused name only after one detection time', () => {
    const network = new TableNetwork();
    const joiner = network.add('a');
    for (const wait of [0, 3_400]) {
      network.run(wait);
      joiner.table.onNameRefused('seed', true);
    }
    expect(takeChanges(joiner)).toEqual([]);
    network.run(100);
    joiner.table.onNameRefused('seed', true);
    expect([takeChanges(joiner), joiner.table.hasLeft]).toEqual([
      ['a name-conflict', 'join-refused name-in-use'],
      true,
    ]);
  });
});

describe('tags', () => {
  test('reports a change to every member, but not an update that changes nothing', () => {
    const network = new TableNetwork();
    const [a, , c] = network.chain('a', 'b', 'c');
    for (let round = 0; round < 2; round++) {
      a.table.update({ tags: { role: 'db' } });
      network.run(200);
    }
    expect([takeChanges(a), takeChanges(c)]).toEqual([['a updated'], ['a updated']]);
    expect(c.table.members.find('a')?.tags).toEqual({ role: 'db' });
  });

  test.each([
    [{ '': 'x' }, 'the key must'],
    [{ 'a=b': 'x' }, 'the key must'],
    [{ role: 'a\nb' }, 'the value must'],
    [{ role: 'x'.repeat(LIMITS.tagBytes) }, 'too large'],
  ])('refuses invalid tags (%#)', (tags, message) => {
    expect(() => validateTags(tags)).toThrow(message);
  });

  test('never underestimates the encoded size of a record', () => {
    const network = new TableNetwork();
    const { self } = network.add('é'.repeat(119), 'x'.repeat(255)).table;
    const record: MemberRecord = {
      ...self,
      sequence: Number.MAX_SAFE_INTEGER,
      uptime: Number.MAX_SAFE_INTEGER,
      tags: { ['k'.repeat(200)]: 'v'.repeat(200) },
      neighbors: Array.from({ length: 20 }, () => network.drawEpoch()),
      choosesNeighbors: true,
      departure: 'left',
    };
    const framingBytes = 4;
    expect(encodedSize(memberUpdate([record], [])) - framingBytes).toBeLessThanOrEqual(infoOf(record).bytes);
  });
});

describe('hostile records', () => {
  test.each<[string, Partial<MemberRecord>]>([
    ['without links', { sequence: 100, neighbors: [] }],
    ['with the highest acceptable sequence number', { sequence: VIRTUAL_EPOCH_MS + 2_000 + 2 ** 32, neighbors: [] }],
    ['with the current sequence number', { tags: { forged: 'yes' } }],
    ['with another name', { sequence: 100, name: 'mallory' }],
    ['with a departure', { sequence: 100, neighbors: [], departure: 'left' }],
  ])('refutes a forgery of its own record %s', (_, changes) => {
    const network = new TableNetwork();
    const [a, b, c, d] = network.chain('a', 'b', 'c', 'd');
    network.inject(d, c, { ...a.table.self, ...changes });
    network.run(5_000);
    for (const node of [b, c, d]) {
      expect(node.table.recordOf(a.table.self.epoch)).toEqual(a.table.self);
      expect(viewOf(node)).toEqual(['a alive', 'b alive', 'c alive', 'd alive']);
      expect(takeChanges(node)).not.toContain('a unreachable');
    }
    expect([a.table.self.tags, takeChanges(a)]).toEqual([{}, []]);
  });

  test.each<[string, Partial<MemberRecord>]>([
    ['a sequence number that its member could not exceed', { sequence: Number.MAX_SAFE_INTEGER }],
    ['oversize tags', { tags: { big: 'x'.repeat(LIMITS.tagBytes) } }],
    ['a line break in its address', { address: 'a\nb' }],
    ['an empty name', { name: '' }],
    ['a truncated epoch', { epoch: 'abcd' }],
    ['a repeated neighbor', { neighbors: ['0'.repeat(16), '0'.repeat(16)] }],
  ])('drops and counts a record with %s', (_, changes) => {
    const network = new TableNetwork();
    const [a, b] = network.chain('a', 'b');
    network.inject(b, a, { ...b.table.self, sequence: 100, ...changes });
    expect([takeChanges(a), a.table.recordOf(b.table.self.epoch)]).toEqual([['dropped malformed'], b.table.self]);
  });

  test('ignores records from a node without a link', () => {
    const network = new TableNetwork();
    const [a, b] = network.chain('a', 'b');
    network.inject(network.add('outsider'), a, { ...b.table.self, sequence: 100 });
    expect(a.table.recordOf(b.table.self.epoch)).toEqual(b.table.self);
  });

  test('bounds the table, and neither lists nor forwards unconnected records', { tags: ['slow'] }, () => {
    const network = new TableNetwork();
    const [a, b, c] = network.chain('a', 'b', 'c');
    const forged = chainOfRecords(network, a.table.self, LIMITS.memberRecords + 100);
    const countStored = ({ table }: TableNode) => forged.filter(({ epoch }) => table.recordOf(epoch)).length;
    network.inject(a, b, ...forged);
    network.run(2_000);
    expect([countStored(b), countStored(c), b.limits[0]]).toEqual([LIMITS.memberRecords - 3, 0, 'memberRecords']);
    expect(takeChanges(b)).toEqual([]);
    network.run(60_000);
    expect(countStored(b)).toBe(0);
  });
});
