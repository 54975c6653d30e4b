// User actions that modify a network: publishing rumors, controlling nodes, changing links and injecting faults. A
// command describes no result, because the page derives everything that it shows from the model.

import type { MessageInitShape } from '@bufbuild/protobuf';
import { Code, ConnectError } from '@connectrpc/connect';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import {
  type AddFaultsResponse,
  type Fault,
  type FaultSchema,
  type LinkSelection,
  NodeMemory,
  type NodeSelection,
} from '../../gen/web/peerster/v1alpha/network_pb.js';
import type { Point } from '../../testbed/scenario/mobility/geometry.js';
import { bisect } from '../../testbed/scenario/topology/measures.js';
import { type Api, isConnectionError } from '../api/api.js';
import { randomId, wait } from '../ui/browser.js';
import { asSentence } from '../ui/text.js';
import { findCuts } from './connectivity.js';
import { combineFaults, type LinkQuality, type LinkScope } from './link-quality.js';
import { type NodeLifecycleState, parseLinkKey, type TopologySnapshot } from './model/changes.js';
import type { NetworkModel } from './model/network-model.js';
import type { NetworkSession } from './session.js';

/** Maximum time to wait for the model to reflect a command, in milliseconds. */
const MODEL_UPDATE_TIMEOUT_MS = 5_000;
const MODEL_POLL_INTERVAL_MS = 20;

/** The part of a response that lists warnings about faults without effect. Only AddFaults returns such notes. */
type CommandResponse = Partial<Pick<AddFaultsResponse, 'notes'>>;

/**
 * Runs a command and displays the notes of its response. Then waits until the model reflects the change or a timeout
 * expires, so that the control stays busy and cannot repeat the command on the basis of the old state.
 */
async function runCommand(
  { model, statusText }: NetworkSession,
  command: () => Promise<unknown>,
  isApplied?: () => boolean,
): Promise<void> {
  const { revision } = model.changes;
  const isDone = isApplied ?? (() => model.changes.revision !== revision);
  const { notes = [] } = ((await command()) ?? {}) as CommandResponse;
  statusText.value = notes.map(asSentence).join(' ');
  for (let waited = 0; waited < MODEL_UPDATE_TIMEOUT_MS && !isDone(); waited += MODEL_POLL_INTERVAL_MS)
    await wait(MODEL_POLL_INTERVAL_MS);
}

/**
 * Sends a request that the server recognizes by an ID in it. If the response is lost, the user sees an error although
 * the command may have run. The next command with the same key therefore repeats that request instead of `fresh`.
 */
async function sendOnce<Request, Response>(
  { unansweredRequests }: NetworkSession,
  key: string,
  fresh: Request,
  send: (request: Request) => Promise<Response>,
): Promise<Response> {
  const request = (unansweredRequests.get(key) as Request | undefined) ?? fresh;
  unansweredRequests.delete(key);
  try {
    return await send(request);
  } catch (error) {
    if (isConnectionError(error)) unansweredRequests.set(key, request);
    throw error;
  }
}

/** Publishes a greeting from a node, and then displays the newest rumor. */
async function publishGreeting(session: NetworkSession, node: string): Promise<void> {
  const client = session.api.node({ network: session.name, node });
  const greeting = { text: `hello from ${node}`, requestId: randomId() };
  await sendOnce(session, `greet ${node}`, greeting, (request) => client.sendMessage(request));
  session.onPublished();
}

/** Handles a click on a node. Restarts a crashed node, resumes a paused node, and otherwise publishes a rumor. */
export function handleNodeClick(session: NetworkSession, node: number): Promise<void> {
  const { nodes, changes } = session.model;
  const state = changes.states[node];
  if (state === 'down' || state === 'paused')
    return runNodeCommand(session, state === 'down' ? 'restart' : 'resume', [node]);
  return publishGreeting(session, nodes.nameOf(node));
}

