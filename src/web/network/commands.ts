// User actions that modify a network: publishing rumors, controlling nodes, changing links and injecting faults. Most
// actions go through `runCommand`, which waits for the model to reflect the change and then updates the status text.

import { create } from '@bufbuild/protobuf';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import {
  type AddFaultsResponse,
  type Fault,
  FaultSchema,
  type LinkSelection,
  NodeMemory,
  type NodeSelection,
} from '../../gen/web/peerster/v1alpha/network_pb.js';
import { bisect } from '../../testbed/scenario/topology/measures.js';
import { type Api } from '../api/api.js';
import { wait } from '../ui/browser.js';
import { asSentence } from '../ui/text.js';
import {
  describeAddedNodes,
  describeDisconnect,
  describeHealResult,
  describeJoiningNodes,
  describePartitionResult,
  findCutLinks,
  NODE_COMMAND_RESULTS,
  type ResultDescriber,
  type TopologyModel,
} from './command-results.js';
import { combineFaults, describeQuality, type LinkQuality, type LinkScope } from './link-quality.js';
import { type NodeLifecycleState, parseLinkKey } from './model/changes.js';
import type { NetworkSession } from './session.js';

/** Maximum time to wait for the model to reflect a command, in milliseconds. */
const MODEL_UPDATE_TIMEOUT_MS = 5_000;
const MODEL_POLL_INTERVAL_MS = 20;

/** The most recent command. A slow earlier command must not overwrite the status text of a later command. */
let lastCommand: unknown;

/** The part of a response that lists warnings about faults without effect. Only AddFaults returns such notes. */
type CommandResponse = Partial<Pick<AddFaultsResponse, 'notes'>>;

/**
 * Runs a command, waits until the model reflects the change or a timeout expires, and then sets the session's status
 * text to the result of `describe`. If the response has notes, they replace that result, which assumes that the
 * command was effective.
 */
export async function runCommand(
  session: NetworkSession,
  command: () => Promise<unknown>,
  describe: ResultDescriber,
): Promise<void> {
  const { changes, faultsById, playback } = session.model;
  const { revision } = changes;
  const isApplied = (): boolean =>
    changes.revision !== revision && [...changes.faults].every((id) => faultsById.has(id));
  lastCommand = command;
  const { notes = [] } = ((await command()) ?? {}) as CommandResponse;
  playback.goLive();
  for (let waited = 0; waited < MODEL_UPDATE_TIMEOUT_MS && !isApplied(); waited += MODEL_POLL_INTERVAL_MS)
    await wait(MODEL_POLL_INTERVAL_MS);
  if (lastCommand === command)
    session.statusText.value = notes.length > 0 ? notes.map(asSentence).join(' ') : describe(session.model);
}

/** Publishes a rumor from a node, then switches to live playback and displays the newest rumor. */
export async function publishRumor(session: NetworkSession, node: string, text = `hello from ${node}`): Promise<void> {
  await session.api.node({ network: session.name, node }).sendMessage({ text });
  session.selectRumor(undefined);
  session.model.playback.goLive();
}

/** Handles a click on a node. Restarts a crashed node, resumes a paused node, and otherwise publishes a rumor. */
export function handleNodeClick(session: NetworkSession, node: number): Promise<void> {
  const { nodes, changes } = session.model;
  const state = changes.states[node];
  if (state === 'down' || state === 'paused')
    return runNodeCommand(session, state === 'down' ? 'restart' : 'resume', [node]);
  return publishRumor(session, nodes.nameOf(node));
}

/** Returns the active faults that drop all packets on a link, including partitions that separate its ends. */
export function findCuts(model: TopologyModel, link: string): readonly Fault[] {
  const { states, faults } = model.changes;
  return [...faults]
    .filter((id) => findCutLinks(model, { states, links: new Set([link]), faults: new Set([id]) }).size > 0)
    .flatMap((id) => model.faultsById.get(id) ?? []);
}

/** Handles a click on a link. Heals the link if it is cut, and otherwise cuts it. */
export function handleLinkClick(session: NetworkSession, link: string): Promise<void> {
  const { model } = session;
  const cuts = findCuts(model, link).map(({ id }) => id);
  if (cuts.length > 0) return healFaults(session, cuts);
  const cut = cutLink(session, model.nodes.namesOf(parseLinkKey(link)) as [string, string]);
  return cut.then(() => void (session.statusText.value += ' Click the link again to heal it.'));
}

/** A node lifecycle command that the UI offers as a button. */
interface NodeCommand {
  readonly name: keyof typeof NODE_COMMAND_RESULTS;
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
    description: 'Restart the node with its stored messages',
    allowedStates: ['down'],
  },
  {
    name: 'forget',
    label: 'Restart without state',
    description: 'Restart the node under the same name with no stored messages',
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
  restart: (networks, request) => networks.restartNodes({ ...request, memory: NodeMemory.KEPT }),
  forget: (networks, request) => networks.restartNodes({ ...request, memory: NodeMemory.LOST }),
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
  return runCommand(
    session,
    () => CALLS[command](api.networks, { network, nodes: { names } }),
    NODE_COMMAND_RESULTS[command](names),
  );
}

