// Records what happened when during a run, for the timeline of the HTML report: the faults, the progress of delivery
// and the progress of failure detection. Memory use is bounded. Times are in milliseconds since the end of the warm-up.

import type { Engine } from '../engines/engine.js';
import type { NodeStateChange } from '../engines/network-observer.js';
import type { ActiveFault, ActiveFaults } from '../scenario/faults/active-faults.js';
import { describeLinkFault, type FaultKind, type LinkFault } from '../scenario/faults/fault.js';
import { describeLinks, separatesAllNodes } from '../scenario/faults/link-selector.js';
import type { TimelineEntry } from '../scenario/timeline/timeline-entry.js';
import type { MembershipMonitor } from './membership-monitor.js';
import { NO_NODE, type Recorder, type RumorRecord } from './recorder.js';

export type DisruptionKind = FaultKind | 'partition' | 'crash' | 'pause' | 'join' | 'leave' | 'link' | 'unlink';

/** A link fault, a node outage or a change of the topology. */
export interface Disruption {
  readonly kind: DisruptionKind;
  /** The name of the affected node, or a description of the fault and of the links that it affects. */
  readonly subject: string;
  readonly start: number;
  /** Equal to `start` for an instantaneous change. Undefined if the disruption lasted until the end of the run. */
  end: number | undefined;
}

/** A count over time, reduced to its highest value in each interval of `step` milliseconds. */
export interface Series {
  readonly step: number;
  readonly peaks: readonly number[];
  /** The value after the last interval, and the time at which the count took that value. */
  readonly last: { readonly at: number; readonly value: number };
}

/** The trace of a finished run, as plain data. */
export interface RunTrace {
  /** Descriptions of the link faults that were active from the start, such as the link delay. */
  readonly conditions: readonly string[];
  /** Disruptions in the order of their start times. */
  readonly disruptions: readonly Disruption[];
  /** Number of disruptions that were not recorded because there were too many. */
  readonly omitted: number;
  /** Cumulative number of deliveries. */
  readonly delivered: Series;
  /** Number of (rumor, running node) pairs in which the node is missing the rumor. */
  readonly pending: Series;
  /** Number of outages (see membership-monitor.ts). Undefined if the network has no membership. */
  readonly undetected: Series | undefined;
}

const MAX_DISRUPTIONS = 20_000;
/** Maximum number of intervals in a series. One interval is then at most about two pixels wide. */
const MAX_INTERVALS = 1_024;

/** Builds a `Series` of unknown duration by doubling the length of the intervals whenever there are too many. */
export class SeriesBuilder implements Series {
  step = 1;
  peaks: number[] = [];
  readonly last = { at: 0, value: 0 };

  /** Records a new value. Reports from real nodes can be late, so an earlier time counts as the latest time so far. */
  set(time: number, value: number): void {
    const { last } = this;
    if (value === last.value) return;
    const at = Math.max(time, last.at);
    for (; at >= this.step * MAX_INTERVALS; this.step *= 2)
      this.peaks = this.peaks.flatMap((peak, index, all) =>
        index % 2 === 0 ? Math.max(peak, all[index + 1] ?? last.value) : [],
      );
    const interval = Math.floor(at / this.step);
    while (this.peaks.length <= interval) this.peaks.push(last.value);
    this.peaks[interval] = Math.max(this.peaks[interval] as number, value);
    last.at = at;
    last.value = value;
  }
}

/**
 * A count of which only the last value of each instant enters the series. The intermediate values would be false peaks.
 * For example, a node reports its restart before the rumors on its disk, and a crash starts some outages before it ends
 * others.
 */
class Backlog {
  private readonly builder = new SeriesBuilder();
  private at = 0;
  private value = 0;

  set(at: number, value: number): void {
    if (at > this.at) {
      this.builder.set(this.at, this.value);
      this.at = at;
    }
    this.value = value;
  }

  series(): Series {
    this.builder.set(this.at, this.value);
    return this.builder;
  }
}

/** Records the trace of a run from the time of its construction until `stop` is called. */
export class RunTraceRecorder {
  private readonly conditions: readonly string[];
  private readonly disruptions: Disruption[] = [];
  private omitted = 0;
  /** The disruptions that have not ended, by fault ID or node index. */
  private readonly ongoing = new Map<string | number, Disruption>();
  private readonly delivered = new SeriesBuilder();
  private readonly pending = new Backlog();
  private readonly undetected = new Backlog();
  private readonly published = new Set<RumorRecord>();
  private readonly running: Set<number>;
  /** Number of published rumors that each node has, and the sum of those numbers over the running nodes. */
  private readonly stored: number[];
  private storedByRunning = 0;
  private readonly subscriptions: (() => void)[];

