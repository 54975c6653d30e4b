// The chat interface of the node view: the selected conversation with its filters and its history. The underlying state
// is in messages.ts and tracking-outbox.ts.

import { useSignal } from '@preact/signals';
import { MessagesSquare, Tag } from 'lucide-preact';
import { Component } from 'preact';
import { useCallback, useEffect, useLayoutEffect, useRef } from 'preact/hooks';
import {
  type Gap,
  GapReason,
  MessageKind,
  type NodeMessage,
  type SendStatus,
} from '../../gen/web/peerster/v1/node_pb.js';
import { escapeForPage } from '../../text/escape.js';
import { formatCount } from '../../text/format.js';
import { OriginFormatter, originOf } from '../../text/origin.js';
import { formatPayload } from '../../text/payload.js';
import { isPageVisible } from '../route.js';
import { Badge, Callout, EmptyState } from '../ui/components.js';
import { CommandButton, CommandError, ConfirmButton, SearchField, useCommand } from '../ui/controls.js';
import { useScrollAnchor } from '../ui/hooks.js';
import type { DeliveryState } from '../ui/outbox.js';
import { formatMessageId, formatTimestamp } from '../ui/text.js';
import { DeliveryBadge, MessageForm, OutgoingRow } from './compose.js';
import { ConversationList } from './conversation-list.js';
import type { Conversation, Inbox } from './messages.js';
import type { NodeSession, PanelProps } from './node-session.js';
import { isEntryOf, offsetOf } from './tracking-outbox.js';

/** Displays a node's conversation list and the selected conversation with its compose form. */
export function MessagesPanel({ session, status }: PanelProps) {
  const { inbox } = session;
  const partner = inbox.selectedPartner.value;
  const conversation = inbox.conversationWith(partner);
  const hasTopics = partner === undefined && !status.info.course;
  const { displayed } = inbox;
  return (
    <section class="card messages" aria-labelledby="conversation">
      <ConversationList session={session} status={status} />
      <div class="card-heading">
        <h2 id="conversation">{partner === undefined ? 'Everyone' : <bdi>{partner}</bdi>}</h2>
        {partner !== undefined && <span class="node-note">Private messages</span>}
        <div class="message-filters">
          <TextFilter key={partner ?? ''} inbox={inbox} />
          {hasTopics && <TopicFilter inbox={inbox} />}
        </div>
      </div>
      <MessageList
        key={JSON.stringify([partner, displayed.filter, displayed.focus?.resumeToken])}
        session={session}
        conversation={displayed}
      />
      {partner !== undefined && session.overduePartners.includes(partner) && (
        <OverdueNotice session={session} partner={partner} />
      )}
      {session.canWrite ? (
        <MessageForm key={partner ?? ''} session={session} conversation={conversation} hasTopics={hasTopics} />
      ) : (
        <p class="write quiet">
          {session.isLocked()
            ? 'This node cannot send messages until the lesson is complete.'
            : 'Sending messages requires a token or certificate with the write scope.'}
        </p>
      )}
    </section>
  );
}

function OverdueNotice({ session, partner }: { readonly session: NodeSession; readonly partner: string }) {
  const giveUp = async (): Promise<void> => {
    await session.client.giveUpMessages({ destination: partner });
    await session.refresh();
  };
  return (
    <Callout tone="warn">
      This node keeps sending the messages that <bdi>{partner}</bdi> has not acknowledged.{' '}
      {session.canWrite && (
        <ConfirmButton
          class="small"
          question="Give them up? They may never arrive."
          confirmLabel="Give up"
          onCommand={giveUp}
        >
          Give up
        </ConfirmButton>
      )}
    </Callout>
  );
}

/** Pause in typing after which a search starts, in milliseconds. Each search can make the node read its whole log. */
const SEARCH_DELAY_MS = 250;

/** Field that searches the whole history of the selected conversation. */
function TextFilter({ inbox: { search } }: { readonly inbox: Inbox }) {
  const [applied, text] = [search.value, useSignal(search.value)];
  // The search also changes without this field, when the user sends a message.
  useLayoutEffect(() => {
    if (applied !== text.value.trim()) text.value = applied;
  }, [text, applied]);
  useEffect(() => {
    const timer = setTimeout(() => (search.value = text.value.trim()), SEARCH_DELAY_MS);
    return () => clearTimeout(timer);
  }, [search, text, text.value]);
  return <SearchField label="Search messages" placeholder="Search text" text={text} />;
}

