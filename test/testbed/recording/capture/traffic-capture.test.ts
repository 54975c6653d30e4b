// Tests the recording of traffic in pcap files.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { extractDatagram, readCapture } from '../../../../src/testbed/recording/capture/capture-reader.js';
import {
  encodePcapFrame,
  encodePcapHeader,
  TrafficCapture,
} from '../../../../src/testbed/recording/capture/traffic-capture.js';
import { makeTestDirectory } from '../../../support/test-directory.js';

const { path: directory } = makeTestDirectory();

const [ANN, BOB] = [
  { host: '127.0.0.1', port: 5001 },
  { host: '10.1.2.255', port: 65_535 },
];

/** Verifies an IPv4 header checksum. The one's complement sum of the 16-bit words of a valid header is 0xffff. */
function hasValidChecksum(header: DataView): boolean {
  let sum = 0;
  for (let at = 0; at < 20; at += 2) sum += header.getUint16(at);
  return (sum & 0xffff) + (sum >>> 16) === 0xffff;
}

async function framesOf(file: Uint8Array) {
  const linkType = Buffer.from(file).readUInt32LE(20);
  const frames = [];
  for await (const { time, packet } of readCapture(Readable.from([file])))
    frames.push({ linkType, time, bytes: packet as DataView, datagram: extractDatagram(packet as DataView) });
  return frames;
}

test('encodePcapFrame produces a raw IP frame that the capture reader decodes to the original datagram', async () => {
  const payload = Uint8Array.from({ length: 300 }, (_, at) => at & 255);
  const [frame] = await framesOf(
    Buffer.concat([encodePcapHeader(), encodePcapFrame(1_700_000_000_123.456, ANN, BOB, payload)]),
  );
  expect(frame?.linkType).toBe(101);
  expect(frame?.time).toBeCloseTo(1_700_000_000.123_456, 5);
  expect(frame?.datagram).toMatchObject({ from: '127.0.0.1:5001', to: '10.1.2.255:65535', isComplete: true, payload });
  expect(hasValidChecksum(frame?.bytes as DataView)).toBe(true);
});

test("TrafficCapture writes sent and received datagrams to separate files, using each node's last known address", async () => {
  const addresses: (typeof ANN | undefined)[] = [ANN, BOB];
  const observedNodes = { toWall: (at: number) => 1_000 + at, addressOf: (node: number) => addresses[node] } as never;
  const recording = new TrafficCapture(join(directory, 'new'), 'two', observedNodes);
  const bytes = Uint8Array.of(26, 0);
  recording.sent(0, 0, 1, bytes);
  recording.sent(1, 1, 0, bytes);
  addresses[1] = undefined;
  recording.arrived(2, 0, 1, bytes);
  recording.close();
  const [sent, arrived] = await Promise.all(
    ['sent', 'received'].map((what) => framesOf(readFileSync(join(directory, 'new', `two.${what}.pcap`)))),
  );
  expect(sent?.map(({ datagram }) => (datagram as { from: string }).from)).toEqual([
    '127.0.0.1:5001',
    '10.1.2.255:65535',
  ]);
  expect(arrived?.map(({ datagram }) => (datagram as { to: string }).to)).toEqual(['10.1.2.255:65535']);
});

test('TrafficCapture reports a clear error if the output directory cannot be created', () => {
  expect(() => new TrafficCapture('/dev/null/x', 'two', {} as never)).toThrow(
    /cannot write packet captures to \/dev\/null\/x/,
  );
});
