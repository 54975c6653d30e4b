// The API of the network server. It consists of NetworkService, whose larger handlers are in the `methods` directory,
// and of NodeService, whose calls are routed to a node by the `peerster-network` and `peerster-node` metadata.

import { type CallContext, Metadata } from 'nice-grpc-common';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { apiError } from '../../api/api-error.js';
import { beforeDeadline, decodePercent } from '../../api/call-context.js';
import { healthService } from '../../api/health-service.js';
import { pageOf } from '../../api/messages/pages.js';
import { type AnswerOptions, answered, clientOf, type Handlers, type Method, methodsOf } from '../../api/method.js';
import { describeSettings } from '../../api/methods/describe-node.js';
import { LocalNodeRoute, NODE_METADATA, type NodeRoute, routedMethods } from '../../api/node-route.js';
import { invalidRequest } from '../../core/protocol/errors.js';
import { HealthDefinition } from '../../gen/grpc/health/v1/health.js';
import { type NodeServiceClient, NodeServiceDefinition, SendMessageRequest } from '../../gen/peerster/v1/node.js';
import { type Fault, NetworkServiceDefinition, type TimelineEntry } from '../../gen/peerster/v1alpha/network.js';
import { toFaultMessage } from '../engines/fault-messages.js';
import type { TimedCommand } from '../runner/timeline-executor.js';
import type { ActiveFault } from '../scenario/faults/active-faults.js';
import { notesOf } from '../scenario/strategy.js';
import type { TimelineAction } from '../scenario/timeline/timeline-entry.js';
import { checkAllNodesMethod } from './all-nodes.js';
import { saveChange } from './kept-networks.js';
import { addLinks, addNodes, commandNodes, removeLinks, restartNodes } from './methods/commands.js';
import { notesOnOpening, openOrCreate } from './methods/create-network.js';
import {
  getReplay,
  getReport,
  getRumor,
  listLinks,
  listNodes,
  listOutputLines,
  listRumors,
} from './methods/queries.js';
import { advance, awaitConverged, explainMissing, runUntil } from './methods/run-until.js';
import { readFault, readReplay, readTimeline, toCommand, toNetworkMessage } from './network-messages.js';
import type { Networks } from './networks.js';
import { policyFor } from './program-messages.js';
import { describeNames, nodeNumber } from './select-nodes.js';
import type { NetworkMethod, ServedNetwork } from './served-network.js';
import { watchNetwork } from './watch-network.js';

/** Creates the NetworkService handlers. */
export function networkService(networks: Networks): Methods {
  const find: FindNetwork = ({ network }) => networks.find(network);
  return { ...commandMethods(networks, find), ...queryMethods(networks, find) };
}

type FindNetwork = (request: { readonly network: string }) => ServedNetwork;
type Methods = Handlers<typeof NetworkServiceDefinition>;

function commandMethods(networks: Networks, find: FindNetwork) {
  /** Runs a command, and saves a persistent network before responding. */
  const change = async <T>(
    request: { readonly network: string },
    act: (served: ServedNetwork) => T | Promise<T>,
  ): Promise<T> => {
    const served = find(request);
    const response = await act(served);
    saveChange(served);
    return response;
  };
  return {
    createNetwork: async (request, call) => {
      const { served, existed } = await openOrCreate(networks, request, call);
      return {
        network: toNetworkMessage(served),
        notes: [...notesOf(served.network.scenario), ...notesOnOpening(request, served, existed)],
        existed,
      };
    },
    deleteNetwork: async (request) => {
      await networks.remove(request.network);
      return {};
    },
    addNodes: (request, call) =>
      change(request, (served) => addNodes(served, request.nodes, policyFor(call, served.programs))),
    removeNodes: (request) => change(request, (served) => commandNodes(served, 'remove', request.nodes)),
    crashNodes: (request) => change(request, (served) => commandNodes(served, 'crash', request.nodes)),
    restartNodes: (request) => change(request, (served) => restartNodes(served, request.nodes, request.memory)),
    pauseNodes: (request) => change(request, (served) => commandNodes(served, 'pause', request.nodes)),
    resumeNodes: (request) => change(request, (served) => commandNodes(served, 'resume', request.nodes)),
    addLinks: (request) => change(request, (served) => addLinks(served, request.links)),
    removeLinks: (request) => change(request, (served) => removeLinks(served, request.links)),
    addFaults: (request, call) => change(request, (served) => addFaults(served, request, call)),
    healFaults: (request, call) => change(request, (served) => healFaults(served, request, call)),
    runTimeline: (request, call) => change(request, (served) => runTimeline(served, request, call)),
    advance: (request, call) => advance(find(request), request, call),
    runUntil: (request, call) => runUntil(find(request), request, call),
    setSpeed: (request) => {
      find(request).engine.time.setSpeed(request.speed);
      return {};
    },
    awaitConverged: (request, call) => awaitConverged(find(request), request, call),
  } satisfies Partial<Methods>;
}

