// The messages and member changes of one node, read on behalf of one instance of an application.
//
// In virtual time, the clock must stop at the instant at which an event becomes visible, so `DirectFeed` reads the node
// synchronously. On real sockets, the node may run in another process, so `StreamFeed` uses the node's watch methods.

import { setTimeout } from 'node:timers/promises';
import { type CallContext, Metadata, Status } from 'nice-grpc-common';
import { createNotices } from '../../../../clients/typescript/src/deduplicator.js';
import type { CallRoute } from '../../../api/intercept.js';
import { toMessage } from '../../../api/messages/log-messages.js';
import { describeMembers, toChange } from '../../../api/methods/members.js';
import { createServiceClient } from '../../../api/rpc-method.js';
import { ServiceContext } from '../../../api/service-context.js';
import { GRPC_STATUS_CODES } from '../../../api/status-codes.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import { LIMITS } from '../../../core/protocol/limits.js';
import { type NodeServiceClient, NodeServiceDefinition } from '../../../gen/peerster/v1/node.js';
import type { LoopEvent } from '../../../gen/peerster/v1alpha/network.js';
import { BestEffortQueue } from '../../../node/control/best-effort-queue.js';
import { CaughtUpMarker } from '../../../node/control/caught-up-marker.js';
import type { NodeControl, ReadonlyNodeControl } from '../../../node/control/node-control.js';
import { isTruncated, NO_POSITION, peekEntry, type VisibleEntry } from '../../../node/log-reader.js';
import { SYSTEM_CLOCK } from '../../../system/system-clock.js';
import { VERSION } from '../../../version.js';
import type { Engine } from '../../engines/engine.js';
import { createExternalNodeControl } from '../../launchers/api/external-node-service.js';

export type EventPayload = NonNullable<LoopEvent['payload']>;

/**
 * The events of a node from its start until it stops: a member snapshot, if any, then changes, messages and one
 * `caughtUp`.
 */
export interface ApplicationFeed {
  /**
   * A feed is `opening` while the node is expected to respond at once, and `unreachable` while it keeps trying in the
   * background. An `open` feed becomes `lost` if the connection to the node ends.
   */
  readonly state: 'opening' | 'unreachable' | 'open' | 'lost';
  readonly hasMembership: boolean;
  /** Reports whether `take` has an event. Throws RESUME_TOKEN_EXPIRED if the node has discarded an unread message. */
  isReady(): boolean;
  take(): EventPayload;
  close(): void;
}

/** The feed of an emulated node. */
export class DirectFeed implements ApplicationFeed {
  readonly state = 'open';
  hasMembership = false;
  private readonly closeController = new AbortController();
  private readonly context: ServiceContext<ReadonlyNodeControl>;
  private position: number;
  /** The unread entry that reports a truncated log, if any. */
  private readonly notices: EventPayload[];
  private readonly marker: CaughtUpMarker;
  /** Undefined for an external node, which logs all of its private messages. */
  private readonly bestEffort: BestEffortQueue | undefined;
  /** Unread member events with their times. A snapshot is created when it is read, and replaces an overflowing queue. */
  private readonly memberEvents: { readonly at: number; readonly read: () => EventPayload }[] = [];
  private stopListening: (() => void) | undefined;

  constructor(engine: Engine, node: number) {
    const [external, control] = [engine.instance(node).external, engine.control(node)];
    const source = external === undefined ? (control as NodeControl) : createExternalNodeControl(engine, external);
    this.context = new ServiceContext(source, VERSION, this.closeController.signal);
    this.position = this.context.log.oldest;
    this.notices = createNotices({ truncated: isTruncated(this.context.log) }).map((value) => ({
      $case: 'message',
      value,
    }));
    this.marker = new CaughtUpMarker(source);
    this.bestEffort = control && new BestEffortQueue(control);
    if (control !== undefined) this.followMembers(control);
  }

  isReady(): boolean {
    return (
      this.notices.length > 0 ||
      this.memberEvents.length > 0 ||
      this.peekEntry() !== undefined ||
      this.marker.isDue(this.position)
    );
  }