/** Handles a click on a link. Heals the link if it is cut, and otherwise cuts it. */
export function handleLinkClick(session: NetworkSession, link: string): Promise<void> {
  const { model } = session;
  const cuts = findCuts(model.nodes, model.changes, link).map(({ id }) => id);
  if (cuts.length > 0) return healFaults(session, cuts);
  return cutLink(session, model.nodes.namesOf(parseLinkKey(link)) as [string, string]);
}

/** A node lifecycle command that the UI offers as a button. */
interface NodeCommand {
  readonly name: 'crash' | 'pause' | 'resume' | 'restart' | 'restore' | 'remove';
  readonly label: string;
  readonly description: string;
  /** Node states in which the command is available. */
  readonly allowedStates: readonly NodeLifecycleState[];
  /** Confirmation prompt. Set only for commands that cannot be undone. */
  readonly confirmation?: string;
}

type Call = (networks: Api['networks'], request: { network: string; nodes: { names: string[] } }) => Promise<unknown>;

export const NODE_COMMANDS: readonly NodeCommand[] = [
  { name: 'crash', label: 'Crash', description: 'Kill the node immediately', allowedStates: ['up', 'paused'] },
  { name: 'pause', label: 'Pause', description: 'Suspend the node until you resume it', allowedStates: ['up'] },
  {
    name: 'resume',
    label: 'Resume',
    description: 'Resume the node and process its queued packets',
    allowedStates: ['paused'],
  },
  {
    name: 'restart',
    label: 'Restart',
    description: 'Restart the node without its memory, as after a real crash',
    allowedStates: ['down'],
  },
  {
    name: 'restore',
    label: 'Restart with saved state',
    description: 'Restart the node with everything that it had in memory',
    allowedStates: ['down'],
  },
  {
    name: 'remove',
    label: 'Remove',
    description: 'Remove the node permanently',
    allowedStates: ['up', 'paused', 'down'],
    confirmation: 'Remove this node? Its name cannot be reused.',
  },
];

const CALLS: Readonly<Record<NodeCommand['name'], Call>> = {
  crash: (networks, request) => networks.crashNodes(request),
  pause: (networks, request) => networks.pauseNodes(request),
  resume: (networks, request) => networks.resumeNodes(request),
  restart: (networks, request) => networks.restartNodes({ ...request, memory: NodeMemory.LOST }),
  restore: (networks, request) => networks.restartNodes({ ...request, memory: NodeMemory.KEPT }),
  remove: (networks, request) => networks.removeNodes(request),
};

/** Applies a lifecycle command to the given nodes, skipping nodes whose state does not allow the command. */
export function runNodeCommand(
  session: NetworkSession,
  command: NodeCommand['name'],
  nodes: readonly number[],
): Promise<void> {
  const { api, model, name: network } = session;
  const from = NODE_COMMANDS.find(({ name }) => name === command)?.allowedStates ?? [];
  const names = model.nodes.namesOf(nodes.filter((node) => from.includes(model.changes.states[node] ?? 'removed')));
  return runCommand(session, () => CALLS[command](api.networks, { network, nodes: { names } }));
}

/** Distance of a new node from an existing node in a network with a radio range, as a fraction of the range. */
const NEW_NODE_DISTANCE = 0.7;

/**
 * Adds `count` nodes and links each new node to up to `neighbors` random running nodes. In a network with a radio range,
 * places each new node within range of a random running node.
 */
export function addNodes(session: NetworkSession, count: number, neighbors: number): Promise<void> {
  const { model, api, name: network } = session;
  const nodes = Array.from({ length: count }, () => ({
    neighbors: model.nodes.namesOf(pickRandomNodes(session, neighbors)),
  }));
  let names: readonly string[] = [];
  const add = async (request: { network: string; nodes: typeof nodes; requestId: string }): Promise<void> => {
    names = (await api.networks.addNodes(request)).nodes.map(({ name }) => name);
    if (!model.hasMovableNodes) return;
    const distance = NEW_NODE_DISTANCE * (model.radioRange as number);
    const anchors = model.changes.states.flatMap((state, node) => (state === 'up' && model.positionOf(node)) || []);
    for (const node of names) {
      const { x, y } = anchors[Math.floor(Math.random() * anchors.length)] ?? { x: 0, y: 0 };
      const angle = 2 * Math.PI * Math.random();
      await api.networks.moveNode({
        network,
        node,
        x: x + distance * Math.cos(angle),
        y: y + distance * Math.sin(angle),
      });
    }
  };
  return runCommand(
    session,
    () => sendOnce(session, `add ${count} ${neighbors}`, { network, nodes, requestId: randomId() }, add),
    () => names.every((name) => model.nodes.find(name) !== undefined),
  );
}

