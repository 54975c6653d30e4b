import { describe, expect, onTestFinished, test, vi } from 'vitest';
import type { DrainReport } from '../../../src/core/broadcast/drain.js';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import { COURSE_MODE, PLAIN_MODE } from '../../../src/core/protocol/node-mode.js';
import { rumor } from '../../../src/core/protocol/packet.js';
import { Random } from '../../../src/core/protocol/random.js';
import { describeRemainingMessages } from '../../../src/node/control/drain-report.js';
import { StoredResponses } from '../../../src/node/storage/node-storage.js';
import { openUdpNode } from '../../../src/node/udp/open-udp-node.js';
import { OpenFile } from '../../../src/system/open-file.js';
import { type NodeHarness, peer, rumorFrom } from '../../core/node-harness.js';
import { captureAsyncError } from '../../support/capture-error.js';
import { rumorOrRoute } from '../../support/messages.js';
import { newDirectory } from '../../support/test-directory.js';
import { TestLogDisk } from './log/test-log-disk.js';
import { StorageHarness } from './storage-harness.js';

test.each([
  ['restores a validated peer', [peer(1)]],
  ['does not restore an unvalidated peer', []],
])('a restarted node %s', (_, known) => {
  const disk = new TestLogDisk();
  const first = new StorageHarness(disk, { seed: 1 });
  first.node.meet(...known).receive(peer(1), rumorFrom('Bob', 1, 'hello'));
  first.close();
  const second = new StorageHarness(disk, { seed: 2 });
  expect(second.node.node.listPeers().map((each) => each.peer)).toEqual(known);
});

const response = (position: number) => ({
  requestId: `r${position}`,
  fingerprint: 7,
  epoch: '',
  id: position + 1,
  position,
  index: 0,
  count: 1,
});

test('StoredResponses evicts the oldest responses from the log and restores the rest in order', () => {
  const [responses, metadata] = [new StoredResponses(new Map()), new Map<string, string>()];
  for (let position = 0; position < LIMITS.requestIds + 2; position++)
    for (const { key, value } of responses.add(response(position))) {
      if (value === undefined) metadata.delete(key);
      else metadata.set(key, value);
    }
  expect(metadata.size).toBe(LIMITS.requestIds);
  const restored = [...new StoredResponses(new Map([...metadata].reverse())).list()];
  expect(restored).toEqual([...responses.list()]);
  expect(restored[0]).toEqual(response(2));
});

test.each(['always', 'interval'] as const)(
  'a disk failure stops the node even if no further messages arrive (-sync=%s)',
  (sync) => {
    const disk = new TestLogDisk();
    const node = new StorageHarness(disk, { seed: 1, sync });
    node.node.publish('one');
    node.save();
    node.node.node.addPeer(peer(1));
    disk.failsToSync = true;
    node.runTimers();
    node.save();
    expect(node.failures).toEqual(['DISK_FAILED']);
  },
);

test('the sync mode "interval" syncs a message that was waiting behind a write when the interval ended', () => {
  const disk = new TestLogDisk();
  const ann = new StorageHarness(disk, { seed: 1, sync: 'interval' });
  for (const text of ['one', 'two']) {
    ann.node.publish(text);
    ann.storage.flush();
  }
  ann.fireTimers();
  disk.run();
  ann.runTimers();
  expect(new StorageHarness(disk.afterPowerLoss(), { seed: 2 }).messages.size).toBe(2);
});

test('the sync mode "interval" syncs an added peer even if no message follows', () => {
  const disk = new TestLogDisk();
  const ann = new StorageHarness(disk, { seed: 1, sync: 'interval' });
  ann.node.node.addPeer(peer(1));
  for (let round = 0; round < 2; round++) ann.runTimers();
  expect(new StorageHarness(disk.afterPowerLoss(), { seed: 2 }).storage.configuredPeers).toHaveLength(1);
});

test('a node that stops on a full disk reports only its unsaved messages as lost', () => {
  const disk = new TestLogDisk();
  const ann = new StorageHarness(disk, { seed: 1 });
  for (const text of ['one', 'two', 'three']) ann.node.publish(text);
  ann.save();
  disk.freeBytes = 0;
  ann.node.publish('four');
  ann.save();
  ann.node.node.drain();
  ann.node.node.endDrain();
  expect(describeRemainingMessages(ann.node.node.drainReport as DrainReport)).toMatch(
    /^stopped with 4 messages .* has 3 of them on disk .* the rest \(1\) are lost/,
  );
});

test('a stop waits for a pending write, and reports its message as lost if the disk turns out to be full', () => {
  const disk = new TestLogDisk();
  const ann = new StorageHarness(disk, { seed: 1 });
  ann.node.publish('saved');
  ann.save();
  disk.freeBytes = 0;
  ann.node.publish('pending').run((node) => node.drain());
  expect(ann.node.node.drainReport).toBeUndefined();
  ann.save();
  // A node that has just started gives its former peers 3 s to return.
  expect(ann.node.wait(3_000).node.drainReport).toMatchObject({ remainingMessages: 2, messagesOnDisk: 1 });
});

test('a node whose disk fails during shutdown closes cleanly and reports the failure', async () => {
  const data = newDirectory();
  const settings = { antiEntropy: 0, idRecoveryTimeout: 0 };
  const node = await openUdpNode({
    name: 'Ann',
    gossipAddress: '127.0.0.1:0',
    settings,
    directories: { data },
    sync: 'interval',
  });
  const sync = vi.spyOn(OpenFile.prototype, 'sync').mockRejectedValue(new Error('EIO'));
  onTestFinished(() => sync.mockRestore());
  node.command((core) => core.publish('one'));
  await vi.waitFor(() => expect(sync).toHaveBeenCalled());
  node.close();
  await node.closed; // An unhandled rejection here would fail the test run.
  expect(node.failure?.code).toBe('DISK_FAILED');
  expect(await captureAsyncError(node.storage?.saved() as Promise<void>)).toMatchObject({ code: 'WRITE_FAILED' });
});