  take(): EventPayload {
    const [entry, memberEvent] = [this.peekEntry(), this.memberEvents[0]];
    if (memberEvent !== undefined && (entry === undefined || memberEvent.at <= entry.at)) {
      this.memberEvents.shift();
      return memberEvent.read();
    }
    if (this.notices.length > 0) return this.notices.shift() as EventPayload;
    if (this.marker.isDue(this.position)) {
      this.marker.close();
      return { $case: 'caughtUp', value: {} };
    }
    if (entry?.position === NO_POSITION) {
      const { wallTime, resumeTokenAt } = this.context;
      this.bestEffort?.take(this.position, 0);
      return { $case: 'message', value: toMessage(entry, wallTime, resumeTokenAt(this.position)) };
    }
    this.position++;
    return { $case: 'message', value: this.context.toMessage(entry as VisibleEntry) };
  }

  close(): void {
    this.stopListening?.();
    this.marker.close();
    this.bestEffort?.close();
    this.closeController.abort();
  }

  /** Returns the next message in the order of arrival, which is either a log entry or a best-effort message. */
  private peekEntry(): VisibleEntry | undefined {
    const { entry, position } = peekEntry(this.context.log, this.position);
    this.position = position;
    return this.bestEffort?.peek(position) ?? entry;
  }

  private followMembers(control: NodeControl): void {
    const membership = control.query((node) => node.membership);
    if (membership === undefined) return;
    this.hasMembership = true;
    const { memberEvents } = this;
    let missedChangeCount = 0;
    const takeSnapshot = (): EventPayload => {
      const value = { members: describeMembers(control, membership), missedChangeCount };
      missedChangeCount = 0;
      return { $case: 'memberSnapshot', value };
    };
    const first = takeSnapshot();
    memberEvents.push({ at: Number.NEGATIVE_INFINITY, read: () => first });
    this.stopListening = control.onEvent(new Set(['member']), (event) => {
      if (event.kind !== 'member') return;
      const at = control.clock.now();
      const read = (): EventPayload => ({ $case: 'memberChange', value: toChange(control, { event, at }) });
      if (missedChangeCount > 0) missedChangeCount++;
      else if (memberEvents.push({ at, read }) > LIMITS.queuedMemberChanges) {
        missedChangeCount = memberEvents.splice(1).length;
        memberEvents.push({ at, read: takeSnapshot });
      }
    });
  }
}

/** Delay between attempts to reach a node that is up, in milliseconds. */
const RETRY_DELAY_MS = 100;
/** Time after which a node that has not responded no longer delays the events of other nodes, in milliseconds. */
const OPEN_TIMEOUT_MS = 5_000;

/** The statuses with which a watch ends if its node stops or its connection breaks. */
const CONNECTION_LOST: ReadonlySet<unknown> = new Set([Status.UNAVAILABLE, Status.CANCELLED, Status.INTERNAL]);

interface StreamFeedOptions {
  readonly route: CallRoute;
  /** Called when the state changes or an event arrives. */
  readonly onChange: () => void;
  /** Whether the previous feed was lost. The node may then be closing, and still accept a watch for a moment. */
  readonly isRetry: boolean;
}

/** The feed of a node on a real socket. It holds at most one response of each watch. */
export class StreamFeed implements ApplicationFeed {
  state: ApplicationFeed['state'];
  hasMembership = false;
  private readonly closeController = new AbortController();
  private readonly responses: { readonly payloads: EventPayload[]; readonly onConsumed: () => void }[] = [];
  private failure: Error | undefined;

  constructor(private readonly options: StreamFeedOptions) {
    this.state = options.isRetry ? 'unreachable' : 'opening';
    void this.run();
  }

  isReady(): boolean {
    if (this.responses.length === 0 && this.failure !== undefined) throw this.failure;
    return this.responses.length > 0;
  }

  take(): EventPayload {
    const { payloads, onConsumed } = this.responses[0] as (typeof this.responses)[number];
    if (payloads.length === 1) {
      this.responses.shift();
      onConsumed();
    }
    return payloads.shift() as EventPayload;
  }

  close(): void {
    this.closeController.abort();
    for (const { onConsumed } of this.responses.splice(0)) onConsumed();
  }

