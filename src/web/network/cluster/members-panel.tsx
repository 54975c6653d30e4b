// The side panel that summarizes the member lists of a cluster and displays the list of the selected node.

import { useSignal } from '@preact/signals';
import { Users } from 'lucide-preact';
import { useEffect } from 'preact/hooks';
import { describeError } from '../../api/api.js';
import { Callout, Card } from '../../ui/components.js';
import { MoreButton, Table } from '../../ui/controls.js';
import { MEMBER_STATES, MemberBadge, REASON_LABELS } from '../../ui/member-states.js';
import { formatTime } from '../../ui/text.js';
import type { NetworkSession } from '../session.js';
import type { ListedMember } from './cluster-state.js';

/** Number of findings and of members that are listed initially and added by each click on "Show more". */
const PAGE_SIZE = { findings: 3, members: 20 };

/** Panel for the membership of a cluster. Renders nothing if the nodes keep no member lists. */
export function MembersPanel({ session }: { readonly session: NetworkSession }) {
  const { cluster, selection } = session;
  const length = useSignal(PAGE_SIZE.findings);
  if (!cluster.isEnabled) return null;
  const observer = selection.node.value;
  return (
    <Card title="Membership" icon={Users} class="membership">
      {cluster.findings.slice(0, length.value).map(({ tone, text }, index) => (
        <Callout key={index} tone={tone}>
          {text}.
        </Callout>
      ))}
      <MoreButton length={length} total={cluster.findings.length} step={PAGE_SIZE.members} />
      {observer === undefined ? (
        <p class="quiet">Select a node to see which members it considers alive, failed or left.</p>
      ) : (
        <MemberList key={observer} session={session} observer={observer} />
      )}
    </Card>
  );
}

/** Displays one node's member list, starting with the members that are not alive. */
function MemberList({ session, observer }: { readonly session: NetworkSession; readonly observer: number }) {
  const { cluster, model, watcher, selection } = session;
  const length = useSignal(PAGE_SIZE.members);
  const error = useSignal('');
  const [isLoaded, state] = [cluster.isLoaded(observer), model.changes.states[observer]];
  useEffect(() => {
    error.value = '';
    watcher.members.read(observer).catch((thrown: unknown) => (error.value = describeError(thrown)));
  }, [watcher, observer, isLoaded, state, error]);
  const name = model.nodes.nameOf(observer);
  const members = cluster.membersOf(observer);
  if (members === undefined) return <p class="quiet">{name} is not running, so it has no member list.</p>;
  const order = Object.keys(MEMBER_STATES);
  const sorted = members.toSorted((a, b) => order.indexOf(a.state) - order.indexOf(b.state));
  return (
    <>
      {error.value !== '' && (
        <Callout tone="bad" role="alert" title="Cannot load the member list.">
          {error.value}
        </Callout>
      )}
      <Table caption={`As seen by ${name}`} columns={['Member', 'State', 'Reason', 'Since']}>
        {sorted.slice(0, length.value).map((listed) => (
          <tr key={listed.member}>
            <th scope="row">
              <button type="button" class="plain" onClick={() => selection.selectNode(listed.member)}>
                {model.nodes.nameOf(listed.member)}
              </button>
            </th>
            <ListingCells {...listed} />
          </tr>
        ))}
      </Table>
      <MoreButton length={length} total={sorted.length} step={PAGE_SIZE.members} />
      {!isLoaded && <p class="quiet">This list may be incomplete until it has been loaded from the running node.</p>}
    </>
  );
}

function ListingCells({ state, reason, at }: ListedMember) {
  return (
    <>
      <td>
        <MemberBadge state={state} />
      </td>
      <td>{REASON_LABELS[reason]}</td>
      <td class="numeric">{state === 'unlisted' || Number.isNaN(at) ? '–' : formatTime(at)}</td>
    </>
  );
}
