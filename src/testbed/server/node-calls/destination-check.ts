// Rejects a private message to a name that no node of a network has. A node cannot distinguish such a name from packet
// loss, so it would look for a route until the call's timeout.

import { type CallContext, Metadata } from 'nice-grpc-common';
import { readContent } from '../../../api/methods/send.js';
import type { NodeRoute } from '../../../api/node-route.js';
import { createServiceClient } from '../../../api/rpc-method.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import { findEquivalentName } from '../../../core/protocol/names.js';
import { type NodeServiceClient, NodeServiceDefinition, SendMessageRequest } from '../../../gen/peerster/v1/node.js';
import { modeOf } from '../../scenario/scenario.js';
import { tryDecode } from '../convergence/explain.js';
import type { HostedNetwork } from '../hosted-network.js';

/** Wraps the route to a node so that a private message to an unknown name fails at once with NO_ROUTE. */
export function withDestinationCheck({ engine, network }: HostedNetwork, route: NodeRoute): Pick<NodeRoute, 'call'> {
  async function* checkAndSend(path: string, bytes: Uint8Array, request: SendMessageRequest, call: CallContext) {
    const { destination } = request;
    readContent(request, true);
    // A node on real sockets may have a route to a node outside the network.
    if (await hasRouteTo(route, destination, call)) return yield* route.call(path, bytes, call);
    const message = `no route to "${destination}": the network has no node with that name; check the name`;
    throw new PeersterError('NO_ROUTE', message, { destination });
  }

  const isUnknown = ({ destination, bestEffort, minReplicas }: SendMessageRequest): boolean => {
    if (destination === '' || bestEffort || minReplicas > 2 || engine.find(destination) !== undefined) return false;
    // Leave the request to the node in the course mode. Route discovery gives up by itself in that mode, and an
    // external node may gossip under a name that differs from its name in the network.
    return findEquivalentName(destination, engine.names) === undefined && modeOf(network.scenario).kind !== 'course';
  };

  return {
    call(path, bytes, call) {
      const request = path.endsWith('/SendMessage') ? tryDecode(SendMessageRequest, bytes as Uint8Array) : undefined;
      if (request === undefined || !isUnknown(request)) return route.call(path, bytes, call);
      return checkAndSend(path, bytes as Uint8Array, request, call);
    },
  };
}

async function hasRouteTo(route: NodeRoute, destination: string, call: CallContext): Promise<boolean> {
  // Use separate headers and trailers, so that these internal calls do not affect the client's response.
  const internalCall = { ...call, header: Metadata(), trailer: Metadata() };
  const client = createServiceClient(NodeServiceDefinition, (path, requests) =>
    route.call(path, requests, internalCall),
  ) as NodeServiceClient;
  let pageToken = '';
  do {
    const page = await client.listRoutes({ pageToken });
    if (page.routes.some((each) => each.destination === destination)) return true;
    pageToken = page.nextPageToken;
  } while (pageToken !== '');
  return false;
}
