// Runs single conformance checks in virtual time against scripted imitations of a node.

import { describe, expect, test } from 'vitest';
import { dataReply, searchReply, searchResult, status, want } from '../../../src/core/protocol/packet.js';
import { UNALIGNED_FILE } from '../../../src/coursework/conformance/fixtures.js';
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
