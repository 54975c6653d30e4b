// Finds the rumors that nodes are missing and explains why they have not been delivered.
//
// `findMissingRumors` lists the missing rumors. `DeliveryObstacleFinder` searches the topology, starting from the nodes
// that have a rumor, for obstacles such as failed links, packet loss and stopped nodes. `formatObstacle` describes an
// obstacle for the user.

import { formatPercent } from '../../text/format.js';
import { type ConvergenceTarget, isRunning } from '../engines/convergence.js';
import type { Engine } from '../engines/engine.js';
import type { Recorder } from '../recording/recorder.js';
import type { ActiveFault } from '../scenario/faults/active-faults.js';
import { lossRateOf } from '../scenario/faults/fault.js';
import { isSelfOrganizing } from '../scenario/membership.js';
import { formatNames } from '../scenario/node-patterns.js';
import type { RumorTransits } from './rumor-transits.js';

/**
 * A range of consecutive rumors from one origin that `node` is missing, although another node has them. The IDs run
 * from `first` to `last`, inclusive.
 */
export interface MissingRumor {
  readonly node: number;
  readonly origin: string;
  readonly first: number;
  readonly last: number;
}

/**
 * A truncated list of the missing rumor ranges. It also gives the total number of ranges, and how many of them are
 * missing at nodes that are not down.
 */
interface MissingSummary {
  readonly missing: readonly MissingRumor[];
  readonly total: number;
  readonly totalAtLiveNodes: number;
}

/**
 * The data sources for determining which rumors each node has received. The engine provides version vectors, which are
 * sufficient if rumors are delivered in ID order. If the strategy can deliver rumors out of order, the recorder's
 * record of individual deliveries is used instead.
 */
interface ObservedNetwork {
  readonly engine: Engine;
  readonly recorder: Recorder;
}

/** Finds the rumors that a running node has and other nodes are missing. Lists at most `maxEntries` ranges. */
export function findMissingRumors(
  network: ObservedNetwork & { readonly convergenceTarget: ConvergenceTarget },
  maxEntries: number,
): MissingSummary {
  const { engine, recorder, convergenceTarget } = network;
  const missingAt = recorder.countsArrivals ? findInAnyOrder(network) : findInOrder(engine, convergenceTarget);
  const missing: MissingRumor[] = [];
  let [total, totalAtLiveNodes] = [0, 0];
  for (let node = 0; node < engine.names.length; node++) {
    const state = engine.state(node);
    if (state === 'removed') continue;
    for (const each of missingAt(node)) {
      total++;
      if (state !== 'down') totalAtLiveNodes++;
      if (missing.length < maxEntries) missing.push(each);
    }
  }
  return { missing, total, totalAtLiveNodes };
}

type MissingAt = (node: number) => Iterable<MissingRumor>;

function findInOrder(engine: Engine, texts: ConvergenceTarget): MissingAt {
  const nextIds = texts.nextIds();
  return function* (node) {
    for (const [origin, nextId] of nextIds) {
      const first = engine.nextId(node, origin);
      if (first < nextId) yield { node, origin, first, last: nextId - 1 };
    }
  };
}

/** Finds missing rumors from the recorded arrivals. Considers only rumors that at least one running node has. */
function findInAnyOrder({ engine, recorder }: ObservedNetwork): MissingAt {
  const running = [...engine.names.keys()].filter((node) => isRunning(engine, node));
  const available = recorder.deliveryTable.rumors
    .filter((rumor) => running.some((node) => rumor.isStoredAt(node)))
    .sort((a, b) => (a.origin === b.origin ? a.id - b.id : a.origin < b.origin ? -1 : 1));
  return (node) => {
    const missing: MissingRumor[] = [];
    for (const rumor of available) {
      const { origin, id } = rumor;
      const last = missing.at(-1);
      if (rumor.isStoredAt(node)) continue;
      if (last?.origin === origin && last.last === id - 1) missing[missing.length - 1] = { ...last, last: id };
      else missing.push({ node, origin, first: id, last: id });
    }
    return missing;
  };
}

export function hasRumor({ engine, recorder }: ObservedNetwork, node: number, origin: string, id: number): boolean {
  return engine.nextId(node, origin) > id || (recorder.countsArrivals && recorder.hasRumor(node, origin, id));
}

/** Returns the highest ID up to which any running node has every rumor from `origin`, or 0 if there is no such ID. */
export function highestStoredId(engine: Engine, origin: string): number {
  let last = 0;
  for (let node = 0; node < engine.names.length; node++)
    if (isRunning(engine, node)) last = Math.max(last, engine.nextId(node, origin) - 1);
  return last;
}

/**
 * A reason why a rumor has not reached a node yet. Nodes are identified by index. If an obstacle has a link,
 * `from` is the node closer to the rumor.
 */
