// NetworkService handlers that change nodes and links. Commands run one at a time, and validate the entire request
// before they change anything.

import { apiError, type ErrorMessageBuilder } from '../../../api/api-error.js';
import { invalidRequest, PeersterError } from '../../../core/protocol/errors.js';
import { checkSettings } from '../../../core/protocol/settings.js';
import type * as api from '../../../gen/peerster/v1alpha/network.js';
import { validateStrategySettings } from '../../../node/option-checks.js';
import type { Engine } from '../../engines/engine.js';
import { readRestartMemory } from '../../engines/fault-messages.js';
import { createPacer } from '../../engines/time-slicing.js';
import { checkLinksCanChange } from '../../scenario/membership.js';
import type { ExternalProgram } from '../../scenario/programs/external-program.js';
import { checkEngine, checkSameProtocol } from '../../scenario/programs/program-check.js';
import type { NodeState, ScenarioNode } from '../../scenario/scenario-node.js';
import type { HostedNetwork } from '../hosted-network.js';
import { estimateNamedLinks, estimateNodes } from '../memory-estimates.js';
import { readStrategy, toNetworkNodeMessage, toTimelineCommand } from '../network-messages.js';
import { checkSandboxAvailable, type ProgramPolicy, readProgram } from '../program-messages.js';
import { resolveNodeIndex, sampleNodes, selectNodes } from '../select-nodes.js';

/**
 * Adds nodes and their links. Throws NAME_IN_USE, UNKNOWN_NODE, INVALID_NAME, INVALID_SETTING, MISSING_SCOPE or
 * MEMORY_BUDGET_EXCEEDED before adding any node.
 */
export function addNodes(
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
      const checked = checkSettings(settings);
      if (readStrategy(strategy) === undefined) validateStrategySettings(checked, hosted.strategy);
      for (const neighbor of neighbors) {
        checkLinkEnds(names[at] as string, neighbor);
        if (!added.has(neighbor)) resolveNodeIndex(engine, neighbor);
      }
    });
    const nodes: number[] = [];
    const pace = createPacer({ signal: hosted.closing, loop: hosted.memory.loop });
    hosted.memory.reserve(estimates);
    for (const [at, node] of requests.entries()) {
      await pace();
      const name = names[at] as string;
      nodes.push(await engine.add(readScenarioNode(node, name, programs[at])));
      if (node.program !== undefined) hosted.commands.omit(`the program of ${name}`);
      hosted.commands.add({ $case: 'add', value: { ...node, name, neighbors: [], program: undefined } });
    }
    for (const [at, { neighbors }] of requests.entries()) {
      for (const neighbor of neighbors) {
        await pace();
        await link(hosted, nodes[at] as number, resolveNodeIndex(engine, neighbor));
      }
    }
    return { nodes: nodes.map((node) => toNetworkNodeMessage(engine, node)) };
  });
}

