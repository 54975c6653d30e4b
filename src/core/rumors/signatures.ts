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
import { nodeNameOf } from '../protocol/epoch.js';
import type { Rumor } from '../protocol/packet.js';
import type { Random } from '../protocol/random.js';
import type { RestoredOrigin } from './log.js';
import type { Origin } from './origin.js';
import type { RumorStore } from './rumor-store.js';

/** The fields that a signed rumor carries in addition to its origin, ID, payload and signature bytes. */
export interface RumorSignature {
  /**
   * A random number that identifies one run of the origin. The origin picks a new number at startup and whenever it
   * recovers its own rumors from an earlier run. Two conflicting rumors with the same run ID prove that the origin
   * equivocated. If the run IDs differ, the origin has merely lost its state.
   */
  readonly runId: number;
  /** ID of the origin's previous message, or 0 if there is none. The IDs in between belong to route rumors. */
  readonly previousId: number;
  /** Hash of the origin's previous signed message, or empty if there is none. */
  readonly previousHash: Uint8Array;
  /** The origin's public key. */
  readonly key: Uint8Array;
}

/**
 * Signs and verifies the wire encoding of rumors. The host supplies the algorithms, which are normally Ed25519 and
 * SHA-256.
 */
export interface SignatureScheme {
  /** This node's public key. */
  readonly key: Uint8Array;
  /** Returns a copy of the rumor that is signed with this node's key. */
  sign(rumor: Rumor, signature: RumorSignature): Rumor;
  /**
   * Encodes one of several consecutive messages that will share a signature. The encoding contains placeholders for the
   * hashes and the signature, which `completeSeries` fills in. `signature` is set only for the first message.
   */
  prepare(rumor: Rumor, signature: RumorSignature | undefined): Rumor;
  /**
   * Links consecutive rumors by writing the hash of the next rumor into each one, and then signs the first rumor. That
   * signature authenticates all of them.
   */
  completeSeries(series: readonly Rumor[]): void;
  /** Parses a rumor's signature fields without verifying them. Returns undefined if they are missing or malformed. */
  read(rumor: Rumor): RumorSignature | undefined;
  /** Returns the hash of the following rumor that is embedded in this rumor, or undefined if the field is absent. */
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
   * Whether this node is guaranteed to have every rumor that was ever signed with its key, now and in the future. Only
   * then may several messages share a signature. A node without this guarantee could reuse an ID by accident. A peer
   * that has the older message with that ID could then not verify the other messages that share the signature.
   */
  readonly isHistoryKnown?: boolean | undefined;
}

/** The empty hash, which an origin's first message carries as its `previousHash`. */
export const EMPTY_HASH = new Uint8Array(0);

/**
 * Maximum number of messages that can share one signature. The limit bounds how far back a node must search for the
 * signature after a restart or a suspected fork.
 */
export const MAX_SERIES_LENGTH = 256;

/**
 * Signs this node's rumors and links them into its hash chain. No packet is sent before the event-loop iteration ends,
 * so the messages of one iteration can share a signature.
 */
export class RumorSigner {
  readonly chains: SignatureChains;
  private readonly runIds: Random;
  private runId: number;
  /** The messages that will share the next signature. Their hashes and the signature have not been written yet. */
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
    const last = own?.getRecent(own.nextId - 1);
    // If this node's last rumor before the restart was a route rumor, only its ID was persisted. Sign the rumor again.
    if (last?.text === '') own?.append(this.sign(last));
  }

  /**
   * Signs this node's next rumor. If the rumor shares its signature with other rumors, its encoding is incomplete until
   * `flush` is called.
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

  /** Links and signs the pending messages. Must be called before any of them is sent or compared. */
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
  /**
   * ID of the origin's last rumor with a payload, or 0 if there is none. If the newest rumor is a route rumor, this is
   * its `previousId`.
   */
  lastId: number;
  /** Hash of the last signed message. The field holds the message itself until the hash is first needed. */
  signed: Uint8Array | Rumor;
  signedId: number;
  /** The expected hash of the origin's next rumor, if the last message contains one. */
  next: Uint8Array | undefined;
  isForked: boolean;
}