export type DeliveryObstacle =
  | { readonly kind: 'node-down' | 'node-paused' | 'no-replica' }
  /**
   * `unavailableNodes` lists the down or paused nodes that border the unreachable part of the network. If `isJoining` is
   * set, the node has yet to find neighbors in a self-organizing cluster, and the list has the seed nodes that are not
   * up.
   */
  | { readonly kind: 'no-path'; readonly unavailableNodes: readonly number[]; readonly isJoining?: boolean }
  | { readonly kind: 'link-failure'; readonly from: number; readonly to: number; readonly faults: readonly string[] }
  | {
      readonly kind: 'packet-loss';
      readonly from: number;
      readonly to: number;
      readonly faults: readonly string[];
      readonly lossRate: number;
    }
  /**
   * `dueInMs` is the time until either node's next anti-entropy round, in milliseconds. It is Infinity if anti-entropy
   * is disabled, and undefined if the time is unknown.
   */
  | { readonly kind: 'waiting'; readonly from: number; readonly to: number; readonly dueInMs: number | undefined }
  /** A packet with the rumor is on its way from a neighbor to the node. */
  | { readonly kind: 'in-flight'; readonly from: number; readonly to: number }
  /** The rumor is still spreading, and the nearest node that has it is `hops` links away. */
  | { readonly kind: 'in-flight'; readonly hops: number };

/** Maximum number of obstacles reported for a missing rumor. */
const MAX_OBSTACLES = 10;

/**
 * Finds delivery obstacles in the current state of a network. Replicas and hop distances are cached per rumor, so
 * create a new instance after the network changes.
 */
export class DeliveryObstacleFinder {
  private readonly engine: Engine;
  private readonly cache = new Map<string, { readonly replicas: readonly number[]; readonly hops: HopDistances }>();

  constructor(
    private readonly network: ObservedNetwork,
    private readonly faultsOn: FaultsBetween,
    private readonly transits?: RumorTransits,
  ) {
    this.engine = network.engine;
  }

  /** Returns the nodes that are up and have the first rumor of the missing range. */
  replicas(missing: MissingRumor): readonly number[] {
    return this.locate(missing).replicas;
  }

  find(missing: MissingRumor): readonly DeliveryObstacle[] {
    const state = this.engine.state(missing.node);
    if (state === 'down') return [{ kind: 'node-down' }];
    if (state === 'paused') return [{ kind: 'node-paused' }];
    const { replicas, hops } = this.locate(missing);
    if (replicas.length === 0) return [{ kind: 'no-replica' }];
    const distance = hops.byNode[missing.node] as number;
    if (distance < 0)
      return hops.isComplete
        ? this.findBoundaryFailures(missing.node)
        : this.findAdjacentFailures(missing, hops.byNode);
    if (distance === 1) return this.findAdjacentObstacles(missing, hops.byNode);
    const inFlight: DeliveryObstacle = { kind: 'in-flight', hops: distance };
    return [inFlight, ...this.findLossyLinks(missing.node, hops.byNode)].slice(0, MAX_OBSTACLES);
  }

  /** Returns the obstacles that separate two nodes that are up or, if a path connects them, its length in hops. */
  findBetween(from: number, to: number): readonly DeliveryObstacle[] | number {
    const { byNode, isComplete } = hopsFrom(this.engine, [from], (a, b) => !this.isLinkDown(a, b));
    return byNode[to] === -1 && isComplete ? this.findBoundaryFailures(to) : (byNode[to] as number);
  }

  private locate({ origin, first }: MissingRumor): {
    readonly replicas: readonly number[];
    readonly hops: HopDistances;
  } {
    const key = `${first} ${origin}`;
    const known = this.cache.get(key);
    if (known !== undefined) return known;
    const { engine } = this;
    const replicas = [...engine.names.keys()].filter(
      (node) => engine.state(node) === 'up' && hasRumor(this.network, node, origin, first),
    );
    const found = { replicas, hops: hopsFrom(engine, replicas, (from, to) => !this.isLinkDown(from, to)) };
    this.cache.set(key, found);
    return found;
  }