/** Links two nodes, unless they are already linked. */
async function link({ engine, commands }: HostedNetwork, a: number, b: number): Promise<void> {
  if (engine.areLinked(a, b)) return;
  await engine.link(a, b);
  commands.add({ $case: 'link', value: { a: engine.names[a] as string, b: engine.names[b] as string } });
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

/** A node state transition: the target state, the allowed source states, and a hint for nodes in any other state. */
interface Transition {
  readonly to: NodeState;
  readonly from: readonly NodeState[];
  readonly advice: ErrorMessageBuilder;
}

const restartHint: ErrorMessageBuilder = (term) => `use ${term('RestartNodes')} to restart it`;
const COMMANDS = {
  remove: { to: 'removed', from: ['up', 'paused', 'down'], advice: () => '' },
  crash: { to: 'down', from: ['up', 'paused'], advice: () => '' },
  pause: { to: 'paused', from: ['up'], advice: restartHint },
  resume: { to: 'up', from: ['paused'], advice: restartHint },
} as const satisfies Record<string, Transition>;
const RESTART: Transition = { to: 'up', from: ['down'], advice: (term) => `use ${term('ResumeNodes')} to resume it` };

/**
 * Applies a command to the selected nodes. Nodes that are already in the target state are skipped, so the call is safe
 * to retry. Throws UNKNOWN_NODE, INVALID_REQUEST or INVALID_STATE before changing any node.
 */
export function applyNodeCommand(
  hosted: HostedNetwork,
  name: keyof typeof COMMANDS,
  selection: api.NodeSelection | undefined,
): Promise<{ names: string[] }> {
  return hosted.runExclusively(async () => {
    const { selected, changing } = selectToChange(hosted, selection, COMMANDS[name]);
    await Promise.all(changing.map((node) => hosted.engine[name](node)));
    const names = namesOf(hosted.engine, changing);
    if (names.length > 0) hosted.commands.add(toTimelineCommand({ do: name, nodes: names }));
    return { names: namesOf(hosted.engine, selected) };
  });
}

function namesOf({ names }: Engine, nodes: readonly number[]): string[] {
  return nodes.map((node) => names[node] as string);
}

/**
 * Restarts crashed nodes, and also running nodes if `crashFirst` is set. Throws UNSUPPORTED or the errors of
 * `applyNodeCommand` before changing any node.
 */
export function restartNodes(
  hosted: HostedNetwork,
  { nodes: selection, memory, crashFirst }: api.RestartNodesRequest,
): Promise<api.AddNodesResponse> {
  return hosted.runExclusively(async () => {
    const { engine } = hosted;
    const transition: Transition = crashFirst ? { ...RESTART, from: ['up', 'paused', 'down'] } : RESTART;
    const { selected } = selectToChange(hosted, selection, transition);
    const changing = selected.filter((node) => transition.from.includes(engine.state(node)));
    // By default, nodes lose their state, because that is the only kind of restart that all engines support.
    const memoryKind = readRestartMemory(memory, 'lost');
    if (memoryKind === 'kept') for (const node of changing) engine.checkCanKeepState(node);
    const running = changing.filter((node) => engine.state(node) !== 'down');
    await Promise.all(running.map((node) => engine.crash(node)));
    if (running.length > 0) hosted.commands.add(toTimelineCommand({ do: 'crash', nodes: namesOf(engine, running) }));
    await Promise.all(changing.map((node) => engine.restart(node, memoryKind)));
    if (changing.length > 0)
      hosted.commands.add(toTimelineCommand({ do: 'restart', nodes: namesOf(engine, changing), memory: memoryKind }));
    return { nodes: selected.map((node) => toNetworkNodeMessage(engine, node)) };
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

/** Removes links, ignoring those that do not exist. Throws UNKNOWN_NODE or INVALID_REQUEST before removing any link. */
export function removeLinks(hosted: HostedNetwork, links: readonly api.NetworkLink[]): Promise<Record<string, never>> {
  return hosted.runExclusively(async () => {
    const { engine, commands } = hosted;
    for (const [at, [a, b]] of readLinkEnds(engine, links).entries()) {
      if (!engine.areLinked(a, b)) continue;
      await engine.unlink(a, b);
      commands.add({ $case: 'unlink', value: links[at] as api.NetworkLink });
    }
    return {};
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
 * Returns the selected nodes, and the subset of them that is not in the target state yet. If the selection has a
 * `count`, only nodes that can change to the target state are sampled. With `all` or a pattern, nodes in an
 * incompatible state are skipped, unless that would leave no nodes.
 */
function selectToChange(
  { engine, random }: HostedNetwork,
  selection: api.NodeSelection | undefined,
  { to, from, advice }: Transition,
): { readonly selected: readonly number[]; readonly changing: readonly number[] } {
  const names =
    selection?.names.filter((name) => to !== 'removed' || !name.split('..').every((end) => isRemoved(engine, end))) ??
    [];
  if (selection?.all === false && selection.names.length > 0 && names.length === 0)
    return { selected: [], changing: [] };
  const count = selection?.count ?? 0;
  const found = selectNodes(engine, selection && { ...selection, names, count: 0 }, random);
  const eligible = found.filter((node) => from.includes(engine.state(node)));
  const selected = count === 0 ? found : sampleNodes(eligible, count, random);
  const isCompatible = (node: number): boolean => engine.state(node) === to || from.includes(engine.state(node));
  const compatible = selected.filter(isCompatible);
  const named = new Set(names.map((name) => engine.find(name)));
  const incompatible = selected.find((node) => !isCompatible(node) && (named.has(node) || compatible.length === 0));
  if (incompatible !== undefined)
    throw apiError(
      'INVALID_STATE',
      (term) => `${engine.names[incompatible]} is ${engine.state(incompatible)}; ${advice(term)}`,
    );
  return { selected: compatible, changing: compatible.filter((node) => engine.state(node) !== to) };
}

function isRemoved(engine: Engine, name: string): boolean {
  const node = engine.find(name);
  return node !== undefined && engine.state(node) === 'removed';
}