function queryMethods(networks: Networks, find: FindNetwork) {
  return {
    listNetworks: (request) => {
      const found = request.network === '' ? networks.listed : [networks.find(request.network)];
      const { page, nextPageToken } = pageOf(found, request, 'networks');
      return { networks: page.map(toNetworkMessage), nextPageToken };
    },
    getNetwork: (request, call) => getNetwork(find(request), request, call),
    listNodes: (request) => listNodes(find(request), request),
    listLinks: (request) => listLinks(find(request), request),
    listFaults: (request, call) => listFaults(find(request), request, call),
    watchNetwork: (request, call) => watchNetwork(find(request), request, call),
    explain: (request) => explainMissing(find(request), request.rumor),
    listRumors: (request, call) => listRumors(find(request), request, call),
    getRumor: (request, call) => getRumor(find(request), request, call),
    listOutputLines: (request, call) => listOutputLines(find(request), request, call),
    getReport: (request, call) => getReport(find(request), request, call),
    getReplay: (request, call) => getReplay(find(request), request, call),
  } satisfies Partial<Methods>;
}

/** Maximum numbers of nodes and links in a GetNetwork response. ListNodes and ListLinks return the complete lists. */
const MAX_LISTED = { nodes: 1_000, links: 10_000 };

const getNetwork: NetworkMethod<'getNetwork'> = (served) => {
  return {
    network: toNetworkMessage(served),
    faults: served.faults.list().map((fault) => describeFault(served, fault)),
    nodes: listNodes(served, { pageSize: MAX_LISTED.nodes, pageToken: '' }).nodes,
    links: listLinks(served, { pageSize: MAX_LISTED.links, pageToken: '' }).links,
    settings: describeSettings(served.settings),
  };
};

const addFaults: NetworkMethod<'addFaults'> = async ({ engine, random, faults, commands }, request) => {
  const added = request.faults.map((fault) => readFault(engine, fault, random));
  for (const { fault } of added) engine.checkFault?.(fault);
  const ids = faults.add(added);
  for (const [at, { fault }] of added.entries())
    commands.add({ $case: 'fault', value: toFaultMessage(ids[at] as string, fault) });
  await engine.waitForFaults?.();
  return { ids };
};

const healFaults: NetworkMethod<'healFaults'> = async ({ engine, faults, commands }, { ids }) => {
  const healed = faults.heal(ids);
  if (healed.length > 0) commands.add({ $case: 'heal', value: { ids: healed } });
  await engine.waitForFaults?.();
  return { ids: healed };
};

const listFaults: NetworkMethod<'listFaults'> = (served, request) => {
  const { page, nextPageToken } = pageOf(served.faults.list(), request, `faults of ${served.name}`);
  return { faults: page.map((fault) => describeFault(served, fault)), nextPageToken };
};

function describeFault({ faults }: ServedNetwork, fault: ActiveFault): Fault {
  return toFaultMessage(fault.id, fault, faults.remainingMs(fault.id));
}

const runTimeline: NetworkMethod<'runTimeline'> = (served, { entries, deferValidation }) => {
  // A replay may be empty, but a timeline may not.
  if (entries.length === 0 && !deferValidation) throw invalidRequest('the timeline has no entries');
  const end = deferValidation
    ? playCommands(served, readReplay(served.engine, entries, served.random))
    : playChecked(served, entries);
  for (const { action } of entries) if (action?.$case === 'add') served.added.set(action.value.name, action.value);
  return { endTime: toDuration(end) };
};

/**
 * Validates and schedules a timeline. In virtual time, the steps are scheduled exactly as in a replay, so that the run
 * and its replay cannot diverge.
 */
function playChecked(served: ServedNetwork, entries: readonly TimelineEntry[]): number {
  const { engine, random, network } = served;
  const timeline = readTimeline(engine, entries, random);
  if (!engine.time.isVirtual) return network.timeline.scheduleTimeline(timeline);
  const planned = network.timeline.plan(timeline);
  playCommands(served, planned.flatMap(asInReplay));
  return engine.time.now + (planned.at(-1)?.at ?? 0);
}

/**
 * Converts a planned step to its form in a replay. A fault loses its duration, because its end is a separate step, and
 * its random sequence, which a replay cannot express. A heal without IDs is dropped, because in a replay it would heal
 * all faults.
 */
function asInReplay({ at, action }: TimedCommand & { action: TimelineAction }): readonly TimedCommand[] {
  if (action.do !== 'fault') return action.do === 'heal' && action.ids.length === 0 ? [] : [{ at, action }];
  const { sequence: _, ...fault } = action.fault;
  return [{ at, action: { do: 'fault', fault } }];
}

function playCommands({ network, commands }: ServedNetwork, steps: readonly TimedCommand[]): number {
  return network.timeline.scheduleCommands(steps, (action) => commands.add(toCommand(action)));
}

/** Names of the services that a network server provides. */
export const SERVICES = [NetworkServiceDefinition.fullName, NodeServiceDefinition.fullName];

/** Metadata key that names the network of a call. It is optional if the server has only one network. */
const NETWORK_METADATA = 'peerster-network';
/** The node name that addresses all nodes of a network. */
const ALL_NODES = '*';

