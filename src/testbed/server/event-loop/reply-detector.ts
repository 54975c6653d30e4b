// Finds the handlers that have sent a reply and nothing else. The race schedule of `RandomFaultInjector` restarts nodes
// after such handlers. A reply is a private message to the sender of the application's latest message. A timer can also
// reply, because many applications respond only after a simulated disk write.
//
// Replies are reported at the end of a round, so that a run does not depend on the size of the client's batches.

import { methodName } from '../../../api/rpc-method.js';
import { SendMessageRequest } from '../../../gen/peerster/v1/node.js';
import type { HandlerCall } from '../../../gen/peerster/v1alpha/network.js';
import type { HostedNetwork } from '../hosted-network.js';
import type { EventPayload } from './application-feeds.js';
import type { LoopTask } from './scheduler.js';

interface Handler {
  readonly task: LoopTask;
  readonly sender: string;
}

/** The destination of a broadcast. */
const ALL_NODES = '';

export class ReplyDetector {
  /** The latest handler of each task, unless the handler has sent something other than a reply. */
  private readonly current = new WeakMap<LoopTask, Handler>();
  private readonly replied = new Set<Handler>();
  private readonly latestSenders = new WeakMap<LoopTask, string>();
  private readonly startTimes = new WeakMap<LoopTask, number>();

  constructor(private readonly hosted: HostedNetwork) {}

  onConsumed(task: LoopTask, payload: EventPayload): void {
    const { engine, randomFaults } = this.hosted;
    if (payload.$case === 'started') this.startTimes.set(task, engine.time.now);
    if (task.node === undefined || payload.$case === 'resumed') return;
    this.current.delete(task);
    // Ignore the events at the instant of a start. An application receives its node's stored log when it starts. If a
    // reply to those messages caused a restart, the application would receive them again, and could restart forever.
    if (!randomFaults.restartsAfterReplies(task.node) || this.startTimes.get(task) === engine.time.now) return;
    if (payload.$case === 'message' && payload.value.origin !== engine.names[task.node])
      this.latestSenders.set(task, payload.value.origin);
    const sender = this.latestSenders.get(task);
    if (sender) this.current.set(task, { task, sender });
  }

  onSend(task: LoopTask, destination: string): void {
    const handler = this.current.get(task);
    if (handler === undefined) return;
    if (destination === handler.sender) this.replied.add(handler);
    else {
      this.replied.delete(handler);
      this.current.delete(task);
    }
  }

  onCall(task: LoopTask, { method, request }: HandlerCall): void {
    if (!this.current.has(task)) return;
    if (methodName(method) === 'BatchSendMessages') this.onSend(task, ALL_NODES);
    else if (methodName(method) === 'SendMessage') this.onSend(task, readDestination(request));
  }

  /** Reports the replies of the handlers that have returned. */
  onRoundEnd(): void {
    for (const handler of this.replied) {
      const { task } = handler;
      const isWaiting = task.isSuspended || task.inbox[0]?.$case === 'resumed';
      if (isWaiting && !task.isStopped && this.current.get(task) === handler) continue;
      this.replied.delete(handler);
      if (!task.isStopped) this.hosted.randomFaults.onReply(task.node as number);
    }
  }
}

function readDestination(request: Uint8Array): string {
  try {
    return SendMessageRequest.decode(request).destination;
  } catch {
    return ALL_NODES; // The call itself reports the malformed request.
  }
}
