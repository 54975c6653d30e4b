// The compose form of the chat interface, and the display of the messages that it has moved to the outbox.

import { Check, CheckCheck, Clock, SendHorizontal } from 'lucide-preact';
import { LIMITS } from '../../core/protocol/limits.js';
import { utf8Length } from '../../core/protocol/utf8.js';
import { SendStatus } from '../../gen/web/peerster/v1/node_pb.js';
import { Badge } from '../ui/components.js';
import type { DeliveryState } from '../ui/outbox.js';
import { asSentence } from '../ui/text.js';
import type { Conversation } from './messages.js';
import type { NodeSession } from './node-session.js';
import type { OutgoingMessage } from './tracking-outbox.js';

/** The form shows a byte counter when fewer than this many bytes remain before the message size limit. */
const COUNTER_THRESHOLD_BYTES = 500;

interface MessageFormProps {
  readonly session: NodeSession;
  readonly conversation: Conversation;
  readonly hasTopics: boolean;
}

/** Form for sending a message to everyone or to one node. Enter sends, and Shift+Enter inserts a line break. */
export function MessageForm({ session: { inbox, outbox }, conversation, hasTopics }: MessageFormProps) {
  const { partner, draft } = conversation;
  const left = LIMITS.messageBytes - utf8Length(draft.value);
  const submit = (event: Event): void => {
    event.preventDefault();
    const text = draft.value;
    if (text.trim() === '' || utf8Length(text) > LIMITS.messageBytes) return;
    const topic = hasTopics ? inbox.draftTopic.value.trim() : '';
    draft.value = '';
    outbox.submit({ text, topic, destination: partner ?? '' });
    inbox.revealOwnMessage(topic);
  };
  return (
    <form class="write" onSubmit={submit}>
      <textarea
        aria-label={partner === undefined ? 'Message to everyone' : `Message to ${partner}`}
        placeholder={partner === undefined ? 'Send a message to everyone' : `Send a message to ${partner}`}
        rows={Math.min(8, draft.value.split('\n').length)}
        value={draft.value}
        onInput={({ currentTarget }) => (draft.value = currentTarget.value)}
        onKeyDown={(event) => {
          if (event.key === 'Enter' && !event.shiftKey && !event.isComposing) submit(event);
        }}
      />
      {hasTopics && (
        <input
          aria-label="Topic of the message"
          placeholder="Topic"
          value={inbox.draftTopic.value}
          onInput={({ currentTarget }) => (inbox.draftTopic.value = currentTarget.value)}
        />
      )}
      <button disabled={draft.value.trim() === '' || left < 0}>
        <SendHorizontal /> Send
      </button>
      {left < COUNTER_THRESHOLD_BYTES && <ByteCounter left={left} />}
    </form>
  );
}

function ByteCounter({ left }: { readonly left: number }) {
  const limit = LIMITS.messageBytes.toLocaleString('en');
  return left >= 0 ? (
    <p class="quiet">{left} bytes left</p>
  ) : (
    <p class="failure" role="alert">
      This message is {(-left).toLocaleString('en')} bytes over the {limit}-byte limit. Split it up or share it as a
      file.
    </p>
  );
}

/** Displays a message of the outbox that the page has not read from the node's log yet. */
export function OutgoingRow({
  session,
  message,
}: {
  readonly session: NodeSession;
  readonly message: OutgoingMessage;
}) {
  const { inbox, outbox } = session;
  const { text, topic, destination, state, problem } = message;
  const edit = (): void => {
    const { draft } = inbox.conversationWith(destination || undefined);
    draft.value = draft.value === '' ? text : `${text}\n${draft.value}`;
    if (destination === '') inbox.draftTopic.value = topic;
    outbox.discard(message);
  };
  return (
    <li class="outgoing own">
      <p class="metadata">
        <bdi class="author">{inbox.ownName}</bdi> <DeliveryBadge state={state} />
      </p>
      <p class="text" dir="auto">
        {text}
      </p>
      {state === 'failed' && (
        <>
          <p class="failure" role="alert">
            {asSentence(problem)}
            {outbox.holdsBack(message) && ' Later messages wait until you retry or discard this one.'}
          </p>
          <p class="buttons">
            <button type="button" class="small" onClick={() => outbox.retry(message)}>
              Retry
            </button>
            <button type="button" class="ghost small" onClick={edit}>
              Edit
            </button>
            <button type="button" class="ghost small" onClick={() => outbox.discard(message)}>
              Discard
            </button>
          </p>
        </>
      )}
    </li>
  );
}

/** Displays how far a message has come in the outbox, or its send status at the node. */
export function DeliveryBadge({ state }: { readonly state: DeliveryState | SendStatus }) {
  switch (state) {
    case 'queued':
    case 'sending':
      return <Badge icon={Clock}>Pending</Badge>;
    case 'failed':
      return <Badge tone="bad">Failed</Badge>;
    case 'sent':
    case SendStatus.UNSPECIFIED:
      return <Badge icon={Check}>Sent</Badge>;
    case SendStatus.PENDING:
      return <Badge icon={Check}>Sent, not acknowledged yet</Badge>;
    case SendStatus.ACKNOWLEDGED:
      return (
        <Badge tone="good" icon={CheckCheck}>
          Acknowledged
        </Badge>
      );
    case SendStatus.GIVEN_UP:
      return <Badge tone="warn">Given up, delivery unknown</Badge>;
  }
}
