// The panel for the selected node or link, and the form that sets packet loss and delay.

import { useSignal } from '@preact/signals';
import { Cable, CircleDot, HeartPulse, type LucideIcon, Scissors, X } from 'lucide-preact';
import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import type { Fault } from '../../gen/web/peerster/v1alpha/network_pb.js';
import { formatNumber } from '../../text/format.js';
import { linkTo } from '../route.js';
import { Badge, Card } from '../ui/components.js';
import { CommandButton, CommandForm, ConfirmButton, IconButton, NumberField } from '../ui/controls.js';
import { ReadOnlyNote } from './caption.js';
import {
  cutLink,
  healFaults,
  linkNodes,
  moveNode,
  NODE_COMMANDS,
  readLinkQuality,
  runNodeCommand,
  setLinkQuality,
  unlinkNodes,
} from './commands.js';
import { findCuts } from './connectivity.js';
import { describeQuality, type LinkScope } from './link-quality.js';
import type { NodeLifecycleState, TopologyChange } from './model/changes.js';
import { linkKey, neighborsOf, parseLinkKey } from './model/changes.js';
import { type NetworkSession } from './session.js';

/** The limit of MoveNode. */
const MAX_COORDINATE = 1e12;

/** Displays the selected node or link with its available actions. */
export function SelectionPanel({ session }: { readonly session: NetworkSession }) {
  const { node, link } = session.selection;
  void session.model.version.value;
  if (node.value !== undefined) return <SelectedNode key={node.value} session={session} node={node.value} />;
  if (link.value !== undefined)
    return <SelectedLink key={link.value} session={session} ends={parseLinkKey(link.value)} />;
  return null;
}

interface SelectionCardProps {
  readonly session: NetworkSession;
  readonly title: string;
  readonly icon: LucideIcon;
  readonly badge: ComponentChildren;
  readonly children: ComponentChildren;
}

/** Card for the selected node or link. It scrolls into view, because the selection can be made far down the page. */
function SelectionCard({ session: { selection }, badge, ...card }: SelectionCardProps) {
  const container = useRef<HTMLDivElement>(null);
  useEffect(() => {
    container.current?.scrollIntoView({ block: 'nearest' });
  }, []);
  const actions = (
    <>
      {badge}
      <IconButton
        label="Clear the selection"
        icon={X}
        class="ghost small"
        onClick={() => selection.selectNode(undefined)}
      />
    </>
  );
  return (
    <div class="selection" ref={container}>
      <Card {...card} actions={actions} />
    </div>
  );
}

interface SelectedNodeProps {
  readonly session: NetworkSession;
  readonly node: number;
}

/** Displays the state, links and commands of the selected node. */
function SelectedNode({ session, node }: SelectedNodeProps) {
  const { model, selection, name: network } = session;
  const name = model.nodes.nameOf(node);
  const state = model.displayedTopology.states[node] ?? 'removed';
  const neighbors = model.nodes.sortByName(neighborsOf(model.displayedTopology, node));
  const hasJoined =
    state !== 'removed' || model.changes.changes.every((each) => !isLaterAddition(each, node, model.now));
  return (
    <SelectionCard
      session={session}
      title={name}
      icon={CircleDot}
      badge={hasJoined ? <NodeStateBadge state={state} /> : <Badge>Not added yet</Badge>}
    >
      <p>
        {describeArrival(session, node)}{' '}
        {state === 'up' && model.isLive && <a href={linkTo(network, name)}>View messages, peers and files</a>}
      </p>
      {neighbors.length > 0 && (
        <p class="buttons">
          <span class="quiet">Links to</span>
          {neighbors.map((other) => (
            <button
              key={other}
              type="button"
              class="small"
              aria-label={`Link to ${model.nodes.nameOf(other)}`}
              onClick={() => selection.selectLink(linkKey(node, other))}
            >
              {model.nodes.nameOf(other)}
            </button>
          ))}
        </p>
      )}
      {state !== 'removed' && model.radioRange !== undefined && <PositionForm session={session} node={node} />}
      {model.canChange ? <NodeButtons session={session} node={node} /> : <ReadOnlyNote session={session} />}
      {model.canChange && state !== 'removed' && !model.isSelfOrganizing && (
        <AddLinkForm session={session} node={node} revision={model.changes.graphRevision} />
      )}
    </SelectionCard>
  );
}

function isLaterAddition(change: TopologyChange, node: number, now: number): boolean {
  return change.kind === 'node' && change.node === node && change.change === 'added' && change.at > now;
}