/** Places a node at a position at once. */
export function moveNode(session: NetworkSession, node: number, { x, y }: Point): Promise<void> {
  const { model, api, name: network } = session;
  const hasArrived = (): boolean => model.positionOf(node)?.x === x && model.positionOf(node)?.y === y;
  return runCommand(
    session,
    () => api.networks.moveNode({ network, node: model.nodes.nameOf(node), x, y }),
    hasArrived,
  );
}

function pickRandomNodes({ model }: NetworkSession, count: number): readonly number[] {
  const free = model.changes.states.flatMap((state, node) => (state === 'up' ? [node] : []));
  return Array.from(
    { length: Math.min(count, free.length) },
    () => free.splice(Math.floor(Math.random() * free.length), 1)[0] as number,
  );
}

export function linkNodes(session: NetworkSession, a: string, b: string): Promise<void> {
  const link = (): Promise<unknown> => session.api.networks.addLinks({ network: session.name, links: [{ a, b }] });
  return runCommand(session, link);
}

export function unlinkNodes(session: NetworkSession, a: string, b: string): Promise<void> {
  const unlink = (): Promise<unknown> => session.api.networks.removeLinks({ network: session.name, links: [{ a, b }] });
  return runCommand(session, unlink);
}

/**
 * Returns the active faults that target exactly the given link. If no link is given, returns the network-wide faults.
 */
export function findFaults({ faults }: TopologySnapshot, between: LinkScope): readonly Fault[] {
  return [...faults.values()].filter(({ selection }) => matchesScope(selection, between));
}

/** ID prefix of the faults that the link form creates. The prefix identifies these faults after a page reload too. */
const FORM_FAULT_PREFIX = 'extra-';

/**
 * Returns the faults that the link form created for exactly this scope. The form must not replace other faults,
 * because a timer or a timeline may be due to heal them, and their replacements would never end.
 */
function findEditableFaults(topology: TopologySnapshot, between: LinkScope): readonly Fault[] {
  return findFaults(topology, between).filter(({ id }) => id.startsWith(FORM_FAULT_PREFIX));
}

/**
 * Adds faults, and then heals the faults with the IDs in `replaced`.
 *
 * @param prefix Start of the IDs that the page gives the faults, so that the server refuses to add them twice.
 */
function addFaults(
  session: NetworkSession,
  prefix: string,
  faults: readonly Pick<MessageInitShape<typeof FaultSchema>, 'kind' | 'selection'>[],
  replaced: readonly string[] = [],
): Promise<void> {
  const { api, name: network, model } = session;
  const named = faults.map((fault) => ({
    ...fault,
    id: `${prefix}${crypto.getRandomValues(new Uint32Array(1)).join('')}`,
  }));
  let added: string[] = [];
  let ids: string[] = [];
  const replace = async (request: typeof named): Promise<CommandResponse> => {
    added = request.map(({ id }) => id);
    ids = replaced.filter((id) => !added.includes(id));
    const response =
      request.length > 0 ? await api.networks.addFaults({ network, faults: request }).catch(ignoreExisting) : {};
    if (ids.length > 0) await api.networks.healFaults({ network, ids });
    return response;
  };
  const isActive = (id: string): boolean => model.changes.faults.has(id);
  const key = JSON.stringify(faults, (_, value: unknown) => (typeof value === 'bigint' ? String(value) : value));
  return runCommand(
    session,
    () => sendOnce(session, key, named, replace),
    () => added.every(isActive) && !ids.some(isActive),
  );
}

