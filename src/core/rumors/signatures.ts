import { areEqual } from '../hashing/hash.js';
import type { Rumor } from '../protocol/packet.js';
import type { Random } from '../protocol/random.js';
import type { RestoredOrigin } from './log.js';
import type { Origin } from './origin.js';
import type { Rumors } from './rumors.js';

/** What a signed rumor says beside its origin, id and text. */
export interface RumorSignature {
  /** A random number that its origin draws at each start, and after rumors of an earlier run. Two histories of one run are a fork; those of two runs show a node that lost its memory. */
  readonly runId: number;
  /** The id of the origin's text before this rumor; 0: there is none. The ids between are route rumors. */
  readonly previousId: number;
  /** The hash of the origin's signed text before this rumor; empty where there is none. */
  readonly previousHash: Uint8Array;
  /** Of the origin. */
  readonly key: Uint8Array;
}

/** Signs and checks rumors by their bytes on the wire. The host has Ed25519 and SHA-256, or what stands for them. */
export interface Signatures {
  /** This node's public key. */
  readonly key: Uint8Array;
  /** The rumor with the signature of this node. */
  sign(rumor: Rumor, signature: RumorSignature): Rumor;
  /** A rumor of a series, with room for what `completeSeries` writes. `signature`: of the first one; the others have none. */
  prepare(rumor: Rumor, signature: RumorSignature | undefined): Rumor;
  /** Writes into each rumor of a series the hash of the next one, and signs the first: so its signature stands for all. */
  completeSeries(series: readonly Rumor[]): void;
  /** Undefined for a rumor that has no signature where one must be. Says nothing about whether it is valid. */
  read(rumor: Rumor): RumorSignature | undefined;
  /** The hash of the next rumor of a series, as this one names it; undefined where it names none. */
  nextHash(rumor: Rumor): Uint8Array | undefined;
  /** Whether a rumor was signed with the key that its signature names. */
  isValid(rumor: Rumor, signature: RumorSignature): boolean;
  /** Of all bytes of a rumor, its signature included: the one before or behind names it. */
  hash(rumor: Rumor): Uint8Array;
}

export interface SigningOptions {
  readonly signatures: Signatures;
  /** The public keys of all nodes whose rumors are taken, by name. Unset: a name belongs to the first key that is seen with it. */
  readonly keys?: ReadonlyMap<string, Uint8Array> | undefined;
  /**
   * Whether this node holds all that was ever signed with its key, and will as long as the key is used. If not, it could give an id twice. Who then holds
   * the one text needs a signature with each one that follows the other.
   */
  readonly isHistoryKnown?: boolean | undefined;
}

/** The hash of the text before an origin's first one: there is none. */
export const NO_HASH = new Uint8Array(0);

/** Texts that one signature stands for at most: who starts anew, or is shown a fork, has to look for it among as many. */
const LONGEST_SERIES = 256;

/**
 * Signs the rumors of this node, each as a link of its chain. Texts of one turn are a series: nothing leaves before the turn ends, and so the first can name
 * the hash of the second, and so on, and only the first is signed.
 */
export class RumorSigner {
  readonly chains: Chains;
  private readonly runIds: Random;
  private runId: number;
  /** The texts of this turn, whose hashes and signature are still to be written. */
  private series: Rumor[] = [];

  /** `origins`: what is held from an earlier run; its chains go on. */
  constructor(
    name: string,
    random: Random,
    origins: Rumors,
    readonly options: SigningOptions,
  ) {
    this.runIds = random.fork('run');
    this.runId = this.runIds.next();
    this.chains = new Chains(options);
    this.chains.bind(name, options.signatures.key, this.runId);
    for (const origin of origins.origins) this.chains.resume(origin);
    const own = origins.find(name);
    const last = own?.get(own.nextId - 1);
    if (last?.text === '') own?.append(this.sign(last)); // an earlier run has left only the id of its route rumor
  }

  /** The next rumor of this node. What stands for it is complete when the turn ends. */
  sign(rumor: Rumor): Rumor {
    const last = this.series[this.series.length - 1];
    if (last !== undefined && last.id === rumor.id - 1 && rumor.text !== '' && this.series.length < LONGEST_SERIES)
      return this.prepare(rumor, undefined);
    this.endTurn();
    if (this.chains.runIdOf(rumor.origin) !== this.runId) this.runId = this.runIds.next(); // K4 in docs/protocol.md
    const { signatures, isHistoryKnown } = this.options;
    const signature = { runId: this.runId, ...this.chains.end(rumor.origin), key: signatures.key };
    if (isHistoryKnown === true && rumor.text !== '') return this.prepare(rumor, signature);
    const signed = signatures.sign(rumor, signature);
    this.chains.extend(signed, signature);
    return signed;
  }

