// The payloads of the swarm simulation. Each starts with a unique label, by which it can be found on a disk.

import { listSegments, segmentName } from '../../../src/node/storage/log/segment.js';
import type { VirtualLogDisk } from '../../../src/testbed/engines/emulated/log-disks.js';

const LABEL_PATTERN = /<message \d+>/g;

/** Returns a unique payload of about `bytes` bytes. */
export function createPayload(number: number, bytes: number): string {
  return `<message ${number}>`.padEnd(bytes, '.');
}

export function labelOf(text: string): string {
  return text.slice(0, text.indexOf('>') + 1);
}

/** Returns the labels of the payloads that some bytes contain. */
export function findLabels(bytes: Uint8Array): readonly string[] {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1').match(LABEL_PATTERN) ?? [];
}

/** Returns the labels of the payloads in the segments of a disk. */
export function listStoredLabels(disk: VirtualLogDisk): readonly string[] {
  return readSegments(disk).flatMap(({ bytes }) => findLabels(bytes));
}

/** Flips a bit in the record that contains a label. An earlier match would be the remains of an interrupted write. */
export function damageRecord(disk: VirtualLogDisk, label: string, bit: number): void {
  const segment = readSegments(disk).findLast(({ bytes }) => bytes.includes(label));
  if (segment !== undefined) disk.flipBit(segment.name, segment.bytes.lastIndexOf(label), bit);
}

function readSegments(disk: VirtualLogDisk): readonly { readonly name: string; readonly bytes: Buffer }[] {
  return listSegments(disk)
    .map(segmentName)
    .map((name) => {
      const file = disk.open(name);
      const bytes = Buffer.alloc(file.size);
      file.read(0, bytes);
      return { name, bytes };
    });
}
