// Detects nodes that disagree although their version vectors match. In the course mode, a node that has lost its state
// can use a rumor ID twice, with two possible results:
//
// - Nodes have different messages under the ID. Each node keeps its message, so this conflict is permanent.
// - Some nodes have a message, and others have only a route rumor. The conflict ends if the message reaches those
//   nodes, but anti-entropy never requests it.
//
// The detector stores one hash per message. It compares deliveries only after their origin has restarted, and stores
// data per node only for a delivery that differs. External nodes are ignored, because their state is only inferred.
//
// The testbed reports a conflict on every engine:
//
// - If running or paused nodes have different messages under one ID, AwaitConverged fails with INVALID_STATE. So do
//   RunUntil and AwaitRumors if they wait for that ID or for a later ID of the same origin.
// - If a node has a route rumor in place of a message, these calls wait until the message replaces it or the timeout
//   expires.
// - The assertions `delivered`, `coverage`, `converged`, `noneLost` and `residue` count the ID as undelivered at each
//   node that is missing one of its messages. The metrics of a report count only IDs.
// - Explain, the failure report, and the timeouts of watches and event loops name the ID and the nodes.
//
// The detector compares only messages that Peerster nodes publish and store, and does not distinguish equal payloads. A
// call that goes directly to a node's UIPort bypasses it. A payload that a link has corrupted is no conflict. On real
// sockets with storage, the detector does not notice that a restarted node has a route rumor in place of a message.

import { fingerprint } from '../../core/hashing/fingerprint.js';
import { type Content, contentKey } from '../../core/protocol/content.js';
import { hasEpoch } from '../../core/protocol/epoch.js';
import { PeersterError } from '../../core/protocol/errors.js';
import type { RequestedRumors } from '../../node/control/version-vector.js';
import { formatCount } from '../../text/format.js';
import { isRunning } from '../engines/convergence.js';
import type { Engine } from '../engines/engine.js';
import { NO_NODE, type Recorder } from '../recording/recorder.js';
import { formatNames } from '../scenario/node-patterns.js';

/** A rumor ID for which the nodes have different messages. */
export interface IdConflict {
  readonly origin: string;
  readonly id: number;
  /** The nodes that are missing a message with this ID, although their version vectors cover the ID. */
  readonly nodes: readonly number[];
  readonly description: string;
}

/** The part of a network that a wait refers to. The default is all rumors at all running nodes. */
export interface ConflictScope {
  readonly nodes?: readonly number[] | undefined;
  readonly versionVector?: readonly RequestedRumors[];
}

/** The messages that differ from the first message with their ID. */
interface LaterMessages {
  /** Hashes in order of publication. A payload that a link has corrupted is not listed. */
  readonly published: Set<number>;
  readonly hashByNode: Map<number, number>;
}

/** A message that `replica` has and `node` is missing. */
interface AbsentMessage {
  readonly origin: string;
  readonly id: number;
  readonly node: number;
  readonly replica: number;
}

/** Returns the hash that distinguishes the messages under one ID. */
export function hashContent(content: Content): number {
  return fingerprint(contentKey(content));
}

/** Finds the IDs under which built-in nodes disagree because their origin has reused them. */
export class ReusedIdDetector {
  /** Hash of the first message with each ID, by origin. */
  private readonly firstHashes = new Map<string, Map<number, number>>();
  private readonly laterMessages = new Map<string, Map<number, LaterMessages>>();
  /** Names of the built-in nodes that have lost their in-memory state. */
  private readonly restarted = new Set<string>();

  constructor(
    private readonly network: { readonly engine: Engine; readonly recorder: Recorder },
    private readonly hasStorage: boolean,
  ) {
    const { engine } = network;
    engine.observe({
      onAccepted: (_at, node, origin, id, from, content) => {
        if (content !== undefined && id > 0 && !hasEpoch(origin)) this.record(node, origin, id, from, content);
      },
      onNodeChange: (_at, node, change) => {
        if (change !== 'restarted-without-state' || engine.instance(node).external !== undefined) return;
        this.restarted.add(engine.names[node] as string);
        for (const byId of this.laterMessages.values())
          for (const later of byId.values()) later.hashByNode.delete(node);
      },
    });
  }