/** Field that filters the messages by an exact topic. It suggests the topics of the loaded messages. */
function TopicFilter({ inbox }: { readonly inbox: Inbox }) {
  void inbox.changes.version.value;
  const selected = inbox.topic.value;
  const text = useSignal(selected);
  useEffect(() => void (text.value = selected), [text, selected]);
  const topics = new Set(inbox.conversationWith(undefined).messages.map(({ topic }) => topic)).add('');
  return (
    <>
      <input
        type="search"
        list="topics"
        aria-label="Filter by topic"
        placeholder="Filter by topic"
        value={text.value}
        onInput={({ currentTarget: { value } }) => {
          text.value = value;
          if (topics.has(value)) inbox.selectTopic(value);
        }}
        onChange={() => inbox.selectTopic(text.value.trim())}
      />
      <datalist id="topics">
        {[...topics].sort().map((topic) => topic !== '' && <option key={topic}>{topic}</option>)}
      </datalist>
    </>
  );
}

interface MessageListProps {
  readonly session: NodeSession;
  readonly conversation: Conversation;
}

/** Scrollable message history that starts at the newest messages and loads more messages as the user scrolls. */
function MessageList({ session, conversation }: MessageListProps) {
  const { inbox, outbox } = session;
  void [inbox.changes.version.value, outbox.messages.value];
  const { ref, onScroll, toEnd } = useScrollAnchor<HTMLDivElement>(
    useCallback((isAtEnd) => inbox.setAtEnd(conversation, isAtEnd), [conversation, inbox]),
    useCallback(() => conversation.isBehind, [conversation]),
  );
  const { isAtEnd, isBehind, messages } = conversation;
  // The context of a search result is a part of the whole conversation, and shares its read marker.
  const whole = conversation.focus === undefined ? conversation : inbox.conversationWith(conversation.partner);
  // The list opens at a search result or else at its end, to which it returns after `Inbox.showNewest`.
  useLayoutEffect(() => {
    const [list, row] = [ref.current, ref.current?.querySelector('[aria-current]')];
    if (!list || !row) return toEnd();
    list.scrollTop += row.getBoundingClientRect().top - list.getBoundingClientRect().top - list.clientHeight / 3;
    list.focus({ preventScroll: true });
    onScroll();
  }, [ref, onScroll, toEnd]);
  useLayoutEffect(() => (isAtEnd ? toEnd() : undefined));
  const isVisible = isPageVisible.value;
  useEffect(() => {
    if (isVisible && conversation.isAtEnd) inbox.markRead(whole);
  });
  return (
    <div class="history">
      {/* The list must be focusable so that keyboard users can scroll it. */}
      {/* oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex */}
      <div class="scroll" ref={ref} onScroll={onScroll} tabIndex={0} role="log" aria-live="off" aria-label="Messages">
        {conversation.hasEarlier && (
          <MoreMessages
            key={`before ${messages[0]?.offset}`}
            session={session}
            conversation={conversation}
            side="earlier"
          />
        )}
        {!conversation.hasEarlier && conversation.isTruncated && (
          <Callout title="Older messages have been deleted.">The node's log has reached its retention limit.</Callout>
        )}
        <Messages session={session} conversation={conversation} />
        {isBehind && (
          <MoreMessages
            key={`after ${messages.at(-1)?.offset}`}
            session={session}
            conversation={conversation}
            side="later"
          />
        )}
      </div>
      <Announcement newest={messages.at(-1)} />
      {(!isAtEnd || isBehind) && (
        <button type="button" class="newest" onClick={() => inbox.showNewest()}>
          {whole.unread > 0 ? `${whole.unread} new` : 'Jump to latest'} ↓
        </button>
      )}
    </div>
  );
}

/**
 * Announces the newest message to screen readers. The list itself is not a live region, because older messages would
 * then be announced as they load.
 */
function Announcement({ newest }: { readonly newest: NodeMessage | undefined }) {
  const first = useRef(newest);
  const isNew = newest !== undefined && newest !== first.current;
  return (
    <p class="visually-hidden" role="status">
      {isNew && `${newest.origin}: ${formatPayload(newest.data ?? newest.text)}`}
    </p>
  );
}

