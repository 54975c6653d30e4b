// Persistence of networks across server restarts. The server writes a `NetworkSnapshot` after every command. To restore
// a network, it repeats the original CreateNetwork request and then applies the differences in the snapshot.

import { randomUUID } from 'node:crypto';
import type { CallContext } from 'nice-grpc-common';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { toMilliseconds } from '../../api/messages/durations.js';
import type { ServiceHandlers } from '../../api/rpc-method.js';
import { PeersterError } from '../../core/protocol/errors.js';
import * as api from '../../gen/peerster/v1alpha/network.js';
import type { Engine } from '../engines/engine.js';
import { readFaultKind, readLinkSelection, toFaultMessage } from '../engines/fault-messages.js';
import type { LinkFault } from '../scenario/faults/fault.js';
import { isSelfOrganizing } from '../scenario/membership.js';
import { matchesPatterns, unmatchedPatterns } from '../scenario/node-patterns.js';
import type { Scenario } from '../scenario/scenario.js';
import type { NodeState } from '../scenario/scenario-node.js';
import type { HostedNetwork } from './hosted-network.js';
import type { NetworkDirectory, NetworkSnapshot } from './network-directory.js';

/** Delays in milliseconds: for batching changes into one snapshot, and for retrying after a failed write. */
const [SAVE_DELAY_MS, RETRY_DELAY_MS] = [100, 1_000];

/**
 * Maximum number of IDs of ended faults that a snapshot stores. The IDs are needed so that a HealFaults call can be
 * retried after a server restart.
 */
const MAX_ENDED_FAULTS = 1_000;

/**
 * Starts persisting a network in `directory`. Changes that no command caused, such as the expiration of a fault, are
 * saved too.
 */
export function persistNetwork(hosted: HostedNetwork, directory: NetworkDirectory): void {
  hosted.directory = directory;
  let timer: NodeJS.Timeout | undefined;
  const save = (): void => {
    timer = undefined;
    try {
      if (!hosted.closing.aborted) saveNetwork(hosted);
    } catch {
      // Retry later. In the meantime, commands report the write error to their callers.
      timer = setTimeout(save, RETRY_DELAY_MS);
    }
  };
  const saveSoon = (): void => void (timer ??= setTimeout(save, SAVE_DELAY_MS));
  hosted.engine.observe({ onNodeChange: saveSoon, onLinkChange: saveSoon });
  hosted.network.faults.onChange(saveSoon);
  hosted.closing.addEventListener('abort', () => clearTimeout(timer));
}

/** Writes a snapshot if the network is persistent. Throws DISK_FAILED. */
export function saveNetwork(hosted: HostedNetwork): void {
  const { name, request, engine, faults, added, directory, epochs, formerNames } = hosted;
  if (directory === undefined) return;
  // Skip faults that are about to expire, because a duration of zero would be rejected on restore.
  const ongoing = faults.list().filter(({ id }) => faults.remainingMs(id) !== 0);
  const expiring = faults.list().filter(({ id }) => faults.remainingMs(id) === 0);
  const activeFaults = ongoing.map((fault) =>
    api.Fault.toJSON(toFaultMessage(fault.id, fault, faults.remainingMs(fault.id))),
  );
  const states = engine.names.map((each, node) => ({
    name: each,
    state: engine.state(node),
    links: linksOf(engine, node),
  }));
  const present = states.flatMap((node) => (node.state === 'removed' ? [] : [node.name]));
  const groups = ongoing.flatMap(({ on }) => (on.links === 'all' ? [] : on.groups));
  // A fault may refer only to removed nodes. Keep those nodes, so that the fault is still valid on restore.
  const orphaned = groups.flatMap((group) => unmatchedPatterns(group, present));
  const nodes = states.filter(
    (node) => node.state !== 'removed' || orphaned.some((pattern) => matchesPatterns([pattern], node.name)),
  );
  const savedNames = new Set(nodes.map((node) => node.name));
  directory.write({
    request: api.CreateNetworkRequest.toJSON({
      ...(request as api.CreateNetworkRequest),
      name,
      seed: BigInt(engine.seed),
    }),
    added: [...added.values()].filter((node) => savedNames.has(node.name)).map((node) => api.NewNode.toJSON(node)),
    nodes,
    faults: activeFaults,
    formerNames: [...formerNames, ...engine.names.filter((each) => !savedNames.has(each))],
    savedAt: Date.now(),
    epoch: epochs.last,
    endedFaults: [...hosted.network.faults.endedIds, ...expiring.map(({ id }) => id)]
      .filter((id) => !id.startsWith(RESTORE_FAULT_PREFIX))
      .slice(-MAX_ENDED_FAULTS),
  });
}

/** Writes a snapshot after a command. On failure, the error explains that the command has still taken effect. */
export function saveAfterCommand(hosted: HostedNetwork): void {
  try {
    saveNetwork(hosted);
  } catch (error) {
    throw new PeersterError(
      'DISK_FAILED',
      `the change was applied but could not be saved yet: ${(error as Error).message}`,
    );
  }
}

/** Returns the scenario with its topology replaced by the links in the snapshot. */
export function withSavedLinks(scenario: Scenario, { nodes }: NetworkSnapshot): Scenario {
  const names = new Set(scenario.nodes.map(({ name }) => name));
  const links = nodes.flatMap(({ name, links: others }) => others.map((other) => [name, other] as const));
  return { ...scenario, topology: links.filter((link) => link.every((name) => names.has(name))) };
}

