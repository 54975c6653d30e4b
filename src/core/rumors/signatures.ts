// Signs this node's rumors and tracks the hash chain of every origin that signs. rumor-verifier.ts verifies received
// rumors. In this file, a "message" is a rumor with a payload, as opposed to a route rumor.
//
// Each signed rumor contains the hash of the origin's previous signed message, so the rumors of an origin form a hash
// chain. To save signatures, the messages that a node publishes in one event-loop iteration form a series. Each message
// of a series contains the hash of the next message, and only the first message is signed (Gennaro and Rohatgi 1997,
// "How to Sign Digital Streams").
//
// Unless the user provides a list of keys, a name is bound to the first key that is seen with it (trust on first use).

import { bytesEqual } from '../hashing/hash.js';
import type { Rumor } from '../protocol/packet.js';
import type { Random } from '../protocol/random.js';
import type { RestoredOrigin } from './log.js';
import type { Origin } from './origin.js';
import type { RumorStore } from './rumor-store.js';

/** The fields that a signed rumor carries in addition to its origin, ID, payload and signature bytes. */
export interface RumorSignature {
  /**
   * A random number that the origin chooses at each start and after accepting its own rumors from an earlier run.
   * Conflicting rumors with the same run ID prove a fork. Different run IDs only show that the origin lost its state.
   */
  readonly runId: number;
  /** ID of the origin's previous message, or 0 if there is none. The IDs in between belong to route rumors. */
  readonly previousId: number;
  /** Hash of the origin's previous signed message, or empty if there is none. */
  readonly previousHash: Uint8Array;
  /** The origin's public key. */
  readonly key: Uint8Array;
}

/** Signs and verifies the wire encoding of rumors. The host provides Ed25519 and SHA-256, or substitutes for them. */
export interface SignatureScheme {
  /** This node's public key. */
  readonly key: Uint8Array;
  /** Returns a copy of the rumor that is signed with this node's key. */
  sign(rumor: Rumor, signature: RumorSignature): Rumor;
  /**
   * Encodes a rumor of a series, with placeholders that `completeSeries` fills in. Only the first rumor of a series has
   * a `signature`.
   */
  prepare(rumor: Rumor, signature: RumorSignature | undefined): Rumor;
  /**
   * Writes the hash of its successor into each rumor of a series, then signs the first rumor, which authenticates all.
   */
  completeSeries(series: readonly Rumor[]): void;
  /** Parses a rumor's signature fields without verifying them. Returns undefined if they are missing or malformed. */
  read(rumor: Rumor): RumorSignature | undefined;
  /** Returns the hash that a rumor announces for the next rumor in its series, or undefined if the field is absent. */
  nextHash(rumor: Rumor): Uint8Array | undefined;
  /** Returns whether the rumor has a valid signature from `signature.key`. */
  isValid(rumor: Rumor, signature: RumorSignature): boolean;
  /**
   * Returns the hash of a rumor's entire encoding, including its signature. Adjacent rumors refer to it by this hash.
   */
  hash(rumor: Rumor): Uint8Array;
}

export interface SigningOptions {
  readonly signatures: SignatureScheme;
  /** The public keys of all accepted origins, by name. If omitted, each name is bound to the first key seen with it. */
  readonly keys?: ReadonlyMap<string, Uint8Array> | undefined;
  /**
   * Whether this node has, and will keep, every rumor ever signed with its key. If not, the node could reuse an ID, so
   * it signs each message individually. A peer that has the older message could not verify the rest of a series.
   */
  readonly isHistoryKnown?: boolean | undefined;
}

/** The empty hash, which an origin's first message carries as its `previousHash`. */
export const NO_HASH = new Uint8Array(0);

/**
 * Maximum number of messages that one signature covers. The limit bounds the search for the signed message after a
 * restart or a suspected fork.
 */
const MAX_SERIES_LENGTH = 256;

/**
 * Signs this node's rumors and links them into its hash chain. No packet is sent before the event-loop iteration ends,
 * so the messages of one iteration can share a signature.
 */
export class RumorSigner {
  readonly chains: SignatureChains;
  private readonly runIds: Random;
  private runId: number;
  /** The messages of the current series, whose hashes and signature have not been written yet. */
  private series: Rumor[] = [];

  /** @param origins The rumors restored after a restart, from which the hash chains are resumed. */
  constructor(
    name: string,
    random: Random,
    origins: RumorStore,
    readonly options: SigningOptions,
  ) {
    this.runIds = random.fork('run');
    this.runId = this.runIds.next();
    this.chains = new SignatureChains(options);
    this.chains.bind(name, options.signatures.key, this.runId);
    for (const origin of origins.origins) this.chains.resume(origin);
    const own = origins.find(name);
    const last = own?.get(own.nextId - 1);
    // Only the ID of a trailing route rumor is persisted, so the rumor must be signed again.
    if (last?.text === '') own?.append(this.sign(last));
  }