  /** Finds the set of nodes that can still reach `node`, and returns the failed links that lead into that set. */
  private findBoundaryFailures(node: number): readonly DeliveryObstacle[] {
    const { engine } = this;
    const { byNode: reachable } = hopsFrom(engine, [node], (to, from) => !this.isLinkDown(from, to));
    if (isSelfOrganizing(engine)) return this.findJoinObstacles(node, reachable);
    const failures: DeliveryObstacle[] = [];
    const unavailableNodes = new Set<number>();
    for (
      let inside = 0, remaining = MAX_LINKS_VISITED;
      inside < reachable.length && failures.length < MAX_OBSTACLES && remaining > 0;
      inside++
    ) {
      if (reachable[inside] === -1) continue;
      remaining -= engine.neighbors(inside).size;
      for (const outside of engine.neighbors(inside)) {
        if (reachable[outside] !== -1) continue;
        if (engine.state(outside) !== 'up') unavailableNodes.add(outside);
        else if (failures.length < MAX_OBSTACLES)
          failures.push({
            kind: 'link-failure',
            from: outside,
            to: inside,
            faults: this.lossBetween(outside, inside).faults,
          });
      }
    }
    return failures.length > 0
      ? failures
      : [{ kind: 'no-path', unavailableNodes: [...unavailableNodes].slice(0, MAX_OBSTACLES) }];
  }

  /**
   * Explains why a node of a self-organizing cluster has no link to the nodes outside `reachable`. Members drop a failed
   * link, so the faults toward all of those nodes count. A link needs both directions.
   */
  private findJoinObstacles(node: number, reachable: Int32Array): readonly DeliveryObstacle[] {
    const { engine } = this;
    const failures: DeliveryObstacle[] = [];
    for (let other = 0; other < reachable.length && failures.length < MAX_OBSTACLES; other++) {
      if (reachable[other] !== -1 || engine.state(other) !== 'up') continue;
      const [from, to] = this.isLinkDown(other, node) ? [other, node] : [node, other];
      if (this.isLinkDown(from, to))
        failures.push({ kind: 'link-failure', from, to, faults: this.lossBetween(from, to).faults });
    }
    if (failures.length > 0) return failures;
    const seedNodes = (engine.membership?.seedNodes ?? []).flatMap((name) => engine.find(name) ?? []);
    return [
      {
        kind: 'no-path',
        isJoining: true,
        unavailableNodes: seedNodes.filter((seedNode) => engine.state(seedNode) !== 'up'),
      },
    ];
  }

  /**
   * Returns the failed links between a node and those of its neighbors that have the rumor. This is the fallback for
   * networks with too many links to search completely.
   */
  private findAdjacentFailures(missing: MissingRumor, hops: Int32Array): readonly DeliveryObstacle[] {
    const { node } = missing;
    const failures: DeliveryObstacle[] = [];
    for (const from of this.engine.neighbors(node)) {
      if (hops[from] !== 0 || !this.isLinkDown(from, node)) continue;
      if (
        failures.push({ kind: 'link-failure', from, to: node, faults: this.lossBetween(from, node).faults }) ===
        MAX_OBSTACLES
      )
        break;
    }
    return failures.length > 0 ? failures : this.findAdjacentObstacles(missing, hops);
  }

  /** Returns the obstacles to delivery in the case where one of the node's neighbors already has the rumor. */
  private findAdjacentObstacles({ node, origin, first }: MissingRumor, hops: Int32Array): readonly DeliveryObstacle[] {
    const sender = this.transits?.findSenders(node, origin, first).find((other) => hops[other] === 0);
    const lossy = this.findLossyLinks(node, hops);
    if (sender !== undefined)
      return [...lossy.slice(0, MAX_OBSTACLES - 1), { kind: 'in-flight', from: sender, to: node }];
    const near = [...this.engine.neighbors(node)].filter((other) => hops[other] === 0);
    const waiting = near.map(
      (from): DeliveryObstacle => ({ kind: 'waiting', from, to: node, dueInMs: this.nextAntiEntropy(from, node) }),
    );
    return [...lossy, ...waiting].slice(0, MAX_OBSTACLES);
  }

  /**
   * Returns the node's lossy links. Both directions matter, because either the rumor or the Status that requests it can
   * be lost.
   */
  private findLossyLinks(node: number, hops: Int32Array): DeliveryObstacle[] {
    const lossy: DeliveryObstacle[] = [];
    for (const from of this.engine.neighbors(node)) {
      if ((hops[from] ?? -1) < 0) continue;
      for (const sender of [from, node]) {
        const receiver = sender === from ? node : from;
        const { lossRate, faults } = this.lossBetween(sender, receiver);
        if (lossRate > 0) lossy.push({ kind: 'packet-loss', from: sender, to: receiver, faults, lossRate });
      }
    }
    return lossy;
  }

  private isLinkDown(from: number, to: number): boolean {
    return this.lossBetween(from, to).lossRate >= 1;
  }

  private lossBetween(from: number, to: number): ReturnType<typeof linkLoss> {
    return linkLoss(this.faultsOn(from, to));
  }

  private nextAntiEntropy(...nodes: readonly number[]): number | undefined {
    const dues = nodes.flatMap((node) => {
      const control = this.engine.control(node);
      if (control === undefined) return [];
      return [control.query((core) => core.nextAntiEntropy) - control.clock.now()];
    });
    return dues.length === 0 ? undefined : Math.max(0, Math.min(...dues));
  }
}