/** Lists the cached messages, followed by the messages of the outbox that the log does not show yet. */
function Messages({ session, conversation }: MessageListProps) {
  const { inbox, outbox, names } = session;
  const { messages, hasEarlier, partner = '', filter } = conversation;
  void inbox.changes.version.value;
  const own = outbox.messages.value.filter(({ destination }) => destination === partner);
  const outgoing = own.filter((message) => {
    const offset = offsetOf(message);
    if (offset === undefined) return true;
    const isComplete = !conversation.isBehind && filter.topic === '' && filter.textContains === '';
    return isComplete && offset > (messages.at(-1)?.offset ?? 0n);
  });
  if (messages.length === 0 && outgoing.length === 0) return hasEarlier ? null : <NoMessages filter={filter} />;
  const origins = new OriginFormatter(messages.map(originOf));
  return (
    <ol>
      {messages.map((message) => {
        const isOwn = message.origin === inbox.ownName;
        return (
          <MessageRow
            key={message.offset}
            message={message}
            label={formatLabel(message, origins)}
            isOwn={isOwn}
            isFocus={message === conversation.focus}
            onOpen={filter.textContains === '' ? undefined : () => inbox.showInContext(message, session.client)}
            delivery={
              isOwn
                ? (session.sendStatuses.get(message) ?? own.find((each) => isEntryOf(each, message))?.state)
                : undefined
            }
            via={names.nameOf(message.receivedFrom)}
          />
        );
      })}
      {outgoing.map((message) => (
        <OutgoingRow key={message.requestId} session={session} message={message} />
      ))}
    </ol>
  );
}

function NoMessages({ filter: { topic, textContains } }: Pick<Conversation, 'filter'>) {
  const [title, hint] =
    textContains !== ''
      ? [
          'No matching messages',
          `No message ${topic === '' ? 'in this conversation' : 'on this topic'} contains this text.`,
        ]
      : topic !== ''
        ? ['No messages on this topic', 'The topic must match exactly, including its case.']
        : ['No messages yet', 'Messages appear here as they arrive.'];
  return (
    <EmptyState icon={MessagesSquare} title={title}>
      {hint}
    </EmptyState>
  );
}

/** Formats the ID of a message, or the range of IDs of a gap. */
function formatLabel(message: NodeMessage, origins: OriginFormatter): string {
  const { firstId = message.id, lastId = message.id } = message.gap ?? {};
  const format = (id: number): string => formatMessageId(originOf(message), id, origins);
  return firstId === lastId ? format(firstId) : `${format(firstId)} to ${format(lastId)}`;
}

/**
 * Button that loads earlier or later messages when it is clicked or scrolled into view. Its key must change with the
 * adjacent message, so that a new button checks whether it is still in view.
 */
function MoreMessages({
  session: { client, inbox },
  conversation,
  side,
}: MessageListProps & { readonly side: 'earlier' | 'later' }) {
  const command = useCommand();
  const button = useRef<HTMLButtonElement>(null);
  const { current: removed } = useRef(new AbortController());
  const read = useCallback(
    () =>
      void command.run(async () => {
        await conversation[side === 'earlier' ? 'readEarlier' : 'readLater'](client, removed.signal);
        inbox.changes.notify();
      }),
    [command, client, inbox, conversation, side, removed],
  );
  useEffect(() => {
    const observer = new IntersectionObserver(([entry]) => entry?.isIntersecting === true && read());
    if (button.current !== null) observer.observe(button.current);
    return () => {
      observer.disconnect();
      removed.abort();
    };
  }, [read, removed]);
  const isSearching = command.isRunning.value && conversation.filter.textContains !== '';
  return (
    <>
      <button type="button" ref={button} class="more-messages" onClick={read} disabled={command.isRunning.value}>
        {isSearching ? 'Searching…' : `Load ${side} messages`}
      </button>
      <CommandError of={command} />
    </>
  );
}

interface MessageRowProps {
  readonly message: NodeMessage;
  readonly label: string;
  readonly isOwn: boolean;
  /** Whether the message is the search result that the user has opened. */
  readonly isFocus: boolean;
  /** Shows a search result in context. Undefined for other messages. */
  readonly onOpen: (() => Promise<void>) | undefined;
  /** The send status of the message, or else its state in the outbox of this browser tab. */
  readonly delivery: SendStatus | DeliveryState | undefined;
  /** The neighbor that delivered the message, by name if known and otherwise by address. */
  readonly via: string;
}

