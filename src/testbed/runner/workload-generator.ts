// Publishes the messages of workloads on the engine's clock, in virtual or real time.

import { PeersterError } from '../../core/protocol/errors.js';
import type { Random } from '../../core/protocol/random.js';
import type { Engine } from '../engines/engine.js';
import type { Presence } from '../scenario/mobility/presence.js';
import { matchesPatterns } from '../scenario/node-patterns.js';
import { createMessageText, publicationTimes, type Workload } from '../scenario/workload.js';
import { type ActionTracker, isNodeDown, NodePicker } from './timeline-executor.js';

/**
 * Publishes workload messages at their scheduled times. Each message and each sender's schedule has an independent
 * random sequence.
 */
export class WorkloadGenerator {
  /** Number of senders that still have messages to publish. */
  activeSenders = 0;
  /** Number of messages submitted, including messages for nodes that had exited unexpectedly. */
  submittedCount = 0;
  private activeCalls = 0;
  private readonly cancellations = new Set<() => void>();
  private readonly nodes: NodePicker;

  constructor(
    private readonly engine: Engine,
    private readonly random: Random,
    /** Called if a running node rejects a message. */
    private readonly onFailure: (failure: Error) => void,
    private readonly track: ActionTracker,
    private readonly isPresent: Presence,
  ) {
    this.nodes = new NodePicker(engine);
  }

  /** Number of senders that still have messages to publish, plus the number of publish calls in progress. */
  get pending(): number {
    return this.activeSenders + this.activeCalls;
  }

  /**
   * Starts a workload whose times are relative to `startTime`.
   *
   * @param name Label of the workload's random sequence.
   * @throws PeersterError with the reason UNKNOWN_NODE if no node matches the workload's senders.
   */
  start(workload: Workload, startTime: number, name: string): void {
    if (workload.from === 'any') return this.startSender(workload, startTime, this.random.fork(name), undefined);
    for (const node of this.sendersNamed(workload.from)) {
      this.startSender(workload, startTime, this.random.fork(`${name} ${this.engine.names[node]}`), node);
    }
  }

  /** Cancels all workloads. */
  stop(): void {
    for (const cancel of this.cancellations) cancel();
    this.cancellations.clear();
  }

  private sendersNamed(patterns: readonly string[]): number[] {
    const senders = this.engine.names.flatMap((name, node) => (matchesPatterns(patterns, name) ? [node] : []));
    if (senders.length > 0) return senders;
    throw new PeersterError('UNKNOWN_NODE', `no node matches the workload's senders: ${patterns.join(', ')}`);
  }

  private startSender(workload: Workload, startTime: number, random: Random, node: number | undefined): void {
    const times = publicationTimes(workload, random.fork('times'));
    const first = times.next();
    if (first.done === true) return;
    this.activeSenders++;
    this.scheduleNext({ workload, startTime, random: random.fork('texts'), node, times, number: 0 }, first.value);
  }

  private scheduleNext(sender: SenderState, due: number): void {
    const cancel = this.engine.time.at(sender.startTime + due, () => {
      this.cancellations.delete(cancel);
      void this.send(sender);
      const next = sender.times.next();
      if (next.done === true) this.activeSenders--;
      else this.scheduleNext(sender, next.value);
    });
    this.cancellations.add(cancel);
  }

  /** Publishes a sender's next message. Errors are passed to `onFailure`, so the promise never rejects. */
  private async send(sender: SenderState): Promise<void> {
    const { engine } = this;
    const number = ++sender.number;
    const random = sender.random.fork(`${number}`);
    const canPublish = (node: number): boolean => this.isPresent(node, engine.time.now, engine.time.now);
    const node = sender.node ?? this.nodes.pick(random.fork('sender'), canPublish);
    const text = createMessageText(sender.workload, number, random);
    if (node === undefined || !canPublish(node)) return;
    if (engine.state(node) !== 'up' && engine.instance(node).failure === undefined) return;
    this.submittedCount++;
    this.activeCalls++;
    const onEnd = this.track(node, text);
    try {
      await (sender.workload.files === true ? engine.publishFile(node, text) : engine.publish(node, text, true));
    } catch (error) {
      if (!isNodeDown(error)) this.onFailure(error instanceof Error ? error : new Error(String(error)));
    } finally {
      onEnd();
      this.activeCalls--;
    }
  }
}

/** The progress of one sender in a workload. */
interface SenderState {
  readonly workload: Workload;
  readonly startTime: number;
  readonly random: Random;
  readonly node: number | undefined;
  readonly times: Generator<number>;
  number: number;
}
