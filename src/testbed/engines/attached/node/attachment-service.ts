// AttachmentService, through which a testbed run attaches to a running node. `peerster node --allow-attach` serves this
// service on the UIPort together with NodeService. The handlers validate and convert messages; attachable-node.ts has
// the logic.

import { setMaxListeners } from 'node:events';
import { toDuration, toTimestamp } from '../../../../../clients/typescript/src/durations.js';
import { toMilliseconds } from '../../../../api/messages/durations.js';
import { enumToString, stringToEnum } from '../../../../api/messages/enums.js';
import { describeNode } from '../../../../api/methods/describe-node.js';
import { createNodeMethods, createRoutedMethods, LocalNodeRoute } from '../../../../api/node-route.js';
import { createNodeService } from '../../../../api/node-service.js';
import {
  bindService,
  type CallObserver,
  type RpcMethodInfo,
  type ServiceHandlers,
} from '../../../../api/rpc-method.js';
import type { ServeNodeOptions } from '../../../../api/serve-node.js';
import { type ListeningServer, listen } from '../../../../api/server/listen.js';
import { createReflectionMethods } from '../../../../api/server/reflection.js';
import { ServiceContext } from '../../../../api/service-context.js';
import { nodeStoppedError } from '../../../../api/status.js';
import { formatAddress } from '../../../../core/protocol/address.js';
import { invalidRequest, PeersterError } from '../../../../core/protocol/errors.js';
import { validateTags } from '../../../../core/protocol/member.js';
import { checkSettings, settings } from '../../../../core/protocol/settings.js';
import { NodeServiceDefinition } from '../../../../gen/peerster/v1/node.js';
import {
  type AttachedLinks,
  AttachmentServiceDefinition,
  type AttachRequest,
  type SentDatagram,
  type SetNodeStateRequest,
  type UpdateAttachmentRequest,
  type UpdateAttachmentResponse,
  type WatchDatagramsResponse,
} from '../../../../gen/peerster/v1alpha/attachment.js';
import { type Fault, NodeState } from '../../../../gen/peerster/v1alpha/network.js';
import { resolveClusterOptions } from '../../../../node/cluster-options.js';
import { hasDrained } from '../../../../node/control/drain-report.js';
import type { NodeControl } from '../../../../node/control/node-control.js';
import { findCourseFeature } from '../../../../node/option-checks.js';
import { createPeer } from '../../../../node/udp/addresses/address-book.js';
import { resolveHosts } from '../../../../node/udp/addresses/hosts.js';
import { parseAddress } from '../../../../system/address.js';
import { VERSION } from '../../../../version.js';
import { DROP } from '../../../scenario/links/link-rule.js';
import { readFaultKind, readLinkSelection, readRestartMemory } from '../../fault-messages.js';
import type { AttachableNode, RunAttachment } from './attachable-node.js';
import type { AttachedNeighbor, AttachedNetworkView, ReportedDatagram } from './outbound-links.js';

/** Returns the RPC handlers of AttachmentService. */
function attachmentService(node: AttachableNode): ServiceHandlers<typeof AttachmentServiceDefinition> {
  return {
    attach: (request) => attach(node, request),
    updateAttachment: (request) => update(node, request),
    setNodeState: (request) => setState(node, request),
    watchDatagrams: ({ runId }, { signal }) => watchDatagrams(node.requireAttachment(runId), signal),
    detach: ({ runId }) => {
      node.detach(runId);
      return {};
    },
  };
}

const LEASE_LIMITS_MS = { min: 1_000, max: 600_000 };

function attach(node: AttachableNode, request: AttachRequest) {
  const lease = request.leaseDuration === undefined ? 0 : toMilliseconds(request.leaseDuration, 'lease_duration');
  if (request.runId === '') throw invalidRequest('run_id is required; set it to a unique ID for the run');
  if (lease < LEASE_LIMITS_MS.min || lease > LEASE_LIMITS_MS.max)
    throw invalidRequest(`invalid lease_duration ${lease} ms: must be between 1 s and 10 min`);
  const described = describeNode(node.current, VERSION);
  const cluster = request.cluster || undefined;
  const changes = checkSettings(request.settings);
  const { course, membership, tags } = request;
  const { mode } = resolveClusterOptions(
    { course, cluster, membership, tags },
    true,
    findCourseFeature(changes, request.strategy === 'simple'),
  );
  node.attach({
    course,
    cluster,
    membership,
    tags: validateTags(tags),
    run: request.runId,
    holder: request.holder === '' ? 'an unknown client' : request.holder,
    leaseMs: lease,
    settings: settings(changes, mode),
    strategy: request.strategy,
    hasStorage: request.storage,
    seed: Number(request.seed),
  });
  return { node: described };
}

