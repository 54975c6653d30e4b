// Rejects a private message to a name that no node of a network has. A node cannot distinguish such a name from packet
// loss, so it would look for a route until the call's timeout.

import { type Interceptor, internalClient } from '../../../api/intercept.js';
import { readContent } from '../../../api/methods/send-request.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import { findEquivalentName } from '../../../core/protocol/names.js';
import type { NodeServiceClient, SendMessageRequest } from '../../../gen/peerster/v1/node.js';
import { modeOf } from '../../scenario/scenario.js';
import type { HostedNetwork } from '../hosted-network.js';

/** Makes a private message to an unknown name fail at once with NO_ROUTE. */
export function checkDestinations({ engine, network, nodeRoutes }: HostedNetwork, node: number): Interceptor {
  const isUnknown = ({ destination, bestEffort, minReplicas }: SendMessageRequest): boolean => {
    if (destination === '' || bestEffort || minReplicas > 2 || engine.find(destination) !== undefined) return false;
    // Leave the request to the node in the course mode. Route discovery gives up by itself in that mode, and an
    // external node may gossip under a name that differs from its name in the network.
    return findEquivalentName(destination, engine.names) === undefined && modeOf(network.scenario).kind !== 'course';
  };

  return {
    async sendMessage(request, call, next) {
      if (!isUnknown(request)) return next(request, call);
      const { destination } = request;
      readContent(request, true);
      // A node on real sockets may have a route to a node outside the network.
      if (await hasRouteTo(internalClient(nodeRoutes.to(node), call), destination)) return next(request, call);
      const message = `no route to "${destination}": the network has no node with that name; check the name`;
      throw new PeersterError('NO_ROUTE', message, { destination });
    },
  };
}

async function hasRouteTo(client: NodeServiceClient, destination: string): Promise<boolean> {
  let pageToken = '';
  do {
    const page = await client.listRoutes({ pageToken });
    if (page.routes.some((each) => each.destination === destination)) return true;
    pageToken = page.nextPageToken;
  } while (pageToken !== '');
  return false;
}
