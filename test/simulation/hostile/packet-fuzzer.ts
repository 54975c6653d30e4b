// A schema-driven fuzzer that generates valid and nearly valid gossip packets.

import { joinOrigin } from '../../../src/core/protocol/epoch.js';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import { handshake, MIN_STAMP } from '../../../src/core/protocol/member-link-packet.js';
import { clusterMode, type NodeMode } from '../../../src/core/protocol/node-mode.js';
import {
  Capability,
  historyPacket,
  LISTED_ORIGINS,
  type Rumor,
  rumor,
  STANDARD_CAPABILITIES,
  status,
} from '../../../src/core/protocol/packet.js';
import { Random } from '../../../src/core/protocol/random.js';
import { VIRTUAL_EPOCH_MS } from '../../../src/core/protocol/virtual-epoch.js';
import { GOSSIP_SCHEMA } from '../../../src/gen/gossip-schema.js';
import { decode, encode } from '../../../src/wire/codec.js';
import { ENVELOPE_FIELD_NUMBERS, withEnvelope } from '../../../src/wire/envelope.js';
import { isMessageName, type KnownField, type MessageName } from '../../../src/wire/explain-schema.js';
import { type Fragment, splitPacket } from '../../../src/wire/fragments.js';
import { HISTORY_KINDS } from '../../../src/wire/history-message.js';
import {
  beginLengthDelimitedField,
  endLengthDelimitedField,
  WireType,
  writeBytesField,
  writeTextField,
  writeUintField,
} from '../../../src/wire/protobuf.js';
import { mutate } from '../../wire/support/mutate.js';

/** Boundary values for numeric fields, near the limits of integer types, tables and loops. */
const BOUNDARY_VALUES = [
  0,
  1,
  2,
  3,
  127,
  128,
  1_025,
  2 ** 16,
  2 ** 31 - 1,
  2 ** 31,
  2 ** 32 - 3,
  2 ** 32 - 2,
  2 ** 32 - 1,
];

/**
 * IDs for packets under an honest node's name. Origins are not authenticated, so a forged rumor with an ID that its
 * origin is about to use would displace the honest message (R12). These IDs are invalid, already used, or far ahead.
 */
const IMPERSONATED_IDS = BOUNDARY_VALUES.filter((id) => id <= 1 || id > 1_000);

/** Valid and malformed epochs. There are few, so that generated messages name each other's epochs. */
const EPOCHS = ['0'.repeat(16), 'a'.repeat(16), 'f'.repeat(16), 'F'.repeat(16), 'abc', '0'.repeat(17)];

/** Valid topics, followed by malformed topics. */
const TOPICS = [
  '',
  'a',
  'b/c',
  'x'.repeat(LIMITS.attributeLength),
  'x'.repeat(LIMITS.attributeLength + 1),
  '\u001b[2J',
];

const TEXT_FIELDS = new Set(['text', 'contents', 'keywords']);
const REPEATED_FIELDS = new Set([
  'want',
  'entries',
  'rumors',
  'records',
  'tags',
  'ranges',
  'keywords',
  'results',
  'trees',
  'more',
  'referrals',
  'more_hash_values',
]);
/** The lowest field number used by Peerster's protocol extensions. */
const MIN_EXTENSION_FIELD = 16;

/** The field number and message type of each packet kind, by field name. */
const PACKETS = new Map<string, { number: number; kind: MessageName }>(
  Object.entries(GOSSIP_SCHEMA.GossipPacket).flatMap(([number, [name, kind]]) =>
    isMessageName(kind) ? [[name, { number: Number(number), kind }] as const] : [],
  ),
);
export const PACKET_KINDS = [...PACKETS.keys()];
/**
 * Packet kinds that unvalidated peers send. Data requests are excluded because the requested block is exempt from the
 * amplification limit.
 */
export const UNVALIDATED_PEER_KINDS = PACKET_KINDS.filter((kind) => kind !== 'data_request');

/**
 * Generates datagrams like those of an attacker who knows the protocol. Packets of every kind are built from the wire
 * schema, and are valid except for an occasional number or name. The output is deterministic for a given seed.
 */
export class PacketFuzzer {
  readonly random: Random;
  private readonly names: readonly string[];
  private readonly buffer = new Uint8Array(4 * LIMITS.datagramBytes);
  /** Whether the current sender cannot see replies, and therefore must not acknowledge anything. */
  private isSilent = false;
  /** Whether the most recently written origin is the name of an honest node. */
  private isImpersonating = false;
  private fragments: Fragment[] = [];

