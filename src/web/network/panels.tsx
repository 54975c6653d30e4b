import { useSignal } from '@preact/signals';
import { LastCalls } from '../calls/calls.js';
import { ALL_NETWORKS } from '../route.js';
import {
  CommandButton,
  CommandForm,
  isFound,
  MoreButton,
  NumberField,
  SearchField,
  Table,
  TextField,
} from '../ui/controls.js';
import { formatTime } from '../ui/text.js';
import { addNodes, findHalves, healFaults, partition, speak } from './commands.js';
import { describeHappening, type Happening, happeningsOf } from './happenings.js';
import { ConvergenceQuestion } from './missing-reasons.js';
import { type NodeState, neighborLists } from './model/changes.js';
import type { RumorRecord } from './model/rumors.js';
import { ReportPanel } from './report-panel.js';
import { NODE_STATES, QualityForm, SelectionPanel } from './selection-panel.js';
import { type NetworkSession } from './session.js';
import { RumorPanel } from './spread-panel.js';

/** Everything that can be seen of a network and done to it besides its picture. */
export function Panels({ session }: { readonly session: NetworkSession }) {
  return (
    <div class="panels">
      <p>
        <a href={ALL_NETWORKS}>All networks</a> · <a href={session.api.strategyEditor}>Write your own strategy</a>
      </p>
      <SelectionPanel session={session} />
      <MessagePanel session={session} />
      <RumorPanel session={session} />
      <FaultPanel session={session} />
      <NodesPanel session={session} />
      <EventPanel session={session} />
      <ReportPanel session={session} />
      <LastCalls />
    </div>
  );
}

/** Publishes a text at a node, and lists the rumors with how far each has come. */
function MessagePanel({ session }: { readonly session: NetworkSession }) {
  return (
    <section aria-labelledby="messages">
      <h2 id="messages">Messages</h2>
      <SendForm session={session} />
      <RumorList session={session} />
      <ConvergenceQuestion session={session} />
    </section>
  );
}

/** The selected node speaks; where that is down or there is none, the first one that is up. */
function SendForm({ session }: { readonly session: NetworkSession }) {
  const { model, selection } = session;
  const text = useSignal('');
  void model.version.value;
  const { states } = model.shownShape;
  const selected = selection.node.value ?? -1;
  const node = states[selected] === 'up' ? selected : states.indexOf('up');
  const sender = node < 0 ? undefined : model.nodes.nameOf(node);
  const send = async (): Promise<void> => {
    await speak(session, sender as string, text.value);
    text.value = '';
  };
  return (
    <CommandForm class="send" label="Send" disabled={sender === undefined} onCommand={send}>
      <TextField label={`Message from ${sender ?? 'a node'}`} text={text} required />
    </CommandForm>
  );
}

/** Rumors that are listed at first, and that each press on the button adds. */
const PAGE = 50;
/** With fewer of them nobody needs to search. */
const FEW = 10;

/** The rumors of a network, the newest first. The chosen one is shown in the picture, else the newest. */
function RumorList({ session }: { readonly session: NetworkSession }) {
  const { rumors, shownShape, now } = session.model;
  const words = useSignal('');
  const length = useSignal(PAGE);
  void session.model.version.value;
  if (rumors.newest.length === 0) return <p class="quiet">No messages yet.</p>;
  const found =
    words.value === ''
      ? rumors.newest
      : rumors.newest.filter(({ origin, id, text }) => isFound(`${origin} ${id} ${text}`, words.value));
  const up = shownShape.states.filter((state) => state === 'up').length;
  return (
    <>
      {rumors.newest.length > FEW && <SearchField label="Filter messages by origin, ID or text" text={words} />}
      <ol class="rumors rows">
        {found.slice(0, length.value).map((rumor) => (
          <RumorRow
            key={rumor.key}
            session={session}
            rumor={rumor}
            text={rumor.text}
            holders={rumor.countHolders(shownShape.states, now)}
            up={up}
          />
        ))}
      </ol>
      <MoreButton length={length} total={found.length} step={PAGE} />
    </>
  );
}

interface RumorRowProps {
  readonly session: NetworkSession;
  readonly rumor: RumorRecord;
  readonly text: string;
  /** Nodes that have it, and that could. */
  readonly holders: number;
  readonly up: number;
}

function RumorRow({ session, rumor, text, holders, up }: RumorRowProps) {
  const isChosen = session.selection.rumor.value === rumor.key;
  return (
    <li>
      <button
        type="button"
        aria-pressed={rumor === session.shownRumor}
        onClick={() => session.chooseRumor(isChosen ? undefined : rumor.key)}
      >
        <b>
          <bdi>{rumor.origin}</bdi> {rumor.id}
        </b>
        <span class="text">{text}</span>
        <meter min={0} max={up || 1} value={holders} aria-hidden="true" />
        <span class="quiet">
          {holders} of {up}
        </span>
      </button>
    </li>
  );
}

