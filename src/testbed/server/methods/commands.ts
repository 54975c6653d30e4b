// NetworkService handlers that change nodes and links. Commands run one at a time, and validate the entire request
// before they change anything.

import { toDuration } from '../../../../clients/typescript/src/durations.js';
import { apiError } from '../../../api/api-error.js';
import { fitRequestId } from '../../../api/server/idempotency-cache.js';
import { fingerprint } from '../../../core/hashing/fingerprint.js';
import { invalidRequest, PeersterError } from '../../../core/protocol/errors.js';
import { checkSettings } from '../../../core/protocol/settings.js';
import * as api from '../../../gen/peerster/v1alpha/network.js';
import { validateStrategySettings } from '../../../node/option-checks.js';
import type { Engine } from '../../engines/engine.js';
import { readRestartMemory } from '../../engines/fault-messages.js';
import { createPacer } from '../../engines/time-slicing.js';
import { checkSandboxAvailable, type ProgramPolicy, readProgram } from '../../launchers/api/program-messages.js';
import { stopsNodes } from '../../scenario/churn/random-faults.js';
import { checkLinksCanChange } from '../../scenario/membership.js';
import type { ExternalProgram } from '../../scenario/programs/external-program.js';
import { checkEngine, checkSameProtocol } from '../../scenario/programs/program-check.js';
import type { NodeState, ScenarioNode } from '../../scenario/scenario-node.js';
import type { HostedNetwork } from '../hosted-network.js';
import { estimateNamedLinks, estimateNodes } from '../memory/memory-estimates.js';
import { readStrategy, toNetworkNodeMessage } from '../network-messages.js';
import { resolveNodeIndex, sampleNodes, selectNodes } from '../select-nodes.js';

/** Adds the nodes of a request, unless it is a retry. Throws REQUEST_ID_REUSED, or the errors of `addNewNodes`. */
export function addNodes(
  hosted: HostedNetwork,
  { nodes, requestId }: api.AddNodesRequest,
  policy: ProgramPolicy,
): Promise<api.AddNodesResponse> {
  const add = (): Promise<api.AddNodesResponse> => addNewNodes(hosted, nodes, policy);
  if (requestId === '') return add();
  return hosted.addedNodes.getOrRun(
    fitRequestId(requestId),
    fingerprint(JSON.stringify(nodes.map((node) => api.NewNode.toJSON(node)))),
    add,
  );
}

/**
 * Adds nodes and their links. Throws NAME_IN_USE, UNKNOWN_NODE, INVALID_NAME, INVALID_SETTING, MISSING_SCOPE or
 * MEMORY_BUDGET_EXCEEDED before adding any node.
 */
export function addNewNodes(
  hosted: HostedNetwork,
  requests: readonly api.NewNode[],
  policy: ProgramPolicy,
): Promise<api.AddNodesResponse> {
  return hosted.runExclusively(async () => {
    const { engine } = hosted;
    const links = requests.reduce((sum, { neighbors }) => sum + neighbors.length, 0);
    if (links > 0) checkLinksCanChange(engine);
    const estimates = [estimateNodes(engine.kind, requests.length), estimateNamedLinks(links)];
    hosted.memory.check(estimates);
    const names = assignNames(hosted, requests);
    const programs = requests.map(({ program }) => readProgram(program, policy));
    for (const program of programs) {
      if (program === undefined) continue;
      checkEngine(program, engine.kind);
      checkSameProtocol(program, hosted.network.scenario.programs);
    }
    await checkSandboxAvailable(programs);
    const added = new Set(names);
    requests.forEach(({ settings, strategy, neighbors }, at) => {
      const node = readScenarioNode({ settings, strategy }, names[at] as string, programs[at]);
      engine.checkNewNode(node);
      if (node.strategy === undefined) validateStrategySettings(node.settings ?? {}, hosted.strategy);
      for (const neighbor of neighbors) {
        checkLinkEnds(node.name, neighbor);
        if (!added.has(neighbor)) resolveNodeIndex(engine, neighbor);
      }
    });
    const nodes: number[] = [];
    const pace = createPacer({ signal: hosted.closing, loop: hosted.memory.loop });
    hosted.memory.reserve(estimates);
    for (const [at, node] of requests.entries()) {
      await pace();
      const name = names[at] as string;
      await hosted.execute({ do: 'add', ...readScenarioNode(node, name, programs[at]), neighbors: [] });
      nodes.push(engine.find(name) as number);
    }
    for (const [at, { neighbors }] of requests.entries()) {
      for (const neighbor of neighbors) {
        await pace();
        await link(hosted, nodes[at] as number, resolveNodeIndex(engine, neighbor));
      }
    }
    return { nodes: nodes.map((node) => toNetworkNodeMessage(hosted, node)) };
  });
}

/** Makes two nodes peers of each other, and creates their link if it does not exist. */
async function link(hosted: HostedNetwork, a: number, b: number): Promise<void> {
  const { engine } = hosted;
  if (!engine.areLinked(a, b)) return hosted.execute({ do: 'link', ends: endsOf(engine, a, b) });
  await engine.restorePeer(a, b);
  await engine.restorePeer(b, a);
}

