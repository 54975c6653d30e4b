// Networks that outlive their server: how one stands is written after each command, and made again from that.
import { randomUUID } from 'node:crypto';
import type { CallContext } from 'nice-grpc-common';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { toMilliseconds } from '../../api/messages/durations.js';
import type { Handlers } from '../../api/method.js';
import { PeersterError } from '../../core/protocol/errors.js';
import * as api from '../../gen/peerster/v1alpha/network.js';
import type { Engine } from '../engines/engine.js';
import { readFaultKind, readLinkSelection, toFaultMessage } from '../engines/fault-messages.js';
import type { LinkFault } from '../scenario/faults/fault.js';
import { matchesPatterns, unmatchedPatterns } from '../scenario/node-patterns.js';
import type { Scenario } from '../scenario/scenario.js';
import type { NodeState } from '../scenario/scenario-node.js';
import type { NetworkDirectory, SavedNetwork } from './network-directory.js';
import type { ServedNetwork } from './served-network.js';

/** ms in which several changes are noted together, and after which it is tried again where there was no room. */
const [SAVE_EVERY, RETRY_AFTER] = [100, 1_000];

/** Faults that have ended whose ids are kept: who repeats a command that heals one is to learn that it has. */
const MOST_ENDED = 1_000;

/** Keeps a network in a directory from now on, also after what changes it by itself, such as a fault that ends. */
export function keepNetwork(served: ServedNetwork, directory: NetworkDirectory): void {
  served.directory = directory;
  let timer: NodeJS.Timeout | undefined;
  const save = (): void => {
    timer = undefined;
    try {
      if (!served.closing.aborted) saveNetwork(served);
    } catch {
      timer = setTimeout(save, RETRY_AFTER); // whoever sends a command meanwhile learns the reason
    }
  };
  const saveSoon = (): void => void (timer ??= setTimeout(save, SAVE_EVERY));
  served.engine.observe({ onNodeChange: saveSoon, onLinkChange: saveSoon });
  served.network.faults.onChange(saveSoon);
  served.closing.addEventListener('abort', () => clearTimeout(timer));
}

/** Notes how a network stands, if it is kept. Throws DISK_FAILED. */
export function saveNetwork(served: ServedNetwork): void {
  const { name, request, engine, faults, added, directory, epochs, formerNames } = served;
  if (directory === undefined) return;
  const lasting = faults.list().filter(({ id }) => faults.remainingMs(id) !== 0); // one that is about to end would be refused later
  const ending = faults.list().filter(({ id }) => faults.remainingMs(id) === 0);
  const inForce = lasting.map((fault) =>
    api.Fault.toJSON(toFaultMessage(fault.id, fault, faults.remainingMs(fault.id))),
  );
  const states = engine.names.map((each, node) => ({
    name: each,
    state: engine.state(node),
    links: linksOf(engine, node),
  }));
  const present = states.flatMap((node) => (node.state === 'removed' ? [] : [node.name]));
  const groups = lasting.flatMap(({ on }) => (on.links === 'all' ? [] : on.groups));
  const orphaned = groups.flatMap((group) => unmatchedPatterns(group, present)); // a fault may be about nodes that have all been removed
  const nodes = states.filter(
    (node) => node.state !== 'removed' || orphaned.some((pattern) => matchesPatterns([pattern], node.name)),
  );
  const isKept = new Set(nodes.map((node) => node.name));
  directory.write({
    request: api.CreateNetworkRequest.toJSON({
      ...(request as api.CreateNetworkRequest),
      name,
      seed: BigInt(engine.seed),
    }),
    added: [...added.values()].filter((node) => isKept.has(node.name)).map((node) => api.NewNode.toJSON(node)),
    nodes,
    faults: inForce,
    formerNames: [...formerNames, ...engine.names.filter((each) => !isKept.has(each))],
    savedAt: Date.now(),
    epoch: epochs.last,
    endedFaults: [...served.network.faults.endedIds, ...ending.map(({ id }) => id)]
      .filter((id) => !id.startsWith(RETURNING))
      .slice(-MOST_ENDED),
  });
}

/** The same after a command. Its error says that the command was carried out. */
export function saveChange(served: ServedNetwork): void {
  try {
    saveNetwork(served);
  } catch (error) {
    throw new PeersterError(
      'DISK_FAILED',
      `the change was applied but could not be saved yet: ${(error as Error).message}`,
    );
  }
}

/** The scenario of a network that comes back, with the links that its nodes had. */
export function withSavedLinks(scenario: Scenario, { nodes }: SavedNetwork): Scenario {
  const isThere = new Set(scenario.nodes.map(({ name }) => name));
  const links = nodes.flatMap(({ name, links: others }) => others.map((other) => [name, other] as const));
  return { ...scenario, topology: links.filter((link) => link.every((name) => isThere.has(name))) };
}

