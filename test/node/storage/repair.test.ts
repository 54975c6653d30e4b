// Tests how a running node handles damaged records, and how its peers get past them.

import { describe, expect, test } from 'vitest';
import { type Rumor } from '../../../src/core/protocol/packet.js';
import type { Peer } from '../../../src/core/protocol/peer.js';
import { repairName, segmentName } from '../../../src/node/storage/log/segment.js';
import {
  COURSE,
  DEFAULT,
  MODES,
  type NodeHarness,
  originOf,
  peer,
  routeRumorFrom,
  rumorFrom,
  type TestMode,
} from '../../core/node-harness.js';
import { textOf } from '../../support/messages.js';
import { range } from './log/test-log.js';
import { TestLogDisk } from './log/test-log-disk.js';
import { StorageHarness } from './storage-harness.js';

const IDS = range(1, 200);
const TEXTS = IDS.map((id) => `<${id}>`);
const rumorsOfBob = (mode: TestMode): readonly Rumor[] =>
  IDS.map((id) => mode.rumorFrom('Bob', id, `<${id}>`.padEnd(100)));
const RUMORS = rumorsOfBob(DEFAULT);

/** Returns the disk of a stopped node that has Bob's messages in several segments. */
function fillDisk(rumors = RUMORS, { mode } = DEFAULT): TestLogDisk {
  const disk = new TestLogDisk();
  const ann = new StorageHarness(disk, { seed: 1, mode });
  for (const each of rumors) ann.node.node['parts'].rumors.receive([each], peer(2));
  ann.save();
  ann.close();
  return disk.afterKill();
}

function flip(disk: TestLogDisk, ...ids: number[]): TestLogDisk {
  for (const { bytes } of disk.files.values())
    for (const id of ids) {
      const at = Buffer.from(bytes).indexOf(`<${id}> `);
      if (at >= 0) bytes[at] = (bytes[at] as number) ^ 1;
    }
  return disk;
}

/** Returns what a client reads at each position. */
function read({ node: { log } }: NodeHarness): string[] {
  return range(log.oldest, log.end - 1).map((position) => {
    const entry = log.read(position);
    if (entry === undefined) return 'waiting';
    return entry.kind === 'gap'
      ? `${entry.gap.reason} ${entry.gap.firstId}-${entry.gap.lastId}`
      : textOf(entry.message).trim();
  });
}

const withGaps = (reason: string, ids: number[]) =>
  IDS.map((id) => (ids.includes(id) ? `${reason} ${id}-${id}` : `<${id}>`));

/** Ann, who has a disk, and her neighbors. */
class Star {
  readonly ann: StorageHarness;
  private readonly nodes = new Map<Peer, NodeHarness>();
  private readonly settings = { antiEntropy: 1_000 };

  constructor(
    disk: TestLogDisk,
    private readonly mode = DEFAULT,
  ) {
    this.ann = new StorageHarness(disk, { seed: 2, mode: mode.mode, settings: this.settings });
    this.ann.node.node.removePeer(peer(2));
    this.nodes.set(peer(1), this.ann.node);
  }

  add(port: number, rumors = rumorsOfBob(this.mode)): NodeHarness {
    const node = new this.mode.Harness({ name: `n${port}`, peers: [peer(1)], settings: this.settings });
    for (const each of rumors) node.receive(peer(1), each);
    this.nodes.set(peer(port), node.clear());
    this.ann.node.node.addPeer(peer(port));
    return node;
  }

  run(seconds: number): void {
    for (let step = 0; step < seconds * 50; step++) {
      this.ann.runTimers();
      for (const [from, node] of this.nodes)
        for (const { packet, to } of node.wait(20).takeSent()) this.nodes.get(to)?.receive(from, packet);
    }
  }
}

const fileOf = (disk: TestLogDisk, number: number) => disk.files.get(segmentName(number)) as { bytes: Uint8Array };

const FAULTS: Record<string, (disk: TestLogDisk) => unknown> = {
  'flipped bits': (disk) => flip(disk, 1, 70, 71, 200),
  'flipped bits and no indexes': (disk) => flip(disk, 1, 70, 71, 199).indexes.files.clear(),
  'a zeroed sector at the start of every segment': (disk) => {
    for (const { bytes } of disk.files.values()) bytes.fill(0, 0, 512);
  },
  'a truncated segment': (disk) => (fileOf(disk, 2).bytes = fileOf(disk, 2).bytes.slice(0, 1_000)),
  'a missing oldest segment': (disk) => disk.files.delete(segmentName(1)),
  'a missing newest segment': (disk) => disk.files.delete(segmentName(disk.files.size)),
  'a missing segment and index': (disk) => disk.files.delete(segmentName(2)) && disk.indexes.files.delete(2),
  'read errors': (disk) => {
    const open = disk.open.bind(disk);
    const read = (): never => {
      throw new Error('EIO: i/o error, read');
    };
    disk.open = (name) => Object.assign(open(name), name === segmentName(2) ? { read } : {});
  },
};

