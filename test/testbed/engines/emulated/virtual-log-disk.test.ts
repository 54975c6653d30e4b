// Tests the emulated disk under crashes, power failures and lack of space.

import { expect, test } from 'vitest';
import { Random } from '../../../../src/core/protocol/random.js';
import type { LogFile } from '../../../../src/node/storage/log/log-disk.js';
import { VirtualLogDisk } from '../../../../src/testbed/engines/emulated/log-disks.js';
import { type DiskBehavior, RELIABLE_DISK } from '../../../../src/testbed/scenario/disk-behavior.js';
import { replayHint, seeds } from '../../../support/seeds.js';

/** Creates a disk that completes every operation synchronously. */
function openDisk(behavior: Partial<DiskBehavior>, seed = 1): VirtualLogDisk {
  return new VirtualLogDisk({ ...RELIABLE_DISK, ...behavior }, new Random(seed), (_ms, act) => act());
}

/** Writes text to a file. Returns the error message if the write fails. */
function write(file: LogFile, at: number, text: string): string | undefined {
  let failure: string | undefined;
  file.write(at, new TextEncoder().encode(text), (error) => (failure = error?.message));
  return failure;
}

function sync(file: LogFile): string | undefined {
  let failure: string | undefined;
  file.sync((error) => (failure = error?.message));
  return failure;
}

function read(disk: VirtualLogDisk): string {
  const file = disk.open('a');
  const bytes = new Uint8Array(file.size);
  file.read(0, bytes);
  return new TextDecoder().decode(bytes);
}

function createCommitted(disk: VirtualLogDisk): LogFile {
  const file = disk.create('a');
  disk.commit('a', () => {});
  return file;
}

function writeBoth(disk: VirtualLogDisk): void {
  const file = createCommitted(disk);
  write(file, 0, 'synced,');
  sync(file);
  write(file, 7, 'written');
}

test('a process crash preserves all written data, including unsynced data', () => {
  const disk = openDisk({});
  writeBoth(disk);
  disk.recover();
  expect([read(disk), disk.bootId]).toEqual(['synced,written', 'boot-0']);
});

test('after a power failure, the virtual disk keeps all synced data but may keep only the beginning of an unsynced write', () => {
  const left = new Set<string>();
  for (const seed of seeds(50)) {
    const disk = openDisk({ powerLoss: 1 }, seed);
    writeBoth(disk);
    disk.recover();
    expect('synced,written'.startsWith(read(disk)), replayHint(seed)).toBe(true);
    expect([read(disk).length >= 7, disk.bootId]).toEqual([true, 'boot-1']);
    left.add(read(disk));
  }
  expect([...left]).toEqual(expect.arrayContaining(['synced,', 'synced,written']));
  expect(left.size).toBeGreaterThan(2);
});

test('a full virtual disk performs a partial write, fails with ENOSPC, and has free space again after a restart', () => {
  const disk = openDisk({ capacity: 10 });
  const file = createCommitted(disk);
  expect([write(file, 0, 'synced,'), write(file, 7, 'written')]).toEqual([
    undefined,
    'ENOSPC: no space left on device, write',
  ]);
  expect(read(disk)).toBe('synced,wri');
  disk.recover();
  expect(write(disk.open('a'), 10, 'tten')).toBeUndefined();
});

test('the virtual disk loses data in a power failure if syncing that data had failed', () => {
  const behavior = { syncErrors: 1, powerLoss: 1 };
  const disk = openDisk(behavior);
  const file = createCommitted(disk);
  write(file, 0, 'lost');
  expect(sync(file)).toBe('EIO: i/o error, fdatasync');
  disk.recover();
  expect(read(disk)).toBe('');
});