/**
 * Tracks the public key and the hash chain of every origin that signs its rumors. An origin's key comes from the list
 * of trusted keys or, if there is no list, from its first accepted rumor.
 */
export class SignatureChains {
  private readonly chains = new Map<string, Chain>();
  /** The keys of cluster nodes by node name. Each epoch has its own chain, but all epochs of a node share one key. */
  private readonly nodeKeys = new Map<string, { readonly key: Uint8Array; chainCount: number }>();

  constructor(private readonly options: SigningOptions) {}

  /** Names of the origins that have signed conflicting rumors. */
  get forked(): readonly string[] {
    return Array.from(this.chains).flatMap(([name, { isForked }]) => (isForked ? [name] : []));
  }

  /** Returns whether unsigned rumors from this origin must be rejected. */
  mustBeSigned(name: string): boolean {
    return this.options.keys !== undefined || this.boundKeyOf(name) !== undefined;
  }

  /** Returns whether `key` may sign the rumors of this origin. */
  isKeyOf(name: string, key: Uint8Array): boolean {
    const known = this.boundKeyOf(name) ?? this.options.keys?.get(nodeNameOf(name));
    return known === undefined ? this.options.keys === undefined : bytesEqual(known, key);
  }

  private boundKeyOf(origin: string): Uint8Array | undefined {
    const name = nodeNameOf(origin);
    return (this.chains.get(origin) ?? this.nodeKeys.get(name) ?? this.chains.get(name))?.key;
  }

  /** Counts a new chain toward the key of its node. */
  private bindNodeKey(origin: string, key: Uint8Array): void {
    const name = nodeNameOf(origin);
    if (name === origin || this.chains.has(origin)) return;
    const known = this.nodeKeys.get(name);
    if (known === undefined) this.nodeKeys.set(name, { key: key.slice(), chainCount: 1 });
    else known.chainCount++;
  }

  /** Detaches an origin's chain from its last rumor after a gap, so that any validly signed rumor may follow. */
  detach(name: string): void {
    const chain = this.chains.get(name);
    if (chain !== undefined) Object.assign(chain, { runId: -1, next: undefined });
  }

  /** Returns the public key that an origin signs with, or undefined if no key has been recorded. */
  keyOf(name: string): Uint8Array | undefined {
    return this.chains.get(name)?.key;
  }

  /** Returns the run ID of an origin's last signed rumor, if any. */
  runIdOf(name: string): number | undefined {
    return this.chains.get(name)?.runId;
  }

  /**
   * Restores an origin's persisted public key, unless the key is already known from a stored message. The origin's next
   * rumor may have any run ID.
   */
  restore({ name, key, nextId, nextHash }: RestoredOrigin, lastMessage: Rumor | undefined): void {
    if (key === undefined || this.chains.has(name) || !this.isKeyOf(name, key)) return;
    this.bindNodeKey(name, key);
    const lastId = nextHash === undefined ? 0 : nextId - 1;
    this.chains.set(name, {
      key,
      runId: 0,
      lastId,
      signed: EMPTY_HASH,
      signedId: lastId,
      next: nextHash,
      isForked: false,
    });
    if (lastMessage !== undefined && this.options.signatures.nextHash(lastMessage) !== undefined)
      this.extend(lastMessage, undefined);
  }

  /** Returns whether the origin's last signed rumor has been evicted, so that the log no longer contains the key. */
  hasLostKey({ name, firstRecentId }: Origin): boolean {
    const chain = this.chains.get(name);
    return chain !== undefined && chain.signedId < firstRecentId;
  }

  /** Returns the expected hash of an origin's next rumor, or undefined if that rumor must carry its own signature. */
  nextHashOf(name: string): Uint8Array | undefined {
    const next = this.chains.get(name)?.next;
    return next?.some((byte) => byte !== 0) === true ? next : undefined;
  }