async function update(
  node: AttachableNode,
  { runId, links }: UpdateAttachmentRequest,
): Promise<UpdateAttachmentResponse> {
  const attachment = node.requireAttachment(runId);
  const control = node.current;
  if (links !== undefined) await attachment.update(control, await readView(links, node));
  return {
    time: toTimestamp(control.clock.toWall(control.clock.now())),
    instance: attachment.instances,
    state: stringToEnum(NodeState, attachment.state),
    neighbors: attachment.links.neighbors.map(({ peer, reportedName }) => ({
      address: formatAddress(peer),
      reportedName,
    })),
    unknownSenders: [...attachment.links.unknownSenders],
    gossipAddress: control.info.gossipAddress,
  };
}

async function readView(
  { names, neighbors, faults }: AttachedLinks,
  node: AttachableNode,
): Promise<AttachedNetworkView> {
  return {
    names,
    neighbors: await Promise.all(neighbors.map((each) => resolve(each, node))),
    faults: faults.map(readFault),
  };
}

async function resolve(
  { name, address }: AttachedLinks['neighbors'][number],
  node: AttachableNode,
): Promise<AttachedNeighbor> {
  const [parsed, bound] = [parseAddress(address, 'peer'), node.boundAddress];
  const [host] = await resolveHosts(parsed, bound);
  return { name, peer: createPeer(host, parsed.port, bound.family === 6 ? 6 : 4) };
}

function readFault({ id, selection, kind }: Fault): AttachedNetworkView['faults'][number] {
  if (id === '') throw invalidRequest('every fault must have an ID');
  return { id, on: readLinkSelection(selection, (nodes) => nodes?.names ?? []), fault: readFaultKind(kind) };
}

async function setState(node: AttachableNode, { runId, state, memory }: SetNodeStateRequest) {
  await node.setState(runId, readState(state), readRestartMemory(memory, 'kept'));
  return {};
}

function readState(state: NodeState): RunAttachment['state'] {
  const wanted = (['up', 'paused', 'down'] as const).find((each) => each === enumToString(NodeState, state));
  if (wanted === undefined) throw invalidRequest(`invalid state ${state}: must be 1 (up), 2 (paused) or 3 (down)`);
  return wanted;
}

async function* watchDatagrams(attachment: RunAttachment, signal: AbortSignal): AsyncGenerator<WatchDatagramsResponse> {
  for await (const datagrams of attachment.links.reports.watch(AbortSignal.any([signal, attachment.ending.signal])))
    yield { datagrams: datagrams.map(toMessage) };
  if (attachment.failure !== undefined) throw attachment.failure;
}

function toMessage({ wall, to, kind, bytes, delay, rumors, unicastPacket }: ReportedDatagram): SentDatagram {
  return {
    time: toTimestamp(wall),
    receiverIndex: to,
    kind,
    sizeBytes: bytes,
    delay: delay === DROP ? undefined : toDuration(delay),
    rumorCount: rumors,
    unicastPacket,
  };
}

/** A gRPC server whose port stays open while the node behind it is replaced. */
export interface AttachableServer extends ListeningServer {
  /** Routes calls to this node until the node closes. `observer` receives the call metrics. */
  routeTo(control: NodeControl, observer: CallObserver | undefined): void;
}

/** Serves AttachmentService together with the node's regular API. Throws the same errors as `serveNode`. */
export async function serveAttachableNode(node: AttachableNode, options: ServeNodeOptions): Promise<AttachableServer> {
  const ending = new AbortController();
  // Disable the listener limit, because every pending call may add a listener to this signal.
  setMaxListeners(0, ending.signal);
  let route: LocalNodeRoute | undefined;
  let current: NodeControl | undefined;
  let { calls } = options;
  const routed = createRoutedMethods(() => {
    if (route !== undefined) return route;
    throw new PeersterError('CLOSED', 'the node is starting; try again');
  });
  const forwarded = calls && { add: () => {}, begin: (method: RpcMethodInfo) => (calls as CallObserver).begin(method) };
  const hasCurrentDrained = (): boolean => current !== undefined && hasDrained(current);
  const server = await listen({ ...options, calls: forwarded, shutdown: ending, hasDrained: hasCurrentDrained }, [
    ...routed,
    ...bindService(AttachmentServiceDefinition, attachmentService(node)),
    ...createReflectionMethods([NodeServiceDefinition.fullName, AttachmentServiceDefinition.fullName]),
  ]);
  const routeTo: AttachableServer['routeTo'] = (control, observer) => {
    current = control;
    calls = observer;
    for (const method of server.methods) calls?.add(method);
    route = new LocalNodeRoute(
      control.closing,
      (signal) => {
        const service = createNodeService(new ServiceContext(control, options.version, signal));
        return createNodeMethods(service, signal, control, [AttachmentServiceDefinition.fullName]);
      },
      () => nodeStoppedError(control.info.name),
    );
  };
  return { ...server, routeTo };
}
