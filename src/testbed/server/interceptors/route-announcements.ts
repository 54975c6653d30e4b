// Lets private messages find a route in networks whose nodes cannot all discover routes.

import type { CallContext } from 'nice-grpc-common';
import { toDuration } from '../../../../clients/typescript/src/durations.js';
import { scheduleBeforeDeadline } from '../../../api/call-context.js';
import { type Interceptor, internalClient } from '../../../api/intercept.js';
import type { HostedNetwork } from '../hosted-network.js';

/**
 * If the sender of a private message has no rumor from the destination yet, asks the destination to announce a route.
 * The call waits for the route until shortly before its deadline.
 */
export function announceRoutes(hosted: HostedNetwork, node: number): Interceptor {
  return {
    async sendMessage(request, call, next) {
      const { destination, bestEffort, retryOnly } = request;
      if (destination !== '' && !bestEffort && !retryOnly) await awaitRoute(hosted, node, destination, call);
      return next(request, call);
    },
  };
}

/** Maximum time to wait for a route, in milliseconds of network time. */
const ROUTE_TIMEOUT_MS = 60_000;

/** Returns whether every node of a network supports route discovery. */
function canDiscoverRoutes({ engine, settings, network }: HostedNetwork): boolean {
  return (
    settings.extensions &&
    network.scenario.nodes.every((node) => node.settings?.extensions !== false) &&
    engine.names.every((_, node) => engine.instance(node).external === undefined)
  );
}

async function awaitRoute(hosted: HostedNetwork, node: number, destination: string, call: CallContext): Promise<void> {
  const { engine, nodeRoutes } = hosted;
  const to = engine.find(destination);
  if (to === undefined || to === node || engine.state(to) !== 'up' || engine.state(node) !== 'up') return;
  if (canDiscoverRoutes(hosted) || engine.nextId(node, destination) > 1) return;
  const deadline = new AbortController();
  const cancelTimer = scheduleBeforeDeadline(call, () => deadline.abort());
  const signal = AbortSignal.any([call.signal, deadline.signal, hosted.closing]);
  const clientAt = (at: number) => internalClient(nodeRoutes.to(at), call, signal);
  try {
    const { versionVector } = await clientAt(node).getVersionVector({});
    // Ask the node for its version vector. The engine may not know about route rumors, because they do not appear in
    // message logs.
    if (versionVector.some(({ origin }) => origin === destination)) return;
    await clientAt(to).announceRoute({});
    await clientAt(node).awaitRumors({
      versionVector: [{ origin: destination, lastId: 1 }],
      timeout: toDuration(ROUTE_TIMEOUT_MS),
    });
  } catch {
    // The announcement failed or timed out. SendMessage then reports the missing route.
  } finally {
    cancelTimer();
  }
}