  constructor(
    private readonly engine: Engine,
    faults: ActiveFaults,
    recorder: Recorder,
    private readonly members: MembershipMonitor | undefined,
    /** Network time at which the warm-up ended. */
    private readonly startedAt: number,
  ) {
    this.conditions = faults.list().map(describeLinkFault);
    this.running = new Set([...engine.names.keys()].filter((node) => engine.state(node) === 'up'));
    this.stored = engine.names.map(() => 0);
    recorder.deliveryTable.onStored = (at, ...stored) => this.onStored(at - this.startedAt, ...stored);
    if (members !== undefined) {
      members.onOutageCount = (at, count) => this.undetected.set(at - this.startedAt, count);
      this.undetected.set(0, members.outageCount);
    }
    this.subscriptions = [
      engine.observe({ onNodeChange: (at, node, change) => this.onNodeChange(at - this.startedAt, node, change) }),
      faults.onChange((fault, isActive) => this.onFaultChange(engine.time.now - this.startedAt, fault, isActive)),
    ];
  }

  stop(): void {
    for (const unsubscribe of this.subscriptions) unsubscribe();
    if (this.members !== undefined) this.members.onOutageCount = undefined;
  }

  /**
   * Returns the trace so far.
   *
   * @param timeline The planned timeline, which supplies the link changes. The engine's notifications are unsuitable
   *   because they include every link of a node that joins or leaves.
   */
  snapshot(timeline: readonly TimelineEntry[]): RunTrace {
    const { conditions, omitted, delivered } = this;
    const [pending, undetected] = [this.pending.series(), this.members && this.undetected.series()];
    const now = this.engine.time.now - this.startedAt;
    const linkChanges = timeline.flatMap(({ at, action }) =>
      'ends' in action && at <= now ? { kind: action.do, subject: action.ends.join(' and '), start: at, end: at } : [],
    );
    const disruptions = [...this.disruptions, ...linkChanges].sort((a, b) => a.start - b.start);
    return { conditions, disruptions, omitted, delivered, pending, undetected };
  }

  private onFaultChange(at: number, changed: ActiveFault, isActive: boolean): void {
    const { id, fault, on } = changed;
    if (!isActive) return this.end(id, at);
    const subject = fault.kind === 'linkFailure' ? describeLinks(on) : describeLinkFault(changed);
    this.add({ kind: isPartition(changed) ? 'partition' : fault.kind, subject, start: at, end: undefined }, id);
  }

  private onNodeChange(at: number, node: number, change: NodeStateChange): void {
    const event = { subject: this.engine.names[node] as string, start: at };
    this.end(node, at);
    if (change === 'crashed') this.add({ ...event, kind: 'crash', end: undefined }, node);
    else if (change === 'paused') this.add({ ...event, kind: 'pause', end: undefined }, node);
    else if (change === 'added') this.add({ ...event, kind: 'join', end: at });
    else if (change === 'removed') this.add({ ...event, kind: 'leave', end: at });

    if (this.running.delete(node)) this.storedByRunning -= this.stored[node] ?? 0;
    if (change === 'restarted-without-state') this.stored[node] = 0;
    if (change !== 'crashed' && change !== 'paused' && change !== 'removed') {
      this.running.add(node);
      this.storedByRunning += this.stored[node] ?? 0;
    }
    this.updatePending(at);
  }

  private onStored(at: number, rumor: RumorRecord, node: number, isDelivery: boolean): void {
    if (this.published.has(rumor)) this.countCopy(node);
    else if (rumor.source !== NO_NODE) {
      this.published.add(rumor);
      // On real sockets, other nodes may have reported the rumor before its publisher did.
      for (const other of this.engine.names.keys()) if (rumor.isStoredAt(other)) this.countCopy(other);
    }
    if (isDelivery) this.delivered.set(at, this.delivered.last.value + 1);
    this.updatePending(at);
  }

  private countCopy(node: number): void {
    this.stored[node] = (this.stored[node] ?? 0) + 1;
    if (this.running.has(node)) this.storedByRunning++;
  }

  private updatePending(at: number): void {
    this.pending.set(at, this.published.size * this.running.size - this.storedByRunning);
  }

  private add(disruption: Disruption, key?: string | number): void {
    if (this.disruptions.length >= MAX_DISRUPTIONS) return void this.omitted++;
    this.disruptions.push(disruption);
    if (key !== undefined) this.ongoing.set(key, disruption);
  }

  private end(key: string | number, at: number): void {
    const disruption = this.ongoing.get(key);
    if (disruption !== undefined) disruption.end = at;
    this.ongoing.delete(key);
  }
}

export function isPartition({ fault, on }: LinkFault): boolean {
  return fault.kind === 'linkFailure' && separatesAllNodes(on);
}
