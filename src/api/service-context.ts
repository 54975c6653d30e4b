import type { MessageLog } from '../core/rumors/log.js';
import { type NodeMessage, type NodeServiceDefinition, WatchRumorsResponse } from '../gen/peerster/v1/node.js';
import { ChangeNotifier } from '../node/control/change-notifier.js';
import type { NodeControl, ReadonlyNodeControl } from '../node/control/node-control.js';
import { toMessage } from './messages/log-messages.js';
import { encodeResumeToken } from './messages/resume-token.js';
import type { Handlers } from './method.js';

/** One for methods that only read. */
export type ReadonlyServiceContext = ServiceContext<ReadonlyNodeControl>;

type NodeHandlers = Handlers<typeof NodeServiceDefinition>;

/** What carries out a method of NodeService for the node of a context. */
export type NodeMethod<Name extends keyof NodeHandlers, Context = ServiceContext> = (
  context: Context,
  ...call: Parameters<NodeHandlers[Name]>
) => ReturnType<NodeHandlers[Name]>;

/** What the methods of one node's service share. */
export class ServiceContext<Control extends ReadonlyNodeControl = NodeControl> {
  readonly log: MessageLog;
  readonly notifier: ChangeNotifier;
  private readonly cache: CachedResponse[] = [];
  readonly wallTime = (at: number): number => this.control.wallTime(at);

  /** `ending`: aborted when the node or this server begins to close. `epochOf`: see NodeMessage; undefined where nobody knows. */
  constructor(
    readonly control: Control,
    readonly version: string,
    readonly ending: AbortSignal,
    readonly epochOf?: (origin: string, id: number) => number,
  ) {
    this.log = control.query((node) => node.log);
    this.notifier = new ChangeNotifier(control, ending);
  }

  /** Of the log. */
  get incarnation(): string {
    return this.control.info.incarnation;
  }

  /** The API's `resume_token` for a reader that has read all below a position of the log. */
  readonly resumeTokenAt = (position: number): string => encodeResumeToken(this.log, this.incarnation, position);

  /** The API's message for an entry of the log. */
  readonly messageAt = (position: number): NodeMessage => {
    const entry = this.log.at(position);
    const epoch = entry.kind === 'rumor' ? this.epochOf?.(entry.origin, entry.id) : undefined;
    return toMessage(entry, position, this.wallTime, this.resumeTokenAt(position + 1), epoch);
  };

  /** The response of WatchRumors with the message at a position alone: the same for every watcher, so it is encoded once for all of them. */
  responseAt(position: number): Uint8Array {
    const { incarnation } = this;
    const cached = this.cache[position % CACHE_SIZE];
    if (cached?.position === position && cached.incarnation === incarnation) return cached.bytes;
    const message = this.messageAt(position);
    const bytes = WatchRumorsResponse.encode(responseWith([message], message.resumeToken)).finish();
    this.cache[position % CACHE_SIZE] = { position, incarnation, bytes };
    return bytes;
  }
}

export function responseWith(messages: NodeMessage[], resumeToken: string): WatchRumorsResponse {
  return { event: { $case: 'batch', value: { messages } }, resumeToken };
}

/** Encoded responses kept: over the lag with which a watcher still gets messages one by one. */
const CACHE_SIZE = 32;

interface CachedResponse {
  readonly position: number;
  readonly incarnation: string;
  readonly bytes: Uint8Array;
}