  /** Completes what this turn has issued. To be called before anything of it leaves, or is compared. */
  endTurn(): void {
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

/** What is known of an origin that signs: its key, and where its chain of hashes has got to. */
interface Chain {
  readonly key: Uint8Array;
  /** Of the last rumor. */
  runId: number;
  /** The id of the last text, as the last rumor says; 0: there is none. */
  lastId: number;
  /** The hash of the last text with a signature, or that text itself until its hash is asked for. */
  signed: Uint8Array | Rumor;
  signedId: number;
  /** The hash that the last text names as that of the next one; undefined where it names none. */
  next: Uint8Array | undefined;
  isForked: boolean;
}

/** The chains of all origins that sign, by name. A name keeps the first key that a rumor was accepted with, or has the one that the user has given. */
export class Chains {
  private readonly chains = new Map<string, Chain>();

  constructor(private readonly options: SigningOptions) {}

  /** Names of the origins that have signed two rumors where there can only be one. */
  get forked(): readonly string[] {
    return Array.from(this.chains).flatMap(([name, { isForked }]) => (isForked ? [name] : []));
  }

  /** Whether rumors of this name are only taken with a signature. */
  mustBeSigned(name: string): boolean {
    return this.options.keys !== undefined || this.chains.has(name);
  }

  /** Whether the rumors of this name may be signed with this key. */
  isKeyOf(name: string, key: Uint8Array): boolean {
    const known = this.chains.get(name)?.key ?? this.options.keys?.get(name);
    return known === undefined ? this.options.keys === undefined : areEqual(known, key);
  }

  /** The key that a name belongs to, as rumors have shown it. */
  keyOf(name: string): Uint8Array | undefined {
    return this.chains.get(name)?.key;
  }

  /** Of the last rumor of an origin. */
  runIdOf(name: string): number | undefined {
    return this.chains.get(name)?.runId;
  }

  /** Binds a name to the key that an earlier run has noted, where no text is held that shows it. Its next rumor may be of any run. */
  restore({ name, key, nextId, nextHash }: RestoredOrigin, lastText: Rumor | undefined): void {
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
    if (lastText !== undefined && this.options.signatures.nextHash(lastText) !== undefined)
      this.extend(lastText, undefined);
  }

  /** Whether the text whose signature stands for the last one is held no longer: then the log does not show whose name it is. */
  hasLostKey({ name, keptFrom }: Origin): boolean {
    const chain = this.chains.get(name);
    return chain !== undefined && chain.signedId < keptFrom;
  }

  /** What names the next rumor of an origin, to be kept where its last text is not. */
  nextHashOf(name: string): Uint8Array | undefined {
    const next = this.chains.get(name)?.next;
    return next?.some((byte) => byte !== 0) === true ? next : undefined;
  }

  /** Begins the chain of a name, unless there is one. */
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

  /** Goes on with the chain that the held rumors of an origin show. */
  resume(origin: Origin): void {
    const last = origin.lastText;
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

  /** The rumor whose signature stands for a text that is held; undefined where there is none, or no longer. */
  findSigned(text: Rumor, origin: Origin): Rumor | undefined {
    const { signatures } = this.options;
    for (let each: Rumor | undefined = text; each !== undefined; each = origin.get(each.id - 1)) {
      if (signatures.read(each) !== undefined) return each;
      if (signatures.nextHash(each) === undefined) return undefined;
    }
    return undefined;
  }

  /** A rumor was accepted. A route rumor says which text is the last: not the one held, where the origin has lost its memory since (K9). */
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
      chain.signed = rumor; // the signed one is lost: a hash must be there, and none compares it
      chain.signedId = rumor.id;
    }
  }

  /** Keeps only what is needed of the last rumor of another node: its bytes may be a whole datagram, and names are many. */
  compact(name: string): void {
    const chain = this.chains.get(name);
    if (chain === undefined) return;
    chain.signed = this.signedHash(chain).slice();
    chain.next = chain.next?.slice();
  }

  /** Whether the last text names this rumor as the next: then it needs no signature. */
  announces(rumor: Rumor): boolean {
    const chain = this.chains.get(rumor.origin);
    if (chain?.next === undefined || chain.lastId !== rumor.id - 1 || !this.isInSeries(rumor, undefined)) return false;
    return areEqual(chain.next, this.options.signatures.hash(rumor));
  }

  /** Whether a signature may still stand for a text. `signed`: the rumor that has it; undefined: the last one of the chain. */
  isInSeries({ origin, id }: Rumor, signed: Rumor | undefined): boolean {
    return id - (signed?.id ?? this.chains.get(origin)?.signedId ?? 0) < LONGEST_SERIES;
  }

  /** The text that the next rumor of this name has to name as the one before it. */
  end(name: string): Pick<RumorSignature, 'previousId' | 'previousHash'> {
    const chain = this.chains.get(name);
    return { previousId: chain?.lastId ?? 0, previousHash: chain === undefined ? NO_HASH : this.signedHash(chain) };
  }

  /** Whether a next rumor contradicts the last one: the same run of the origin has said before that something else came there. */
  contradicts(name: string, { runId, previousHash }: RumorSignature): boolean {
    const chain = this.chains.get(name);
    if (chain === undefined || chain.runId !== runId) return false;
    return this.nextHashOf(name) !== undefined || !areEqual(previousHash, this.signedHash(chain));
  }

  /** Notes that an origin has forked. Returns whether that is news. */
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
