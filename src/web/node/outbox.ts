// The messages that the user has submitted on a node's page, from the compose form until their delivery.
//
//   queued ──▶ sending ──▶ sent                          (a rumor, or a private message that cannot be acknowledged)
//     ▲           ├──────▶ awaiting ──▶ acknowledged     (any other private message)
//     └─ failed ◀─┘            └──────▶ unconfirmed
//
// A message keeps its request ID for life, so the node publishes it once, however often the request is repeated. The
// outbox is saved in the tab's session storage, so that this also holds across a reload.

import { type Client, Code, ConnectError, createContextValues } from '@connectrpc/connect';
import { type ReadonlySignal, signal } from '@preact/signals';
import { decodeIncarnationHash, decodePosition } from '../../api/messages/resume-token.js';
import { LIMITS } from '../../core/protocol/limits.js';
import type { Node, NodeMessage, NodeService } from '../../gen/web/peerster/v1/node_pb.js';
import { describeError, isConnectionError } from '../api/api.js';
import { IS_QUERY } from '../calls/calls.js';
import { readStored, wait, writeStored } from '../ui/browser.js';
import { runOf } from './status.js';

/** The fields of a message that the user chooses. `destination` is empty for a public message. */
type Submission = Pick<NodeMessage, 'text' | 'topic' | 'destination'>;

interface LogPosition {
  readonly resumeToken: string;
}

export type DeliveryState = 'queued' | 'sending' | 'failed' | 'sent' | 'awaiting' | 'acknowledged' | 'unconfirmed';

export interface OutgoingMessage extends Submission {
  readonly requestId: string;
  readonly state: DeliveryState;
  /** The position after the message in the node's log. Until the node accepts the message, the log's end at submission. */
  readonly resumeToken: string;
  /** The run of the node in which the message was last sent. See `runOf`. */
  readonly run: number;
  /** The cause of the state `failed`. */
  readonly problem: string;
}

/** Time for which the node may look for a route or wait for room in its backlog, in milliseconds. */
const SEND_TIMEOUT_MS = 10_000;
/**
 * Delay before a lost connection fails a message, in milliseconds. The log may still show the message. The browser also
 * cuts a request when it unloads the page, and the next message must not overtake the interrupted message then.
 */
const FAILURE_DELAY_MS = 1_000;
/** Number of accepted messages whose state is remembered. Messages that the node has not accepted are never dropped. */
const MAX_ACCEPTED_MESSAGES = 200;

/** Sends messages to a node. The messages of one conversation are sent one at a time, which keeps them in order. */
export class Outbox {
  private readonly list = signal<readonly OutgoingMessage[]>([]);
  /** The latest description of the node, or undefined until `onStatus` has been called. */
  private node: Node | undefined;
  private isCheckingAcknowledgments = false;

  /**
   * @param key Identifies the node in session storage.
   * @param readLog Returns the log entries that the page has loaded for the conversation with a destination.
   * @param stop Ends the saving of the outbox when the user leaves the page. The queued messages are still sent.
   */
  constructor(
    private readonly client: Pick<Client<typeof NodeService>, 'sendMessage'>,
    private readonly key: string,
    private readonly readLog: (destination: string) => readonly NodeMessage[],
    private readonly stop: AbortSignal,
  ) {}

  /** The messages in the order of their submission. */
  get messages(): ReadonlySignal<readonly OutgoingMessage[]> {
    return this.list;
  }

  /** Queues a message. `onStatus` must have been called. */
  submit(submission: Submission): void {
    const node = this.node as Node;
    // The description of the node can be older than the loaded messages.
    const newest = this.readLog(submission.destination).at(-1);
    const { resumeToken } = newest !== undefined && countEntries(node, newest) > 0 ? newest : node;
    const message = { ...submission, requestId: randomId(), resumeToken, run: runOf(node), problem: '' };
    this.set([...this.list.value, { ...message, state: 'queued' }]);
  }

  /** Sends a failed message again. */
  retry({ requestId }: OutgoingMessage): void {
    this.change(requestId, 'failed', { state: 'queued' });
  }

  discard({ requestId }: OutgoingMessage): void {
    this.set(this.list.value.filter((message) => message.requestId !== requestId));
  }

  /** Adapts the outbox to a new description of the node. The first call restores the saved messages. */
  onStatus(node: Node): void {
    const messages = this.node === undefined ? this.restore(node) : this.list.value;
    this.node = node;
    const current = messages.filter((message) => !isAccepted(message) || isSameLog(message, node));
    if (current.length !== this.list.value.length) this.set(current);
    this.reconcile();
    void this.checkAcknowledgments();
  }

  /**
   * Takes an own log entry that has appeared since the submission of a message, with the same content, as proof that
   * the node has accepted the message. Without this, a message whose response is late or lost would appear twice: in
   * the log, and as pending or failed. If the user has typed a failed message again, the entry counts for the new copy.
   */
  reconcile(): void {
    const withState = (state: DeliveryState) => this.list.value.filter((message) => message.state === state);
    for (const message of [...withState('sending'), ...withState('failed')]) {
      const proof = this.readLog(message.destination).find(
        (entry) =>
          entry.origin === this.node?.name &&
          hasSameContent(message, entry) &&
          isSameLog(message, entry) &&
          countEntries(message, entry) > 0 &&
          !this.list.value.some((other) => isEntryOf(other, entry)),
      );
      if (proof !== undefined) this.accept(message, proof.resumeToken);
    }
  }

