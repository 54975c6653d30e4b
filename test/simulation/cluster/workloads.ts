// The clients of the swarm simulation that do more than broadcast: they send private messages, search for and
// download files, and wait for replicas. A crash or a partition may defeat such a client, but load alone must only
// slow it down. After `requireSuccess`, nothing excuses a failure.

import { PeersterError } from '../../../src/core/protocol/errors.js';
import { Random } from '../../../src/core/protocol/random.js';
import { DEFAULT_ROUTE_TIMEOUT_MS } from '../../../src/node/control/await-route.js';
import type { EmulatedEngine } from '../../../src/testbed/engines/emulated/emulated-engine.js';
import type { MemoryDisk } from '../../../src/testbed/engines/emulated/memory-disk.js';
import { drawFrom, type Features } from './features.js';
import type { Oracle } from './oracle.js';
import type { PrivateMessageChecker } from './private-messages.js';
import type { Reachability } from './reachability.js';
import type { ReplicaChecker } from './replicas.js';
import type { Property, Report } from './report.js';

/** Number of times that a client in the course mode repeats a private message that has failed with NO_ROUTE. */
const MAX_COURSE_RETRIES = 3;

/** Interval at which a private message that waits for room checks again, in milliseconds. */
const ROOM_POLL_MS = 100;

/** An operation of a client that has not succeeded yet. */
interface Operation {
  readonly property: Property;
  readonly startedAt: number;
  /** Returns whether the operation has succeeded, and checks its result if so. */
  poll(): boolean;
  /** Returns whether the operation has ended without success. A later fault then does not excuse the failure. */
  hasFailed?(): boolean;
  /** Returns whether the operation need not succeed, even without a fault. */
  isExempt?(): boolean;
  describe(): string;
}

export class Workloads {
  /** Number of operations that have succeeded. */
  completedCount = 0;
  private isStrict = false;
  private readonly pending = new Set<Operation>();
  private count = 0;
  private readonly replicaRetries: (() => void)[] = [];

  constructor(
    private readonly network: EmulatedEngine,
    private readonly features: Features,
    private readonly random: Random,
    private readonly reachability: Reachability,
    private readonly oracle: Oracle,
    private readonly privateMessages: PrivateMessageChecker,
    private readonly replicas: ReplicaChecker,
    private readonly report: Report,
  ) {}

  /** Abandons the unfinished operations, and disables all exemptions for later operations. */
  requireSuccess(): void {
    this.pending.clear();
    this.isStrict = true;
  }

  /** Sends one private message as SendMessage does, which first discovers a route and waits for room if necessary. */
  sendPrivateMessage(node: number, to = this.drawOther(node)): void {
    const { network, oracle } = this;
    if (to === undefined) return;
    const text = `<private ${++this.count}>`;
    let problem = 'it has not arrived';
    const core = network.node(node);
    let isDiskFull = false;
    // In the course mode, a discovery has only two network-wide floods, so packet loss or a long path can defeat it.
    let retriesLeft = this.features.has('course mode') ? MAX_COURSE_RETRIES : 0;
    let hasCausedSearch = false;
    const send = (): void => {
      if (network.state(node) !== 'up' || network.node(node) !== core) return;
      if (!core.isDraining && !core.services.hasRoomFor(`n${to}`))
        return void network.time.at(network.now + ROOM_POLL_MS, send);
      try {
        this.privateMessages.send(node, text, to);
      } catch (error) {
        if (!(error instanceof PeersterError)) throw error;
        problem = error.message;
        isDiskFull = error.code === 'DISK_FAILED';
        if (error.code === 'NO_ROUTE' && retriesLeft-- > 0) this.awaitRoute(node, to, send);
        // A destination with too many parked messages may have returned unnoticed. The refusal starts a search (R27).
        if (hasCausedSearch || !core.services.router.hasTooManyParked(`n${to}`)) return;
        hasCausedSearch = true;
        network.time.at(network.now + DEFAULT_ROUTE_TIMEOUT_MS, send);
      }
    };
    this.report.note('private messages', `n${node} sends a private message to n${to}`);
    this.awaitRoute(node, to, send);
    this.add('private messages', {
      poll: () => oracle.privateRecipients.has(text),
      isExempt: () => this.report.exempts('private message on a full disk', isDiskFull),
      describe: () => `the private message from n${node} to n${to} failed: ${problem}`,
    });
  }

