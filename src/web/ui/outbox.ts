// The queue through which the pages send the messages that the user has typed.
//
//   queued ──▶ sending ──▶ sent (accepted by the node)
//     ▲           │
//     └─ failed ◀─┘
//
// A message keeps its request ID for life, so the node publishes it once, however often the request is repeated. The
// outbox is saved in the tab's session storage, so that this also holds across a reload.

import { type Client, Code, ConnectError } from '@connectrpc/connect';
import { type ReadonlySignal, signal } from '@preact/signals';
import type { NodeMessage, NodeService } from '../../gen/web/peerster/v1/node_pb.js';
import { describeError, isConnectionError } from '../api/api.js';
import { guardClosing, randomId, readStored, wait, writeStored } from './browser.js';

/** The fields of a message that the user chooses. `destination` is empty for a public message. */
export type Submission = Pick<NodeMessage, 'text' | 'topic' | 'destination'>;

/** The states in the diagram above. */
export type DeliveryState = 'queued' | 'sending' | 'failed' | 'sent';

interface Progress {
  readonly state: DeliveryState;
  /** The cause of the state `failed`. */
  readonly problem: string;
  /** Whether the message has failed because of its content, so that no retry can succeed. */
  readonly isInvalid?: boolean;
}

/** A message in an outbox. `Details` are the fields that a page adds. */
export type OutboxMessage<Details = object> = Submission & Progress & Details & { readonly requestId: string };

export type SendingClient = Pick<Client<typeof NodeService>, 'sendMessage'>;

/** Time for which the node may look for a route or wait for room in its backlog, in milliseconds. */
const SEND_TIMEOUT_MS = 10_000;
/**
 * Delay before a lost connection fails a message, in milliseconds. The log may still show the message. The browser also
 * cuts a request when it unloads the page, and the next message must not overtake the interrupted message then.
 */
const FAILURE_DELAY_MS = 1_000;
/** Number of accepted messages whose state is remembered. Messages that the node has not accepted are never dropped. */
const MAX_ACCEPTED_MESSAGES = 200;

/** Sends messages. The messages of one conversation are sent one at a time, which keeps them in order. */
export abstract class Outbox<Details extends object> {
  protected readonly list = signal<readonly OutboxMessage<Details>[]>([]);

  /**
   * @param key Identifies the outbox in session storage.
   * @param stop Ends the saving of the outbox when the user leaves the page. The queued messages are still sent.
   */
  constructor(
    private readonly key: string,
    private readonly stop: AbortSignal,
  ) {
    stop.addEventListener('abort', () => this.guardPending());
  }

  /** The messages in the order of their submission. */
  get messages(): ReadonlySignal<readonly OutboxMessage<Details>[]> {
    return this.list;
  }

  /** Sends a failed message again. */
  retry({ requestId }: OutboxMessage): void {
    this.change(requestId, 'failed', { state: 'queued' });
  }

  discard({ requestId }: OutboxMessage): void {
    this.set(this.list.value.filter((message) => message.requestId !== requestId));
  }

  /** Reports whether a message has failed, and the later messages of its conversation must wait for the user's decision. */
  holdsBack(_message: OutboxMessage): boolean {
    return false;
  }

  /** Called before each request. Returns the client of the node that sends the message. */
  protected abstract beginRequest(message: OutboxMessage<Details>): SendingClient;

  /** Called with the response of the node. Must discard the message or move it out of the state that it has. */
  protected abstract accept(message: OutboxMessage<Details>, resumeToken: string): void;

  protected enqueue(submission: Submission & Details): void {
    this.set([...this.list.value, { ...submission, requestId: randomId(), state: 'queued', problem: '' }]);
  }

  /** Returns the saved messages. An interrupted request has failed, unless `canRepeat` allows it to be queued again. */
  protected readSaved(canRepeat: (message: OutboxMessage<Details>) => boolean): readonly OutboxMessage<Details>[] {
    const saved = (readStored(this.key, 'sessionStorage') ?? []) as readonly OutboxMessage<Details>[];
    return saved.map((message) => {
      if (isAccepted(message) || message.state === 'failed') return message;
      return canRepeat(message)
        ? { ...message, state: 'queued' }
        : { ...message, state: 'failed', problem: 'the page was closed before the node answered' };
    });
  }

  /** Replaces the messages, saves them, and starts the next request of each conversation that is not blocked. */
  protected set(messages: readonly OutboxMessage<Details>[]): void {
    const forgotten = new Set(messages.filter(isAccepted).slice(0, -MAX_ACCEPTED_MESSAGES));
    this.list.value = messages.filter((message) => !forgotten.has(message));
    if (!this.stop.aborted) writeStored(this.key, this.list.value, 'sessionStorage');
    this.guardPending();
    const blocked = new Set(messages.filter(({ state }) => state === 'sending').map(({ destination }) => destination));
    for (const message of messages) {
      if (message.state === 'queued' && !blocked.has(message.destination)) return void this.send(message);
      if (this.holdsBack(message)) blocked.add(message.destination);
    }
  }

  /** After the user has left the outbox, only a running request counts, because the user could not unblock the rest. */
  private guardPending(): void {
    const unsent = this.list.value.filter((message) => !isAccepted(message));
    guardClosing(
      this.key,
      unsent.some(({ state }) => state === 'sending' || !this.stop.aborted),
    );
  }

  /** Changes a message, unless it has left the state `from` in the meantime. */
  protected change(requestId: string, from: DeliveryState, fields: Partial<Progress> | Partial<Details>): void {
    this.set(
      this.list.value.map((each) =>
        each.requestId === requestId && each.state === from ? { ...each, ...fields } : each,
      ),
    );
  }

  private async send(message: OutboxMessage<Details>): Promise<void> {
    this.change(message.requestId, 'queued', { state: 'sending' });
    try {
      const client = this.beginRequest(message);
      const { resumeToken } = await client.sendMessage(toSendRequest(message), { timeoutMs: SEND_TIMEOUT_MS });
      this.accept({ ...message, state: 'sending' }, resumeToken);
    } catch (error) {
      if (isConnectionError(error)) await wait(FAILURE_DELAY_MS);
      const isInvalid = ConnectError.from(error).code === Code.InvalidArgument;
      this.change(message.requestId, 'sending', { state: 'failed', problem: describeError(error), isInvalid });
    }
  }
}

export function isAccepted({ state }: Progress): boolean {
  return state !== 'queued' && state !== 'sending' && state !== 'failed';
}

function toSendRequest({ text, topic, destination, requestId }: OutboxMessage): Submission & { requestId: string } {
  return { text, topic, destination, requestId };
}
