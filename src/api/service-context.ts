// Defines the per-node context that is passed to every NodeService handler.

import type { MessageLog } from '../core/rumors/log.js';
import { type NodeMessage, type NodeServiceDefinition, WatchRumorsResponse } from '../gen/peerster/v1/node.js';
import { ChangeNotifier } from '../node/control/change-notifier.js';
import type { NodeControl, ReadonlyNodeControl } from '../node/control/node-control.js';
import type { VisibleEntry } from '../node/log-reader.js';
import { toMessage } from './messages/log-messages.js';
import { encodeResumeToken } from './messages/resume-token.js';
import type { ServiceHandlers } from './rpc-method.js';

/** The service context for handlers that do not modify the node. */
export type ReadonlyServiceContext = ServiceContext<ReadonlyNodeControl>;

type NodeHandlers = ServiceHandlers<typeof NodeServiceDefinition>;

/** The handler of a NodeService method, which receives the node's service context as its first argument. */
export type NodeHandler<Name extends keyof NodeHandlers, Context = ServiceContext> = (
  context: Context,
  ...call: Parameters<NodeHandlers[Name]>
) => ReturnType<NodeHandlers[Name]>;

/** State and helpers that the NodeService handlers of one node share. */
export class ServiceContext<Control extends ReadonlyNodeControl = NodeControl> {
  readonly log: MessageLog;
  readonly notifier: ChangeNotifier;
  private readonly cache: CachedResponse[] = [];
  readonly wallTime = (at: number): number => this.control.wallTime(at);

  /** @param shutdownSignal Signal that is aborted when the node or the server starts to close. */
  constructor(
    readonly control: Control,
    readonly version: string,
    readonly shutdownSignal: AbortSignal,
  ) {
    this.log = control.query((node) => node.log);
    this.notifier = new ChangeNotifier(control, shutdownSignal);
  }

  /** The current incarnation of the node's log. */
  get incarnation(): string {
    return this.control.info.incarnation;
  }

  get isInCluster(): boolean {
    return this.control.query((node) => node.cluster !== undefined);
  }

  /** Returns the resume token for a client that has read all entries before `position`. */
  readonly resumeTokenAt = (position: number): string => encodeResumeToken(this.log, this.incarnation, position);

  readonly toMessage = (entry: VisibleEntry): NodeMessage =>
    toMessage(entry, this.wallTime, this.resumeTokenAt(entry.position + 1));

  /**
   * Returns the encoded WatchRumors response that contains only one entry. The response is the same for
   * all watchers, so it is cached.
   */
  responseFor(entry: VisibleEntry): Uint8Array {
    const { position } = entry;
    const { incarnation } = this;
    const cached = this.cache[position % CACHE_SIZE];
    if (cached?.position === position && cached.incarnation === incarnation) return cached.bytes;
    const message = this.toMessage(entry);
    const bytes = WatchRumorsResponse.encode(toBatchResponse([message], message.resumeToken)).finish();
    this.cache[position % CACHE_SIZE] = { position, incarnation, bytes };
    return bytes;
  }
}

export function toBatchResponse(messages: NodeMessage[], resumeToken: string): WatchRumorsResponse {
  return { event: { $case: 'batch', value: { messages } }, resumeToken };
}

/**
 * Number of cached WatchRumors responses. A watcher that is further behind than this receives batches, which do not use
 * the cache.
 */
const CACHE_SIZE = 32;

interface CachedResponse {
  readonly position: number;
  readonly incarnation: string;
  readonly bytes: Uint8Array;
}