  private record(node: number, origin: string, id: number, from: number, content: Content): void {
    let hashes = this.firstHashes.get(origin);
    if (hashes === undefined) this.firstHashes.set(origin, (hashes = new Map()));
    const first = hashes.get(id);
    if (first !== undefined && !this.restarted.has(origin)) return;
    const hash = hashContent(content);
    if (first === undefined) hashes.set(id, hash);
    if (first === undefined || first === hash) return;
    let byId = this.laterMessages.get(origin);
    if (byId === undefined) this.laterMessages.set(origin, (byId = new Map()));
    let later = byId.get(id);
    if (later === undefined) byId.set(id, (later = { published: new Set(), hashByNode: new Map() }));
    later.hashByNode.set(node, hash);
    if (from === NO_NODE) later.published.add(hash);
  }

  /** Whether a node has restarted in a network whose messages have no epochs. */
  get isReusePossible(): boolean {
    return this.restarted.size > 0 && this.firstHashes.size > 0;
  }

  /**
   * Returns whether the message that a node has delivered under an ID is another publication than the one with `hash`.
   * The default for `hash` is the first message with the ID.
   */
  hasOtherMessage(node: number, origin: string, id: number, hash?: number): boolean {
    const later = this.laterMessages.get(origin)?.get(id);
    if (later === undefined) return false;
    const first = this.firstHashes.get(origin)?.get(id);
    const stored = later.hashByNode.get(node);
    const isCorrupted = stored !== undefined && !later.published.has(stored);
    return !isCorrupted && (stored ?? first) !== (hash ?? first);
  }

  /** Lists the conflicts that affect a scope, with at most one entry per ID. */
  find(scope: ConflictScope = {}): IdConflict[] {
    const conflicts = [...this.findPermanent(scope)];
    const listed = new Set(conflicts.map(({ origin, id }) => `${id} ${origin}`));
    for (const { origin, id, replica } of this.findAbsent(scope)) {
      const nodes = this.nodesOf(scope).filter(
        (node) => this.isAbsent(node, origin, id) && this.network.engine.nextId(node, origin) > id,
      );
      if (nodes.length === 0 || listed.has(`${id} ${origin}`)) continue;
      const description = `nodes disagree on ID ${id} from ${origin}: it is a message at ${this.format([replica])}, but a route rumor or a lost message at ${this.format(nodes)}`;
      conflicts.push({ origin, id, nodes, description });
    }
    return conflicts;
  }

  /** Throws INVALID_STATE if a permanent conflict affects a scope. */
  checkAgreement(scope: ConflictScope): void {
    const description = describeConflicts([...this.findPermanent(scope)]);
    if (description !== undefined) throw new PeersterError('INVALID_STATE', description);
  }

  /**
   * Returns a function that reports whether a wait whose version vectors are complete may end. That is the case if no
   * message is absent, or if a conflict is permanent. Repeated calls are cheap while the same message remains absent.
   */
  makeDecisionCheck(scope: ConflictScope = {}): () => boolean {
    let absent: AbsentMessage | undefined;
    const persists = ({ node, replica, origin, id }: AbsentMessage): boolean =>
      this.isAbsent(node, origin, id) && this.hasMessage(replica, origin, id);
    return () => {
      if (absent !== undefined && persists(absent)) return false;
      [absent] = this.findAbsent(scope);
      if (absent !== undefined && !this.findPermanent(scope).next().done) absent = undefined;
      return absent === undefined;
    };
  }

