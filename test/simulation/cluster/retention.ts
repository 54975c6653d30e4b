// Checks the `retention` property of the swarm simulation for logs on a disk:
//
// - A node deletes an entry only if the entry is older than the age limit, or if the rest of the log reaches the size
//   limit, or if a log with a size limit is on a full disk. A step of the wall clock counts only while the node is down.
// - A restarted node gives its neighbors time to fetch the messages that only this node has.
// - An age limit takes effect, whatever the wall clock has done.

import type { EmulatedEngine } from '../../../src/testbed/engines/emulated/emulated-engine.js';
import type { NodeStateChange } from '../../../src/testbed/engines/network-observer.js';
import type { Machine } from './features.js';
import { formatTime, type Report } from './report.js';

/** The time that docs/guides/persistence.md gives the neighbors of a restarted node, in milliseconds. */
const RESTART_GRACE_MS = 30_000;
/** Time that a node may need to notice a step of its clock and to save the correction, in milliseconds. */
const STEP_SAVE_MS = 25_000;
/** Precision with which the age of an entry survives a restart, in milliseconds. */
const AGE_PRECISION_MS = 2_000;
/** Interval at which a node retries a write to a full disk, in milliseconds. */
const RETRY_INTERVAL_MS = 1_000;

interface ClockStep {
  readonly node: number;
  at: number;
  readonly ms: number;
}

export class RetentionChecker {
  private readonly startedAt: number[] = [];
  private readonly crashedAt: number[] = [];
  /** The last time at which each node's disk was full. */
  private readonly fullAt: number[] = [];
  /** The forward steps that are not in `missedSteps`. */
  private recentSteps: ClockStep[] = [];
  /** The clock steps that a node may count as downtime. `at` is the time of the node's next restart after the step. */
  private readonly missedSteps: ClockStep[] = [];

  constructor(
    private readonly network: EmulatedEngine,
    private readonly machines: readonly Machine[],
    private readonly report: Report,
  ) {}

  onClockStep(node: number, ms: number): void {
    if (ms > 0) this.recentSteps.push({ node, ms, at: this.network.now });
  }

  /** Call this method after the events of each point in time. */
  poll(): void {
    const { logDisks, now } = this.network;
    for (const node of this.machines.keys()) if (logDisks?.of(node)?.full !== undefined) this.fullAt[node] = now;
  }

  onNodeChange(node: number, change: NodeStateChange): void {
    if (change === 'crashed') this.crashedAt[node] = this.network.now;
    // A paused node has had no time to notice the steps of its clock.
    if (change === 'resumed') for (const step of this.recentSteps) if (step.node === node) step.at = this.network.now;
  }

  /** Records a start. A disk that is not intact may be a backup from before any step of the clock. */
  onStarted(node: number, isDiskIntact: boolean): void {
    const ranUntil = isDiskIntact ? (this.crashedAt[node] ?? 0) : 0;
    this.startedAt[node] = this.network.now;
    const missed = this.recentSteps.filter((step) => step.node === node && step.at >= ranUntil - STEP_SAVE_MS);
    this.missedSteps.push(...missed.map((step) => ({ ...step, at: this.network.now })));
    this.recentSteps = this.recentSteps.filter((step) => !missed.includes(step));
  }

  /** Checks the deletion of an entry that the node appended at the time `at`. */
  onDeleted(node: number, at: number, isOnlyOwnCopy: boolean): void {
    const { now, logDisks } = this.network;
    const bytes = logDisks?.of(node)?.bytes;
    if (bytes === undefined) return;
    const { retentionSize, retentionAge = Number.POSITIVE_INFINITY } = (this.machines[node] as Machine).disk;
    const startedAt = this.startedAt[node] as number;
    const isRestored = at < startedAt;
    if (isOnlyOwnCopy && isRestored && now < startedAt + RESTART_GRACE_MS)
      this.report.fail(
        'retention',
        `n${node} deleted an unsent message ${formatTime(now - startedAt)} after a restart`,
      );
    const steps = this.missedSteps.filter((step) => step.node === node && step.at >= at);
    const missedMs = isRestored ? steps.reduce((sum, { ms }) => sum + ms, 0) : 0;
    const age = now - at + (isRestored ? AGE_PRECISION_MS : 0);
    const mayBeFull =
      (this.fullAt[node] ?? Number.NEGATIVE_INFINITY) >= now - RETRY_INTERVAL_MS && Number.isFinite(retentionSize);
    this.report.count('a deletion respects the retention limits');
    if (age >= retentionAge || bytes >= retentionSize) return;
    if (this.report.exempts('deletion after a missed clock step', age + missedMs >= retentionAge)) return;
    if (this.report.exempts('deletion on a full disk', mayBeFull)) return;
    this.report.fail('retention', `n${node} deleted an entry of age ${formatTime(age)} and kept only ${bytes} bytes`);
  }

  /** Returns a function that lists the nodes with an age limit that have not deleted their current entries yet. */
  awaitExpiry(nodes: readonly number[]): () => readonly number[] {
    const limited = nodes.filter((node) => this.machines[node]?.disk.retentionAge !== undefined);
    const ends = limited.map((node) => this.network.node(node).log.end);
    const listUnexpired = (): readonly number[] =>
      limited.filter((node, at) => this.network.node(node).log.oldest < (ends[at] as number));
    this.report.count('an age limit takes effect', listUnexpired().length);
    return listUnexpired;
  }
}