  /**
   * @param honestNames The names and the origins of the honest nodes.
   * @param block The hash of a block that an honest node stores.
   */
  constructor(
    seed: number,
    private readonly honestNames: readonly string[],
    private readonly block: Uint8Array,
  ) {
    this.random = new Random(seed).fork('packets');
    this.names = [
      ...honestNames,
      ...honestNames,
      '',
      'é',
      'y'.repeat(LIMITS.nameBytes),
      'z'.repeat(LIMITS.nameBytes + 1),
    ];
  }

  next(kind: string, isSilent: boolean): Uint8Array {
    this.isSilent = isSilent;
    this.isImpersonating = false;
    if (kind === 'packet') return this.wrap(this.next(this.pick(UNVALIDATED_PEER_KINDS), isSilent), clusterMode('red'));
    if (kind === 'fragment' && this.random.chance(0.5)) return this.fragment();
    if (kind === 'handshake' && this.random.chance(0.7)) return this.handshake();
    if (kind === 'status' && this.random.chance(0.3)) return this.history();
    if (kind === 'rumor' && this.random.chance(0.3)) return encode(this.firstOfEpoch(), 'course');
    const packet = PACKETS.get(kind) as { readonly number: number; readonly kind: KnownField['kind'] };
    const end = this.writeField(packet.number, { name: kind, kind: packet.kind }, 0);
    const bytes = this.buffer.slice(0, Math.min(end, LIMITS.datagramBytes));
    return end < 300 && this.random.chance(0.1) ? mutate(bytes, this.random) : bytes;
  }

  /** Puts a packet in the envelope of `cluster`, if any. Some envelopes state an arbitrary version or are corrupted. */
  wrap(packet: Uint8Array, mode: NodeMode): Uint8Array {
    if (mode.kind === 'course') return packet;
    const envelope = withEnvelope(packet, mode);
    this.buffer.set(envelope);
    const end = this.random.chance(0.05)
      ? this.writeField(ENVELOPE_FIELD_NUMBERS.version, { name: 'version', kind: 'uint32' }, envelope.length)
      : envelope.length;
    const bytes = this.buffer.slice(0, Math.min(end, LIMITS.datagramBytes));
    return end < 300 && this.random.chance(0.05) ? mutate(bytes, this.random) : bytes;
  }

  pick<T>(values: readonly T[]): T {
    return values[this.random.below(values.length)] as T;
  }

  /**
   * Returns the next fragment of a generated packet. Some fragments are skipped or corrupted, so that incomplete packets
   * pile up and some checksums fail.
   */
  private fragment(): Uint8Array {
    while (this.fragments.length === 0) {
      const packet = this.next(this.pick(UNVALIDATED_PEER_KINDS), this.isSilent);
      this.fragments = splitPacket(packet).filter(() => this.random.chance(0.9));
    }
    const bytes = encode(this.fragments.pop() as Fragment, 'course');
    return this.random.chance(0.1) ? mutate(bytes, this.random) : bytes;
  }

  /**
   * Returns a step of a member link handshake. Independently generated stamps would almost never be in the valid range.
   */
  private handshake(): Uint8Array {
    const stamp = (): number => MIN_STAMP + this.random.next();
    const name = this.nameFor('name');
    const details = {
      name,
      epoch: this.pick(EPOCHS),
      address: name,
      flags: this.random.below(128),
      referrals: [name],
      recipientAddress: name,
    };
    return encode(handshake(this.random.below(9), stamp(), stamp(), details), 'course');
  }

  /** Returns a history message. Independently generated fields would almost never form a valid range. */
  private history(): Uint8Array {
    const first = this.firstOfEpoch();
    const firstId = this.random.chance(0.7) ? first.id : this.numberFor('first_id');
    const range = {
      origin: first.origin,
      firstId,
      nextId: Math.min(firstId + this.numberFor('count'), 2 ** 32 - 1),
      publishedAt: first.cluster?.publishedAt,
    };
    return encode(historyPacket(this.pick(HISTORY_KINDS), [range], STANDARD_CAPABILITIES), 'course');
  }

