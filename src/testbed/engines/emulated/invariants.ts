// Safety invariants of the gossip protocol. If auditing is enabled, the simulator checks them after every step of every
// node, so that a run fails at the step that caused the violation.

import type { Node } from '../../../core/node.js';
import { contentKey } from '../../../core/protocol/content.js';
import { nodeNameOf } from '../../../core/protocol/epoch.js';
import { LIMITS } from '../../../core/protocol/limits.js';
import type { LogEntry } from '../../../core/rumors/log-entry.js';
import { summarize } from '../../../core/rumors/log-entry.js';
import { OriginFormatter } from '../../../text/origin.js';
import { formatPayload } from '../../../text/payload.js';
import { decode } from '../../../wire/codec.js';
import type { Datagram } from './node-table.js';

/** The part of the simulator that the invariant checker reads. */
interface CheckedNetwork {
  readonly now: number;
  readonly names: readonly string[];
  node(index: number): Node;
}

/** The error that aborts a run when a node violates an invariant. */
export class InvariantViolationError extends Error {
  /** @param invariant The invariant's number in the documentation of `InvariantChecker`. */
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
  /** Number of log entries checked so far. */
  position: number;
  version: number;
  readonly nextIds: Map<string, number>;
  /** IDs of the accepted messages, by origin. */
  readonly accepted: Map<string, Set<number>>;
  /** The first ID of each origin that is not covered by a gap or by log entries that were evicted before the check. */
  readonly firstChecked: Map<string, number>;
  /** The ID after the last gap of each origin. */
  readonly gapEnds: Map<string, number>;
}

/**
 * Checks the invariants that must hold after every step of every node:
 *
 * 1. A node accepts each message of an origin once, in ID order. A message may arrive late if a route rumor had the
 *    same ID. A message that is part of a gap is never accepted.
 * 2. A node stores only messages that were published.
 * 3. Version vector entries never decrease, and every message that they cover was accepted or is part of a gap.
 *    In the course mode, an origin may replace its damaged message with a route rumor as a placeholder.
 * 4. The numbers of neighbors and origins stay within their limits.
 * 5. Only the sender and the destination store a private message, and the message was actually sent.
 * 6. The hop limit of a unicast packet is nonnegative and below the largest `hopLimit` setting.
 *
 * Published messages must not be empty. When a node restarts and loses its state, its checks start from scratch.
 */
export class InvariantChecker {
  private readonly states: (CheckedState | undefined)[] = [];
  /** Published payloads, by origin. */
  private readonly published = new Map<string, Set<string>>();
  /**
   * Rumor IDs that each origin has used for messages. An origin that lost its state can reuse IDs, so the same ID may
   * also have been used for a route rumor.
   */
  private readonly issued = new Map<string, Set<number>>();
  /** IDs used for route rumors, by origin. */
  private readonly routes = new Map<string, Set<number>>();
  /** Payloads of the private messages that were sent, keyed by `<origin> to <destination>`. */
  private readonly privatePayloads = new Map<string, Set<string>>();
  private maxHopLimit = 0;

  /**
   * Records a message by its `contentKey`, which for plain text is the text itself. Call this method before the message
   * is published. `destination` is set for a private message.
   */
  onPublish(origin: string, text: string, destination?: string): void {
    if (destination === undefined) setOf(this.published, origin).add(text);
    else setOf(this.privatePayloads, `${origin} to ${destination}`).add(text);
  }

  /** Raises the maximum allowed hop limit. Call this method with the `hopLimit` setting of every node. */
  allowHops(limit: number): void {
    this.maxHopLimit = Math.max(this.maxHopLimit, limit);
  }

  /** Throws InvariantViolationError if a packet's hop limit is out of range. */
  checkPacket(node: Node, datagram: Datagram, now: number): void {
    const packet = datagram instanceof Uint8Array ? decode(datagram, 'course') : datagram;
    if (typeof packet === 'string' || !('hopLimit' in packet)) return;
    const { kind, hopLimit } = packet;
    if (!(hopLimit >= 0 && hopLimit < this.maxHopLimit))
      fail(6, node, `sent a ${kind} packet with invalid hop limit ${hopLimit}`, now);
  }

  /** Checks a node after a step. Throws InvariantViolationError for the first violated invariant. */
  check(network: CheckedNetwork, index: number): void {
    const node = network.node(index);
    const state = this.stateOf(index, node);
    if (state.position < node.log.oldest) skipEvicted(node, state);
    for (; state.position < node.log.next; state.position++)
      this.checkEntry(node, state, node.log.at(state.position), network.now);
    if (node.vectorVersion === state.version) return;
    state.version = node.vectorVersion;
    for (const { identifier, nextId } of node.vector()) this.checkNext(node, state, identifier, nextId, network.now);
    if (state.nextIds.size > LIMITS.origins) fail(4, node, 'exceeded the limit on the number of origins', network.now);
    if (node.neighbors.length > Math.max(LIMITS.configuredPeers, network.names.length) + LIMITS.discoveredPeers)
      fail(4, node, 'exceeded the limit on the number of peers', network.now);
  }

