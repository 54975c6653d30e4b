// Records in the network's trace what the handlers of one event loop do.
//
// A client reports the events that it has handled only with its next request. If a run ends and the test then kills a
// node or advances the clock, that report arrives late. In virtual time, the reported events are therefore backdated to
// the response that offered them.

import { methodName } from '../../../api/rpc-method.js';
import { setBounded } from '../../../core/collections.js';
import type { CallResult, HandlerCall, LogLine } from '../../../gen/peerster/v1alpha/network.js';
import { formatSeconds } from '../../checker/format.js';
import type { Time } from '../../engines/time.js';
import type { Stamp, Trace } from '../failure-report/trace.js';
import type { EventPayload } from './application-feeds.js';
import type { LoopTask } from './scheduler.js';

/** Number of recent applications whose log lines can be attributed to their nodes even after they have stopped. */
const MAX_RECENT_TASKS = 1_000;

export class LoopTracer {
  /** The position of the previous response in the trace. */
  private responded: Stamp = { at: 0, sequence: 0 };
  /** Number of events of the current request that were backdated, or undefined if they happen now. */
  private backdatedCount: number | undefined;
  private readonly waits = new WeakMap<LoopTask, { readonly at: number; readonly method: string }>();
  /** The nodes of the latest applications, by task ID. */
  private readonly nodes = new Map<number, number>();

  constructor(
    private readonly trace: Trace,
    private readonly time: Time,
  ) {}

  onResponse(): void {
    this.responded = this.trace.stamp();
  }

  onRequest(): void {
    this.backdatedCount = this.time.isVirtual ? 0 : undefined;
  }

  /** Call this method before a send, which takes effect now and must precede the events that follow it. */
  endBackdating(): void {
    this.backdatedCount = undefined;
  }

  onConsumed(task: LoopTask, payload: EventPayload): void {
    const node = task.node as number;
    if (payload.$case === 'message') this.trace.recordDelivery(this.stamp(), node, payload.value);
    else if (payload.$case === 'resumed') this.onResumed(task, payload.value);
    else if (payload.$case === 'started' || payload.$case === 'stopped')
      this.trace.recordApplication(this.stamp(), node, payload.$case);
    if (payload.$case === 'started') setBounded(this.nodes, task.id, node, MAX_RECENT_TASKS);
  }

  /** @param task The task, or its ID if the task has ended. */
  onLog(task: LoopTask | number, { level, text }: LogLine): void {
    this.trace.recordNote(this.stamp(), 'log', this.nodeOf(task), level === '' ? text : `${level} ${text}`);
  }

  /** @param task The task, or its ID if the task has ended. */
  onError(task: LoopTask | number, text: string): void {
    this.trace.recordError(this.stamp(), this.nodeOf(task), text);
  }

  onSuspended(task: LoopTask, { method: path, handler }: HandlerCall): void {
    const [stamp, method] = [this.trace.stamp(), methodName(path)];
    this.waits.set(task, { at: stamp.at, method });
    this.trace.recordNote(stamp, 'wait', task.node, `${handler || 'a handler'} waits for ${method}`);
  }

  private onResumed(task: LoopTask, { error }: CallResult): void {
    const stamp = this.stamp();
    const { at, method } = this.waits.get(task) ?? { at: stamp.at, method: 'the call' };
    const text = `${method} ${error ? 'failed' : 'returned'} after ${formatSeconds(stamp.at - at)}`;
    this.trace.recordNote(stamp, 'resume', task.node, error ? `${text}: ${error.message}` : text);
  }

  private nodeOf(task: LoopTask | number): number | undefined {
    return typeof task === 'number' ? this.nodes.get(task) : task.node;
  }

  private stamp(): Stamp {
    if (this.backdatedCount === undefined) return this.trace.stamp();
    // Add a small fraction to the sequence number of the response. The backdated events then keep their order, and sort
    // after the response but before the next event of the trace.
    const { at, sequence } = this.responded;
    return { at, sequence: sequence + ++this.backdatedCount / 2 ** 20 };
  }
}