function endsOf({ names }: Engine, a: number, b: number): readonly [string, string] {
  return [names[a] as string, names[b] as string];
}

export function readScenarioNode(
  { settings = {}, strategy = '' }: Partial<Pick<api.NewNode, 'settings' | 'strategy'>>,
  name: string,
  program?: ExternalProgram,
): ScenarioNode {
  const chosen = readStrategy(strategy);
  return {
    name,
    settings: checkSettings(settings),
    ...(chosen !== undefined && { strategy: chosen }),
    ...(program !== undefined && { program }),
  };
}

/** Returns the names of new nodes. A node without a requested name gets the next free name of the form `n7`. */
function assignNames({ engine }: HostedNetwork, requests: readonly api.NewNode[]): string[] {
  const isUsed = (name: string): boolean => engine.find(name) !== undefined;
  const taken = new Set(requests.map(({ name }) => name).filter((name) => name !== ''));
  const assigned = new Set<string>();
  let nextNumber = engine.names.length;
  return requests.map(({ name }) => {
    if (isUsed(name) || assigned.has(name))
      throw new PeersterError(
        'NAME_IN_USE',
        `node name "${name}" has already been used in this network; choose another name`,
      );
    if (name !== '') {
      assigned.add(name);
      return name;
    }
    do nextNumber++;
    while (taken.has(`n${nextNumber}`) || isUsed(`n${nextNumber}`));
    return `n${nextNumber}`;
  });
}

/** The states in which each command can change a node. */
const SOURCE_STATES = {
  crash: ['up', 'paused'],
  pause: ['up'],
  resume: ['paused'],
} as const satisfies Record<string, readonly NodeState[]>;

type NodeCommand = keyof typeof SOURCE_STATES;

/**
 * Applies a command to the selected nodes, and returns the names of the nodes that changed. Throws UNKNOWN_NODE,
 * INVALID_REQUEST or INVALID_STATE before changing any node, and the errors of `Engine.checkHandover` after a removal.
 */
export async function applyNodeCommand(
  hosted: HostedNetwork,
  command: NodeCommand | 'remove',
  selection: api.NodeSelection | undefined,
): Promise<{ names: string[] }> {
  let leaving: readonly number[] = [];
  const response = await hosted.runExclusively(async () => {
    const nodes =
      command === 'remove'
        ? selectNodes(hosted.engine, selection, hosted.random, { ignoreRemoved: true })
        : selectToChange(hosted, selection, command);
    const { engine, randomFaults } = hosted;
    const changing = stopsNodes(command) ? await randomFaults.handOver(nodes, command) : nodes;
    if (command === 'remove') leaving = changing.filter((node) => engine.state(node) === 'up');
    await hosted.execute({ do: command, nodes: namesOf(engine, changing) });
    return { names: namesOf(engine, nodes) };
  });
  for (const node of leaving) await checkHandover(hosted, node);
  return response;
}

async function checkHandover({ engine, closing }: HostedNetwork, node: number): Promise<void> {
  try {
    await engine.checkHandover(node, closing);
  } catch (error) {
    if (!(error instanceof PeersterError) || closing.aborted) throw error;
    const removedNode = engine.names[node] as string;
    const message = `removed ${removedNode}, but its handover failed: ${error.message}`;
    throw new PeersterError(error.code, message, { ...error.metadata, removedNode });
  }
}

function namesOf({ names }: Engine, nodes: readonly number[]): string[] {
  return nodes.map((node) => names[node] as string);
}

/**
 * Restarts nodes, and first crashes those that are running. Throws UNSUPPORTED, UNKNOWN_NODE, INVALID_REQUEST or
 * INVALID_STATE before changing any node.
 */
export function restartNodes(
  hosted: HostedNetwork,
  { nodes: selection, memory }: api.RestartNodesRequest,
): Promise<api.AddNodesResponse> {
  return hosted.runExclusively(async () => {
    const { engine } = hosted;
    const nodes = selectAtLeastOne(hosted, selection);
    // By default, nodes lose their state, because that is the only kind of restart that all engines support.
    const memoryKind = readRestartMemory(memory);
    if (memoryKind === 'kept') for (const node of nodes) engine.checkCanKeepState(node);
    const running = nodes.filter((node) => engine.state(node) !== 'down');
    await hosted.execute({ do: 'crash', nodes: namesOf(engine, running) });
    await hosted.execute({ do: 'restart', nodes: namesOf(engine, nodes), memory: memoryKind });
    return { nodes: nodes.map((node) => toNetworkNodeMessage(hosted, node)) };
  });
}