  /**
   * Signs this node's next rumor. If the rumor is part of a series, its encoding is incomplete until `flush` is called.
   */
  sign(rumor: Rumor): Rumor {
    const last = this.series[this.series.length - 1];
    if (last !== undefined && last.id === rumor.id - 1 && rumor.text !== '' && this.series.length < MAX_SERIES_LENGTH)
      return this.prepare(rumor, undefined);
    this.flush();
    // Choose a new run ID after accepting a rumor from an earlier run (K4 in docs/reference/protocol.md).
    if (this.chains.runIdOf(rumor.origin) !== this.runId) this.runId = this.runIds.next();
    const { signatures, isHistoryKnown } = this.options;
    const signature = { runId: this.runId, ...this.chains.head(rumor.origin), key: signatures.key };
    if (isHistoryKnown === true && rumor.text !== '') return this.prepare(rumor, signature);
    const signed = signatures.sign(rumor, signature);
    this.chains.extend(signed, signature);
    return signed;
  }

  /** Completes and signs the current series. Must be called before any of its rumors is sent or compared. */
  flush(): void {
    if (this.series.length === 0) return;
    this.options.signatures.completeSeries(this.series);
    this.series = [];
  }

  private prepare(rumor: Rumor, signature: RumorSignature | undefined): Rumor {
    const prepared = this.options.signatures.prepare(rumor, signature);
    this.series.push(prepared);
    this.chains.extend(prepared, signature);
    return prepared;
  }
}

/** The public key of a signing origin and the head of its hash chain. */
interface Chain {
  readonly key: Uint8Array;
  /** The run ID of the last signed rumor. */
  runId: number;
  /** ID of the last message according to the last rumor, or 0 if there is none. */
  lastId: number;
  /** Hash of the last signed message. The field holds the message itself until the hash is first needed. */
  signed: Uint8Array | Rumor;
  signedId: number;
  /** The hash that the last message announces for its successor, if any. */
  next: Uint8Array | undefined;
  isForked: boolean;
}

/**
 * The hash chains of all signing origins. Each name is bound to its configured key, or to the key of its first accepted
 * rumor.
 */
export class SignatureChains {
  private readonly chains = new Map<string, Chain>();

  constructor(private readonly options: SigningOptions) {}

  /** Names of the origins that have signed conflicting rumors. */
  get forked(): readonly string[] {
    return Array.from(this.chains).flatMap(([name, { isForked }]) => (isForked ? [name] : []));
  }

  /** Returns whether unsigned rumors from this origin must be rejected. */
  mustBeSigned(name: string): boolean {
    return this.options.keys !== undefined || this.chains.has(name);
  }

  /** Returns whether `key` may sign the rumors of this origin. */
  isKeyOf(name: string, key: Uint8Array): boolean {
    const known = this.chains.get(name)?.key ?? this.options.keys?.get(name);
    return known === undefined ? this.options.keys === undefined : bytesEqual(known, key);
  }

  /** Returns the key that this origin's hash chain is bound to, if any. */
  keyOf(name: string): Uint8Array | undefined {
    return this.chains.get(name)?.key;
  }

  /** Returns the run ID of an origin's last signed rumor, if any. */
  runIdOf(name: string): number | undefined {
    return this.chains.get(name)?.runId;
  }

  /**
   * Binds an origin to its persisted key if no stored message has done so. The origin's next rumor may have any run ID.
   */
  restore({ name, key, nextId, nextHash }: RestoredOrigin, lastMessage: Rumor | undefined): void {
    if (key === undefined || this.chains.has(name) || !this.isKeyOf(name, key)) return;
    const lastId = nextHash === undefined ? 0 : nextId - 1;
    this.chains.set(name, {
      key,
      runId: 0,
      lastId,
      signed: NO_HASH,
      signedId: lastId,
      next: nextHash,
      isForked: false,
    });
    if (lastMessage !== undefined && this.options.signatures.nextHash(lastMessage) !== undefined)
      this.extend(lastMessage, undefined);
  }

  /** Returns whether the origin's last signed rumor has been evicted, so that the log no longer contains the key. */
  hasLostKey({ name, firstRetainedId }: Origin): boolean {
    const chain = this.chains.get(name);
    return chain !== undefined && chain.signedId < firstRetainedId;
  }

  /** Returns the hash that is announced for an origin's next rumor, or undefined if the last series has ended. */
  nextHashOf(name: string): Uint8Array | undefined {
    const next = this.chains.get(name)?.next;
    return next?.some((byte) => byte !== 0) === true ? next : undefined;
  }