  /** Returns a message that names a previous epoch. */
  private firstOfEpoch(): Rumor {
    const publishedAt = this.pick([1, VIRTUAL_EPOCH_MS, VIRTUAL_EPOCH_MS, Number.MAX_SAFE_INTEGER]);
    const previous = { epoch: this.pick(EPOCHS), lastId: this.numberFor('last_id'), publishedAt };
    const origin = joinOrigin(this.nameFor('name'), this.pick(EPOCHS));
    return rumor(origin, this.numberFor('id'), 'x', undefined, {
      publishedAt,
      requestId: '',
      requestIndex: 0,
      previous,
    });
  }

  private writeMessage(message: MessageName, at: number): number {
    let end = at;
    for (const [number, [name, kind]] of Object.entries(GOSSIP_SCHEMA[message])) {
      // Repeated fields usually get up to two elements, and occasionally as many as fit in the datagram.
      const length = REPEATED_FIELDS.has(name)
        ? this.random.below(3) + Math.floor(2_000 * this.random.fraction() ** 64)
        : 1;
      const count = this.random.chance(Number(number) < MIN_EXTENSION_FIELD ? 0.98 : 0.3) ? length : 0;
      for (let each = 0; each < count && end < LIMITS.datagramBytes; each++)
        end = this.writeField(Number(number), { name, kind }, end);
    }
    return end;
  }

  private writeField(number: number, { name, kind }: KnownField, at: number): number {
    const { buffer } = this;
    const tag = number * 8;
    if (isMessageName(kind)) {
      const body = beginLengthDelimitedField(buffer, at, tag | WireType.bytes);
      return endLengthDelimitedField(buffer, body, this.writeMessage(kind, body));
    }
    if (kind === 'text') {
      const value = TEXT_FIELDS.has(name) ? this.text() : this.nameFor(name);
      if (name === 'origin') this.isImpersonating = this.honestNames.includes(value);
      return writeTextField(buffer, at, tag | WireType.bytes, value);
    }
    if (name === 'id' && this.isImpersonating) return writeUintField(buffer, at, tag, this.pick(IMPERSONATED_IDS));
    if (kind === 'bytes' || kind === 'numbers')
      return writeBytesField(buffer, at, tag | WireType.bytes, this.bytes(kind));
    return writeUintField(
      buffer,
      at,
      tag,
      name === 'budget' && this.random.chance(0.1) ? Number.MAX_SAFE_INTEGER : this.numberFor(name),
    );
  }

  /**
   * Returns a random value for a numeric field. A sender that cannot see replies avoids IDs that would accidentally
   * acknowledge a rumor.
   */
  private numberFor(field: string): number {
    if (field === 'next_id' && this.isSilent)
      return this.pick([0, 1, 3_000_000_000 + this.random.below(1_000_000_000)]);
    return this.random.chance(0.7) ? this.random.below(8) : this.pick(BOUNDARY_VALUES);
  }

  /**
   * Returns a random node name: a real name, an unusual or invalid name, or a fake name. There are more fake names than
   * a node can store.
   */
  private nameFor(field: string): string {
    if (field === 'route' && this.isSilent) return '';
    if (field === 'topic') return this.pick(TOPICS);
    if (field === 'epoch') return this.pick(EPOCHS);
    if (field === 'origin' && this.random.chance(0.1)) return joinOrigin(this.pick(this.names), this.pick(EPOCHS));
    if (this.random.chance(0.3)) return this.pick(this.names);
    return `fuzz ${this.random.below(2 ** 16)}`.padEnd(this.random.chance(0.1) ? LIMITS.nameBytes : 0, 'x');
  }

  private text(): string {
    const length = this.random.chance(0.01) ? 2 * LIMITS.messageBytes : this.pick([0, 1, 10, 100, 1_000]);
    return this.pick(['x', '*', 'ж', '😀']).repeat(length);
  }

  private bytes(kind: 'bytes' | 'numbers'): Uint8Array {
    if (kind === 'bytes' && this.random.chance(0.5)) return this.block;
    return new Uint8Array(this.pick([32, 32, 0, 31, 64, 1_000])).fill(this.random.below(128));
  }
}

/**
 * Returns the response that validates the attacker's address, or undefined if `bytes` does not contain an address
 * challenge.
 */
export function respondToChallenge(bytes: Uint8Array): Uint8Array | undefined {
  const packet = decode(bytes, 'course');
  if (typeof packet === 'string' || packet.kind !== 'challenge') return undefined;
  const reply = status([], LISTED_ORIGINS, STANDARD_CAPABILITIES | Capability.trees);
  return encode({ kind: 'challengeResponse', response: packet.challenge, status: reply }, 'course');
}