/** The faults in force, each with its end, and new ones for the whole network. */
function FaultPanel({ session }: { readonly session: NetworkSession }) {
  const { model } = session;
  void model.version.value;
  const faults = [...model.shownShape.faults].flatMap((id) => model.faultsById.get(id) ?? []);
  const present = model.shownShape.states.filter((state) => state !== 'removed').length;
  return (
    <section aria-labelledby="faults">
      <h2 id="faults">Faults</h2>
      {faults.length === 0 && <p class="quiet">No active faults.</p>}
      <ul class="faults">
        {faults.map((fault) => (
          <li key={fault.id}>
            {fault.description} <CommandButton onCommand={() => healFaults(session, [fault.id])}>Heal</CommandButton>
          </li>
        ))}
      </ul>
      <div class="buttons">
        {faults.length > 1 && <CommandButton onCommand={() => healFaults(session, [])}>Heal all</CommandButton>}
        <CommandButton disabled={present < 2} onCommand={() => partition(session, findHalves(model))}>
          Partition the network
        </CommandButton>
      </div>
      <h3>All links</h3>
      <QualityForm session={session} between={undefined} />
    </section>
  );
}

/** Nodes that are listed at first, and that each press on the button adds. */
const NODE_PAGE = 50;

/** All nodes in words: who cannot use the picture selects them here. */
function NodesPanel({ session }: { readonly session: NetworkSession }) {
  const { model } = session;
  const words = useSignal('');
  const length = useSignal(NODE_PAGE);
  void model.version.value;
  const found = findNodes(session, words.value);
  const neighbors = neighborLists(model.shownShape);
  return (
    <section aria-labelledby="nodes">
      <h2 id="nodes">Nodes</h2>
      <SearchField label="Filter nodes by name or state" text={words} />
      <div class="node-list">
        <Table columns={['Node', 'State', 'Links']}>
          {found.slice(0, length.value).map((node) => (
            <NodeRow
              key={node}
              session={session}
              node={node}
              state={model.shownShape.states[node] as NodeState}
              links={neighbors.get(node)?.length ?? 0}
            />
          ))}
        </Table>
        <MoreButton length={length} total={found.length} step={NODE_PAGE} />
      </div>
      <NewNodes session={session} />
    </section>
  );
}

/** By a part of their names, or by their state. */
function findNodes({ model: { shownShape, nodes } }: NetworkSession, words: string): readonly number[] {
  return shownShape.states.flatMap((state, node) =>
    state !== 'removed' && isFound(`${nodes.nameOf(node)} ${NODE_STATES[state]}`, words) ? [node] : [],
  );
}

interface NodeRowProps {
  readonly session: NetworkSession;
  readonly node: number;
  readonly state: NodeState;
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
      <td>{NODE_STATES[state]}</td>
      <td>{links}</td>
    </tr>
  );
}

/** Most nodes that are added at once. */
const MOST = 100;
/** Adds nodes beside random ones. */
function NewNodes({ session }: { readonly session: NetworkSession }) {
  const [count, choice] = [useSignal('1'), useSignal('2')];
  const add = (): Promise<void> => addNodes(session, Number(count.value), Number(choice.value));
  return (
    <CommandForm class="fields" label="Add" onCommand={add}>
      <NumberField
        label="New nodes"
        value={count.value}
        min={1}
        max={MOST}
        required
        onValue={(value) => (count.value = value)}
      />
      <label>
        Neighbors per node
        <select value={choice.value} onChange={({ currentTarget }) => (choice.value = currentTarget.value)}>
          <option value="0">none</option>
          <option value="1">1 at random</option>
          <option value="2">2 at random</option>
          <option value="4">4 at random</option>
        </select>
      </label>
    </CommandForm>
  );
}

/** Events that are listed at first, and that each press on the button adds. */
const EVENT_PAGE = 30;

/** What happened to the network, newest first. A press on an event goes to its time. */
function EventPanel({ session: { model } }: { readonly session: NetworkSession }) {
  const length = useSignal(EVENT_PAGE);
  void model.version.value;
  const found = take(happeningsOf(model), length.value + 1);
  return (
    <section aria-labelledby="events">
      <h2 id="events">Events</h2>
      <ol class="events rows">
        {found.slice(0, length.value).map((happening) => (
          <li key={keyOf(happening)}>
            <button type="button" title="Jump to this event" onClick={() => model.playback.seek(happening.at)}>
              <time>{formatTime(happening.at)}</time>
              <span>{describeHappening(happening, model)}</span>
            </button>
          </li>
        ))}
      </ol>
      <MoreButton length={length} total={found.length} step={EVENT_PAGE} />
    </section>
  );
}

function take<T>(items: Iterable<T>, most: number): T[] {
  const taken: T[] = [];
  for (const item of items) if (taken.push(item) === most) break;
  return taken;
}

function keyOf(happening: Happening): string {
  return happening.kind === 'publication' ? happening.rumor.key : JSON.stringify(happening.changes[0]);
}
