import { LIMITS } from '../../../src/core/protocol/limits.js';
import { addressValidationStatus, Capability, rumor } from '../../../src/core/protocol/packet.js';
import { Random } from '../../../src/core/protocol/random.js';
import type { SignatureScheme } from '../../../src/core/rumors/signatures.js';
import { decode, encode } from '../../../src/wire/codec.js';
import { GOSSIP_SCHEMA, isMessageName, type KnownField, type MessageName } from '../../../src/wire/explain-schema.js';
import {
  closeField,
  openField,
  WireType,
  writeBytesField,
  writeTextField,
  writeUintField,
} from '../../../src/wire/protobuf.js';
import { mutate } from '../../wire/support/mutate.js';

/** What a number in a packet may be: where types, tables and loops end. */
const NUMBERS = [0, 1, 2, 3, 127, 128, 1_025, 2 ** 16, 2 ** 31 - 1, 2 ** 31, 2 ** 32 - 3, 2 ** 32 - 2, 2 ** 32 - 1];

const TEXTS = new Set(['text', 'contents', 'keywords']);
const LISTS = new Set([
  'want',
  'entries',
  'rumors',
  'ranges',
  'keywords',
  'results',
  'trees',
  'more',
  'more_hash_values',
]);
/** The first field that only nodes of this program write. */
const EXTENSIONS = 16;

/** The number and the message of each kind of packet, by name. */
const PACKETS = new Map<string, { number: number; kind: MessageName }>(
  Object.entries(GOSSIP_SCHEMA.GossipPacket).map(([number, [name, kind]]) => [name, { number: Number(number), kind }]),
);
export const PACKET_KINDS = [...PACKETS.keys()];
/** Those from strangers. The block that a request names may go to one whatever it has paid for, and so these draw more than all others. */
export const STRANGER_KINDS = PACKET_KINDS.filter((kind) => kind !== 'data_request');

/**
 * Draws datagrams as somebody would write them who knows the protocol and means harm: packets of every kind, made from the table of all fields, and valid but
 * for a number, a name or a signature here and there. The same seed gives the same datagrams.
 */
export class PacketFuzzer {
  readonly random: Random;
  private readonly names: readonly string[];
  private readonly buffer = new Uint8Array(4 * LIMITS.datagramBytes);
  /** The sender sees no answer, and so acknowledges nothing. */
  private isSilent = false;

  /** `names`: of the nodes. `block`: the hash of one that they have. `signatures`: with the fuzzer's own key. */
  constructor(
    seed: number,
    names: readonly string[],
    private readonly block: Uint8Array,
    private readonly signatures: SignatureScheme,
  ) {
    this.random = new Random(seed).fork('packets');
    this.names = [...names, ...names, '', 'é', 'y'.repeat(LIMITS.nameBytes), 'z'.repeat(LIMITS.nameBytes + 1)];
  }

  next(kind: string, isSilent: boolean): Uint8Array {
    this.isSilent = isSilent;
    const packet = PACKETS.get(kind) as { readonly number: number; readonly kind: KnownField['kind'] };
    const end = this.writeField(packet.number, { name: kind, kind: packet.kind }, 0);
    const bytes = this.buffer.slice(0, Math.min(end, LIMITS.datagramBytes));
    return end < 300 && this.random.chance(0.1) ? mutate(bytes, this.random) : bytes;
  }

  one<T>(values: readonly T[]): T {
    return values[this.random.below(values.length)] as T;
  }

  private writeMessage(message: MessageName, at: number): number {
    let end = at;
    for (const [number, [name, kind]] of Object.entries(GOSSIP_SCHEMA[message])) {
      // Mostly one or two things of a list, and now and then as many as fit.
      const most = LISTS.has(name) ? this.random.below(3) + Math.floor(2_000 * this.random.fraction() ** 64) : 1;
      const count = this.random.chance(Number(number) < EXTENSIONS ? 0.98 : 0.3) ? most : 0;
      for (let each = 0; each < count && end < LIMITS.datagramBytes; each++)
        end = this.writeField(Number(number), { name, kind }, end);
    }
    return end;
  }

  private writeField(number: number, { name, kind }: KnownField, at: number): number {
    const { buffer } = this;
    const tag = number * 8;
    if (kind === 'RumorMessage' && this.random.chance(0.3))
      return writeBytesField(buffer, at, tag | WireType.bytes, this.signedRumor());
    if (isMessageName(kind)) {
      const body = openField(buffer, at, tag | WireType.bytes);
      return closeField(buffer, body, this.writeMessage(kind, body));
    }
    if (kind === 'text')
      return writeTextField(buffer, at, tag | WireType.bytes, TEXTS.has(name) ? this.text() : this.nameFor(name));
    if (kind === 'bytes' || kind === 'numbers')
      return writeBytesField(buffer, at, tag | WireType.bytes, this.bytes(kind));
    return writeUintField(
      buffer,
      at,
      tag,
      name === 'budget' && this.random.chance(0.1) ? Number.MAX_SAFE_INTEGER : this.numberFor(name),
    );
  }

  /** A silent sender claims no id that would acknowledge what it may have been sent. */
  private numberFor(field: string): number {
    if (field === 'next_id' && this.isSilent) return this.one([0, 1, 3_000_000_000 + this.random.below(1_000_000_000)]);
    return this.random.chance(0.7) ? this.random.below(8) : this.one(NUMBERS);
  }

  /** Of a node, of nobody, or of one of more invented ones than a node keeps. */
  private nameFor(field: string): string {
    if (field === 'route' && this.isSilent) return '';
    if (this.random.chance(0.3)) return this.one(this.names);
    return `fuzz ${this.random.below(2 ** 16)}`.padEnd(this.random.chance(0.1) ? LIMITS.nameBytes : 0, 'x');
  }

  private text(): string {
    const length = this.random.chance(0.01) ? 2 * LIMITS.messageBytes : this.one([0, 1, 10, 100, 1_000]);
    return this.one(['x', '*', 'ж', '😀']).repeat(length);
  }

  private bytes(kind: 'bytes' | 'numbers'): Uint8Array {
    if (kind === 'bytes' && this.random.chance(0.5)) return this.block;
    return new Uint8Array(this.one([32, 32, 0, 31, 64, 1_000])).fill(this.random.below(128));
  }

  /** With a good signature or a forged one. */
  private signedRumor(): Uint8Array {
    const plain = rumor(this.nameFor('origin'), Math.max(1, this.numberFor('id')), this.text());
    const previousId = Math.min(plain.id - 1, this.numberFor('previous_id'));
    const previousHash = new Uint8Array(previousId === 0 ? 0 : 32);
    const { key } = this.signatures;
    const raw = this.signatures.sign(plain, { runId: this.numberFor('run_id'), previousId, previousHash, key })
      .raw as Uint8Array;
    return this.random.chance(0.5) ? raw : raw.fill(this.random.below(256), -64);
  }
}

/** What shows a node that an attacker is at its address, where `bytes` ask for that. */
export function answerChallenge(bytes: Uint8Array): Uint8Array | undefined {
  const packet = decode(bytes, 'course');
  if (typeof packet === 'string' || packet.kind !== 'status' || packet.challenge === undefined) return undefined;
  return encode(addressValidationStatus(undefined, packet.challenge, Capability.bundles | Capability.trees), 'course');
}
