// The 2018 and 2019 editions of the EPFL course (CS-438), whose protocol Peerster implements.
//
// This file defines their flags, timers and mandatory requirements, and the functions that classify datagrams without
// fully decoding them.

import { formatAddress } from '../../../../core/protocol/address.js';
import { simple, status } from '../../../../core/protocol/packet.js';
import { encryptedKindOf } from '../../../../wire/cluster-header.js';
import { countMessages, decode, encode, GREETED_TAG, PACKET_FIELD_NUMBERS } from '../../../../wire/codec.js';
import { withoutEnvelope } from '../../../../wire/envelope.js';
import { COUNTER_LABELS, type CounterLabel } from '../../../../wire/packet-counters.js';
import type { Course, DatagramFormat } from './course.js';

/**
 * The mandatory requirement IDs, grouped by the source that course nodes were built or tested against. See
 * docs/guides/conformance.md.
 * - scripts: test_1_ring.sh and test_2_ring.sh, which the course provided.
 * - tests: github.com/Zorvalt/peerster_tests, a test suite that students shared in 2019.
 * - submissions: github.com/ageapps/Peerster, the 2018 node from which this project descends, and most of the 13 other
 *   submissions that were checked.
 * - codec: github.com/dedis/protobuf, the library that course nodes use to decode packets.
 * - hopLimits: M2 (decrement the hop limit) and M3 (drop at hop limit 0), applied to the packets of file sharing and
 *   search.
 */
export const REQUIREMENT_SOURCES: Readonly<Record<string, readonly string[]>> = {
  scripts: ['W8', 'P1', 'S1', 'S2', 'G1', 'G2', 'G4', 'C2', 'C4', 'O3', 'O5', 'O6', 'O7', 'O8', 'O9', 'O10', 'O11'],
  tests: [
    'M1',
    'M2',
    'M3',
    'F1',
    'F2',
    'F3',
    'F6',
    'F10',
    'Q1',
    'Q2',
    'Q3',
    'Q4',
    'O13',
    'O14',
    'O15',
    'O16',
    'O17',
    'B1',
    'B4',
  ],
  submissions: [
    ...['P6', 'G3', 'G5', 'G7', 'G10', 'G11', 'G12', 'G13', 'G14', 'G16', 'A1', 'A2', 'A3'],
    ...['R2', 'R3', 'M6', 'F4', 'Q6'],
  ],
  codec: ['W1', 'W2', 'W5', 'W7'],
  hopLimits: ['F19', 'Q23'],
};

/**
 * Packet kinds, indexed by the first byte of a datagram. All known encoders start a datagram with the Protobuf tag of
 * the field that determines its kind.
 */
const KIND_BY_FIRST_BYTE: (CounterLabel | undefined)[] = [];
for (const [kind, field] of Object.entries(PACKET_FIELD_NUMBERS) as [keyof typeof PACKET_FIELD_NUMBERS, number][]) {
  KIND_BY_FIRST_BYTE[field < 16 ? (field << 3) | 2 : ((field << 3) & 0x7f) | 0x82] = COUNTER_LABELS[kind];
}

/**
 * Returns the packet kind of a datagram without decoding it. Returns `encrypted` if the packet cannot be read without a
 * key, and `unknown` if the first tag is not recognized.
 */
export function datagramKind(bytes: Uint8Array): CounterLabel | 'encrypted' | 'unknown' {
  const encrypted = encryptedKindOf(bytes);
  if (encrypted !== undefined) return encrypted === 'data' ? 'encrypted' : 'encryption';
  const datagram = withoutEnvelope(bytes);
  const kind = KIND_BY_FIRST_BYTE[datagram[0] ?? 0] ?? 'unknown';
  return kind === 'status' && hasStrategyMessage(datagram) ? 'strategy_message' : kind;
}

