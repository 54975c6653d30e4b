// Runs single conformance checks in virtual time against scripted imitations of a node.

import { describe, expect, test } from 'vitest';
import {
  dataReply,
  privateMessage,
  routeRumor,
  rumor,
  searchReply,
  searchResult,
  status,
  want,
} from '../../../src/core/protocol/packet.js';
import { UNALIGNED_FILE } from '../../../src/coursework/conformance/fixtures.js';
import { getNextId } from '../../../src/coursework/conformance/harness/harness.js';
import type { ClientCall } from '../../../src/testbed/scenario/programs/commands.js';
import { encode } from '../../../src/wire/codec.js';
import { ScriptedHarness } from './scripted-harness.js';

describe.each([
  ['G5', 9],
  ['G11', 7],
] as const)('the check of %s', (requirement, requests) => {
  test('fails a node that never replies, even if anti-entropy picks the requesting peer 12 times in a row', async () => {
    let requester = 0;
    const harness = new ScriptedHarness((_, from) => void (requester = from));
    for (let period = 1; period <= 12; period++)
      harness.after(period * 1_000, () => harness.emit(status([]), requester));
    expect(await harness.findViolation(requirement)).toBe(requirement);
  });

  test.each([
    [1, requests],
    [990, 24],
  ])('passes a node that replies within %i ms after %i requests', async (delay, count) => {
    const harness: ScriptedHarness = new ScriptedHarness((_, from) =>
      harness.after(delay, () => harness.emit(status([want('Ann', 4)]), from)),
    );
    expect(await harness.findViolation(requirement)).toBeUndefined();
    expect(harness.transcript.filter(({ kind }) => kind === 'received')).toHaveLength(count);
  });
});

test.each(['before', 'during'])('a node that sends a route rumor %s the check meets G11', async (time) => {
  const harness: ScriptedHarness = new ScriptedHarness((packet, from) => {
    const isBehind = packet.kind === 'status' && getNextId(packet, harness.name) === 1;
    harness.emit(isBehind ? routeRumor(harness.name, 1) : status([want(harness.name, 2)]), from);
  });
  if (time === 'before') harness.emit(routeRumor(harness.name, 1), 1);
  expect(await harness.findViolation('G11')).toBeUndefined();
});

test('a route rumor does not count as a second copy of an unacknowledged rumor (G7)', async () => {
  const harness: ScriptedHarness = new ScriptedHarness((packet) => packet.kind === 'rumor' && harness.emit(packet, 1));
  harness.emit(routeRumor(harness.name, 1), 2);
  expect(await harness.findViolation('G7')).toBe('G7');
});

describe('a node that can forward a rumor to its sender', () => {
  test.each([
    [19, undefined],
    [20, 'G3'],
  ])('and does so %i times in a row has the violation %s', async (draws, violated) => {
    const harness: ScriptedHarness = new ScriptedHarness(
      (packet, from) => packet.kind === 'rumor' && harness.emit(packet, packet.id <= draws ? from : 1),
    );
    expect(await harness.findViolation('G3')).toBe(violated);
  });

  test('meets G6, because the sender acknowledges the rumors too', async () => {
    let nextId = 1;
    let acknowledgedBelow = 1;
    const harness: ScriptedHarness = new ScriptedHarness((packet, from) => {
      if (packet.kind === 'status' && from === 0) acknowledgedBelow = getNextId(packet, 'Ann');
      if (packet.kind !== 'rumor' || packet.id !== nextId) return;
      harness.emit(packet, from);
      harness.emit(status([want('Ann', ++nextId)]), from);
      harness.after(1_000, () => packet.id >= acknowledgedBelow && harness.emit(packet, 1));
    });
    expect(await harness.findViolation('G6')).toBeUndefined();
  });

  test.each([
    [1_000, undefined],
    [Infinity, 'A3'],
  ])('and then ignores requests for the rumor for %d ms has the violation %s', async (timeout, violated) => {
    const harness: ScriptedHarness = new ScriptedHarness((packet, from) => {
      if (packet.kind === 'rumor') for (const reply of [packet, status([want('Ann', 2)])]) harness.emit(reply, from);
      else if (harness.now > timeout) harness.emit(rumor('Ann', 1, 'hello'), from);
    });
    harness.after(900, () => harness.emit(status([want('Ann', 2)]), 0));
    expect(await harness.findViolation('A3')).toBe(violated);
  });
});

test('a node that answers every DataRequest with wrong data violates F2', async () => {
  const harness: ScriptedHarness = new ScriptedHarness((packet, from) => {
    if (packet.kind === 'dataRequest')
      harness.emit(dataReply(harness.name, 'Ann', 9, packet.hashValue, Uint8Array.of(1)), from);
  });
  expect(await harness.findViolation('F2')).toBe('F2');
});

test.each(['Q2', 'W7'] as const)('a search reply with a wrong, unpacked chunk map violates %s', async (requirement) => {
  const result = searchResult('reading-list.txt', UNALIGNED_FILE.metahash, [0, 1], 3);
  const packed = Buffer.from(encode(searchReply('Tested', 'Ann', 9, [result]), 'course')).toString('hex');
  const unpacked = Buffer.from(packed.replace('1a020001', '18001801'), 'hex');
  const harness: ScriptedHarness = new ScriptedHarness((packet, from) => {
    if (packet.kind === 'searchRequest') harness.emit(unpacked, from);
  });
  expect(await harness.findViolation(requirement)).toBe(requirement);
});

/** A node that acknowledges and prints rumors, learns routes from them, and sends its client's private messages. */
class RoutingNode extends ScriptedHarness {
  private readonly nextHops = new Map<string, number>();

  constructor(fault?: 'uses a route to itself' | 'prints a route to itself' | 'ignores all peers but the first') {
    super((packet, from) => {
      if (packet.kind !== 'rumor' || (from > 0 && fault === 'ignores all peers but the first')) return;
      const { origin, id } = packet;
      const { address } = this.peer(from);
      this.onLine(`RUMOR origin ${origin} from ${address} ID ${id} contents hello Ann`);
      this.onLine(`PEERS ${this.peers.map((peer) => peer.address).join()}`);
      if (origin !== this.name || fault === 'uses a route to itself') this.nextHops.set(origin, from);
      if (origin !== this.name || fault === 'prints a route to itself') this.onLine(`DSDV ${origin} ${address}`);
      this.emit(status([want(origin, id + 1)]), from);
    });
  }

  override async tryClient(call: ClientCall) {
    const { text = '', dest = '' } = call;
    const nextHop = this.nextHops.get(dest);
    if (nextHop !== undefined) this.emit(privateMessage(this.name, 0, text, dest, 9), nextHop);
    return super.tryClient(call);
  }
}

test('a node without a route to itself meets R4', async () => {
  expect(await new RoutingNode().findViolation('R4')).toBeUndefined();
});

test.each(['uses a route to itself', 'prints a route to itself'] as const)(
  'a node that %s violates R4',
  async (fault) => {
    expect(await new RoutingNode(fault).findViolation('R4')).toBe('R4');
  },
);

test.each(['O6', 'O12'] as const)('%s does not pass if its check stops after the first line', async (requirement) => {
  const node = new RoutingNode('ignores all peers but the first');
  await expect(node.findViolation(requirement)).rejects.toThrow('the node did not acknowledge any rumor');
  expect([...node.passed]).toEqual([]);
});