  private setState(state: ApplicationFeed['state']): void {
    this.state = state;
    this.options.onChange();
  }

  private async run(): Promise<void> {
    const cancelTimer = SYSTEM_CLOCK.after(OPEN_TIMEOUT_MS, () => {
      if (this.state === 'opening') this.setState('unreachable');
    });
    while (!this.closeController.signal.aborted && this.state !== 'lost' && this.failure === undefined) {
      if (this.state === 'unreachable') await setTimeout(RETRY_DELAY_MS);
      try {
        await this.readNode();
      } catch (error) {
        if (!CONNECTION_LOST.has(statusOf(error))) this.failure = error as Error;
      }
      // A feed that has failed counts as open, so that the next read reports the failure.
      this.setState(this.failure !== undefined ? 'open' : this.state === 'open' ? 'lost' : 'unreachable');
    }
    cancelTimer();
  }

  /** Reads both watches until one of them ends. */
  private async readNode(): Promise<void> {
    const attempt = new AbortController();
    const signal = AbortSignal.any([attempt.signal, this.closeController.signal]);
    if (signal.aborted) return;
    const client = createServiceClient(NodeServiceDefinition, (path, requests) =>
      this.options.route.call(path, requests, createInternalCall(signal)),
    ) as NodeServiceClient;
    try {
      await new Promise<void>((resolve, reject) => {
        const onOpen = (): void => {
          this.setState('open');
          this.readMessages(client).then(resolve, reject);
        };
        this.readMembers(client, onOpen).catch(reject);
      });
    } finally {
      attempt.abort();
    }
  }

  /** Calls `onOpen` once the first snapshot is queued, or the node has reported that it has no membership. */
  private async readMembers(client: NodeServiceClient, onOpen: () => void): Promise<void> {
    try {
      for await (const { event } of client.watchMembers({})) {
        if (event?.$case !== 'snapshot' && event?.$case !== 'change') continue;
        const consumed = this.enqueue([
          event.$case === 'snapshot'
            ? { $case: 'memberSnapshot', value: event.value }
            : { $case: 'memberChange', value: event.value },
        ]);
        if (!this.hasMembership) {
          this.hasMembership = true;
          onOpen();
        }
        await consumed;
      }
      throw new PeersterError('CLOSED', 'the node has ended the watch');
    } catch (error) {
      const status = statusOf(error);
      const isRefused = status === GRPC_STATUS_CODES.INVALID_STATE || status === GRPC_STATUS_CODES.UNSUPPORTED;
      if (this.hasMembership || !isRefused) throw error;
      onOpen();
    }
  }

  private async readMessages(client: NodeServiceClient): Promise<void> {
    for await (const { event } of client.watchRumors({
      fromBeginning: true,
      reportCaughtUp: true,
      ignoreFullDisk: true,
    }))
      if (event?.$case === 'batch')
        await this.enqueue(event.value.messages.map((value) => ({ $case: 'message', value })));
      else if (event?.$case === 'subscribed')
        await this.enqueue(createNotices(event.value).map((value) => ({ $case: 'message', value })));
      else if (event?.$case === 'caughtUp') await this.enqueue([event]);
  }

  /** Queues the events of one response, and resolves when all of them have been taken or the feed is closed. */
  private async enqueue(payloads: EventPayload[]): Promise<void> {
    if (this.closeController.signal.aborted || payloads.length === 0) return;
    await new Promise<void>((onConsumed) => {
      this.responses.push({ payloads, onConsumed });
      this.options.onChange();
    });
  }
}

/** Creates the context of a call that outlives the client's call, and therefore inherits no deadline from it. */
function createInternalCall(signal: AbortSignal): CallContext {
  return { signal, peer: '', metadata: Metadata(), header: Metadata(), trailer: Metadata(), sendHeader: () => {} };
}

/** Returns the gRPC status of an error from a node in this process or in another process. */
export function statusOf(error: unknown): unknown {
  return error instanceof PeersterError ? GRPC_STATUS_CODES[error.code] : (error as { readonly code?: unknown }).code;
}