/** Treats the refusal of a repeated AddFaults request as a success. */
function ignoreExisting(error: unknown): CommandResponse {
  if (ConnectError.from(error).code !== Code.AlreadyExists) throw error;
  return {};
}

/** Returns the packet loss and delay that `setLinkQuality` would replace. */
export function readLinkQuality(topology: TopologySnapshot, between: LinkScope): LinkQuality {
  return combineFaults(findEditableFaults(topology, between));
}

/** Replaces the packet loss and constant delay that the link form adds to one link or to all links. */
export function setLinkQuality(session: NetworkSession, between: LinkScope, quality: LinkQuality): Promise<void> {
  const replaced = findEditableFaults(session.model.changes, between).map(({ id }) => id);
  const faults = toFaults(quality).map((kind) => ({ kind, selection: toSelection(between) }));
  return addFaults(session, FORM_FAULT_PREFIX, faults, replaced);
}

/** Injects a link failure that drops all packets between two nodes. The nodes remain neighbors. */
export function cutLink(session: NetworkSession, [a, b]: readonly [string, string]): Promise<void> {
  const fault = { kind: { case: 'linkFailure' as const, value: {} }, selection: toSelection([a, b]) };
  return addFaults(session, 'cut-', [fault]);
}

/** Heals the given faults, or all faults if `ids` is empty. */
export function healFaults(session: NetworkSession, ids: readonly string[]): Promise<void> {
  return runCommand(session, () => session.api.networks.healFaults({ network: session.name, ids: [...ids] }));
}

function toFaults({ loss, delay }: LinkQuality) {
  const constant = { distribution: { case: 'constant' as const, value: toDuration(delay) } };
  return [
    ...(loss === 0 ? [] : [{ case: 'loss' as const, value: loss }]),
    ...(delay === 0 ? [] : [{ case: 'delay' as const, value: constant }]),
  ];
}

function toSelection(between: LinkScope) {
  if (between === undefined) return {};
  const [a, b] = between;
  return { senders: { names: [a] }, receivers: { names: [b] } };
}

function matchesScope(selection: LinkSelection | undefined, between: LinkScope): boolean {
  if (selection === undefined) return between === undefined;
  const { senders, receivers, oneWay, groups } = selection;
  if (oneWay || groups.length > 0) return false;
  if (between === undefined) return senders === undefined && receivers === undefined;
  const [a, b] = between;
  return (isNode(senders, a) && isNode(receivers, b)) || (isNode(senders, b) && isNode(receivers, a));
}

function isNode(selection: NodeSelection | undefined, name: string): boolean {
  return selection?.names.length === 1 && selection.names[0] === name;
}

type Sides = readonly [readonly number[], readonly number[]];

/** Splits the nodes into two halves, each of which is connected if the topology allows it. */
export function splitNodesInHalf({
  changes: { states, links },
  isSelfOrganizing,
}: Pick<NetworkModel, 'changes' | 'isSelfOrganizing'>): Sides {
  const present = presentNodes(states);
  // Each half of a self-organizing cluster reconnects itself, so the current links do not matter.
  if (isSelfOrganizing) return [present.slice(0, present.length / 2), present.slice(present.length / 2)];
  const indexes = new Map(present.map((node, index) => [node, index]));
  const edges = [...links].map(
    (link) => parseLinkKey(link).map((node) => indexes.get(node) as number) as [number, number],
  );
  const sides = bisect({ nodes: present.length, edges });
  return [present.filter((_, index) => sides[index] === 0), present.filter((_, index) => sides[index] === 1)];
}

/** Injects a partition between two groups of nodes. Nodes that are added later form a third group, not a bridge. */
export function partition(session: NetworkSession, sides: Sides): Promise<void> {
  const names = sides.map((side) => session.model.nodes.namesOf(side));
  const fault = {
    kind: { case: 'linkFailure' as const, value: {} },
    selection: { groups: [...names, ['*']].map((group) => ({ names: group })) },
  };
  return addFaults(session, 'partition-', [fault]);
}

function presentNodes(states: TopologySnapshot['states']): number[] {
  return states.flatMap((state, node) => (state === 'removed' ? [] : [node]));
}
