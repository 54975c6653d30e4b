// The chat interface of the node view: the conversation list, the message history and the compose form. The underlying
// state is in messages.ts.

import { useSignal } from '@preact/signals';
import { MessagesSquare, SendHorizontal, Tag, User } from 'lucide-preact';
import { Component } from 'preact';
import { useCallback, useEffect, useRef } from 'preact/hooks';
import { LIMITS } from '../../core/protocol/limits.js';
import { utf8Length } from '../../core/protocol/utf8.js';
import { type Gap, GapReason, MessageKind, type NodeMessage, type Route } from '../../gen/web/peerster/v1/node_pb.js';
import { escapeForPage } from '../../text/escape.js';
import { formatCount } from '../../text/format.js';
import { OriginFormatter, originOf } from '../../text/origin.js';
import { formatPayload } from '../../text/payload.js';
import { isPageVisible } from '../route.js';
import { Badge, Callout, EmptyState } from '../ui/components.js';
import { CommandError, matchesFilter, SearchField, useCommand } from '../ui/controls.js';
import { useScrollAnchor } from '../ui/hooks.js';
import { formatMessageId, formatTimestamp } from '../ui/text.js';
import type { Conversation, Inbox } from './messages.js';
import type { NodeSession, PanelProps } from './node-session.js';
import { compareNames } from './status.js';

/** Displays a node's conversation list and the selected conversation with its compose form. */
export function MessagesPanel({ session, status: { routes, info } }: PanelProps) {
  const { inbox } = session;
  const partner = inbox.selectedPartner.value;
  const conversation = inbox.conversationWith(partner);
  const hasTopics = partner === undefined && !info.course;
  const displayed = (hasTopics ? inbox.filtered.value : undefined) ?? conversation;
  return (
    <section class="card messages" aria-labelledby="conversation">
      <ConversationList session={session} routes={routes} />
      <div class="card-heading">
        <h2 id="conversation">{partner === undefined ? 'Everyone' : <bdi>{partner}</bdi>}</h2>
        {hasTopics && <TopicFilter inbox={inbox} />}
        {partner !== undefined && <span class="node-note">Private messages</span>}
      </div>
      <MessageList key={JSON.stringify([partner, displayed.topic])} session={session} conversation={displayed} />
      {session.canWrite ? (
        <MessageForm key={partner ?? ''} session={session} conversation={conversation} hasTopics={hasTopics} />
      ) : (
        <p class="write quiet">Sending messages requires a token or certificate with the write scope.</p>
      )}
    </section>
  );
}