/** Describes when and from which neighbor a node received the displayed rumor. */
function describeArrival({ model: { nodes, now }, displayedRumor: rumor }: NetworkSession, node: number): string {
  if (rumor?.isStoredAt(node, now) !== true) return '';
  const describe = (at: number): string => {
    const from = rumor.senderAt(node, at);
    const delay = formatNumber(rumor.arrivalAt(node, at) - rumor.publishedAt);
    return `${from < 0 ? '' : `from ${nodes.nameOf(from)} `}after ${delay} ms`;
  };
  const first =
    node === rumor.source
      ? `Published ${rumor.label}.`
      : `Received ${rumor.label} ${describe(Number.NEGATIVE_INFINITY)}.`;
  const isRecovered = rumor.arrivalAt(node, now) > rumor.firstArrival(node);
  return isRecovered ? `${first} Lost it in a restart, and recovered it ${describe(now)}.` : first;
}

/** Displays the position of a node, and moves the node for users who cannot drag it. */
function PositionForm({ session, node }: SelectedNodeProps) {
  const typed = useSignal<{ readonly x?: string; readonly y?: string }>({});
  const position = session.model.positionOf(node);
  const format = (value: number | undefined): string => (value === undefined ? '' : `${Number(value.toFixed(2))}`);
  const { x = format(position?.x), y = format(position?.y) } = typed.value;
  if (!session.model.canChange || !session.model.hasMovableNodes)
    return position === undefined ? null : <p>{`Position: ${format(position.x)}, ${format(position.y)}`}</p>;
  const move = async (): Promise<void> => {
    await moveNode(session, node, { x: Number(x), y: Number(y) });
    typed.value = {};
  };
  return (
    <CommandForm class="fields" label={position === undefined ? 'Place' : 'Move'} onCommand={move}>
      {Object.entries({ x, y }).map(([axis, value]) => (
        <NumberField
          key={axis}
          label={`Position ${axis}`}
          value={value}
          min={-MAX_COORDINATE}
          max={MAX_COORDINATE}
          step="any"
          required
          onValue={(text) => (typed.value = { ...typed.value, [axis]: text })}
        />
      ))}
    </CommandForm>
  );
}

interface AddLinkFormProps extends SelectedNodeProps {
  /** The graph revision. This prop triggers a re-render of the long node list when nodes or links change. */
  readonly revision: number;
}

function AddLinkForm({ session, node }: AddLinkFormProps) {
  const { nodes, changes } = session.model;
  const chosen = useSignal('');
  const known = new Set([node, ...neighborsOf(changes, node)]);
  const others = changes.states.flatMap((state, other) =>
    state === 'removed' || known.has(other) ? [] : [nodes.nameOf(other)],
  );
  const other = others.includes(chosen.value) ? chosen.value : others[0];
  if (other === undefined) return null;
  return (
    <p class="buttons">
      <label>
        New link to{' '}
        <select value={other} onChange={({ currentTarget }) => (chosen.value = currentTarget.value)}>
          {others.map((name) => (
            <option key={name} value={name}>
              {name}
            </option>
          ))}
        </select>
      </label>
      <CommandButton onCommand={() => linkNodes(session, nodes.nameOf(node), other)}>Add link</CommandButton>
    </p>
  );
}

interface SelectedLinkProps {
  readonly session: NetworkSession;
  readonly ends: readonly [number, number];
}

/** Displays the selected link with controls to cut, remove or degrade it. */
function SelectedLink({ session, ends }: SelectedLinkProps) {
  const { model } = session;
  const [a, b] = model.nodes.namesOf(model.nodes.sortByName(ends)) as [string, string];
  const isLinked = model.displayedTopology.links.has(linkKey(...ends));
  const cuts = findCuts(model.nodes, model.displayedTopology, linkKey(...ends));
  const badge = cuts.length > 0 ? <Badge tone="bad">Cut</Badge> : <Badge tone="good">Up</Badge>;
  return (
    <SelectionCard session={session} title={`Link between ${a} and ${b}`} icon={Cable} badge={isLinked && badge}>
      {!model.canChange ? (
        <>
          {isLinked ? (
            <LinkQualityForm session={session} between={[a, b]} />
          ) : (
            <p>These nodes are not neighbors at this time.</p>
          )}
          <ReadOnlyNote session={session} />
        </>
      ) : isLinked ? (
        <LinkCommands session={session} between={[a, b]} cuts={cuts} />
      ) : model.isSelfOrganizing ? (
        <p>These nodes are not neighbors at this time. The members of a cluster choose their own links.</p>
      ) : (
        <p>
          This link has been removed.{' '}
          <CommandButton onCommand={() => linkNodes(session, a, b)}>Restore link</CommandButton>
        </p>
      )}
    </SelectionCard>
  );
}

