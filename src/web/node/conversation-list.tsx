// The list from which the user chooses a conversation of the chat interface.

import { useSignal } from '@preact/signals';
import { CircleAlert, MessagesSquare, Plus, User } from 'lucide-preact';
import { MemberState } from '../../gen/web/peerster/v1/node_pb.js';
import { matchesFilter, SearchField } from '../ui/controls.js';
import type { NodeSession, PanelProps } from './node-session.js';
import { compareNames } from './status.js';

/** Maximum number of conversation partners to list. The user can find the others with the filter. */
const MAX_LISTED_PARTNERS = 100;

/**
 * Lists the public conversation, the private conversations and the other known nodes. The user can also type any
 * name, because the node looks for a route when it sends the first message.
 */
export function ConversationList({ session, status }: PanelProps) {
  const { inbox } = session;
  void inbox.changes.version.value;
  const filter = useSignal('');
  const partners = listPartners({ session, status });
  const found = partners.filter((partner) => matchesFilter(partner, filter.value));
  const typed = filter.value.trim();
  const isKnownName = partners.includes(typed);
  const isNewName = session.canWrite && typed !== '' && typed !== inbox.ownName && !isKnownName;
  const select = (partner: string | undefined): void => {
    inbox.selectedPartner.value = partner;
    inbox.search.value = '';
    filter.value = '';
  };
  return (
    <nav class="conversations rows" aria-label="Conversations">
      <ul>
        <ConversationItem session={session} partner={undefined} onSelect={select} />
      </ul>
      <p class="node-note">Private messages</p>
      <form
        role="search"
        onSubmit={(event) => {
          event.preventDefault();
          if (isKnownName || isNewName) select(typed);
        }}
      >
        <SearchField label="Find a node by name" placeholder="Node name" text={filter} />
      </form>
      <ul>
        {found.slice(0, MAX_LISTED_PARTNERS).map((partner) => (
          <ConversationItem key={partner} session={session} partner={partner} onSelect={select} />
        ))}
        {isNewName && (
          <li>
            <button type="button" aria-label={`Start a conversation with ${typed}`} onClick={() => select(typed)}>
              <Plus />
              <bdi>{typed}</bdi>
            </button>
          </li>
        )}
      </ul>
      {found.length > MAX_LISTED_PARTNERS && (
        <p class="node-note">{found.length - MAX_LISTED_PARTNERS} more. Type part of a name to filter.</p>
      )}
    </nav>
  );
}

/** Returns the partners of the existing conversations, most recent first, and then the other known nodes by name. */
function listPartners({ session: { inbox, outbox, names }, status: { routes, peers, members } }: PanelProps): string[] {
  const existing = inbox.privateConversations.map(({ partner }) => partner as string);
  const known = [
    ...routes.map(({ destination }) => destination),
    // The address stands in for the name of a peer that has not announced its name.
    ...peers.flatMap(({ address }) => (names.nameOf(address) === address ? [] : names.nameOf(address))),
    ...members.flatMap(({ name, state }) => (state === MemberState.ALIVE ? name : [])),
    ...outbox.messages.value.map(({ destination }) => destination),
  ].filter((name) => name !== '' && name !== inbox.ownName);
  const all = new Set([...existing, ...known.sort(compareNames)]);
  const selected = inbox.selectedPartner.value;
  return selected === undefined || all.has(selected) ? [...all] : [selected, ...all];
}

interface ConversationItemProps {
  readonly session: NodeSession;
  /** Name of the other node, or undefined for the public conversation. */
  readonly partner: string | undefined;
  readonly onSelect: (partner: string | undefined) => void;
}

function ConversationItem({ session, partner, onSelect }: ConversationItemProps) {
  const { inbox, outbox } = session;
  void inbox.changes.version.value;
  const unread = inbox.unreadWith(partner);
  const hasFailure = outbox.messages.value.some(
    ({ state, destination }) => state === 'failed' && destination === (partner ?? ''),
  );
  const isOverdue = partner !== undefined && session.overduePartners.includes(partner);
  const problem = hasFailure ? 'a message has failed' : isOverdue && 'messages are not acknowledged';
  return (
    <li>
      <button type="button" aria-current={inbox.selectedPartner.value === partner} onClick={() => onSelect(partner)}>
        {problem ? <CircleAlert class="failure" /> : partner === undefined ? <MessagesSquare /> : <User />}
        <bdi>{partner ?? 'Everyone'}</bdi>
        {problem && <span class="visually-hidden">({problem})</span>}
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
