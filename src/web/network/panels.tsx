// The side panels of the network view. This file contains the panels for messages, faults, nodes and events. The
// selection, spread and report panels have their own files.

import { useSignal } from '@preact/signals';
import { CircleDot, CircleHelp, History, MessagesSquare, Split, Unplug, Zap } from 'lucide-preact';
import { RecentCalls } from '../calls/calls.js';
import { Card } from '../ui/components.js';
import {
  CommandButton,
  CommandForm,
  MoreButton,
  matchesFilter,
  NumberField,
  SearchField,
  Table,
} from '../ui/controls.js';
import { formatTime } from '../ui/text.js';
import { MembersPanel } from './cluster/members-panel.js';
import { addNodes, healFaults, partition, splitNodesInHalf } from './commands.js';
import { describeEvent, endTimeOf, keyOfEvent, listEvents } from './event-list.js';
import { Explanation } from './explanation.js';
import { type NodeLifecycleState, neighborLists } from './model/changes.js';
import type { TrackedRumor } from './model/rumors.js';
import { ReportPanel } from './report-panel.js';
import { LinkQualityForm, NODE_STATE_LABELS, NodeStateBadge, SelectionPanel } from './selection-panel.js';
import { SendForm } from './send-form.js';
import { type NetworkSession } from './session.js';
import { RumorPanel, useArrivals } from './spread-panel.js';

/** Renders all side panels of the network view. */
export function Panels({ session }: { readonly session: NetworkSession }) {
  return (
    <div class="panels">
      <SelectionPanel session={session} />
      <MembersPanel session={session} />
      <MessagePanel session={session} />
      <RumorPanel session={session} />
      <FaultPanel session={session} />
      <NodesPanel session={session} />
      <EventPanel session={session} />
      <ReportPanel session={session} />
      <RecentCalls />
    </div>
  );
}

/** Lists the messages next to the graph while the side panels are closed. Narrow screens hide the list. */
export function MessageSidebar({ session }: { readonly session: NetworkSession }) {
  useArrivals(session, session.displayedRumor?.isComplete === false ? session.displayedRumor : undefined);
  return (
    <div class="panels message-sidebar">
      <MessagePanel session={session} />
    </div>
  );
}

/** Panel for publishing messages and listing rumors with their delivery progress. */
function MessagePanel({ session }: { readonly session: NetworkSession }) {
  return (
    <Card title="Messages" icon={MessagesSquare}>
      <SendForm session={session} />
      <RumorList session={session} />
    </Card>
  );
}

/** Number of rumors listed initially and added by each click on "Show more". */
const RUMOR_PAGE_SIZE = 50;
/** The filter field is shown only if there are more rumors than this. */
const FILTER_THRESHOLD = 10;

/** Lists the rumors that were published by the displayed time, newest first. Selecting a rumor displays its spread in the graph. */
function RumorList({ session }: { readonly session: NetworkSession }) {
  const { rumors, displayedTopology, now } = session.model;
  const query = useSignal('');
  const length = useSignal(RUMOR_PAGE_SIZE);
  const published = rumors.newest.filter(({ publishedAt }) => !(publishedAt > now));
  if (published.length === 0)
    return <p class="quiet">No messages yet.{session.model.canChange && ' Send one to watch it spread.'}</p>;
  const found = published.filter(({ label, text }) => matchesFilter(`${label} ${text}`, query.value));
  const explained = session.diagnosis && session.displayedRumor;
  const listed = found.filter((rumor, index) => index < length.value || rumor === explained);
  const up = displayedTopology.states.filter((state) => state === 'up').length;
  return (
    <>
      {(published.length > FILTER_THRESHOLD || query.value !== '') && (
        <SearchField label="Filter messages by ID or text" text={query} />
      )}
      {found.length === 0 && <p class="quiet">No messages match the filter.</p>}
      <ol class="rumors rows">
        {listed.map((rumor) => (
          <RumorRow
            key={rumor.key}
            session={session}
            rumor={rumor}
            text={rumor.text}
            replicas={rumor.countReplicas(displayedTopology.states, now)}
            up={up}
            isComplete={rumor.isComplete}
          />
        ))}
      </ol>
      <MoreButton length={length} total={found.length} step={RUMOR_PAGE_SIZE} />
    </>
  );
}