/** Reports whether the Status at the start of a datagram is followed by a message from a dissemination strategy. */
function hasStrategyMessage(datagram: Uint8Array): boolean {
  let length = 0;
  let at = 1;
  for (let byte = 0x80; byte >= 0x80 && at < datagram.length; at++) {
    byte = datagram[at] as number;
    length += (byte & 0x7f) * 128 ** (at - 1);
  }
  return datagram[at + length] === GREETED_TAG;
}

/** Returns the result of `countMessages` for a datagram. A malformed rumor counts as one message. */
export function countMessagesInDatagram(datagram: Uint8Array): number {
  const kind = datagramKind(datagram);
  if (kind !== 'rumor' && kind !== 'bundle' && kind !== 'fragment') return kind === 'simple' ? 1 : 0;
  const decoded = decode(datagram, 'course');
  return typeof decoded === 'string' ? Number(kind === 'rumor') : countMessages(decoded);
}

/**
 * Replaces the relay address in a SimpleMessage with `address`, which is the sender's proxy port. With the real
 * address, the receiver could bypass the simulated link. All other datagrams are returned unchanged.
 */
const readdress: DatagramFormat['readdress'] = (bytes, address) => {
  const kind = datagramKind(bytes);
  // Fields can appear in any order, so a datagram with an unrecognized first tag may still be a SimpleMessage.
  if (kind !== 'simple' && kind !== 'unknown') return bytes;
  const packet = decode(bytes, 'course');
  if (typeof packet === 'string' || packet.kind !== 'simple') return bytes;
  return encode(simple(packet.originalName, formatAddress(address), packet.contents), 'course');
};

/** Requirements that the 2019 course introduced: route rumors consume an ID, and the sender prints private messages. */
const REQUIRED_SINCE_2019 = ['R1', 'I4', 'O4'];

/** The 2018 edition of the EPFL course (CS-438). */
export const COURSE_2018 = {
  usesPeersterProtocol: true,
  isOrdered: true,
  datagrams: {
    kindOf: datagramKind,
    messagesIn: countMessagesInDatagram,
    readdress,
    greeting: encode(status([]), 'course'),
  },
  programs: {
    identifyingFlag: 'gossipAddr',
    environment: '',
    nodeFlags: { ui: '-UIPort={ui}', gossip: '-gossipAddr={gossip}', name: '-name={name}', peers: '-peers={peers}' },
    requiredPlaceholders: ['gossip', 'name', 'peers'],
    optionalFlags: { rtimer: '-rtimer={rtimer}', antiEntropy: '-antiEntropy={antientropy}', simple: '{simple}' },
    clientFlags: {
      ui: '-UIPort={ui}',
      text: '-msg={text}',
      dest: '-dest={dest}',
      file: '-file={file}',
      request: '-request={request}',
      keywords: '-keywords={keywords}',
      budget: '-budget={budget}',
    },
    directories: ['_SharedFiles', '_Downloads'],
  },
  times: { ackTimeout: 1_000, antiEntropy: 1_000 },
  requiredIds: new Set(Object.values(REQUIREMENT_SOURCES).flat()),
  decrementsAtOrigin: false,
} as const satisfies Course;

/** The 2019 edition of the EPFL course (CS-438). */
export const COURSE_2019: Course = {
  ...COURSE_2018,
  times: { ackTimeout: 10_000, antiEntropy: 10_000 },
  requiredIds: new Set([...COURSE_2018.requiredIds, ...REQUIRED_SINCE_2019]),
  decrementsAtOrigin: true,
};

/**
 * A custom protocol that the testbed cannot decode. Nodes print the messages that they deliver, and every datagram
 * counts as one copy of a message.
 */
export const CUSTOM_PROTOCOL: Course = {
  ...COURSE_2018,
  remark: 'using a custom protocol',
  usesPeersterProtocol: false,
  isOrdered: false,
  datagrams: { kindOf: () => 'datagram', messagesIn: () => 1, readdress: (bytes) => bytes, greeting: new Uint8Array() },
};