/**
 * Creates the methods of a network server: NetworkService, plus NodeService and the health service of every node. A
 * health call that names no node refers to the server, which reports SERVING until `shutdownSignal` is aborted.
 */
export function apiOf(networks: Networks, ending: AbortSignal): Method[] {
  const server = new LocalNodeRoute(ending, () => methodsOf(HealthDefinition, healthService(SERVICES, ending)));
  const nodeMethods = routedMethods((path, call) =>
    isAboutServer(path, call) ? server : findRoute(networks, path, call),
  );
  return [
    ...methodsOf(NetworkServiceDefinition, networkService(networks)),
    ...nodeMethods.map((method) => (method.path === SEND_MESSAGE ? withRoute(method, networks) : method)),
  ];
}

const SEND_MESSAGE = `/${NodeServiceDefinition.fullName}/${NodeServiceDefinition.methods.sendMessage.name}`;

/**
 * Wraps SendMessage to discover routes. If the sender of a private message has no rumor from the destination yet, the
 * destination is asked to announce a route. The call waits for the route until shortly before its deadline.
 */
function withRoute(method: Method, networks: Networks): Method {
  return {
    ...method,
    async *call(requests, context) {
      const destination = destinationOf(requests as Uint8Array);
      if (destination !== '' && !isForAllNodes(context))
        await awaitRoute(findNode(networks, context), destination, context);
      yield* method.call(requests, context);
    },
  };
}

/** Returns the destination in a SendMessage request, or an empty string if the request cannot be decoded. */
function destinationOf(request: Uint8Array): string {
  try {
    return SendMessageRequest.decode(request).destination;
  } catch {
    return '';
  }
}

/** Maximum time to wait for a route, in milliseconds of network time. */
const PATIENCE = 60_000;

async function awaitRoute({ served, node }: FoundNode, destination: string, call: CallContext): Promise<void> {
  const { engine, nodeRoutes } = served;
  const to = engine.find(destination);
  if (to === undefined || to === node || engine.state(to) !== 'up' || engine.state(node) !== 'up') return;
  if (engine.nextId(node, destination) > 1) return;
  const deadline = new AbortController();
  const callOff = beforeDeadline(call, () => deadline.abort());
  const signal = AbortSignal.any([call.signal, deadline.signal, served.closing]);
  // Use separate headers and trailers, so that these internal calls do not affect the client's response.
  const own = { ...call, signal, header: Metadata(), trailer: Metadata() };
  const clientAt = (at: number): NodeServiceClient =>
    clientOf(NodeServiceDefinition, (path, requests) =>
      nodeRoutes.to(at).call(path, requests, own),
    ) as NodeServiceClient;
  try {
    const { versionVector } = await clientAt(node).getVersionVector({});
    // Ask the node itself. The engine may not have observed a route rumor, because logs do not contain them.
    if (versionVector.some(({ origin }) => origin === destination)) return;
    await clientAt(to).announceRoute({});
    await clientAt(node).awaitRumors({
      versionVector: [{ origin: destination, lastId: 1 }],
      timeout: toDuration(PATIENCE),
    });
  } catch {
    // Route discovery failed or timed out. SendMessage then reports the missing route.
  } finally {
    callOff();
  }
}

/** Creates the network server's methods for in-process callers, keyed by path. */
export function localApiOf(networks: Networks, options: AnswerOptions = {}): ReadonlyMap<string, Method> {
  return new Map(
    apiOf(networks, new AbortController().signal).map((method) => [method.path, answered(method, options)]),
  );
}

function isAboutServer(path: string, { metadata }: CallContext): boolean {
  return path.startsWith(`/${HealthDefinition.fullName}/`) && !metadata.has(NODE_METADATA);
}

/** Returns the route for a call. Throws the errors of `findNode`, and CLOSED if the node is unavailable. */
function findRoute(networks: Networks, path: string, call: CallContext): NodeRoute {
  if (isForAllNodes(call)) {
    checkAllNodesMethod(path);
    return findNetwork(networks, call).allNodes;
  }
  const { served, node } = findNode(networks, call);
  return served.nodeRoutes.to(node);
}

function isForAllNodes({ metadata }: CallContext): boolean {
  return decodePercent(metadata.get(NODE_METADATA) ?? '') === ALL_NODES;
}

interface FoundNode {
  readonly served: ServedNetwork;
  readonly node: number;
}

function findNetwork(networks: Networks, { metadata }: CallContext): ServedNetwork {
  return networks.find(decodePercent(metadata.get(NETWORK_METADATA) ?? ''));
}

/** Returns the node that a call names. Throws UNKNOWN_NETWORK, UNKNOWN_NODE, or INVALID_REQUEST if it names none. */
function findNode(networks: Networks, call: CallContext): FoundNode {
  const served = findNetwork(networks, call);
  const { engine } = served;
  const name = call.metadata.get(NODE_METADATA);
  if (name !== undefined)
    return { served, node: nodeNumber(engine, engine.find(name) === undefined ? decodePercent(name) : name) };
  throw apiError(
    'INVALID_REQUEST',
    (say) =>
      `no node specified; ${say('add the metadata "peerster-node: NAME" to the call')} (${describeNames(engine)})`,
  );
}
