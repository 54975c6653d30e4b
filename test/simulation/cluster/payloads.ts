// The payloads of the swarm simulation. Each starts with a unique label, by which it can be found on a disk.

import { listSegments, segmentName } from '../../../src/node/storage/log/segment.js';
import type { VirtualLogDisk } from '../../../src/testbed/engines/emulated/log-disks.js';

const LABEL_PATTERN = /<message \d+>/g;
/** Decodes each byte into one character, so that an index in the text is also an offset in the bytes. */
const LATIN1 = new TextDecoder('latin1');

/** Returns a unique payload of about `bytes` bytes. */
export function createPayload(number: number, bytes: number): string {
  return `<message ${number}>`.padEnd(bytes, '.');
}

export function labelOf(text: string): string {
  return text.slice(0, text.indexOf('>') + 1);
}

/** Returns the labels of the payloads that some bytes contain. */
export function findLabels(bytes: Uint8Array, pattern = LABEL_PATTERN): readonly string[] {
  return LATIN1.decode(bytes).match(pattern) ?? [];
}

/** Returns the labels of the payloads in the segments of a disk. */
export function listStoredLabels(disk: VirtualLogDisk): readonly string[] {
  return readSegments(disk).flatMap(({ text }) => text.match(LABEL_PATTERN) ?? []);
}

/** Flips a bit in the record that contains a label. An earlier match would be the remains of an interrupted write. */
export function damageRecord(disk: VirtualLogDisk, label: string, bit: number): void {
  const segment = readSegments(disk).findLast(({ text }) => text.includes(label));
  if (segment !== undefined) disk.flipBit(segment.name, segment.text.lastIndexOf(label), bit);
}

function readSegments(disk: VirtualLogDisk): readonly { readonly name: string; readonly text: string }[] {
  return listSegments(disk)
    .map(segmentName)
    .map((name) => {
      const file = disk.open(name);
      const bytes = new Uint8Array(file.size);
      file.read(0, bytes);
      return { name, text: LATIN1.decode(bytes) };
    });
}