interface RumorRowProps {
  readonly session: NetworkSession;
  readonly rumor: TrackedRumor;
  readonly text: string;
  /** Number of running nodes that have the rumor. */
  readonly replicas: number;
  readonly up: number;
  /** Whether the arrivals are known. If not, `replicas` is the server's count, which describes only the present. */
  readonly isComplete: boolean;
}

function RumorRow({ session, rumor, text, replicas, up, isComplete }: RumorRowProps) {
  const isKnown = isComplete || (session.model.isLive && !session.model.isPastLimit);
  useArrivals(session, isKnown ? undefined : rumor);
  const isExplained = rumor === session.displayedRumor && session.diagnosis !== undefined;
  const isSelected = session.selection.rumor.value === rumor.key;
  return (
    <li>
      <button
        type="button"
        aria-pressed={rumor === session.displayedRumor}
        onClick={() => session.selectRumor(isSelected ? undefined : rumor.key)}
      >
        <bdi class="message-id">{rumor.label}</bdi>
        <span class="text">{text}</span>
        <meter min={0} max={up || 1} value={isKnown ? replicas : 0} aria-hidden="true" />
        <span class="quiet">{isKnown ? `${replicas} of ${up}` : '…'}</span>
      </button>
      {isKnown && replicas < up && (
        <button
          type="button"
          class="explain"
          aria-label={`Explain ${rumor.label}`}
          aria-expanded={isExplained}
          onClick={() => (isExplained ? session.selectRumor(rumor.key) : session.explain(rumor.key))}
        >
          <CircleHelp />
          Explain
        </button>
      )}
      {isExplained && <Explanation session={session} />}
    </li>
  );
}

/** Panel that lists the active faults with buttons to heal them, and injects network-wide faults. */
function FaultPanel({ session }: { readonly session: NetworkSession }) {
  const { model } = session;
  const { canChange } = model;
  const faults = [...model.displayedTopology.faults.values()];
  const present = model.displayedTopology.states.filter((state) => state !== 'removed').length;
  return (
    <Card title="Faults" icon={Zap}>
      {faults.length === 0 && (
        <p class="quiet">No active faults.{canChange && ' To cut a link, select it in the graph.'}</p>
      )}
      <ul class="faults">
        {faults.map((fault) => (
          <li key={fault.id}>
            <Unplug />
            <p>{fault.description}</p>
            {canChange && (
              <CommandButton class="small" onCommand={() => healFaults(session, [fault.id])}>
                Heal
              </CommandButton>
            )}
          </li>
        ))}
      </ul>
      {canChange && (
        <div class="buttons">
          {faults.length > 1 && <CommandButton onCommand={() => healFaults(session, [])}>Heal all</CommandButton>}
          <CommandButton disabled={present < 2} onCommand={() => partition(session, splitNodesInHalf(model))}>
            <Split />
            Partition the network
          </CommandButton>
        </div>
      )}
      <h3>Packet loss and delay</h3>
      <LinkQualityForm session={session} between={undefined} />
    </Card>
  );
}

/** Number of nodes listed initially and added by each click on "Show more". */
const NODE_PAGE_SIZE = 50;

/** Panel that lists all nodes. It is also the accessible alternative to selecting nodes in the graph. */
function NodesPanel({ session }: { readonly session: NetworkSession }) {
  const { model } = session;
  const query = useSignal('');
  const length = useSignal(NODE_PAGE_SIZE);
  void model.version.value;
  const found = findNodes(session, query.value);
  const neighbors = neighborLists(model.displayedTopology);
  return (
    <Card title="Nodes" icon={CircleDot} actions={<SearchField label="Filter nodes by name or state" text={query} />}>
      <div class="node-list">
        <Table columns={['Node', 'State', 'Links']}>
          {found.slice(0, length.value).map((node) => (
            <NodeRow
              key={node}
              session={session}
              node={node}
              state={model.displayedTopology.states[node] as NodeLifecycleState}
              links={neighbors.get(node)?.length ?? 0}
            />
          ))}
        </Table>
        {found.length === 0 && (
          <p class="quiet">{query.value === '' ? 'No nodes yet.' : 'No nodes match the filter.'}</p>
        )}
        <MoreButton length={length} total={found.length} step={NODE_PAGE_SIZE} />
      </div>
      {model.canChange && <AddNodesForm session={session} />}
    </Card>
  );
}