/**
 * Returns temporary faults that block traffic while a network is being restored. They keep messages from crossing links
 * that had saved faults, and from reaching nodes that were not running. All other nodes can gossip immediately, which
 * they must do to find out which rumor IDs they have already used.
 */
export function createRestoreFaults(scenario: Scenario, { nodes, faults }: NetworkSnapshot): LinkFault[] {
  const names = scenario.nodes.map(({ name }) => name);
  const stopped = nodes.flatMap(({ name, state }) => (state === 'up' || !names.includes(name) ? [] : [name]));
  const activeFaults = faults.map((each) => {
    const { kind, selection } = api.Fault.fromJSON(each);
    const on = readLinkSelection(selection, (named) =>
      (named?.names ?? []).filter((name) => unmatchedPatterns([name], names).length === 0),
    );
    // Ignore groups whose nodes have not been added yet.
    const groups = on.links === 'all' ? [] : on.groups.filter((group) => group.length > 0);
    return { on: on.links === 'all' ? on : { ...on, groups }, fault: readFaultKind(kind) };
  });
  const isolated = { on: { links: 'of', groups: [stopped] }, fault: { kind: 'linkFailure' } } as const;
  return [...activeFaults, ...(stopped.length === 0 ? [] : [isolated])].map((each, at) => ({
    id: `${RESTORE_FAULT_PREFIX}${at}`,
    ...each,
  }));
}

/** ID prefix of the temporary faults. It is random so that it cannot collide with a client's fault. */
const RESTORE_FAULT_PREFIX = `returning ${randomUUID()} `;

/** Brings a newly recreated network to the state in a snapshot. The network file's timeline is not resumed. */
export async function restoreNetwork(
  { name: network, engine, epochs, hasStorage, formerNames, network: { faults: activeFaults } }: HostedNetwork,
  {
    added,
    nodes,
    faults: saved,
    epoch = 0,
    formerNames: former = [],
    endedFaults = [],
    savedAt = Date.now(),
  }: NetworkSnapshot,
  service: ServiceHandlers<typeof api.NetworkServiceDefinition>,
  call: CallContext,
): Promise<void> {
  epochs.first = hasStorage ? epoch : Math.max(epochs.first, epoch + 1);
  activeFaults.markEnded(endedFaults);
  const asAdded = new Map(added.map((node) => api.NewNode.fromJSON(node)).map((node) => [node.name, node]));
  const missing = nodes.filter(({ name }) => engine.find(name) === undefined);
  // Nodes that were added by the network file's timeline have no saved request, so only their names are known.
  const toAdd = missing.map(({ name }) => api.NewNode.fromPartial({ ...asAdded.get(name), name, neighbors: [] }));
  if (toAdd.length > 0) await service.addNodes({ network, nodes: toAdd }, call);
  const savedLinks = new Set(nodes.flatMap(({ name, links }) => links.map((other) => formatLink(name, other))));
  const currentLinks = new Set(
    engine.names.flatMap((name, node) => linksOf(engine, node).map((other) => formatLink(name, other))),
  );
  await service.removeLinks(
    { network, links: parseLinks([...currentLinks].filter((link) => !savedLinks.has(link))) },
    call,
  );
  const faults = saved
    .map((fault) => api.Fault.fromJSON(fault))
    .flatMap((fault) => shortenFault(fault, Date.now() - savedAt));
  activeFaults.markEnded(
    saved.map((fault) => api.Fault.fromJSON(fault).id).filter((id) => !faults.some((fault) => fault.id === id)),
  );
  if (faults.length > 0) await service.addFaults({ network, faults }, call);
  const states = new Map(nodes.map(({ name, state }) => [name, state]));
  const select = (state: NodeState) => {
    const names = engine.names.filter((name) => (states.get(name) ?? 'removed') === state);
    return names.length === 0 ? undefined : { network, nodes: { names, all: false, count: 0 } };
  };
  const [removed, down, paused] = [select('removed'), select('down'), select('paused')];
  for (const name of former) formerNames.add(name);
  if (removed !== undefined) await service.removeNodes(removed, call);
  if (down !== undefined) await service.crashNodes(down, call);
  if (paused !== undefined) await service.pauseNodes(paused, call);
  // Add links last, because some of them lead to nodes that were added above.
  await service.addLinks(
    { network, links: parseLinks([...savedLinks].filter((link) => !currentLinks.has(link))) },
    call,
  );
  for (const { id } of activeFaults.list()) if (id.startsWith(RESTORE_FAULT_PREFIX)) activeFaults.remove(id);
}

/** Shortens a fault's duration by `ms`. Returns an empty list if the fault would have expired. */
function shortenFault(fault: api.Fault, ms: number): api.Fault[] {
  if (fault.duration === undefined) return [fault];
  const left = toMilliseconds(fault.duration, 'duration') - ms;
  return left > 0 ? [{ ...fault, duration: toDuration(left) }] : [];
}

/** Returns the names of a node's neighbors with a higher index, so that each link is listed once. */
function linksOf(engine: Engine, node: number): string[] {
  if (isSelfOrganizing(engine)) return []; // The nodes choose new neighbors when they start.
  return [...engine.neighbors(node)].filter((other) => other > node).map((other) => engine.names[other] as string);
}

/** Returns a key for a link that does not depend on the order of its ends. */
function formatLink(a: string, b: string): string {
  return JSON.stringify(a < b ? [a, b] : [b, a]);
}

function parseLinks(links: readonly string[]): api.NetworkLink[] {
  return links.map((link) => JSON.parse(link) as [string, string]).map(([a, b]) => ({ a, b }));
}