  private *findPermanent(scope: ConflictScope): Generator<IdConflict> {
    for (const [origin, id, later, lastId] of this.select(this.laterMessages, scope)) {
      const groups = this.groupByMessage(origin, id, later);
      // Suppose that a restarted node reuses an ID for a new message, and a client waits for exactly that ID. If the
      // running nodes have only the old message, their version vectors would satisfy the wait. That is a conflict too.
      const isNewestLost = id === lastId && groups.at(-1)?.length === 0;
      const stored = groups.filter((group) => group.length > 0);
      if (stored.length < (isNewestLost ? 1 : 2)) continue;
      const nodes = this.nodesOf(scope).filter(
        (node) => this.isCompared(node) && this.network.engine.nextId(node, origin) > id,
      );
      if (nodes.length === 0) continue;
      const [oldest, next = 'no running node'] = stored.map((group) => this.format(group));
      const description = `different messages have ID ${id} from ${origin}: an earlier message is at ${oldest}, and a later message is at ${next}`;
      yield { origin, id, nodes, description };
    }
  }

  /** Returns the nodes that have each message with an ID, in the order in which the messages were published. */
  private groupByMessage(origin: string, id: number, { published, hashByNode }: LaterMessages): number[][] {
    const groups = new Map([undefined, ...published].map((hash) => [hash, [] as number[]]));
    for (const node of this.nodesOf({}))
      if (this.hasMessage(node, origin, id)) groups.get(hashByNode.get(node))?.push(node);
    return [...groups.values()];
  }

  private *findAbsent(scope: ConflictScope): Generator<AbsentMessage, undefined> {
    let nodes: readonly number[] | undefined;
    for (const [origin, id] of this.select(this.firstHashes, scope)) {
      const node = (nodes ??= this.nodesOf(scope)).find((each) => this.isAbsent(each, origin, id));
      if (node === undefined) continue;
      const replica = this.network.engine.names.findIndex((_, each) => this.hasMessage(each, origin, id));
      if (replica >= 0) yield { origin, id, node, replica };
    }
  }

  /** Yields the entries of a table that are in a scope and whose origin has restarted, with the scope's last ID. */
  private *select<T>(table: ReadonlyMap<string, ReadonlyMap<number, T>>, { versionVector }: ConflictScope) {
    if (!this.isReusePossible) return;
    for (const { origin, lastId } of versionVector ??
      [...table.keys()].map((each) => ({ origin: each, lastId: Infinity })))
      if (this.restarted.has(origin))
        for (const [id, value] of table.get(origin) ?? []) if (id <= lastId) yield [origin, id, value, lastId] as const;
  }

  private hasMessage(node: number, origin: string, id: number): boolean {
    const { engine, recorder } = this.network;
    if (!this.isCompared(node) || engine.nextId(node, origin) <= id) return false;
    // If the delivery table is full, only the version vector is available.
    return recorder.deliveryTable.find(origin, id)?.isStoredAt(node) ?? true;
  }

  /** Returns whether a node has neither delivered a message with an ID nor reported a gap for the ID. */
  private isAbsent(node: number, origin: string, id: number): boolean {
    const { engine, recorder } = this.network;
    const rumor = recorder.deliveryTable.find(origin, id);
    if (rumor === undefined || rumor.isStoredAt(node) || !this.isCompared(node)) return false;
    // On real sockets, a restarted node does not report the messages that retention has deleted from its stored log.
    if (this.hasStorage && !engine.time.isVirtual && this.restarted.has(engine.names[node] as string)) return false;
    return recorder.deliveryTable.skippedAt(rumor, node) === undefined;
  }

  private isCompared(node: number): boolean {
    const { engine } = this.network;
    return isRunning(engine, node) && engine.instance(node).external === undefined;
  }

  private nodesOf({ nodes }: ConflictScope): readonly number[] {
    return nodes ?? [...this.network.engine.names.keys()];
  }

  private format(nodes: readonly number[]): string {
    return formatNames(nodes.map((node) => this.network.engine.names[node] as string));
  }
}

/** Describes the first conflict and the remedy in one line. Returns undefined if there are no conflicts. */
export function describeConflicts([first, ...others]: readonly IdConflict[]): string | undefined {
  if (first === undefined) return undefined;
  const more = others.length === 0 ? '' : ` (and ${formatCount(others.length, 'more reused ID')})`;
  return `${first.description}${more}. In the course mode, a restarted node can reuse IDs; give the nodes storage, or remove what selects that mode (the course option, a profile, external nodes or extensions=false)`;
}
