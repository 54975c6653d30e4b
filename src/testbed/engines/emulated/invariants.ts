import type { Node } from '../../../core/node.js';
import { LIMITS } from '../../../core/protocol/limits.js';
import { decode } from '../../../wire/codec.js';
import type { Datagram } from './emulated-node.js';

/** The network whose nodes are checked. */
interface CheckedNetwork {
  readonly now: number;
  readonly names: readonly string[];
  node(index: number): Node;
}

/** The error of a run that is over, because a node has broken an invariant. */
export class BrokenInvariant extends Error {
  /** `invariant`: its number in the list of `Invariants`. */
  constructor(
    readonly invariant: number,
    message: string,
  ) {
    super(message);
  }
}

/** The state of a node at its last check. */
interface CheckedState {
  readonly node: Node;
  /** Number of log entries checked. */
  position: number;
  version: number;
  readonly nextIds: Map<string, number>;
  /** By origin: the ids of accepted texts. */
  readonly accepted: Map<string, Set<number>>;
}

/**
 * A checker of invariants, which must hold after every turn of every node:
 *
 * 1. A node accepts the texts of an origin in the order of their ids, each once; a text for which a route rumor had stood may come late.
 * 2. It holds only published texts.
 * 3. The entries of its vector never decrease, and it has accepted every text below them.
 * 4. Neighbors and origins stay within their bounds.
 * 5. Only sender and destination keep a private message, and it was sent.
 * 6. A packet for one node never has more hops left than a setting allows.
 *
 * Texts must not be empty. The checks of a node without its memory begin anew.
 */
export class Invariants {
  private readonly states: (CheckedState | undefined)[] = [];
  /** By origin: published texts, and ids of texts and of route rumors. Two instances may use an id for both. */
  private readonly published = new Map<string, Set<string>>();
  private readonly issued = new Map<string, Set<number>>();
  private readonly routes = new Map<string, Set<number>>();
  /** By `origin to destination`. */
  private readonly privateTexts = new Map<string, Set<string>>();
  private mostHops = 0;

  /** To be called for every text before it is published. `destination`: of a private message. */
  onPublish(origin: string, text: string, destination?: string): void {
    if (destination === undefined) setOf(this.published, origin).add(text);
    else setOf(this.privateTexts, `${origin} to ${destination}`).add(text);
  }

  /** To be called with every node's `hopLimit`. */
  allowHops(limit: number): void {
    this.mostHops = Math.max(this.mostHops, limit);
  }

  /** Throws an error for a packet with too many hops left. */
  checkPacket(node: Node, datagram: Datagram, now: number): void {
    const packet = datagram instanceof Uint8Array ? decode(datagram, 'course') : datagram;
    if (typeof packet === 'string' || !('hopLimit' in packet)) return;
    const { kind, hopLimit } = packet;
    if (!(hopLimit >= 0 && hopLimit < this.mostHops))
      fail(6, node, `sent a ${kind} packet with invalid hop limit ${hopLimit}`, now);
  }

  /** Throws an error for the first broken invariant. */
  check(network: CheckedNetwork, index: number): void {
    const node = network.node(index);
    const state = this.stateOf(index, node);
    for (; state.position < node.log.next; state.position++) this.checkEntry(node, state, state.position, network.now);
    if (node.vectorVersion === state.version) return;
    state.version = node.vectorVersion;
    for (const { identifier, nextId } of node.vector()) this.checkNext(node, state, identifier, nextId, network.now);
    if (state.nextIds.size > LIMITS.origins) fail(4, node, 'exceeded the limit on the number of origins', network.now);
    if (node.neighbors.length > Math.max(LIMITS.configuredPeers, network.names.length) + LIMITS.discoveredPeers)
      fail(4, node, 'exceeded the limit on the number of peers', network.now);
  }

  private stateOf(index: number, node: Node): CheckedState {
    const before = this.states[index];
    if (before?.node === node) return before;
    const state = { node, position: 0, version: 0, nextIds: new Map(), accepted: new Map() };
    this.states[index] = state;
    return state;
  }

  private checkEntry(node: Node, { accepted, nextIds }: CheckedState, position: number, now: number): void {
    const { kind, origin, id, text, destination } = node.log.at(position);
    if (kind === 'private') this.checkPrivate(node, origin, destination ?? '', text, now);
    if (kind !== 'rumor') return;
    const ids = setOf(accepted, origin);
    if (ids.has(id)) fail(1, node, `accepted rumor ${origin}:${id} twice`, now);
    if (this.published.get(origin)?.has(text) !== true)
      fail(2, node, `stored rumor ${origin}:${id} "${text}", which was never published`, now);
    ids.add(id);
    if (origin === node.name) setOf(this.issued, origin).add(id);
    for (let earlier = nextIds.get(origin) ?? 1; earlier < id; earlier++)
      this.checkHeld(node, origin, earlier, ids, now);
  }

  private checkPrivate(node: Node, origin: string, destination: string, text: string, now: number): void {
    if (origin !== node.name && destination !== node.name)
      fail(
        5,
        node,
        `stored a private message from ${origin} to ${destination} although it is neither the sender nor the recipient`,
        now,
      );
    if (this.privateTexts.get(`${origin} to ${destination}`)?.has(text) === true) return;
    fail(5, node, `stored the private message "${text}" from ${origin} to ${destination}, which was never sent`, now);
  }

  private checkNext(node: Node, state: CheckedState, origin: string, nextId: number, now: number): void {
    const before = state.nextIds.get(origin) ?? 1;
    if (nextId < before) fail(3, node, `decreased its next ID for origin ${origin} from ${before} to ${nextId}`, now);
    state.nextIds.set(origin, nextId);
    for (let id = before; id < nextId; id++) this.checkHeld(node, origin, id, state.accepted.get(origin), now);
  }

  /** Ids without a text belong to route rumors, which are in no log. The origin has them first. */
  private checkHeld(node: Node, origin: string, id: number, ids: ReadonlySet<number> | undefined, now: number): void {
    if (ids?.has(id) === true) return;
    if (origin === node.name) setOf(this.routes, origin).add(id);
    if (this.routes.get(origin)?.has(id) === true || this.issued.get(origin)?.has(id) !== true) return;
    fail(3, node, `advanced past rumor ${origin}:${id} without accepting it`, now);
  }
}

function setOf<Element>(sets: Map<string, Set<Element>>, key: string): Set<Element> {
  let set = sets.get(key);
  if (set === undefined) sets.set(key, (set = new Set()));
  return set;
}

function fail(invariant: number, node: Node, what: string, now: number): never {
  throw new BrokenInvariant(invariant, `at ${now} ms ${node.name} ${what}`);
}