/** Adds links. Throws UNKNOWN_NODE, INVALID_REQUEST or MEMORY_BUDGET_EXCEEDED before adding any link. */
export function addLinks(hosted: HostedNetwork, links: readonly api.NetworkLink[]): Promise<Record<string, never>> {
  return hosted.runExclusively(async () => {
    hosted.memory.check([estimateNamedLinks(links.length)]);
    const pace = createPacer({ signal: hosted.closing, loop: hosted.memory.loop });
    for (const [a, b] of readLinkEnds(hosted.engine, links)) {
      await pace();
      await link(hosted, a, b);
    }
    return {};
  });
}

/** Removes links. Throws UNKNOWN_NODE, INVALID_REQUEST or INVALID_STATE before removing any link. */
export function removeLinks(hosted: HostedNetwork, links: readonly api.NetworkLink[]): Promise<Record<string, never>> {
  return hosted.runExclusively(async () => {
    const { engine } = hosted;
    const ends = readLinkEnds(engine, links);
    const missing = links[ends.findIndex(([a, b]) => !engine.areLinked(a, b))];
    if (missing !== undefined)
      throw new PeersterError(
        'INVALID_STATE',
        `cannot unlink ${missing.a} and ${missing.b} because they are not linked`,
      );
    for (const [a, b] of ends) {
      if (!engine.areLinked(a, b)) continue; // The request lists the link twice.
      await hosted.execute({ do: 'unlink', ends: endsOf(engine, a, b) });
    }
    return {};
  });
}

/** Places a node or starts its journey. Throws UNKNOWN_NODE, INVALID_REQUEST or INVALID_STATE before any change. */
export function moveNode(hosted: HostedNetwork, request: api.MoveNodeRequest): Promise<api.MoveNodeResponse> {
  return hosted.runExclusively(async () => {
    const { engine, radio } = hosted;
    if (hosted.mobility !== undefined)
      throw new PeersterError('INVALID_STATE', 'cannot move nodes that follow a network file; change its "mobility"');
    if (radio === undefined)
      throw apiError(
        'INVALID_STATE',
        (term) =>
          `cannot move nodes in a network without a radio range; create the network with ${term('radio_range')}`,
      );
    return { duration: toDuration(await radio.move(resolveNodeIndex(engine, request.node), request, request.speed)) };
  });
}

function readLinkEnds(engine: Engine, links: readonly api.NetworkLink[]): [number, number][] {
  if (links.length > 0) checkLinksCanChange(engine);
  return links.map(({ a, b }) => {
    checkLinkEnds(a, b);
    return [resolveNodeIndex(engine, a), resolveNodeIndex(engine, b)];
  });
}

function checkLinkEnds(a: string, b: string): void {
  if (a === b) throw invalidRequest(`cannot link ${a} to itself; specify two different nodes`);
}

/**
 * Returns the selected nodes that the command can change. If the selection has a `count`, only these nodes are sampled.
 * Throws INVALID_STATE if the command cannot change a node that is selected by name, or any node at all, because a test
 * would otherwise pass without the fault that it meant to inject. Throws PROGRAM_FAILED if that node has exited by itself.
 */
function selectToChange(
  hosted: HostedNetwork,
  selection: api.NodeSelection | undefined,
  command: NodeCommand,
): readonly number[] {
  const { engine, random } = hosted;
  const { names = [], all = false, count = 0 } = selection ?? {};
  const canChange = (node: number): boolean =>
    SOURCE_STATES[command].some((state) => state === engine.state(node)) ||
    (stopsNodes(command) && hosted.randomFaults.holds(node));
  const isCleanup = command === 'resume' && (all || names.includes('*'));
  const unsampled = { names, all, count: 0 };
  const selected = isCleanup ? selectNodes(engine, unsampled, random) : selectAtLeastOne(hosted, unsampled);
  const eligible = selected.filter(canChange);
  if (count > 0) return sampleNodes(eligible, count, random);
  const named = new Set(names.map((name) => engine.find(name)));
  const isIneffective = eligible.length === 0 && !isCleanup;
  const refused = selected.find((node) => !canChange(node) && (named.has(node) || isIneffective));
  if (refused === undefined) return eligible;
  // Graders treat INVALID_STATE as a bug in the grading script, so a program that has exited needs another reason.
  const failure = hosted.network.evidence.failedNodes.get(refused);
  if (failure !== undefined) throw new PeersterError('PROGRAM_FAILED', `cannot ${command} the node: ${failure}`);
  const state = engine.state(refused);
  throw new PeersterError(
    'INVALID_STATE',
    `cannot ${command} ${engine.names[refused]} because it is ${describeRefusal(state)}`,
  );
}

function describeRefusal(state: NodeState): string {
  if (state === 'down') return 'down; restart it first';
  return state === 'paused' ? 'already paused; resume it first' : 'not paused';
}

/** Like `selectNodes`, but throws INVALID_STATE if all nodes of an empty network are selected. */
function selectAtLeastOne({ engine, random }: HostedNetwork, selection: api.NodeSelection | undefined): number[] {
  const nodes = selectNodes(engine, selection, random);
  if (nodes.length === 0) throw new PeersterError('INVALID_STATE', 'the network has no nodes; add a node first');
  return nodes;
}