  /** Calls `onEnded` once, when the node has a route or its discovery has failed or timed out. */
  private awaitRoute(node: number, to: number, onEnded: () => void): void {
    const { network } = this;
    let isWaiting = true;
    const end = (): void => {
      if (!isWaiting) return;
      isWaiting = false;
      cancel?.();
      onEnded();
    };
    const endAfterStep = (): void => void network.time.at(network.now, end);
    const cancel = network.act(node, ({ services }) => services.findRoute(`n${to}`, endAfterStep));
    if (cancel === undefined) end();
    else network.time.at(network.now + DEFAULT_ROUTE_TIMEOUT_MS, end);
  }

  /** Sends private messages to one node at once, until the sender refuses a message. */
  sendPrivateBurst(node: number): void {
    const { random, oracle } = this;
    const to = this.drawOther(node);
    if (to === undefined) return;
    const sent: string[] = [];
    const bytes = drawFrom(random, [20, 200, 1_000]);
    try {
      for (let left = 20 + random.below(80); left > 0; left--) {
        const text = `<private ${++this.count}>`.padEnd(bytes, '.');
        this.privateMessages.send(node, text, to);
        sent.push(text);
      }
    } catch (error) {
      if (!(error instanceof PeersterError)) throw error;
    }
    this.report.note('private messages', `n${node} sends ${sent.length} private messages of ${bytes} bytes to n${to}`);
    const hasArrived = (text: string): boolean => oracle.privateRecipients.has(text);
    this.add('private messages', {
      poll: () => sent.every(hasArrived),
      describe: () => `n${to} has ${sent.filter(hasArrived).length} of ${sent.length} private messages from n${node}`,
    });
  }

  /** Shares a file at another node and searches for it without a budget. The course mode promises no result. */
  search(node: number): void {
    const { network } = this;
    const provider = this.drawOther(node);
    if (provider === undefined) return;
    const name = `<searched file ${++this.count}>`;
    const bytes = createFile(100, this.count);
    network.act(provider, ({ files }) => files.share((network.fileDisk(provider) as MemoryDisk).index(name, bytes)));
    const search = network.act(node, ({ services }) => services.searches.start([name], 0));
    const needsMatch = network.node(node).mode.kind !== 'course';
    this.report.note('search', `n${node} searches for a file of n${provider}`);
    let isFound = false;
    let hasEnded = false;
    this.add('search', {
      poll: () => {
        // A client stops reading when the search ends, so a match that arrives after the next poll does not count.
        isFound ||= !hasEnded && search.matches.some(({ fileName }) => fileName === name);
        hasEnded = search.endReason !== undefined;
        return hasEnded && (isFound || !needsMatch);
      },
      hasFailed: () => hasEnded && network.state(node) === 'up',
      describe: () =>
        `the search of n${node} for a file of n${provider} ${hasEnded ? 'missed the file' : 'has not ended'}`,
    });
  }

  /** Shares a file at another node and downloads it. */
  download(node: number): void {
    const { features, network, report } = this;
    const source = this.drawOther(node);
    if (source === undefined) return;
    const name = `file ${++this.count}`;
    // Each chunk overflows a small queue and then takes seconds on a slow path, until the small queues end at healing.
    const maxBytes = features.isPathSlow && !this.isStrict ? 20_000 : 150_000;
    const bytes = createFile(drawFrom(this.random, [100, 20_000, maxBytes]), this.count);
    const { metahash } = network.act(source, ({ files }) =>
      files.share((network.fileDisk(source) as MemoryDisk).index(name, bytes)),
    );
    const download = network.act(node, ({ files }) => files.download(metahash, name, [`n${source}`]));
    report.note('download', `n${node} downloads ${name} with ${bytes.length} bytes from n${source}`);
    this.add('download', {
      poll: () => {
        if (download.state !== 'done') return false;
        const result = network.fileDisk(node)?.results.get(name);
        if (result?.length !== bytes.length || result.some((byte, at) => byte !== bytes[at]))
          report.fail('download', `${name} is corrupt`);
        return true;
      },
      hasFailed: () => download.error !== undefined && network.state(node) === 'up',
      describe: () => `n${node} has not downloaded ${name}: ${download.error?.message ?? download.state}`,
    });
  }