/**
 * What is in force from the first datagram on while a network comes back: no text may cross its faults, or reach a node that was down, before these are as they
 * were. All others gossip at once, since they have to learn which ids they have used.
 */
export function returningFaults(scenario: Scenario, { nodes, faults }: SavedNetwork): LinkFault[] {
  const names = scenario.nodes.map(({ name }) => name);
  const resting = nodes.flatMap(({ name, state }) => (state === 'up' || !names.includes(name) ? [] : [name]));
  const inForce = faults.map((each) => {
    const { kind, selection } = api.Fault.fromJSON(each);
    const on = readLinkSelection(selection, (named) =>
      (named?.names ?? []).filter((name) => unmatchedPatterns([name], names).length === 0),
    );
    const groups = on.links === 'all' ? [] : on.groups.filter((group) => group.length > 0); // the others are added later
    return { on: on.links === 'all' ? on : { ...on, groups }, fault: readFaultKind(kind) };
  });
  const isolated = { on: { links: 'of', groups: [resting] }, fault: { kind: 'linkFailure' } } as const;
  return [...inForce, ...(resting.length === 0 ? [] : [isolated])].map((each, at) => ({
    id: `${RETURNING}${at}`,
    ...each,
  }));
}

/** Prefix of the ids of these faults. No caller's fault has it. */
const RETURNING = `returning ${randomUUID()} `;

/** Changes a network that was made again as it began into what it was when it was saved. What its file had planned is over. */
export async function restoreNetwork(
  { name: network, engine, epochs, hasStorage, formerNames, network: { faults: inForce } }: ServedNetwork,
  {
    added,
    nodes,
    faults: saved,
    epoch = 0,
    formerNames: former = [],
    endedFaults = [],
    savedAt = Date.now(),
  }: SavedNetwork,
  service: Handlers<typeof api.NetworkServiceDefinition>,
  call: CallContext,
): Promise<void> {
  epochs.first = hasStorage ? epoch : Math.max(epochs.first, epoch + 1);
  inForce.markEnded(endedFaults);
  const asAdded = new Map(added.map((node) => api.NewNode.fromJSON(node)).map((node) => [node.name, node]));
  const missing = nodes.filter(({ name }) => engine.find(name) === undefined);
  const toAdd = missing.map(({ name }) => api.NewNode.fromPartial({ ...asAdded.get(name), name, neighbors: [] })); // its file may have added it
  if (toAdd.length > 0) await service.addNodes({ network, nodes: toAdd }, call);
  const had = new Set(nodes.flatMap(({ name, links }) => links.map((other) => formatLink(name, other))));
  const has = new Set(
    engine.names.flatMap((name, node) => linksOf(engine, node).map((other) => formatLink(name, other))),
  );
  await service.removeLinks({ network, links: parseLinks([...has].filter((link) => !had.has(link))) }, call);
  const faults = saved
    .map((fault) => api.Fault.fromJSON(fault))
    .flatMap((fault) => withoutTimePassed(fault, Date.now() - savedAt));
  inForce.markEnded(
    saved.map((fault) => api.Fault.fromJSON(fault).id).filter((id) => !faults.some((fault) => fault.id === id)),
  );
  if (faults.length > 0) await service.addFaults({ network, faults }, call);
  const states = new Map(nodes.map(({ name, state }) => [name, state]));
  const select = (state: NodeState) => {
    const names = engine.names.filter((name) => (states.get(name) ?? 'removed') === state);
    return names.length === 0 ? undefined : { network, nodes: { names, all: false, count: 0 } };
  };
  const [gone, down, paused] = [select('removed'), select('down'), select('paused')];
  for (const name of former) formerNames.add(name);
  if (gone !== undefined) await service.removeNodes(gone, call);
  if (down !== undefined) await service.crashNodes(down, call);
  if (paused !== undefined) await service.pauseNodes(paused, call);
  await service.addLinks({ network, links: parseLinks([...had].filter((link) => !has.has(link))) }, call); // last: they lead to nodes that were added later
  for (const { id } of inForce.list()) if (id.startsWith(RETURNING)) inForce.remove(id);
}

/** None if it would have ended. */
function withoutTimePassed(fault: api.Fault, ms: number): api.Fault[] {
  if (fault.duration === undefined) return [fault];
  const left = toMilliseconds(fault.duration, 'duration') - ms;
  return left > 0 ? [{ ...fault, duration: toDuration(left) }] : [];
}

/** The names of the neighbors that were added later, so that each link is listed once. */
function linksOf(engine: Engine, node: number): string[] {
  return [...engine.neighbors(node)].filter((other) => other > node).map((other) => engine.names[other] as string);
}

/** The same for both directions. */
function formatLink(a: string, b: string): string {
  return JSON.stringify(a < b ? [a, b] : [b, a]);
}

function parseLinks(links: readonly string[]): api.NetworkLink[] {
  return links.map((link) => JSON.parse(link) as [string, string]).map(([a, b]) => ({ a, b }));
}
