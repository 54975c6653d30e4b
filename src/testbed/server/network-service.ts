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

/** NetworkService: a line for each method. */
export function networkService(networks: Networks): Methods {
  const find: FindNetwork = ({ network }) => networks.find(network);
  return { ...commandMethods(networks, find), ...queryMethods(networks, find) };
}

type FindNetwork = (request: { readonly network: string }) => ServedNetwork;
type Methods = Handlers<typeof NetworkServiceDefinition>;

function commandMethods(networks: Networks, find: FindNetwork) {
  /** A network that is kept beyond its server is saved before the command is answered. */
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

/** Most nodes and links in the answer to GetNetwork; the list methods return all. */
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
  if (entries.length === 0 && !deferValidation) throw invalidRequest('the timeline has no entries'); // a replay may have none
  const end = deferValidation
    ? playCommands(served, readReplay(served.engine, entries, served.random))
    : playChecked(served, entries);
  for (const { action } of entries) if (action?.$case === 'add') served.added.set(action.value.name, action.value);
  return { endTime: toDuration(end) };
};

/** In virtual time the steps of a timeline are played as their replay will be, so that the two cannot differ. */
function playChecked(served: ServedNetwork, entries: readonly TimelineEntry[]): number {
  const { engine, random, network } = served;
  const timeline = readTimeline(engine, entries, random);
  if (!engine.time.isVirtual) return network.timeline.scheduleTimeline(timeline);
  const planned = network.timeline.plan(timeline);
  playCommands(served, planned.flatMap(asInReplay));
  return engine.time.now + (planned.at(-1)?.at ?? 0);
}

/** The end of a planned fault is a step of its own, and a replay has no field for its random sequence. There a heal that has found no fault would heal all. */
function asInReplay({ at, action }: TimedCommand & { action: TimelineAction }): readonly TimedCommand[] {
  if (action.do !== 'fault') return action.do === 'heal' && action.ids.length === 0 ? [] : [{ at, action }];
  const { sequence: _, ...fault } = action.fault;
  return [{ at, action: { do: 'fault', fault } }];
}

function playCommands({ network, commands }: ServedNetwork, steps: readonly TimedCommand[]): number {
  return network.timeline.scheduleCommands(steps, (action) => commands.add(toCommand(action)));
}

/** What a server of networks serves. */
export const SERVICES = [NetworkServiceDefinition.fullName, NodeServiceDefinition.fullName];

/** Metadata with the network of a call if there are several. */
const NETWORK_METADATA = 'peerster-network';
/** In place of a node's name. */
const ALL_NODES = '*';

/**
 * The API of a server of networks: NetworkService, and NodeService and health of every node of every network. A health call without a node is about the
 * server, whose services serve until `ending` is aborted.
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
 * SendMessage that waits for a route, until just before the call's deadline: a private message to a node of the same network that nobody has heard of
 * asks that node to announce one.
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

/** Empty for bytes that are no request, too: the method refuses them. */
function destinationOf(request: Uint8Array): string {
  try {
    return SendMessageRequest.decode(request).destination;
  } catch {
    return '';
  }
}

/** ms of its time that an emulated network runs for a route. */
const PATIENCE = 60_000;

async function awaitRoute({ served, node }: FoundNode, destination: string, call: CallContext): Promise<void> {
  const { engine, nodeRoutes } = served;
  const to = engine.find(destination);
  if (to === undefined || to === node || engine.state(to) !== 'up' || engine.state(node) !== 'up') return;
  if (engine.nextId(node, destination) > 1) return;
  const deadline = new AbortController();
  const callOff = beforeDeadline(call, () => deadline.abort());
  const signal = AbortSignal.any([call.signal, deadline.signal, served.closing]);
  const own = { ...call, signal, header: Metadata(), trailer: Metadata() }; // what is answered is not for the caller
  const clientAt = (at: number): NodeServiceClient =>
    clientOf(NodeServiceDefinition, (path, requests) =>
      nodeRoutes.to(at).call(path, requests, own),
    ) as NodeServiceClient;
  try {
    const { versionVector } = await clientAt(node).getVersionVector({});
    if (versionVector.some(({ origin }) => origin === destination)) return; // the engine may not have seen it yet: no log has route rumors
    await clientAt(to).announceRoute({});
    await clientAt(node).awaitRumors({
      versionVector: [{ origin: destination, lastId: 1 }],
      timeout: toDuration(PATIENCE),
    });
  } catch {
    // It cannot, or there is no time left: the node that sends says what is missing.
  } finally {
    callOff();
  }
}

/** The same API without a server, for callers in this process: its methods by their paths. */
export function localApiOf(networks: Networks, options: AnswerOptions = {}): ReadonlyMap<string, Method> {
  return new Map(
    apiOf(networks, new AbortController().signal).map((method) => [method.path, answered(method, options)]),
  );
}

function isAboutServer(path: string, { metadata }: CallContext): boolean {
  return path.startsWith(`/${HealthDefinition.fullName}/`) && !metadata.has(NODE_METADATA);
}

/** Throws what `findNode` throws, CLOSED and INVALID_STATE. */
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

/** Throws UNKNOWN_NETWORK, UNKNOWN_NODE, and INVALID_REQUEST for a call that does not say which node. */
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