  /** Binds a name to a key and starts its hash chain. Does nothing if the name already has a chain. */
  bind(name: string, key: Uint8Array, runId: number): void {
    if (!this.chains.has(name))
      this.chains.set(name, {
        key: key.slice(),
        runId,
        lastId: 0,
        signed: NO_HASH,
        signedId: 0,
        next: undefined,
        isForked: false,
      });
  }

  /** Rebuilds the head of an origin's hash chain from the stored rumors. */
  resume(origin: Origin): void {
    const last = origin.lastMessage;
    if (last === undefined) return;
    const { signatures } = this.options;
    const signed = this.findSigned(last, origin);
    const signature = signed && signatures.read(signed);
    if (signed !== undefined && signature !== undefined && this.isKeyOf(origin.name, signature.key)) {
      this.bind(origin.name, signature.key, signature.runId);
      this.extend(signed, signature);
    }
    if (signatures.nextHash(last) !== undefined) this.extend(last, undefined);
  }

  /** Returns the signed rumor that starts the series of `message`, or undefined if there is none or it was evicted. */
  findSigned(message: Rumor, origin: Origin): Rumor | undefined {
    const { signatures } = this.options;
    for (let each: Rumor | undefined = message; each !== undefined; each = origin.get(each.id - 1)) {
      if (signatures.read(each) !== undefined) return each;
      if (signatures.nextHash(each) === undefined) return undefined;
    }
    return undefined;
  }

  /**
   * Advances a hash chain to an accepted rumor. A route rumor identifies the origin's last message, which differs from
   * the stored message if the origin has lost its state (K9).
   */
  extend(rumor: Rumor, signature: Omit<RumorSignature, 'key'> | undefined): void {
    const chain = this.chains.get(rumor.origin);
    if (chain === undefined || rumor.id <= chain.lastId) return;
    chain.lastId = rumor.text === '' && signature !== undefined ? signature.previousId : rumor.id;
    chain.next = this.options.signatures.nextHash(rumor);
    if (signature !== undefined) {
      chain.runId = signature.runId;
      chain.signed = rumor.text === '' ? signature.previousHash : rumor;
      chain.signedId = rumor.id;
    } else if (chain.signed === NO_HASH) {
      // The signed rumor is lost. The chain still needs a hash here, but no node compares this hash.
      chain.signed = rumor;
      chain.signedId = rumor.id;
    }
  }

  /** Copies the hashes out of an origin's last rumor. Otherwise, each of many chains could retain a whole datagram. */
  compact(name: string): void {
    const chain = this.chains.get(name);
    if (chain === undefined) return;
    chain.signed = this.signedHash(chain).slice();
    chain.next = chain.next?.slice();
  }

  /** Returns whether the origin's last message announces this rumor's hash, so that the rumor needs no signature. */
  announces(rumor: Rumor): boolean {
    const chain = this.chains.get(rumor.origin);
    if (chain?.next === undefined || chain.lastId !== rumor.id - 1 || !this.isInSeries(rumor, undefined)) return false;
    return bytesEqual(chain.next, this.options.signatures.hash(rumor));
  }

  /**
   * Returns whether a rumor is within the maximum series length of `signed`, which defaults to the chain's last signed
   * rumor.
   */
  isInSeries({ origin, id }: Rumor, signed: Rumor | undefined): boolean {
    return id - (signed?.id ?? this.chains.get(origin)?.signedId ?? 0) < MAX_SERIES_LENGTH;
  }

  /** Returns the `previousId` and `previousHash` that the origin's next signed rumor must contain. */
  head(name: string): Pick<RumorSignature, 'previousId' | 'previousHash'> {
    const chain = this.chains.get(name);
    return { previousId: chain?.lastId ?? 0, previousHash: chain === undefined ? NO_HASH : this.signedHash(chain) };
  }

  /**
   * Returns whether a signed rumor proves a fork, because it has the chain's run ID but does not continue the chain.
   */
  contradicts(name: string, { runId, previousHash }: RumorSignature): boolean {
    const chain = this.chains.get(name);
    if (chain === undefined || chain.runId !== runId) return false;
    return this.nextHashOf(name) !== undefined || !bytesEqual(previousHash, this.signedHash(chain));
  }

  /** Marks an origin as forked. Returns false if the origin was already marked or has no chain. */
  markForked(name: string): boolean {
    const chain = this.chains.get(name);
    if (chain === undefined || chain.isForked) return false;
    chain.isForked = true;
    return true;
  }

  private signedHash(chain: Chain): Uint8Array {
    if (!(chain.signed instanceof Uint8Array)) chain.signed = this.options.signatures.hash(chain.signed);
    return chain.signed;
  }
}