  /** Returns the saved messages. An interrupted request is repeated only if the node would recognize its ID. */
  private restore(node: Node): readonly OutgoingMessage[] {
    const saved = (readStored(this.key, 'sessionStorage') ?? []) as readonly OutgoingMessage[];
    return saved.flatMap((message): OutgoingMessage | [] => {
      // An emulated network that is created again with the same seed has the same incarnations, but shorter logs.
      if (isAccepted(message)) return countEntries(message, node) >= 0 ? message : [];
      if (message.state === 'failed') return message;
      return isRemembered(message, node)
        ? { ...message, state: 'queued' }
        : { ...message, state: 'failed', problem: 'the page was closed before the node answered' };
    });
  }

  /** Replaces the messages, saves them, and starts the next request of each conversation that has none in flight. */
  private set(messages: readonly OutgoingMessage[]): void {
    const forgotten = new Set(messages.filter(isAccepted).slice(0, -MAX_ACCEPTED_MESSAGES));
    this.list.value = messages.filter((message) => !forgotten.has(message));
    if (!this.stop.aborted) writeStored(this.key, this.list.value, 'sessionStorage');
    const busy = new Set(messages.filter(({ state }) => state === 'sending').map(({ destination }) => destination));
    const next = messages.find(({ state, destination }) => state === 'queued' && !busy.has(destination));
    if (next !== undefined) void this.send(next);
  }

  /** Changes a message, unless it has left the state `from` in the meantime. */
  private change(requestId: string, from: DeliveryState, fields: Partial<OutgoingMessage>): void {
    this.set(
      this.list.value.map((each) =>
        each.requestId === requestId && each.state === from ? { ...each, ...fields } : each,
      ),
    );
  }

  private async send(message: OutgoingMessage): Promise<void> {
    this.change(message.requestId, 'queued', { state: 'sending', run: runOf(this.node as Node) });
    try {
      const { resumeToken } = await this.client.sendMessage(toRequest(message), { timeoutMs: SEND_TIMEOUT_MS });
      this.accept({ ...message, state: 'sending' }, resumeToken);
    } catch (error) {
      if (isConnectionError(error)) await wait(FAILURE_DELAY_MS);
      this.change(message.requestId, 'sending', { state: 'failed', problem: describeError(error) });
    }
  }

  private accept({ requestId, state, destination }: OutgoingMessage, resumeToken: string): void {
    const isAwaited = destination !== '' && reportsAcknowledgments(this.node as Node);
    this.change(requestId, state, { state: isAwaited ? 'awaiting' : 'sent', resumeToken });
  }

  /** Asks the node about the unacknowledged messages, up to the first one in each conversation that is still on its way. */
  private async checkAcknowledgments(): Promise<void> {
    if (this.isCheckingAcknowledgments) return;
    this.isCheckingAcknowledgments = true;
    const stalled = new Set<string>();
    for (const message of this.list.value) {
      if (message.state !== 'awaiting' || stalled.has(message.destination)) continue;
      if (!this.readLog(message.destination).some((entry) => isEntryOf(message, entry))) continue;
      const state = await this.readAcknowledgment(message);
      if (state === 'awaiting') stalled.add(message.destination);
      else this.change(message.requestId, 'awaiting', { state });
    }
    this.isCheckingAcknowledgments = false;
  }

  /**
   * Repeats a request with `min_replicas`, which succeeds if the destination has acknowledged the message. The call
   * does not wait, because a wait would hold one of the browser's few connections and advance an emulated network.
   */
  private async readAcknowledgment(message: OutgoingMessage): Promise<DeliveryState> {
    const request = { ...toRequest(message), minReplicas: 2, retryOnly: true, timeout: {} };
    const contextValues = createContextValues().set(IS_QUERY, true);
    try {
      await this.client.sendMessage(request, { timeoutMs: SEND_TIMEOUT_MS, contextValues });
      return 'acknowledged';
    } catch (error) {
      const isOpen = isConnectionError(error) || ConnectError.from(error).code === Code.DeadlineExceeded;
      return isOpen ? 'awaiting' : 'unconfirmed';
    }
  }
}

/** Returns the offset of a message in the node's log, or undefined if the node has not accepted the message. */
export function offsetOf(message: OutgoingMessage): bigint | undefined {
  return isAccepted(message) ? BigInt(decodePosition(message.resumeToken)) : undefined;
}

/** Reports whether a log entry is the given message. */
export function isEntryOf(message: OutgoingMessage, entry: NodeMessage): boolean {
  return hasSameContent(message, entry) && offsetOf(message) === entry.offset;
}

function isAccepted({ state }: OutgoingMessage): boolean {
  return state !== 'queued' && state !== 'sending' && state !== 'failed';
}

function hasSameContent(a: Submission, b: Submission): boolean {
  return a.text === b.text && a.topic === b.topic && a.destination === b.destination;
}

function isSameLog(a: LogPosition, b: LogPosition): boolean {
  return decodeIncarnationHash(a.resumeToken) === decodeIncarnationHash(b.resumeToken);
}

function countEntries(from: LogPosition, to: LogPosition): number {
  return decodePosition(to.resumeToken) - decodePosition(from.resumeToken);
}

/** Reports whether the node still has a message's request ID, if it ever had it. Otherwise a request publishes again. */
function isRemembered(message: OutgoingMessage, node: Node): boolean {
  return message.run === runOf(node) && isSameLog(message, node) && countEntries(message, node) < LIMITS.requestIds;
}

/** Reports whether a node accepts `min_replicas` for a private message. */
function reportsAcknowledgments({ course, settings }: Node): boolean {
  return !course && settings.some(({ name, value }) => name === 'extensions' && value === 1);
}

function toRequest({ text, topic, destination, requestId }: OutgoingMessage): Submission & { requestId: string } {
  return { text, topic, destination, requestId };
}

/** Generates a request ID. `crypto.randomUUID` is missing on pages that are served without TLS. */
function randomId(): string {
  return Array.from(crypto.getRandomValues(new Uint32Array(4)), (part) => part.toString(36)).join('-');
}