/** Adds `count` nodes and links each new node to up to `neighbors` random running nodes. */
export async function addNodes(session: NetworkSession, count: number, neighbors: number): Promise<void> {
  const { model, api, name: network } = session;
  const nodes = Array.from({ length: count }, () => ({
    neighbors: model.nodes.namesOf(pickRandomNodes(session, neighbors)),
  }));
  let added: string[] = [];
  const add = async (): Promise<void> => {
    added = (await api.networks.addNodes({ network, nodes })).nodes.map(({ name }) => name);
  };
  await runCommand(session, add, () =>
    model.isSelfOrganizing
      ? describeJoiningNodes(added)
      : describeAddedNodes(added, [...new Set(nodes.flatMap((node) => node.neighbors))]),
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
  return runCommand(session, link, () => `${a} and ${b} are now neighbors and will sync their messages.`);
}

export function unlinkNodes(session: NetworkSession, a: string, b: string): Promise<void> {
  const unlink = (): Promise<unknown> => session.api.networks.removeLinks({ network: session.name, links: [{ a, b }] });
  return runCommand(session, unlink, describeDisconnect(a, b, `${a} and ${b} are no longer neighbors.`));
}

/**
 * Returns the active faults that target exactly the given link. If no link is given, returns the network-wide faults.
 */
export function findFaults({ changes, faultsById }: TopologyModel, between: LinkScope): readonly Fault[] {
  const active = [...changes.faults].flatMap((id) => faultsById.get(id) ?? []);
  return active.filter(({ selection }) => matchesScope(selection, between));
}

/** ID prefix of the faults that the link form creates. The prefix identifies these faults after a page reload too. */
const FORM_FAULT_PREFIX = 'extra-';

/**
 * Returns the faults that the link form created for exactly this scope. The form must not replace other faults,
 * because a timer or a timeline may be due to heal them, and their replacements would never end.
 */
function findEditableFaults(network: TopologyModel, between: LinkScope): readonly Fault[] {
  return findFaults(network, between).filter(({ id }) => id.startsWith(FORM_FAULT_PREFIX));
}

function generateFaultId(): string {
  return `${FORM_FAULT_PREFIX}${crypto.getRandomValues(new Uint32Array(1)).join('')}`;
}

/** Returns the packet loss and delay that `setLinkQuality` would replace. */
export function readLinkQuality(network: TopologyModel, between: LinkScope): LinkQuality {
  return combineFaults(findEditableFaults(network, between));
}

/** Replaces the packet loss and constant delay that the link form adds to one link or to all links. */
export function setLinkQuality(session: NetworkSession, between: LinkScope, quality: LinkQuality): Promise<void> {
  const { api, name: network, model } = session;
  const ids = findEditableFaults(model, between).map(({ id }) => id);
  const faults = toFaults(quality).map((kind) => ({ id: generateFaultId(), kind, selection: toSelection(between) }));
  // Compute the status text in advance. When the command ends, the model may contain the new faults while the old
  // faults are still active, and the text would describe their combined effect.
  const kept = model.faultsIn(model.changes).filter(({ id }) => !ids.includes(id));
  const result = describeQuality([...kept, ...faults.map((fault) => create(FaultSchema, fault))], between);
  const replace = async (): Promise<CommandResponse> => {
    const response = faults.length > 0 ? await api.networks.addFaults({ network, faults }) : {};
    if (ids.length > 0) await api.networks.healFaults({ network, ids });
    return response;
  };
  return runCommand(session, replace, () => result);
}

/** Injects a link failure that drops all packets between two nodes. The nodes remain neighbors. */
export function cutLink(session: NetworkSession, [a, b]: readonly [string, string]): Promise<void> {
  const fault = { kind: { case: 'linkFailure' as const, value: {} }, selection: toSelection([a, b]) };
  const cut = (): Promise<unknown> => session.api.networks.addFaults({ network: session.name, faults: [fault] });
  return runCommand(session, cut, describeDisconnect(a, b, `${a} and ${b} can no longer reach each other directly.`));
}

/** Heals the given faults, or all faults if `ids` is empty. */
export function healFaults(session: NetworkSession, ids: readonly string[]): Promise<void> {
  return runCommand(
    session,
    () => session.api.networks.healFaults({ network: session.name, ids: [...ids] }),
    describeHealResult,
  );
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
}: TopologyModel & { readonly isSelfOrganizing?: boolean }): Sides {
  const present = presentNodes(states);
  // Each half of a self-organizing cluster reconnects itself, so the current links do not matter.
  if (isSelfOrganizing === true) return [present.slice(0, present.length / 2), present.slice(present.length / 2)];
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
  return runCommand(
    session,
    () => session.api.networks.addFaults({ network: session.name, faults: [fault] }),
    describePartitionResult(names),
  );
}

function presentNodes(states: TopologyModel['changes']['states']): number[] {
  return states.flatMap((state, node) => (state === 'removed' ? [] : [node]));
}
