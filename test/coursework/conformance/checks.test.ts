// Runs single conformance checks in virtual time against scripted imitations of a node.

import { describe, expect, test } from 'vitest';
import { dataReply, type Packet, searchReply, searchResult, status, want } from '../../../src/core/protocol/packet.js';
import { CONFORMANCE_CHECKS } from '../../../src/coursework/conformance/checks/all.js';
import { UNALIGNED_FILE } from '../../../src/coursework/conformance/fixtures.js';
import {
  Deadlines,
  getCourseProfile,
  Harness,
  type HarnessOptions,
} from '../../../src/coursework/conformance/harness/harness.js';
import { type Requirement, ViolationError } from '../../../src/coursework/conformance/requirement.js';
import { ActionQueue } from '../../../src/testbed/engines/emulated/virtual-time.js';
import { decode, encode, type WirePacket } from '../../../src/wire/codec.js';

/** A harness whose node is a function that receives each packet with the index of the sending peer. */
class ScriptedHarness extends Harness {
  now = 0;
  protected readonly clientUnderTest = undefined;
  private readonly actions = new ActionQueue();

  constructor(private readonly onPacket: (packet: WirePacket, from: number) => void) {
    const peers = [1, 2, 3].map((port) => `127.0.0.1:${port}`);
    super({ deadlines: new Deadlines(getCourseProfile(2018)) } as HarnessOptions, '127.0.0.1:9', peers);
  }

  /** Sends a packet from the node to the scripted peer with index `to`. */
  emit(packet: Packet | Uint8Array, to: number): void {
    this.onDatagram(to, packet instanceof Uint8Array ? packet : encode(packet, 'course'), this.address);
  }

  after(ms: number, callback: () => void): () => void {
    return this.actions.add(this.now + ms, callback);
  }

  /** Runs the first check that covers a requirement, and returns the requirement that the node violated, if any. */
  async findViolation(requirement: Requirement): Promise<Requirement | undefined> {
    try {
      await CONFORMANCE_CHECKS.find(({ requirements }) => requirement in requirements)?.run(this);
      return undefined;
    } catch (error) {
      if (error instanceof ViolationError) return error.requirement;
      throw error;
    }
  }

  async tryClient() {
    return { status: 0, reason: '', lines: [] };
  }

  async close(): Promise<void> {}

  protected async startNode(): Promise<void> {}

  protected send(bytes: Uint8Array, from: number): void {
    this.after(1, () => this.onPacket(decode(bytes, 'course') as WirePacket, from));
  }

  protected async waitForEvent(ms: number): Promise<void> {
    this.now = Math.min(this.now + ms, this.actions.next);
    this.actions.run(this.now);
  }
}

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