function LinkCommands({
  session,
  between,
  cuts,
}: {
  readonly session: NetworkSession;
  readonly between: readonly [string, string];
  /** The faults that drop all packets on the link. */
  readonly cuts: readonly Fault[];
}) {
  const { isSelfOrganizing } = session.model;
  const cutHint = isSelfOrganizing
    ? 'A cut link drops all packets. After a timeout, the nodes give up on it and look for other neighbors.'
    : 'A cut link drops all packets, but the nodes keep retrying. If you remove the link, they are no longer neighbors.';
  return (
    <>
      <div class="buttons">
        {cuts.length === 0 ? (
          <CommandButton
            class="primary"
            title="Drop all packets on this link. The nodes remain neighbors and keep retrying."
            onCommand={() => cutLink(session, between)}
          >
            <Scissors />
            Cut
          </CommandButton>
        ) : (
          <CommandButton
            class="primary"
            onCommand={() =>
              healFaults(
                session,
                cuts.map(({ id }) => id),
              )
            }
          >
            <HeartPulse />
            Heal
          </CommandButton>
        )}
        {!isSelfOrganizing && (
          <CommandButton
            title="Remove the link so that the nodes are no longer neighbors"
            onCommand={() => unlinkNodes(session, ...between)}
          >
            Remove
          </CommandButton>
        )}
      </div>
      <p class="quiet">
        {cuts.length === 0
          ? cutHint
          : `Healing ends the ${cuts.map(({ description }) => description).join(' and the ')}.`}
      </p>
      <LinkQualityForm session={session} between={between} />
    </>
  );
}

/** Buttons for the lifecycle commands that are available in the node's current state. */
function NodeButtons({ session, node }: SelectedNodeProps) {
  const { states } = session.model.displayedTopology;
  const possible = NODE_COMMANDS.filter(({ allowedStates }) => allowedStates.includes(states[node] ?? 'removed'));
  const { group, isPressed } = useFocusRestore(possible.map(({ name }) => name).join());
  return (
    <div class="buttons" ref={group}>
      {possible.map(({ name, label, description, confirmation }) => {
        const run = (): Promise<void> => {
          isPressed.current = true;
          return runNodeCommand(session, name, [node]);
        };
        return confirmation === undefined ? (
          <CommandButton key={name} title={description} onCommand={run}>
            {label}
          </CommandButton>
        ) : (
          <ConfirmButton key={name} class="danger" question={confirmation} confirmLabel={label} onCommand={run}>
            {label}…
          </ConfirmButton>
        );
      })}
    </div>
  );
}

/**
 * Moves the keyboard focus to the first button of a group if a command removes the focused button. The caller must set
 * `isPressed` on each click.
 *
 * @param content A key that changes whenever the set of buttons changes.
 */
function useFocusRestore(content: string): {
  readonly group: { current: HTMLDivElement | null };
  readonly isPressed: { current: boolean };
} {
  const [group, isPressed] = [useRef<HTMLDivElement>(null), useRef(false)];
  useEffect(() => {
    if (isPressed.current && document.activeElement === document.body)
      group.current?.querySelector('button')?.focus({ preventScroll: true });
    isPressed.current = false;
  }, [content, group, isPressed]);
  return { group, isPressed };
}

interface QualityFormProps {
  readonly session: NetworkSession;
  readonly between: LinkScope;
}

/**
 * Displays the effective packet loss and delay of one link or of all links, and a form that adds to them. Typed values
 * are kept until they have been applied.
 */
export function LinkQualityForm({ session, between }: QualityFormProps) {
  const typed = useSignal<{ readonly loss?: string; readonly delay?: string }>({});
  const { model } = session;
  const now = readLinkQuality(model.displayedTopology, between);
  const { loss = String(Number((now.loss * 100).toPrecision(12))), delay = String(now.delay) } = typed.value;
  const set = async (): Promise<void> => {
    await setLinkQuality(session, between, { loss: Number(loss) / 100, delay: Number(delay) });
    typed.value = {};
  };
  return (
    <>
      <p>{describeQuality(model.faultsIn(model.displayedTopology), between)}</p>
      {model.baseline.length > 0 && (
        <p class="quiet">These totals combine the network's link settings with all faults.</p>
      )}
      {model.canChange && (
        <CommandForm class="fields" label="Apply" onCommand={set}>
          <NumberField
            label="Extra loss (%)"
            value={loss}
            min={0}
            max={100}
            step="any"
            required
            onValue={(text) => (typed.value = { ...typed.value, loss: text })}
          />
          <NumberField
            label="Extra delay (ms)"
            value={delay}
            min={0}
            max={60_000}
            step="any"
            required
            onValue={(text) => (typed.value = { ...typed.value, delay: text })}
          />
        </CommandForm>
      )}
    </>
  );
}

/** Display labels for the node states. */
export const NODE_STATE_LABELS: Readonly<Record<NodeLifecycleState, string>> = {
  up: 'Up',
  paused: 'Paused',
  down: 'Crashed',
  removed: 'Removed',
};

const NODE_STATE_TONES = { up: 'good', paused: 'warn', down: 'bad', removed: 'neutral' } as const;

export function NodeStateBadge({ state }: { readonly state: NodeLifecycleState }) {
  return <Badge tone={NODE_STATE_TONES[state]}>{NODE_STATE_LABELS[state]}</Badge>;
}
