// Conformance checks for decoding and robustness: unusual but valid encodings, and malformed datagrams (sections W and
// B of docs/reference/protocol.md).

import { textOf } from '../../../core/protocol/content.js';
import { dataRequest, rumor, status, want } from '../../../core/protocol/packet.js';
import { Random } from '../../../core/protocol/random.js';
import { encode } from '../../../wire/codec.js';
import { concatFields, LONG_TEXT, messageField, stringField, varintField } from '../fixtures.js';
import { type Check, getNextId, type Harness } from '../harness/harness.js';
import { createFailedPrerequisiteError, InconclusiveError, timingViolation, ViolationError } from '../requirement.js';

/** Detects nodes that read past the end of a datagram and decode leftover bytes from an earlier, longer datagram. */
const staleBufferCheck: Check = {
  requirements: {
    W8: 'A node must decode only the bytes of the current datagram and ignore any bytes left in the buffer by an earlier datagram.',
  },
  async run(harness) {
    const [a, newcomer] = [harness.peer(0), harness.peer(3)];
    await harness.sendAndAwaitAck(a, rumor('Ann', 1, LONG_TEXT));
    const mark = a.received.length;
    a.send(rumor('Bob', 1, 'short'));
    const isAcknowledged = () => a.statuses(mark).some((reply) => getNextId(reply, 'Bob') === 2);
    await harness.expect('W8', 'a Status that acknowledges the short rumor', isAcknowledged);
    newcomer.send(status([want('Ann', 2), want('Bob', 1)]));
    const findForwarded = () => harness.peers.flatMap((peer) => peer.rumors()).find(({ origin }) => origin === 'Bob');
    const forwarded = await harness.waitFor(findForwarded, harness.deadlines.afterAckTimeout);
    if (forwarded === undefined) throw createFailedPrerequisiteError('G3');
    if (textOf(forwarded) !== 'short')
      throw new ViolationError('W8', ['the short rumor with its text unchanged', rumor('Bob', 1, 'short')]);
  },
  needsSockets: true,
};

const lenientDecodingCheck: Check = {
  requirements: {
    W9: 'A node must treat missing fields as empty and skip unknown fields.',
    W14: 'A node must accept varints that are longer than necessary.',
    W15: 'A node must tolerate text that is not valid UTF-8.',
  },
  setup: { hasUnusualInput: true },
  async run(harness) {
    const a = harness.peer(0);
    const unknown = concatFields(varintField(30, 7), stringField(31, 'new'), [0xfd, 0x01, 1, 2, 3, 4]);
    const cases = [
      ['W9', 'Ann', concatFields(messageField(2, stringField(1, 'Ann'), varintField(2, 1), unknown))],
      ['W14', 'Bob', messageField(2, stringField(1, 'Bob'), [0x10, 0x81, 0x00], stringField(3, 'x'))],
      ['W15', 'Cat', messageField(2, stringField(1, 'Cat'), varintField(2, 1), [0x1a, 2, 0xff, 0xfe])],
    ] as const;
    for (const [requirement, origin, bytes] of cases) {
      const mark = a.received.length;
      a.sendBytes(new Uint8Array(bytes));
      const findAck = () => a.statuses(mark).find((reply) => getNextId(reply, origin) === 2);
      await harness.expect(requirement, `a Status that acknowledges the rumor from ${origin}`, findAck);
      harness.markPassed(requirement);
    }
  },
};

const multipleMessagesCheck: Check = {
  requirements: { W3: 'A node must drop a packet that contains more than one message.' },
  setup: { hasUnusualInput: true },
  async run(harness) {
    const a = harness.peer(0);
    const two = [rumor('Two', 1, 'x'), status([])].map((packet) => encode(packet, 'course'));
    a.sendBytes(new Uint8Array(two.flatMap((bytes) => [...bytes])));
    const again = encode(rumor('Two', 1, 'y'), 'course');
    a.sendBytes(new Uint8Array([...again, ...again]));
    const reply = await harness.sendAndAwaitAck(a, rumor('Ann', 1, 'x'));
    if (getNextId(reply, 'Two') !== 1)
      throw new ViolationError('W3', [
        'the node to discard a packet that contains two messages',
        status([want('Ann', 2)]),
      ]);
  },
};