  /** Waits for replicas of a message that a node has just published. */
  awaitReplicas(node: number, id: number, text: string): void {
    if (!this.reachability.active.includes(node)) return;
    const { origin } = this.network.node(node);
    this.replicaRetries.push(() => this.requestReplicas(node, origin, id, text, false));
    this.requestReplicas(node, origin, id, text, this.isStrict);
  }

  /** Repeats every wait for replicas, as a client does whose response was lost. The messages may be deleted by now. */
  retryReplicaWaits(): void {
    for (const retry of this.replicaRetries) retry();
  }

  /** Requires a wait to end with a final error, or with as many replicas as it wants and the live neighbors can provide. */
  private requestReplicas(node: number, origin: string, id: number, text: string, mustSucceed: boolean): void {
    const { network, replicas, report } = this;
    if (!this.reachability.active.includes(node)) return;
    const wait = replicas.open(node, origin, id, text);
    const { core, request } = wait;
    const countLive = (): number =>
      Array.from(core.neighbors).filter(({ port }) => ['up', 'paused'].includes(network.state(port))).length;
    const wanted = Math.min(1 + this.random.below(2), countLive());
    report.note('replicas', `n${node} waits for ${wanted} more replicas of its message ${id}`);
    // Even after healing, a neighbor with a tiny size limit can delete the message before confirming it. The node cannot
    // give up then if a dead neighbor might still return, so the client wants no more than the others can provide.
    const countPossible = (): number => countLive() - (countLive() < core.neighbors.length ? wait.discardedBy.size : 0);
    const isOver = (): boolean =>
      request.count() >= (mustSucceed && wanted === 0 ? 1 : Math.min(wanted, countPossible())) ||
      replicas.isFutile(wait, wanted);
    this.add('replicas', {
      poll: () => {
        if (network.state(node) !== 'up' || network.node(node) !== core || !isOver()) return false;
        replicas.close(wait);
        return true;
      },
      describe: () => `n${node} counts ${request.count()} of ${wanted} more replicas of its message ${id}`,
    });
  }

  /** Call this method after `Oracle.poll`. */
  poll(): void {
    for (const operation of this.pending) {
      const hasSucceeded = operation.poll();
      if (!hasSucceeded && (this.isStrict || !operation.hasFailed?.())) continue;
      this.pending.delete(operation);
      if (hasSucceeded) this.completedCount++;
      if (this.isStrict || !this.isUndisturbed(operation)) continue;
      this.report.count('an operation succeeds unless a fault disturbs it');
      if (!hasSucceeded && !operation.isExempt?.()) this.report.fail(operation.property, operation.describe());
    }
  }

  /** Returns the unfinished operations that no fault excuses. */
  listOwed(): readonly Operation[] {
    if (this.isStrict) return [...this.pending];
    return [...this.pending].filter((each) => this.isUndisturbed(each) && !each.isExempt?.());
  }

  /** Returns whether an operation must succeed because no fault has had an effect since its start. */
  private isUndisturbed({ startedAt }: Operation): boolean {
    return this.reachability.isFaultlessSince(startedAt);
  }

  private add(property: Property, checks: Pick<Operation, 'poll' | 'hasFailed' | 'isExempt' | 'describe'>): void {
    this.pending.add({ property, startedAt: this.network.now, ...checks });
  }

  private drawOther(node: number): number | undefined {
    const others = this.reachability.active.filter((other) => other !== node);
    return others.length === 0 ? undefined : drawFrom(this.random, others);
  }
}

function createFile(length: number, seed: number): Uint8Array {
  const random = new Random(seed);
  return new Uint8Array(length).map(() => random.below(256));
}
