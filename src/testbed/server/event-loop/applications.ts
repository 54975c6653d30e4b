// Starts, pauses and stops the applications of an event loop according to the states of their nodes.

import { GRPC_STATUS_CODES } from '../../../api/status-codes.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import { Random } from '../../../core/protocol/random.js';
import type { StartApplications } from '../../../gen/peerster/v1alpha/network.js';
import type { NodeStateChange } from '../../engines/network-observer.js';
import { isGlob, matchesGlob } from '../../scenario/node-patterns.js';
import type { HostedNetwork } from '../hosted-network.js';
import { estimateTrace, estimateWatchOfAll } from '../memory/memory-estimates.js';
import { selectNodes } from '../select-nodes.js';
import { type ApplicationFeed, DirectFeed, StreamFeed, statusOf } from './application-feeds.js';
import type { Feed, LoopTask, Scheduler } from './scheduler.js';

/** A node that has an application. */
interface Slot {
  readonly node: number;
  readonly factoryId: number;
  startCount: number;
  /** The feed since the node's last start. It is discarded when the node stops, which also reveals a quick restart. */
  feed?: ApplicationFeed | undefined;
  task?: LoopTask | undefined;
}

export class Applications {
  /** Whether a node, a feed or an assignment has changed since the last call to `update`. */
  hasChanged = false;
  private readonly slots = new Map<number, Slot>();
  /** The patterns that select nodes that are added later. The first match applies. */
  private readonly globs: { readonly glob: string; readonly factoryId: number }[] = [];
  private readonly addedNodes: number[] = [];

  /** @param onFeedChange Called when the feed of a node on a real socket has an event or changes its state. */
  constructor(
    private readonly hosted: HostedNetwork,
    private readonly scheduler: Scheduler,
    private readonly maxClockOffsetMs: number,
    private readonly onFeedChange: () => void,
  ) {}

  /** Assigns an application to nodes. Throws UNKNOWN_NODE, INVALID_STATE, INVALID_REQUEST or MEMORY_BUDGET_EXCEEDED. */
  assign({ factoryId, nodes: selection }: StartApplications): void {
    const { engine, random, memory } = this.hosted;
    const nodes = selectNodes(engine, selection, random);
    const taken = nodes.find((node) => this.slots.has(node));
    if (taken !== undefined)
      throw new PeersterError(
        'INVALID_STATE',
        `${engine.names[taken]} already has an application: select other nodes, or use another event loop`,
      );
    memory.check([estimateWatchOfAll(nodes.length), estimateTrace()]);
    for (const node of nodes) this.slots.set(node, { node, factoryId, startCount: 0 });
    if (selection?.count === 0)
      for (const glob of selection.all ? ['*'] : selection.names.filter(isGlob)) this.globs.push({ glob, factoryId });
    this.hasChanged = true;
  }

  onNodeChange(node: number, change: NodeStateChange): void {
    const slot = this.slots.get(node);
    if (change === 'added') this.addedNodes.push(node);
    if (slot !== undefined && (change === 'crashed' || change === 'removed')) closeFeed(slot);
    this.hasChanged = true;
  }

  /** Whether a node on a real socket has just come up, and its application is about to start. */
  get isConnecting(): boolean {
    return !this.hosted.engine.time.isVirtual && [...this.slots.values()].some(({ feed }) => feed?.state === 'opening');
  }

  /** Applies the changes of the nodes to the tasks. */
  update(): void {
    if (!this.hasChanged) return;
    this.hasChanged = false;
    this.assignAddedNodes();
    for (const slot of this.slots.values()) this.updateSlot(slot);
  }

  close(): void {
    for (const slot of this.slots.values()) closeFeed(slot);
  }

  private assignAddedNodes(): void {
    for (const node of this.addedNodes.splice(0)) {
      const name = (this.hosted.engine.names[node] as string).normalize();
      const match = this.globs.find(({ glob }) => matchesGlob(glob.normalize(), name));
      if (match !== undefined && !this.slots.has(node))
        this.slots.set(node, { node, factoryId: match.factoryId, startCount: 0 });
    }
  }

  private updateSlot(slot: Slot): void {
    const state = this.hosted.engine.state(slot.node);
    const isLost = slot.feed?.state === 'lost';
    if (isLost) closeFeed(slot);
    if (slot.task !== undefined && slot.feed === undefined) {
      this.scheduler.stop(slot.task);
      slot.task = undefined;
    }
    if (slot.task !== undefined) this.scheduler.setPaused(slot.task, state === 'paused');
    else if (state === 'up') {
      slot.feed ??= this.openFeed(slot.node, isLost);
      if (slot.feed.state === 'open') slot.task = this.startTask(slot, slot.feed);
    }
  }

  private openFeed(node: number, isRetry: boolean): ApplicationFeed {
    const { engine, nodeRoutes } = this.hosted;
    if (engine.time.isVirtual) return new DirectFeed(engine, node);
    const onChange = (): void => {
      this.hasChanged = true;
      this.onFeedChange();
    };
    return new StreamFeed({ route: nodeRoutes.to(node), onChange, isRetry });
  }

  private startTask(slot: Slot, feed: ApplicationFeed): LoopTask {
    const { names, seed } = this.hosted.engine;
    const name = names[slot.node] as string;
    return this.scheduler.start(slot.node, explainExpiry(feed, name), {
      $case: 'started',
      value: {
        node: name,
        factoryId: slot.factoryId,
        hasMembership: feed.hasMembership,
        randomSeed: `${seed}/${name}/${++slot.startCount}`,
        clockOffsetMicros: BigInt(this.drawClockOffset(name)),
      },
    });
  }

  /** Returns the offset of a node's clock in microseconds, and records it for the failure report. */
  private drawClockOffset(name: string): number {
    if (this.maxClockOffsetMs === 0) return 0;
    const { engine, clockOffsets } = this.hosted;
    const fraction = new Random(engine.seed).fork(`application clock of ${name}`).fraction();
    const micros = Math.round((2 * fraction - 1) * this.maxClockOffsetMs * 1_000);
    clockOffsets.set(name, micros / 1_000);
    return micros;
  }
}

/** Wraps a feed so that the loss of an unread message is reported in terms of the application. */
function explainExpiry(feed: Feed, name: string): Feed {
  return {
    take: () => feed.take(),
    isReady() {
      try {
        return feed.isReady();
      } catch (error) {
        if (statusOf(error) !== GRPC_STATUS_CODES.RESUME_TOKEN_EXPIRED) throw error;
        throw new PeersterError(
          'RESUME_TOKEN_EXPIRED',
          `${name} has discarded a message that its application has not received, because its log is full; increase the maxLogEntries or maxLogBytes setting. The log must fit all messages that arrive at once, for example after a restart, or while the event loop is not running`,
        );
      }
    },
  };
}

function closeFeed(slot: Slot): void {
  slot.feed?.close();
  slot.feed = undefined;
}
