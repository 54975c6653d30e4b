// The members of a node's cluster: a summary for the overview, and the Members tab with a table and a graph.

import { type Signal, useSignal } from '@preact/signals';
import { SearchX, Users, Waypoints } from 'lucide-preact';
import { type Member, MemberState } from '../../gen/web/peerster/v1/node_pb.js';
import { formatCount, formatNumber } from '../../text/format.js';
import { Badge, Card, EmptyState, Stat } from '../ui/components.js';
import { MoreButton, matchesFilter, SearchField, Table } from '../ui/controls.js';
import { MEMBER_STATES, MemberBadge, REASON_LABELS } from '../ui/member-states.js';
import { formatAge, shortenName } from '../ui/text.js';
import { MemberGraph } from './member-graph.js';
import { ageOf, type NodeStatus } from './status.js';

/** Maximum number of members in the summary. */
const MAX_SUMMARY_MEMBERS = 5;

/** Card with the number of members in each state and the first few members, starting with those that are down. */
export function MembersSummary({ status, onOpen }: { readonly status: NodeStatus; readonly onOpen: () => void }) {
  const { members } = status;
  const open = (
    <button type="button" class="plain" aria-label="View all members" onClick={onOpen}>
      View all
    </button>
  );
  return (
    <Card title="Members" icon={Users} actions={open}>
      <dl class="stats member-counts">
        {(['alive', 'failed', 'left'] as const).map((state) => (
          <Stat key={state} label={MEMBER_STATES[state].label}>
            {formatNumber(members.filter((member) => stateOf(member) === state).length)}
          </Stat>
        ))}
      </dl>
      <ul class="node-items">
        {members.slice(0, MAX_SUMMARY_MEMBERS).map((member) => (
          <li key={member.name}>
            <span>
              <bdi title={member.name}>{shortenName(member.name)}</bdi>{' '}
              {member.local && <span class="node-note">this node</span>}
            </span>
            <MemberBadge state={stateOf(member)} />
            {member.state !== MemberState.ALIVE && <span class="node-note">{describeChange(member, status)}</span>}
          </li>
        ))}
      </ul>
    </Card>
  );
}

/** Number of rows that the table displays initially, and adds with each click on "Show more". */
const PAGE_ROWS = 50;

/** The Members tab. Selecting a member in the table or in the graph highlights its member links. */
export function MembersPanel({ status }: { readonly status: NodeStatus }) {
  const { members } = status;
  const [filter, length] = [useSignal(''), useSignal(PAGE_ROWS)];
  const selectedName = useSignal<string | undefined>(undefined);
  const selected = members.find(({ name, local }) =>
    selectedName.value === undefined ? local : name === selectedName.value,
  );
  const found = members.filter((member) =>
    matchesFilter([member.name, member.address, stateOf(member), ...tagsOf(member)].join('\n'), filter.value),
  );
  const search = <SearchField label="Filter members" placeholder="Name, state, tag" text={filter} />;
  return (
    <div class="node-split">
      <Card title="Members" icon={Users} actions={search} class="member-table">
        {found.length === 0 ? (
          <EmptyState icon={SearchX} title="No member matches">
            Filter by name, address, state or tag, for example “failed” or “role=worker”.
          </EmptyState>
        ) : (
          <Table columns={['Member', 'State', 'Last change', 'Tags']}>
            {found.slice(0, length.value).map((member) => (
              <MemberRow key={member.name} member={member} status={status} selectedName={selectedName} />
            ))}
          </Table>
        )}
        <MoreButton length={length} total={found.length} step={PAGE_ROWS} />
      </Card>
      <Card title="Who is connected to whom" icon={Waypoints} class="member-links">
        <MemberGraph members={members} selected={selected} onSelect={(name) => (selectedName.value = name)} />
        {selected && (
          <p role="status">
            <b>
              <bdi>{selected.name}</bdi>
            </b>{' '}
            {describeLinks(selected)}
          </p>
        )}
        <p class="node-note">Select a member to highlight its links. The graph shows the links as seen by this node.</p>
      </Card>
    </div>
  );
}

interface MemberRowProps {
  readonly member: Member;
  readonly status: NodeStatus;
  readonly selectedName: Signal<string | undefined>;
}

function MemberRow({ member, status, selectedName }: MemberRowProps) {
  const { name, address, local } = member;
  return (
    <tr>
      <th scope="row">
        <button type="button" class="plain" title="Highlight its links" onClick={() => (selectedName.value = name)}>
          <bdi>{name}</bdi>
        </button>{' '}
        <span class="node-note">{[address !== name && address, local && 'this node'].filter(Boolean).join(' · ')}</span>
      </th>
      <td>
        <MemberBadge state={stateOf(member)} />
      </td>
      <td>{describeChange(member, status)}</td>
      <td>
        <span class="member-tags">
          {tagsOf(member).map((tag) => (
            <Badge key={tag}>{tag}</Badge>
          ))}
        </span>
      </td>
    </tr>
  );
}

function stateOf({ state }: Member): 'alive' | 'failed' | 'left' {
  return state === MemberState.FAILED ? 'failed' : state === MemberState.LEFT ? 'left' : 'alive';
}

function tagsOf({ tags }: Member): string[] {
  return Object.entries(tags)
    .map(([key, value]) => `${key}=${value}`)
    .sort();
}

function describeChange({ reason, changeTime }: Member, { info }: NodeStatus): string {
  return `${REASON_LABELS[reason]} ${formatAge(ageOf(changeTime, info))}`;
}

function describeLinks({ neighbors }: Member): string {
  return neighbors.length === 0
    ? 'has no links.'
    : `has ${formatCount(neighbors.length, 'link')}: ${neighbors.join(', ')}.`;
}
