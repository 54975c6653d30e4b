// The outbox of a node's page, which follows each message until the node's log shows it.

import { decodeIncarnationHash, decodePosition } from '../../api/messages/resume-token.js';
import { LIMITS } from '../../core/protocol/limits.js';
import type { Node, NodeMessage } from '../../gen/web/peerster/v1/node_pb.js';
import { isAccepted, Outbox, type OutboxMessage, type SendingClient, type Submission } from '../ui/outbox.js';
import { runOf } from './status.js';

interface LogPosition {
  readonly resumeToken: string;
}

interface Tracking {
  /** The position after the message in the node's log. Until the node accepts the message, the log's end at submission. */
  readonly resumeToken: string;
  /** The run of the node in which the message was last sent. See `runOf`. */
  readonly run: number;
}

export type OutgoingMessage = OutboxMessage<Tracking>;

/** Sends messages to one node, and compares them with the node's log. */
export class TrackingOutbox extends Outbox<Tracking> {
  /** The latest description of the node, or undefined until `onStatus` has been called. */
  private node: Node | undefined;

  /** @param readLog Returns the log entries that the page has loaded for the conversation with a destination. */
  constructor(
    private readonly client: SendingClient,
    key: string,
    private readonly readLog: (destination: string) => readonly NodeMessage[],
    stop: AbortSignal,
  ) {
    super(key, stop);
  }

  /** Queues a message. `onStatus` must have been called. */
  submit(submission: Submission): void {
    const node = this.node as Node;
    // The description of the node can be older than the loaded messages.
    const newest = this.readLog(submission.destination).at(-1);
    const { resumeToken } = newest !== undefined && countEntries(node, newest) > 0 ? newest : node;
    this.enqueue({ ...submission, resumeToken, run: runOf(node) });
  }

  override holdsBack({ state, isInvalid }: OutboxMessage): boolean {
    return state === 'failed' && isInvalid !== true;
  }

  /** Adapts the outbox to a new description of the node. The first call restores the saved messages. */
  onStatus(node: Node): void {
    const messages = this.node === undefined ? this.restore(node) : this.list.value;
    this.node = node;
    const current = messages.filter((message) => !isAccepted(message) || isSameLog(message, node));
    if (current.length !== this.list.value.length) this.set(current);
    this.reconcile();
  }

  /**
   * Takes an own log entry that has appeared since the submission of a message, with the same content, as proof that
   * the node has accepted the message. Without this, a message whose response is late or lost would appear twice: in
   * the log, and as pending or failed.
   */
  reconcile(): void {
    for (const message of this.list.value.filter(({ state }) => state === 'sending' || state === 'failed')) {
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
    const saved = this.readSaved((message) => isRemembered(message, node));
    // An emulated network that is created again with the same seed has the same incarnations, but shorter logs.
    return saved.filter((message) => !isAccepted(message) || countEntries(message, node) >= 0);
  }

  protected override beginRequest({ requestId }: OutgoingMessage): SendingClient {
    this.change(requestId, 'sending', { run: runOf(this.node as Node) });
    return this.client;
  }

  protected override accept({ requestId, state }: OutgoingMessage, resumeToken: string): void {
    this.change(requestId, state, { state: 'sent', resumeToken });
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