describe('a node with a damaged log', () => {
  test.each(MODES)(
    'a node without indexes does not mistake a damaged record for its route rumor ($name mode)',
    (mode) => {
      const disk = new TestLogDisk();
      const ann = new StorageHarness(disk, { seed: 1, mode: mode.mode });
      const { rumors } = ann.node.node['parts'];
      rumors.issue([undefined, undefined]);
      for (const each of rumorsOfBob(mode)) rumors.receive([each], peer(2));
      ann.save();
      ann.close();
      // Only the next segment's snapshot can identify the last record of a segment.
      const lastId = IDS.findLast((id) => Buffer.from(fileOf(disk, 1).bytes).includes(`<${id}> `)) as number;
      const damaged = flip(disk.afterKill(), lastId);
      damaged.indexes.files.clear();
      const star = new Star(damaged, mode);
      star.add(3);
      star.run(3);
      expect(read(star.ann.node)).toEqual(TEXTS);
    },
  );

  test.each(Object.keys(FAULTS))(
    'a node with %s restores its messages in place and keeps the copies',
    { tags: ['slow'] },
    (fault) => {
      const disk = fillDisk();
      const { incarnation } = new Star(disk.afterKill()).ann.storage;
      FAULTS[fault]?.(disk);
      const star = new Star(disk);
      star.add(3);
      expect(read(star.ann.node)).toContain('waiting');
      star.run(3);
      expect(read(star.ann.node)).toEqual(TEXTS);
      expect([star.ann.failures, star.ann.storage.incarnation]).toEqual([[], incarnation]);
      expect(star.ann.damage[0]).toMatch(/segment is damaged at byte/);
      expect(star.ann.damage.at(-1)).toMatch(/^restored \d+ damaged messages?$/);
      expect(read(new Star(disk.afterPowerLoss()).ann.node)).toEqual(TEXTS);
    },
  );

  test('readers of a node without peers wait for a copy from its first neighbor', () => {
    const star = new Star(flip(fillDisk(), 5));
    read(star.ann.node);
    star.run(9);
    expect(read(star.ann.node)[4]).toBe('waiting');
    star.add(3);
    star.run(3);
    expect(read(star.ann.node)).toEqual(TEXTS);
  });

  test.each(MODES)('readers get a gap until a peer with the message returns ($name mode)', (mode) => {
    const star = new Star(flip(fillDisk(rumorsOfBob(mode), mode), 5, 9), mode);
    read(star.ann.node);
    star.run(mode === COURSE ? 0.2 : 11);
    expect(read(star.ann.node)).toEqual(withGaps('damaged', [5, 9]));
    star.run(20);
    star.add(3);
    star.run(15);
    expect(read(star.ann.node)).toEqual(TEXTS);
  });

  test('a joiner promptly skips exactly the damaged messages', () => {
    const ids = IDS.filter((id) => id % 10 === 0);
    const star = new Star(flip(fillDisk(), ...ids));
    const joiner = star.add(3, []);
    star.run(8);
    expect(read(joiner)).toEqual(withGaps('unavailable', ids));
  });

  test('a joiner logs a gap for a message that the rebuilt index of its neighbor cannot place', () => {
    // The route rumor of Dan claims the row of Bob's damaged message.
    const dan = [
      rumorFrom('Dan', 1, 'first'),
      routeRumorFrom('Dan', 2),
      rumorFrom('Dan', 3, '<0> '),
      rumorFrom('Dan', 4, 'last'),
    ];
    const rumors = [...dan.slice(0, 3), ...RUMORS.slice(0, 2), ...dan.slice(3), ...RUMORS.slice(2)];
    const disk = flip(fillDisk(rumors), 0, 2);
    const index = disk.indexes.files.get(1)?.[0] as Uint8Array;
    index.fill(0, 4, 8); // The rows can no longer be found, but the summary is intact.
    const star = new Star(disk);
    const joiner = star.add(3, []);
    star.run(15);
    expect(joiner.takeEvents('gap')).toContainEqual(
      expect.objectContaining({ origin: originOf('Bob'), firstId: 2, lastId: 2 }),
    );
    expect(joiner.nextId('Bob')).toBe(201);
  });

  test('a joiner receives the messages that were unreadable only for a while', () => {
    const disk = fillDisk();
    const star = new Star(disk);
    const open = disk.open.bind(disk);
    FAULTS['read errors']?.(disk);
    read(star.ann.node);
    star.run(0.2);
    expect(star.ann.storage.damagedRecords.unrepaired).toBeGreaterThan(0);
    disk.open = open;
    star.ann.now += 5_000;
    star.run(0.2);
    const joiner = star.add(3, []);
    star.run(3);
    expect(read(joiner)).toEqual(TEXTS);
  });

  test('a course node receives no route rumor in place of a damaged message of another origin', () => {
    const star = new Star(flip(fillDisk(rumorsOfBob(COURSE), COURSE), 3), COURSE);
    const joiner = star.add(3, []);
    star.run(20);
    expect(joiner.nextId('Bob')).toBe(3);
  });

  test('retention deletes a repair file with its segment', () => {
    const disk = flip(fillDisk(), 1);
    const star = new Star(disk);
    star.add(3);
    read(star.ann.node);
    star.run(2);
    expect(disk.list()).toContain(repairName(1));
    for (const id of range(201, 260)) star.ann.node.receive(peer(3), rumorFrom('Bob', id, 'x'.repeat(1_000)));
    star.run(0.1);
    expect(disk.list()).not.toContain(repairName(1));
  });
});