  private formatOrigin(origin: string): string {
    return new OriginFormatter([...this.issued.keys(), ...this.routes.keys()]).format(origin);
  }

  private stateOf(index: number, node: Node): CheckedState {
    const before = this.states[index];
    if (before?.node === node) return before;
    const state = {
      node,
      position: 0,
      version: 0,
      nextIds: new Map(),
      accepted: new Map(),
      firstChecked: new Map(),
      gapEnds: new Map(),
    };
    this.states[index] = state;
    return state;
  }

  private checkEntry(
    node: Node,
    { accepted, nextIds, firstChecked, gapEnds }: CheckedState,
    entry: LogEntry,
    now: number,
  ): void {
    const { kind, origin, id, firstId } = summarize(entry);
    if (entry.kind === 'message' && entry.message.kind === 'private')
      this.checkPrivate(node, origin, entry.message.destination ?? '', contentKey(entry.message.content), now);
    // The gap for a damaged private message has the ID 0.
    if (kind !== 'rumor' && (kind !== 'gap' || id === 0)) return;
    const ids = setOf(accepted, origin);
    const first = Math.max(nextIds.get(origin) ?? 1, firstChecked.get(origin) ?? 1);
    for (let earlier = first; earlier < firstId; earlier++) this.checkAccepted(node, origin, earlier, ids, now);
    if (entry.kind === 'gap') {
      if (firstId < (nextIds.get(origin) ?? 1))
        fail(1, node, `reported a gap at ${this.formatOrigin(origin)}:${firstId} too late`, now);
      firstChecked.set(origin, id + 1);
      gapEnds.set(origin, id + 1);
      // If a node's own rumor is damaged on disk, its peers may advance past that ID without accepting a message. Treat
      // the ID like that of a route rumor, so that `checkAccepted` does not report it. This applies only in the course
      // mode, in which the origin is the node's name.
      if (origin === node.name && entry.gap.reason === 'damaged') setOf(this.routes, origin).add(id);
      return;
    }
    if (id < (gapEnds.get(origin) ?? 1))
      fail(1, node, `accepted rumor ${this.formatOrigin(origin)}:${id} after skipping it`, now);
    if (ids.has(id)) fail(1, node, `accepted rumor ${this.formatOrigin(origin)}:${id} twice`, now);
    const { content } = entry.message;
    if (this.published.get(nodeNameOf(origin))?.has(contentKey(content)) !== true)
      fail(
        2,
        node,
        `stored rumor ${this.formatOrigin(origin)}:${id} "${formatPayload(content.payload)}", which was never published`,
        now,
      );
    ids.add(id);
    if (origin === node.origin) setOf(this.issued, origin).add(id);
  }

  private checkPrivate(node: Node, origin: string, destination: string, text: string, now: number): void {
    if (origin !== node.name && destination !== node.name)
      fail(
        5,
        node,
        `stored a private message from ${origin} to ${destination} although it is neither the sender nor the recipient`,
        now,
      );
    if (this.privatePayloads.get(`${origin} to ${destination}`)?.has(text) === true) return;
    fail(5, node, `stored the private message "${text}" from ${origin} to ${destination}, which was never sent`, now);
  }

  private checkNext(node: Node, state: CheckedState, origin: string, nextId: number, now: number): void {
    const before = state.nextIds.get(origin) ?? 1;
    if (nextId < before)
      fail(3, node, `decreased its next ID for origin ${this.formatOrigin(origin)} from ${before} to ${nextId}`, now);
    state.nextIds.set(origin, nextId);
    for (let id = Math.max(before, state.firstChecked.get(origin) ?? 1); id < nextId; id++)
      this.checkAccepted(node, origin, id, state.accepted.get(origin), now);
  }

  /**
   * Checks that the node has accepted the message with this ID. Route rumors do not appear in the log. If the ID is
   * missing from the origin's own log, it is therefore assumed to belong to a route rumor.
   */
  private checkAccepted(
    node: Node,
    origin: string,
    id: number,
    ids: ReadonlySet<number> | undefined,
    now: number,
  ): void {
    if (ids?.has(id) === true) return;
    if (origin === node.origin) setOf(this.routes, origin).add(id);
    if (this.routes.get(origin)?.has(id) === true || this.issued.get(origin)?.has(id) !== true) return;
    fail(3, node, `advanced past rumor ${this.formatOrigin(origin)}:${id} without accepting it`, now);
  }
}

/** Exempts the IDs that a node has reached from invariant 3, because their log entries can no longer be read. */
function skipEvicted(node: Node, state: CheckedState): void {
  state.position = node.log.oldest;
  for (const { identifier, nextId } of node.vector()) state.firstChecked.set(identifier, nextId);
}

function setOf<Element>(sets: Map<string, Set<Element>>, key: string): Set<Element> {
  let set = sets.get(key);
  if (set === undefined) sets.set(key, (set = new Set()));
  return set;
}

function fail(invariant: number, node: Node, problem: string, now: number): never {
  throw new InvariantViolationError(invariant, `at ${now} ms ${node.name} ${problem}`);
}