/** Field that filters the messages by an exact topic. It suggests the topics of the loaded messages. */
function TopicFilter({ inbox }: { readonly inbox: Inbox }) {
  void inbox.changes.version.value;
  const selected = inbox.filtered.value?.topic ?? '';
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

/** Maximum number of conversation partners to list. The user can find the others with the filter. */
const MAX_LISTED_PARTNERS = 100;
/** The filter field is shown only if there are more conversation partners than this. */
const FILTER_THRESHOLD = 12;

/** Lists the public conversation, the existing private conversations and all other nodes that have a route. */
function ConversationList({ session, routes }: { readonly session: NodeSession; readonly routes: readonly Route[] }) {
  const { inbox } = session;
  void inbox.changes.version.value;
  const filter = useSignal('');
  const existing = inbox.privateConversations.map(({ partner }) => partner as string);
  const others = routes.map(({ destination }) => destination).sort(compareNames);
  const partners = [...new Set([...existing, ...others])];
  const found = partners.filter((partner) => matchesFilter(partner, filter.value));
  return (
    <nav class="conversations rows" aria-label="Conversations">
      {partners.length > FILTER_THRESHOLD && <SearchField label="Filter nodes" text={filter} />}
      <ul>
        <ConversationItem session={session} partner={undefined} unread={inbox.unreadWith(undefined)} />
      </ul>
      <p class="node-note">Private messages</p>
      <ul>
        {found.slice(0, MAX_LISTED_PARTNERS).map((partner) => (
          <ConversationItem key={partner} session={session} partner={partner} unread={inbox.unreadWith(partner)} />
        ))}
      </ul>
      {partners.length === 0 && <p class="node-note">Other nodes appear here after their first message.</p>}
      {found.length > MAX_LISTED_PARTNERS && (
        <p class="node-note">{found.length - MAX_LISTED_PARTNERS} more. Type part of a name to filter.</p>
      )}
    </nav>
  );
}

interface ConversationItemProps {
  readonly session: NodeSession;
  /** Name of the other node, or undefined for the public conversation. */
  readonly partner: string | undefined;
  /** Number of unread messages. */
  readonly unread: number;
}

function ConversationItem({ session: { inbox }, partner, unread }: ConversationItemProps) {
  return (
    <li>
      <button
        type="button"
        aria-current={inbox.selectedPartner.value === partner}
        onClick={() => (inbox.selectedPartner.value = partner)}
      >
        {partner === undefined ? <MessagesSquare /> : <User />}
        <bdi>{partner ?? 'Everyone'}</bdi>
        {unread > 0 && (
          <b class="unread">
            {unread > 99 ? '99+' : unread}
            <span class="visually-hidden"> new messages</span>
          </b>
        )}
      </button>
    </li>
  );
}

interface MessageListProps {
  readonly session: NodeSession;
  readonly conversation: Conversation;
}

/** Scrollable message history that starts at the newest messages and loads older messages as the user scrolls up. */
function MessageList({ session, conversation }: MessageListProps) {
  const { inbox } = session;
  void inbox.changes.version.value;
  const { ref, onScroll, toEnd } = useScrollAnchor<HTMLDivElement>(
    useCallback((isAtEnd) => inbox.setAtEnd(conversation, isAtEnd), [conversation, inbox]),
  );
  const isVisible = isPageVisible.value;
  useEffect(() => {
    if (isVisible && conversation.isAtEnd) inbox.markRead(conversation);
  });
  const { isAtEnd, isBehind, unread } = conversation;
  const showNewest = async (): Promise<void> => {
    if (isBehind) await session.reload(conversation);
    toEnd();
  };
  return (
    <div class="history">
      {/* The list must be focusable so that keyboard users can scroll it. */}
      {/* oxlint-disable-next-line jsx-a11y/no-noninteractive-tabindex */}
      <div class="scroll" ref={ref} onScroll={onScroll} tabIndex={0} role="log" aria-live="off" aria-label="Messages">
        {conversation.hasEarlier && (
          <EarlierMessages session={session} conversation={conversation} first={conversation.messages[0]?.offset} />
        )}
        {!conversation.hasEarlier && conversation.isTruncated && (
          <Callout title="Older messages have been deleted.">The node's log has reached its retention limit.</Callout>
        )}
        <Messages session={session} conversation={conversation} />
      </div>
      <Announcement newest={conversation.messages.at(-1)} />
      {(!isAtEnd || isBehind) && (
        <button type="button" class="newest" onClick={() => void showNewest()}>
          {unread > 0 ? `${unread} new` : 'Jump to latest'} ↓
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

function Messages({ session: { inbox, names }, conversation: { messages, hasEarlier, topic } }: MessageListProps) {
  void inbox.changes.version.value;
  if (messages.length === 0)
    return hasEarlier ? null : (
      <EmptyState icon={MessagesSquare} title={topic === '' ? 'No messages yet' : 'No messages on this topic'}>
        {topic === '' ? 'Messages appear here as they arrive.' : 'The topic must match exactly, including its case.'}
      </EmptyState>
    );
  const origins = new OriginFormatter(messages.map(originOf));
  return (
    <ol>
      {messages.map((message) => (
        <MessageRow
          key={message.offset}
          message={message}
          label={formatLabel(message, origins)}
          isOwn={message.origin === inbox.ownName}
          via={names.nameOf(message.receivedFrom)}
        />
      ))}
    </ol>
  );
}

/** Formats the ID of a message, or the range of IDs of a gap. */
function formatLabel(message: NodeMessage, origins: OriginFormatter): string {
  const { firstId = message.id, lastId = message.id } = message.gap ?? {};
  const format = (id: number): string => formatMessageId(originOf(message), id, origins);
  return firstId === lastId ? format(firstId) : `${format(firstId)} to ${format(lastId)}`;
}

interface EarlierMessagesProps extends MessageListProps {
  /**
   * Offset of the first loaded message. When this value changes, the component checks again whether the button is
   * visible.
   */
  readonly first: bigint | undefined;
}

/** Button that loads earlier messages when it is clicked or scrolled into view. */
function EarlierMessages({ session, conversation, first }: EarlierMessagesProps) {
  const command = useCommand();
  const button = useRef<HTMLButtonElement>(null);
  const read = useCallback(
    () => void command.run(() => session.readEarlier(conversation)),
    [command, session, conversation],
  );
  useEffect(() => {
    const observer = new IntersectionObserver(([entry]) => entry?.isIntersecting === true && read());
    if (button.current !== null) observer.observe(button.current);
    return () => observer.disconnect();
  }, [first, read]);
  return (
    <>
      <button type="button" ref={button} class="earlier" onClick={read} disabled={command.isRunning.value}>
        Load earlier messages
      </button>
      <CommandError of={command} />
    </>
  );
}

interface MessageRowProps {
  readonly message: NodeMessage;
  readonly label: string;
  readonly isOwn: boolean;
  /** The neighbor that delivered the message, by name if known and otherwise by address. */
  readonly via: string;
}

/** Displays a message with its origin, arrival time and sender. The text is never interpreted as HTML. */
class MessageRow extends Component<MessageRowProps> {
  /** Skips re-rendering unchanged rows, which matters in long conversations. Messages are immutable. */
  override shouldComponentUpdate(next: MessageRowProps): boolean {
    const { message, label, via, isOwn } = this.props;
    return next.message !== message || next.label !== label || next.via !== via || next.isOwn !== isOwn;
  }

  override render({
    message: { origin, id, text, data, topic, acceptTime, kind, gap },
    label,
    isOwn,
    via,
  }: MessageRowProps) {
    if (gap !== undefined) return <GapRow range={label} gap={gap} />;
    return (
      <li class={isOwn ? 'message own' : 'message'}>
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

/**
 * Matches HTTP and HTTPS URLs without trailing punctuation. Other schemes, such as `javascript:`, remain plain text.
 */
const URL_PATTERN = /\bhttps?:\/\/[^\s<>"'`\p{Cc}\p{Cf}]*[^\s<>"'`\p{Cc}\p{Cf}.,;:!?)\]}]/giu;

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

/** The form shows a byte counter when fewer than this many bytes remain before the message size limit. */
const COUNTER_THRESHOLD_BYTES = 500;

/** Form for sending a message to everyone or to one node. Enter sends, and Shift+Enter inserts a line break. */
function MessageForm({ session, conversation, hasTopics }: MessageListProps & { readonly hasTopics: boolean }) {
  const { inbox } = session;
  const { partner, draft } = conversation;
  const command = useCommand();
  const request = useRef({ text: '', topic: '', id: '' });
  const left = LIMITS.messageBytes - utf8Length(draft.value);
  const send = async (): Promise<void> => {
    const text = draft.value;
    if (text === '' || left < 0) return;
    const topic = hasTopics ? inbox.draftTopic.value.trim() : '';
    if (request.current.text !== text || request.current.topic !== topic)
      request.current = { text, topic, id: randomId() };
    const message = { text, topic, destination: partner ?? '', requestId: request.current.id };
    if (!(await command.run(() => session.client.sendMessage(message)))) return;
    request.current = { text: '', topic: '', id: '' };
    // Remove a filter that would hide the sent message.
    if (hasTopics && inbox.filtered.value?.topic !== topic) inbox.filtered.value = undefined;
    if (draft.value === text) draft.value = '';
  };
  return (
    <form
      class="write"
      onSubmit={(event) => {
        event.preventDefault();
        void send();
      }}
    >
      <textarea
        aria-label={partner === undefined ? 'Message to everyone' : `Message to ${partner}`}
        placeholder={partner === undefined ? 'Send a message to everyone' : `Send a message to ${partner}`}
        rows={Math.min(8, draft.value.split('\n').length)}
        value={draft.value}
        onInput={({ currentTarget }) => (draft.value = currentTarget.value)}
        onKeyDown={(event) => {
          if (event.key !== 'Enter' || event.shiftKey || event.isComposing) return;
          event.preventDefault();
          void send();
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
      <button disabled={command.isRunning.value || draft.value === '' || left < 0}>
        <SendHorizontal /> Send
      </button>
      {left < COUNTER_THRESHOLD_BYTES && <ByteCounter left={left} />}
      <CommandError of={command} />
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

/** Generates a request ID, which lets the node deduplicate a message that is resent after a lost response. */
function randomId(): string {
  return Array.from(crypto.getRandomValues(new Uint32Array(4)), (part) => part.toString(36)).join('-');
}