/** Returns the nodes whose name or state contains the query, excluding removed nodes. */
function findNodes({ model: { displayedTopology, nodes } }: NetworkSession, query: string): readonly number[] {
  return displayedTopology.states.flatMap((state, node) =>
    state !== 'removed' && matchesFilter(`${nodes.nameOf(node)} ${NODE_STATE_LABELS[state]}`, query) ? [node] : [],
  );
}

interface NodeRowProps {
  readonly session: NetworkSession;
  readonly node: number;
  readonly state: NodeLifecycleState;
  readonly links: number;
}

function NodeRow({ session: { model, selection }, node, state, links }: NodeRowProps) {
  const name = model.nodes.nameOf(node);
  return (
    <tr>
      <th scope="row">
        <button type="button" class="plain" onClick={() => selection.selectNode(node)}>
          {name}
        </button>
      </th>
      <td>
        <NodeStateBadge state={state} />
      </td>
      <td>{links}</td>
    </tr>
  );
}

/** Maximum number of nodes that can be added at once. */
const MAX_NEW_NODES = 100;
/** Form that adds nodes and links them to random neighbors. */
function AddNodesForm({ session }: { readonly session: NetworkSession }) {
  const [count, choice] = [useSignal('1'), useSignal('2')];
  const choosesLinks = !session.model.isSelfOrganizing && !session.model.hasMovableNodes;
  const add = (): Promise<void> => addNodes(session, Number(count.value), choosesLinks ? Number(choice.value) : 0);
  return (
    <CommandForm class="fields" label="Add" onCommand={add}>
      <NumberField
        label="New nodes"
        value={count.value}
        min={1}
        max={MAX_NEW_NODES}
        required
        onValue={(value) => (count.value = value)}
      />
      {choosesLinks && (
        <label>
          Neighbors per node
          <select value={choice.value} onChange={({ currentTarget }) => (choice.value = currentTarget.value)}>
            <option value="0">none</option>
            <option value="1">1 at random</option>
            <option value="2">2 at random</option>
            <option value="4">4 at random</option>
          </select>
        </label>
      )}
    </CommandForm>
  );
}

/** Number of events listed initially and added by each click on "Show more". */
const EVENT_PAGE_SIZE = 30;

/** Panel that lists the network's events, newest first. Clicking an event seeks to its time. Later events are marked. */
function EventPanel({ session: { model } }: { readonly session: NetworkSession }) {
  const length = useSignal(EVENT_PAGE_SIZE);
  const { now, playback } = model;
  const found = take(listEvents(model), length.value + 1, ({ at }) => at <= playback.limit);
  const gaps = describeGaps(model);
  return (
    <Card title="Events" icon={History}>
      {found.length === 0 && gaps === '' && <p class="quiet">No events yet.</p>}
      <ol class="events rows">
        {found.slice(0, length.value).map((entry) => (
          <li key={keyOfEvent(entry)} class={entry.at > now && !model.isLive ? 'later' : undefined}>
            <button type="button" title="Jump to this event" onClick={() => playback.seek(endTimeOf(entry))}>
              <time>{formatTime(entry.at)}</time>
              <span>{describeEvent(entry, model)}</span>
            </button>
          </li>
        ))}
      </ol>
      <MoreButton length={length} total={found.length} step={EVENT_PAGE_SIZE} />
      {gaps !== '' && <p class="quiet">{gaps}</p>}
    </Card>
  );
}

/** Describes the events that the server discarded before the page could read them. Empty if there are none. */
function describeGaps({ knownSince, members: { gapAt } }: NetworkSession['model']): string {
  const start = knownSince > 0 ? `The events before ${formatTime(knownSince)} are no longer available. ` : '';
  const gap = gapAt >= 0 ? `Some events after ${formatTime(gapAt)} were dropped before the page could read them.` : '';
  return start + gap;
}

function take<T>(items: Iterable<T>, limit: number, isWanted: (item: T) => boolean): T[] {
  const taken: T[] = [];
  for (const item of items) if (isWanted(item) && taken.push(item) === limit) break;
  return taken;
}