const MALFORMED_DATAGRAMS: readonly (readonly [what: string, bytes: readonly number[]])[] = [
  ['an empty datagram', []],
  ['one byte', [0x12]],
  ['one byte', [0xff]],
  ['a length that exceeds the datagram', [0x12, 0x7f, 0x0a, 0x03]],
  ['a nested length that exceeds the message', messageField(2, [0x0a, 0x7f, 0x41])],
  ['an unterminated varint', [0x08, ...Array.from({ length: 12 }, () => 0xff)]],
  ['wire type 3', [0x13, 0x0a]],
  ['field 0', [0x02, 0x01, 0x00]],
  ['a varint in place of a message', varintField(2, 5)],
  ['a string in place of a varint', messageField(2, stringField(1, 'Bad'), stringField(2, 'x'), stringField(3, 'x'))],
  ['a private message without fields', messageField(4)],
  ['a data request without fields', messageField(5)],
  ['a data reply without fields', messageField(6)],
  ['a search request without fields', messageField(7)],
  ['a search reply without fields', messageField(8)],
];
const RANDOM_DATAGRAM_COUNT = 200;

const malformedInputCheck: Check = {
  requirements: {
    B1: 'A node must not crash on any datagram and must not store malformed data.',
    W12: 'A node must ignore malformed datagrams.',
    B3: 'A node must not treat malformed input as an empty message.',
    B6: 'A node must not let IDs near 2³² wrap around.',
  },
  setup: { hasUnusualInput: true },
  async run(harness) {
    const a = harness.peer(0);
    await harness.sendAndAwaitAck(a, rumor('Bob', 1, 'hello'));
    harness.violatedByCrash = 'B1';
    for (const [, bytes] of MALFORMED_DATAGRAMS) a.sendBytes(new Uint8Array(bytes));
    // Every proper prefix of an encoded rumor is malformed.
    const whole = encode(rumor('Cut', 1, 'a message to be truncated'), 'course');
    for (let length = 1; length < whole.length; length++) a.sendBytes(whole.subarray(0, length));
    for (const bytes of randomDatagrams()) a.sendBytes(bytes);
    a.send(rumor('Ann', 4_294_967_294, 'near the maximum ID'));
    const answer = await waitUntilResponsive(harness);
    if (answer.want.some(({ identifier }) => identifier === 'Bad' || identifier === 'Cut')) {
      throw new ViolationError('W12', 'a Status that does not list the origin of the malformed rumor');
    }
    harness.markPassed('B1', 'W12');
    const forwarded = harness.peers.flatMap((peer) => peer.rumors()).filter(({ origin }) => origin !== harness.name);
    if (forwarded.some(({ kind }) => kind === 'routeRumor'))
      throw new ViolationError('B3', 'no empty message to be sent');
    harness.markPassed('B3');
    if (getNextId(answer, 'Ann') !== 2)
      throw new ViolationError(
        'B6',
        ['next ID 2 for Ann', status([want('Ann', 2)])],
        `next ID ${getNextId(answer, 'Ann')}`,
      );
  },
};

/** Returns malformed datagrams with pseudorandom contents. The seed is fixed, so every attempt sends the same bytes. */
function randomDatagrams(): readonly Uint8Array[] {
  const random = new Random(7);
  return Array.from({ length: RANDOM_DATAGRAM_COUNT }, () => {
    const bytes = Uint8Array.from({ length: 2 + random.below(40) }, () => random.below(256));
    bytes[0] = 0x12; // Tag of the rumor field.
    bytes[1] = bytes.length; // A length that exceeds the remaining data by two bytes.
    return bytes;
  });
}

async function waitUntilResponsive(harness: Harness) {
  const a = harness.peer(0);
  const mark = a.received.length;
  // Retry because the preceding flood may have overflowed the node's receive buffer.
  for (let attempt = 0; attempt < 5; attempt++) {
    a.send(rumor('Ann', 1, 'still there?'));
    const answer = await harness.waitFor(
      () => a.statuses(mark).find((each) => getNextId(each, 'Ann') >= 2),
      harness.deadlines.reply / 2,
    );
    if (answer !== undefined) return answer;
  }
  if (a.statuses(mark).length > 0)
    throw new InconclusiveError('the node did not accept a valid rumor after the malformed datagrams');
  throw timingViolation(
    'B1',
    'the node to keep responding after malformed datagrams',
    harness.deadlines.reply,
    'no response',
  );
}

const unknownHashCheck: Check = {
  requirements: { B4: 'A node must keep running after it receives a request for data that it does not have.' },
  setup: { hasUnusualInput: true },
  async run(harness) {
    const a = harness.peer(0);
    await harness.sendAndAwaitAck(a, rumor('Ann', 1, 'hello'));
    harness.violatedByCrash = 'B4';
    for (const bytes of [0, 31, 32, 64]) a.send(dataRequest('Ann', harness.name, 9, new Uint8Array(bytes)));
    await harness.sendAndAwaitAck(a, rumor('Ann', 2, 'still there?'));
  },
};

export const WIRE_CHECKS: readonly Check[] = [
  staleBufferCheck,
  lenientDecodingCheck,
  multipleMessagesCheck,
  malformedInputCheck,
  unknownHashCheck,
];