/** Displays a message with its origin, arrival time and sender. The text is never interpreted as HTML. */
class MessageRow extends Component<MessageRowProps> {
  /** Skips re-rendering unchanged rows, which matters in long conversations. Messages are immutable. */
  override shouldComponentUpdate(next: MessageRowProps): boolean {
    const { message, label, via, isOwn, delivery } = this.props;
    return (
      next.message !== message ||
      next.label !== label ||
      next.via !== via ||
      next.isOwn !== isOwn ||
      next.delivery !== delivery
    );
  }

  override render({
    message: { origin, id, text, data, topic, acceptTime, kind, gap },
    label,
    isOwn,
    isFocus,
    onOpen,
    delivery,
    via,
  }: MessageRowProps) {
    if (gap !== undefined) return <GapRow range={label} gap={gap} />;
    return (
      // The row only enlarges the target of its button, which serves the keyboard.
      // oxlint-disable-next-line jsx-a11y/click-events-have-key-events, jsx-a11y/no-noninteractive-element-interactions
      <li class={isOwn ? 'message own' : 'message'} aria-current={isFocus || undefined} onClick={onOpen && clickButton}>
        <p class="metadata">
          <bdi class="author">{origin}</bdi>{' '}
          {kind === MessageKind.RUMOR && <code title={`Message ${id} from ${origin}`}>{label}</code>}{' '}
          {via !== '' && via !== origin && (
            <span>
              via <bdi>{via}</bdi>
            </span>
          )}{' '}
          {topic !== '' && (
            <Badge icon={Tag}>
              <span class="visually-hidden">Topic </span>
              {topic}
            </Badge>
          )}{' '}
          {delivery !== undefined && <DeliveryBadge state={delivery} />}{' '}
          {onOpen && (
            <CommandButton class="plain" onCommand={onOpen}>
              Show in context
            </CommandButton>
          )}{' '}
          {acceptTime && <time>{formatTimestamp(acceptTime)}</time>}
        </p>
        <p class="text" dir="auto">
          {data !== undefined && <code>{formatPayload(data)}</code>}
          {splitLinks(escapeForPage(text)).map((part) =>
            part.isLink ? (
              <a href={part.text} target="_blank" rel="noopener noreferrer nofollow">
                {part.text}
              </a>
            ) : (
              part.text
            ),
          )}
        </p>
      </li>
    );
  }
}

/** Forwards a click on a row to its button, unless the user has clicked a control or has selected text. */
function clickButton({ target, currentTarget }: MouseEvent): void {
  if ((target as Element).closest('a, button') === null && getSelection()?.isCollapsed !== false)
    (currentTarget as Element).querySelector('button')?.click();
}

function GapRow({ range, gap: { firstId, lastId, reason } }: { readonly range: string; readonly gap: Gap }) {
  return (
    <li class="message">
      <Callout title={`Skipped ${formatCount(lastId - firstId + 1, 'message')} (${range}).`}>
        {reason === GapReason.DAMAGED
          ? 'The record is damaged, and no peer has a copy.'
          : 'The peers have discarded this part of the history.'}
      </Callout>
    </li>
  );
}

/** A segment of a message, which is either plain text or a link. */
interface TextPart {
  readonly text: string;
  readonly isLink: boolean;
}

const URL_CHARACTER = /[^\s<>"`\p{Cc}\p{Cf}()[\]{}]/u.source;
const inBrackets = (content: string): string => `[([{](?:${content})*[)\\]}]`;
/**
 * Matches HTTP and HTTPS URLs without trailing punctuation. Other schemes, such as `javascript:`, remain plain text.
 * Brackets belong to a URL only in pairs, so the link in "(see https://example.com/Gossip_(protocol))" ends with one.
 */
const URL_PATTERN = new RegExp(
  `\\bhttps?://(?:${URL_CHARACTER}|${inBrackets(`${URL_CHARACTER}|${inBrackets(URL_CHARACTER)}`)})+(?<![.,;:!?'])`,
  'giu',
);

/** Splits a string into plain and link segments. Concatenating the segments yields the original string. */
export function splitLinks(text: string): readonly TextPart[] {
  const parts: TextPart[] = [];
  let end = 0;
  for (const { 0: link, index } of text.matchAll(URL_PATTERN)) {
    if (index > end) parts.push({ text: text.slice(end, index), isLink: false });
    parts.push({ text: link, isLink: true });
    end = index + link.length;
  }
  if (end < text.length) parts.push({ text: text.slice(end), isLink: false });
  return parts;
}