/** Returns the active faults that affect datagrams from one node to another. */
type FaultsBetween = (from: number, to: number) => readonly ActiveFault[];

/** The fraction of datagrams lost between two nodes, and the IDs of the responsible faults. */
interface LinkLoss {
  readonly lossRate: number;
  readonly faults: readonly string[];
}

export function linkLoss(faults: readonly ActiveFault[]): LinkLoss {
  const lossRates = faults
    .map(({ id, fault }) => ({ id, lossRate: lossRateOf(fault) }))
    .filter(({ lossRate }) => lossRate > 0);
  return {
    lossRate: 1 - lossRates.reduce((delivered, { lossRate }) => delivered * (1 - lossRate), 1),
    faults: lossRates.map(({ id }) => id),
  };
}

/** Maximum number of links examined in one search. The number of links in a complete graph grows quadratically. */
const MAX_LINKS_VISITED = 5_000_000;

/**
 * The hop count to each node, or -1 if the node was not reached. `isComplete` is false if the search hit the link
 * limit.
 */
interface HopDistances {
  readonly byNode: Int32Array;
  readonly isComplete: boolean;
}

/**
 * Computes each node's hop count from the nearest of `starts`, by breadth-first search over open links and nodes that
 * are up.
 */
export function hopsFrom(
  engine: Engine,
  starts: readonly number[],
  isOpen: (from: number, to: number) => boolean,
): HopDistances {
  const hops = new Int32Array(engine.names.length).fill(-1);
  const queue = [...starts];
  for (const start of starts) hops[start] = 0;
  const { up } = engine.counts;
  for (let read = 0, walked = 0; read < queue.length && queue.length < up; read++) {
    const node = queue[read] as number;
    for (const next of engine.neighbors(node)) {
      if (++walked > MAX_LINKS_VISITED) return { byNode: hops, isComplete: false };
      if (hops[next] !== -1 || engine.state(next) !== 'up' || !isOpen(node, next)) continue;
      hops[next] = (hops[node] as number) + 1;
      queue.push(next);
    }
  }
  return { byNode: hops, isComplete: true };
}

export type NodeNameLookup = (node: number) => string;

export function formatRumors(publisher: string, first: number, last: number): string {
  return `${first === last ? `rumor ${first}` : `rumors ${first} to ${last}`} from ${publisher}`;
}

export function formatObstacle(obstacle: DeliveryObstacle, nameOf: NodeNameLookup): string {
  switch (obstacle.kind) {
    case 'node-down':
      return 'the node is down until it is restarted';
    case 'node-paused':
      return 'the node is paused until it is resumed';
    case 'no-replica':
      return 'no running node has the rumor';
    case 'no-path':
      return (obstacle.isJoining ? formatNotJoined : formatNoPath)(obstacle.unavailableNodes.map(nameOf));
    case 'link-failure':
      return `the link from ${nameOf(obstacle.from)} to ${nameOf(obstacle.to)} is down${formatFaults(obstacle.faults)}`;
    case 'packet-loss':
      return `${formatPercent(obstacle.lossRate)} of the packets from ${nameOf(obstacle.from)} to ${nameOf(obstacle.to)} are lost${formatFaults(obstacle.faults)}`;
    case 'waiting':
      if (obstacle.dueInMs === Number.POSITIVE_INFINITY)
        return `neighbor ${nameOf(obstacle.from)} has the rumor, but anti-entropy is disabled`;
      return obstacle.dueInMs === undefined
        ? `neighbor ${nameOf(obstacle.from)} has the rumor; anti-entropy will deliver it`
        : `neighbor ${nameOf(obstacle.from)} has the rumor; the next anti-entropy round is in ${Math.ceil(obstacle.dueInMs)} ms`;
    case 'in-flight':
      if ('from' in obstacle) return `the rumor is in flight from ${nameOf(obstacle.from)} to ${nameOf(obstacle.to)}`;
      return `the rumor is in flight; the nearest node that has it is ${obstacle.hops} hops away`;
  }
}

function formatNotJoined(unavailableSeedNodes: readonly string[]): string {
  const suffix =
    unavailableSeedNodes.length === 0 ? '' : `; seeds that are not running: ${formatNames(unavailableSeedNodes)}`;
  return `the node has not joined the members that have the rumor yet${suffix}`;
}

function formatNoPath(unavailableNodes: readonly string[]): string {
  if (unavailableNodes.length === 0) return 'there is no path from any node that has the rumor';
  return `every path goes through nodes that are down or paused: ${formatNames(unavailableNodes)}`;
}

export function formatFaults(faults: readonly string[]): string {
  return faults.length === 0 ? '' : ` (${faults.length === 1 ? 'fault' : 'faults'} ${formatNames(faults)})`;
}