  /**
   * Records an origin's public key and starts tracking its hash chain. Does nothing if a key has already been recorded.
   */
  bind(name: string, key: Uint8Array, runId: number): void {
    this.bindNodeKey(name, key);
    if (!this.chains.has(name))
      this.chains.set(name, {
        key: key.slice(),
        runId,
        lastId: 0,
        signed: EMPTY_HASH,
        signedId: 0,
        next: undefined,
        isForked: false,
      });
  }

  /** Forgets an origin's public key and hash chain. */
  remove(name: string): void {
    const nodeName = nodeNameOf(name);
    const nodeKey = this.chains.delete(name) && nodeName !== name ? this.nodeKeys.get(nodeName) : undefined;
    if (nodeKey !== undefined && --nodeKey.chainCount === 0) this.nodeKeys.delete(nodeName);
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

  /** Returns the rumor whose signature covers `message`, or undefined if there is none or it has been evicted. */
  findSigned(message: Rumor, origin: Origin): Rumor | undefined {
    const { signatures } = this.options;
    for (let each: Rumor | undefined = message; each !== undefined; each = origin.getRecent(each.id - 1)) {
      if (signatures.read(each) !== undefined) return each;
      if (signatures.nextHash(each) === undefined) return undefined;
    }
    return undefined;
  }

  /**
   * Appends an accepted rumor to its origin's hash chain. A route rumor states which message the origin published last.
   * If the origin has lost its state, that message can differ from the last one stored here (K9 in
   * docs/reference/protocol.md).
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
    } else if (chain.signed === EMPTY_HASH) {
      // The signed rumor is no longer available. Use this rumor as a stand-in, which is safe because no node compares
      // this hash.
      chain.signed = rumor;
      chain.signedId = rumor.id;
    }
  }

  /** Discards the head of an origin's hash chain after a gap, so that the rumor with this signature links to it. */
  restart(name: string, { previousId, previousHash }: RumorSignature): void {
    const chain = this.chains.get(name);
    if (chain === undefined) return;
    chain.lastId = chain.signedId = previousId;
    chain.signed = previousHash;
    chain.next = undefined;
  }

  /**
   * Copies the hashes out of an origin's last rumor, so that the datagram that contains them can be garbage collected.
   */
  compact(name: string): void {
    const chain = this.chains.get(name);
    if (chain === undefined) return;
    chain.signed = this.signedHash(chain).slice();
    chain.next = chain.next?.slice();
  }

  /**
   * Returns whether the origin's last message contains the hash of this rumor, in which case the rumor needs no
   * signature.
   */
  announces(rumor: Rumor): boolean {
    const chain = this.chains.get(rumor.origin);
    if (chain?.next === undefined || chain.lastId !== rumor.id - 1 || !this.isInSeries(rumor, undefined)) return false;
    return bytesEqual(chain.next, this.options.signatures.hash(rumor));
  }

  /**
   * Returns whether a rumor is close enough to the rumor `signed` to share its signature (see `MAX_SERIES_LENGTH`).
   * `signed` defaults to the origin's last signed rumor.
   */
  isInSeries({ origin, id }: Rumor, signed: Rumor | undefined): boolean {
    return id - (signed?.id ?? this.chains.get(origin)?.signedId ?? 0) < MAX_SERIES_LENGTH;
  }

  /** Returns the `previousId` and `previousHash` that the origin's next signed rumor must contain. */
  head(name: string): Pick<RumorSignature, 'previousId' | 'previousHash'> {
    const chain = this.chains.get(name);
    return { previousId: chain?.lastId ?? 0, previousHash: chain === undefined ? EMPTY_HASH : this.signedHash(chain) };
  }

  /**
   * Returns whether a signed rumor proves that its origin equivocated. This is the case if the rumor comes from the
   * same run as the stored rumors but does not link to them.
   */
  contradicts(name: string, { runId, previousHash }: RumorSignature): boolean {
    const chain = this.chains.get(name);
    if (chain === undefined || chain.runId !== runId) return false;
    return this.nextHashOf(name) !== undefined || !bytesEqual(previousHash, this.signedHash(chain));
  }

  /**
   * Marks an origin as having signed conflicting rumors. Returns false if the origin was already marked or does not
   * sign.
   */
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
