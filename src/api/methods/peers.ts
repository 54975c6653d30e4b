// NodeService handlers for peers and routes.

import { toTimestamp } from '../../../clients/typescript/src/durations.js';
import type { PeerInfo } from '../../core/node.js';
import { formatAddress } from '../../core/protocol/address.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { type Peer, PeerDialect, PeerReachability } from '../../gen/peerster/v1/node.js';
import type { PeerChange } from '../../node/control/node-control.js';
import { stringToEnum } from '../messages/enums.js';
import { paginate } from '../messages/pages.js';
import type { NodeHandler, ReadonlyServiceContext, ServiceContext } from '../service-context.js';

const LOOPBACK_ADDRESS = /^(127\.[\d.]+|\[::1\]|localhost):/;

/**
 * Adds a configured peer. Throws TOO_MANY_PEERS if the peer list is full, and INVALID_ADDRESS if the address is invalid
 * or belongs to this node.
 */
export const addPeer: NodeHandler<'addPeer'> = async (context, { address }) => {
  const added = await context.control.addPeer(await prepareChange(context, 'add', address));
  if (added === undefined) {
    // Nodes on different machines can report the same address, for example that of loopback or of a container bridge.
    const advice = LOOPBACK_ADDRESS.test(address)
      ? "start both nodes with --gossip-addr=0.0.0.0:PORT and add that machine's address"
      : "add it by that machine's host name, or start it with --advertise";
    throw new PeersterError(
      'INVALID_ADDRESS',
      `cannot add ${address} as a peer: it is this node's own address; if the peer runs on another machine, ${advice}`,
    );
  }
  await savePeers(context);
  return { peer: toPeer(context, added) };
};

/** Removes a peer. An unknown peer is ignored, so the call is safe to retry. Throws INVALID_ADDRESS. */
export const removePeer: NodeHandler<'removePeer'> = async (context, { address }) => {
  await context.control.removePeer(await prepareChange(context, 'remove', address));
  await savePeers(context);
  return {};
};

/** Returns the address at which the node reaches the peer, which a testbed network may replace. */
async function prepareChange({ control }: ServiceContext, change: PeerChange, address: string) {
  return (await control.beforePeerChange?.(change, address)) ?? address;
}

/** Persists the peer list, so that the change survives a crash. */
async function savePeers({ control: { storage } }: ServiceContext): Promise<void> {
  storage?.recordPeers();
  await storage?.saved();
}

export const listPeers: NodeHandler<'listPeers', ReadonlyServiceContext> = (context, request) => {
  const { control } = context;
  const peers = control.query((node) => node.listPeers(control.clock.now()));
  const { page, nextPageToken } = paginate(peers, request, `peers of ${control.info.name}`);
  return { peers: page.map((info) => toPeer(context, info)), nextPageToken };
};

export const listRoutes: NodeHandler<'listRoutes', ReadonlyServiceContext> = ({ control }, request) => {
  const routes = control.query((node) => node.routes.list());
  const { page, nextPageToken } = paginate(routes, request, `routes of ${control.info.name}`);
  return {
    routes: page.map(({ destination, nextHop, id }) => ({ destination, nextHop: formatAddress(nextHop), rumorId: id })),
    nextPageToken,
  };
};

function toPeer(context: ReadonlyServiceContext, info: PeerInfo): Peer {
  const { peer, configured, heardAt, dialect, capabilities, reachability, isStopped = false } = info;
  return {
    address: formatAddress(peer),
    configured,
    lastHeardTime: heardAt === undefined ? undefined : toTimestamp(context.wallTime(heardAt)),
    dialect: toDialect(dialect, capabilities),
    name: info.name ?? '',
    reachability: stringToEnum(PeerReachability, isStopped ? 'unreachable' : reachability),
    stopped: isStopped,
  };
}

function toDialect(dialect: PeerInfo['dialect'], capabilities: number): PeerDialect {
  if (dialect === undefined) return PeerDialect.PEER_DIALECT_UNSPECIFIED;
  if (capabilities !== 0) return PeerDialect.PEER_DIALECT_PEERSTER;
  return dialect === 'course' ? PeerDialect.PEER_DIALECT_COURSE : PeerDialect.PEER_DIALECT_REFERENCE;
}

/** Publishes a route rumor. Throws INVALID_STATE in simple mode, and CLOSED if the node closes. */
export const announceRoute: NodeHandler<'announceRoute'> = async ({ control }, _, { signal }) => {
  await control.ready(signal);
  control.command((node) => {
    if (node.simple)
      throw new PeersterError(
        'INVALID_STATE',
        'routing is not available in simple mode; start the node without --simple',
      );
    // `ready` also resolves if a drain begins before the node has determined its next rumor ID. Fail with CLOSED then.
    if (!node.isSettled) node.checkAccepting();
    node.issueRoute();
  });
  return {};
};