/** Number of random trials for each kind of damage. */
const TRIALS_PER_DAMAGE = 50;

/**
 * Builds a log with messages from four origins. The log has several segments, and retention has deleted the oldest
 * ones.
 */
function writeLog(random: Random): { readonly disk: TestLogDisk; readonly messages: ReadonlyMap<number, string> } {
  const disk = new TestLogDisk();
  const node = new StorageHarness(disk, { seed: 1 });
  const nextIds = new Map<string, number>();
  for (let count = 0; count < 400; count++) {
    const origin = ['Ann', 'Bob', 'Eve', 'Zoë'][random.below(4)] as string;
    const id = nextIds.get(origin) ?? 1;
    const text = random.chance(0.2) ? '' : `${count} ${'ü'.repeat(random.below(300))}`;
    if (origin === 'Ann') node.node.publish(`${count}`);
    else node.node.receive(peer(1 + random.below(3)), rumorOrRoute(origin, id, text));
    nextIds.set(origin, id + 1);
    node.save();
  }
  return { disk, messages: node.messages };
}

type Damage = (files: TestLogDisk['files'], name: string, other: string, random: Random) => void;

const change = (edit: (bytes: Uint8Array, at: number, random: Random) => Uint8Array): Damage => {
  return (files, name, _, random) => {
    const file = files.get(name);
    if (file === undefined) return;
    file.bytes = file.synced = edit(file.bytes.slice(), random.below(file.bytes.length), random);
  };
};

const DAMAGE: Readonly<Record<string, Damage>> = {
  'a flipped bit': change((bytes, at, random) =>
    bytes.fill((bytes[at] as number) ^ (1 << random.below(8)), at, at + 1),
  ),
  'a zeroed sector': change((bytes, at) => bytes.fill(0, at - (at % 512), at - (at % 512) + 512)),
  'a truncated segment': change((bytes, at) => bytes.slice(0, at)),
  'duplicated bytes': change((bytes, at) => bytes.copyWithin(at, Math.max(0, at - 1_000), at)),
  'a missing segment': (files, name) => void files.delete(name),
  'a segment replaced by another segment': (files, name, other) => {
    const file = files.get(other);
    if (file !== undefined) files.set(name, { ...file });
  },
};

test.each(Object.keys(DAMAGE))(
  'a node whose log has %s returns the original message or a gap at every position',
  { tags: ['slow'] },
  (kind) => {
    const random = new Random(Object.keys(DAMAGE).indexOf(kind));
    const { disk: intact, messages } = writeLog(random);
    const names = [...intact.files.keys()].sort();
    expect(names.length).toBeGreaterThan(3);
    const { size } = new StorageHarness(intact.afterKill(), { seed: 2, retentionBytes: 1e6 }).messages;
    for (let time = 0; time < TRIALS_PER_DAMAGE; time++) {
      const disk = intact.afterKill();
      const [name, other] = [names[random.below(names.length)], names[random.below(names.length)]] as [string, string];
      (DAMAGE[kind] as Damage)(disk.files, name, other, random);
      const found = new StorageHarness(disk, { seed: 2, retentionBytes: 1e6 }).messages;
      expect(found.size).toBe(size);
      for (const [position, line] of found) {
        const original = messages.get(position);
        expect([original, original?.replace(/^\w+ (\S+ \d+ ).*/s, 'gap $1')]).toContain(line);
      }
    }
  },
);

describe('a private message whose route ends while the message waits for the disk', () => {
  function loseRoute(mode = PLAIN_MODE): NodeHarness {
    const ann = new StorageHarness(new TestLogDisk(), { seed: 1, mode });
    ann.node.meet(peer(1)).receive(peer(1), (mode === COURSE_MODE ? rumor : rumorFrom)('Bob', 1, 'hello'));
    ann.node.run(({ services }) => services.sendPrivate('secret', 'Bob'));
    ann.node.run((node) => node.removePeer(peer(1)));
    ann.save();
    return ann.node;
  }

  test('is sent when the destination returns', () => {
    const ann = loseRoute()
      .meet(peer(1))
      .receive(peer(1), rumorFrom('Bob', 2, 'back'));
    expect(ann.wait(5_000).takePackets('private')[0]).toMatchObject({ packet: { text: 'secret' }, to: peer(1) });
  });

  test.each([
    { mode: PLAIN_MODE, outcome: 'parked' },
    { mode: COURSE_MODE, outcome: 'undelivered' },
  ])('is reported once as $outcome if the destination stays away ($mode.kind mode)', ({ mode, outcome }) => {
    const events = loseRoute(mode).wait(5_000).takeEvents('route-repair');
    expect(events.filter(({ step }) => step === 'parked' || step === 'undelivered')).toMatchObject([{ step: outcome }]);
  });
});

test('a node reports a failure of the last sync even if all of its messages were written earlier', () => {
  const disk = new TestLogDisk();
  const node = new StorageHarness(disk, { seed: 1, sync: 'interval' });
  node.node.publish('one');
  node.save();
  disk.failsToSync = true;
  node.close();
  expect(node.failures).toEqual(['DISK_FAILED']);
});
