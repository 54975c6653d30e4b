// The way of a client's NodeService call through the network server: the node that the call names, and the
// interceptors that the call passes, in their order. `NodeRoutes.to` adds the interceptors that the server's own calls
// need as well.

import type { CallContext } from 'nice-grpc-common';
import { apiError } from '../../../api/api-error.js';
import { type CallRoute, type Interceptor, intercept } from '../../../api/intercept.js';
import { readNodeName } from '../../../api/node-route.js';
import { traceSends } from '../failure-report/traced-sends.js';
import type { HostedNetwork } from '../hosted-network.js';
import { budgetedRoute, reserveWatchOfAll } from '../memory/admission.js';
import { checkAllNodesMethod } from '../node-calls/all-nodes.js';
import { describeAvailableNodes, resolveNodeIndex } from '../select-nodes.js';
import { checkDestinations } from './destination-check.js';
import { explainCalls } from './explained-calls.js';
import { outlastOutages } from './long-polls.js';
import { announceRoutes } from './route-announcements.js';
import { resolveEpochs } from './rumor-waits.js';
import { recordShutdown } from './shutdowns.js';

/** The node name that addresses all nodes of a network. */
const ALL_NODES = '*';

/** Returns the route for a call, which may fail with UNKNOWN_NODE. Throws INVALID_REQUEST if the call names no node. */
export function routeNodeCall(hosted: HostedNetwork, path: string, call: CallContext): CallRoute {
  const name = readNodeName(call);
  if (name === undefined)
    throw apiError(
      'INVALID_REQUEST',
      (term) =>
        `no node specified; ${term('create the client with node= or from_env (fromEnv, ConnectFromEnv), which reads PEERSTER_NODE, or add the metadata "peerster-node: NAME"')} (${describeAvailableNodes(hosted.engine)})`,
    );
  if (name === ALL_NODES) return budgetedRoute(hosted, toAllNodes(hosted, path));
  // A watch can still read what a removed node has streamed, so its poll is answered before the name is resolved.
  const findRoute = (): CallRoute => toNode(hosted, resolveNodeIndex(hosted.engine, name));
  return budgetedRoute(hosted, intercept(findRoute, [hosted.streamedPositions.answerPolls]));
}

function toNode(hosted: HostedNetwork, node: number): CallRoute {
  const { engine, nodeRoutes, streamedPositions } = hosted;
  return nodeRoutes.to(node, [
    announceRoutes(hosted, node),
    inVirtualTime(hosted, outlastOutages(hosted, node)),
    // The interceptors above also run while the node is down or paused.
    { check: () => nodeRoutes.checkRunning(node) },
    inVirtualTime(hosted, streamedPositions.record(node)),
    resolveEpochs(hosted, node),
    traceSends(hosted, node),
    explainCalls(hosted, engine.names[node]),
    recordShutdown(hosted, node),
    checkDestinations(hosted, node),
  ]);
}

function toAllNodes(hosted: HostedNetwork, path: string): CallRoute {
  checkAllNodesMethod(path);
  return intercept(
    () => hosted.allNodes,
    [
      reserveWatchOfAll(hosted),
      inVirtualTime(hosted, hosted.streamedPositions.record(undefined)),
      explainCalls(hosted, undefined),
    ],
  );
}

function inVirtualTime({ engine }: HostedNetwork, interceptor: Interceptor): Interceptor {
  return engine.time.isVirtual ? interceptor : {};
}
