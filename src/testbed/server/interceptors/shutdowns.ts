// Distinguishes a node that stops on request from a node that crashes.

import { type CallContext, Metadata } from 'nice-grpc-common';
import { DEADLINE_METADATA_KEY } from '../../../api/call-context.js';
import { hasReason } from '../../../api/error-reason.js';
import type { Interceptor } from '../../../api/intercept.js';
import type { HostedNetwork } from '../hosted-network.js';

/** Maximum time for a node in another process to leave its cluster and exit after its handover, in milliseconds. */
const EXIT_TIMEOUT_MS = 5_000;

/** Records that a node is stopping. A real node responds to Shutdown before it has left its cluster and exited. */
export const recordShutdown = ({ engine, stoppingNodes, nodeRoutes }: HostedNetwork, node: number): Interceptor => ({
  async shutdown(request, call, next) {
    if (engine.awaitPendingExits !== undefined) {
      // The node may have died without the engine noticing yet. The check then throws an error with the cause.
      await engine.awaitPendingExits();
      nodeRoutes.checkRunning(node);
    }
    const control = engine.control(node);
    stoppingNodes.add(node);
    try {
      // A node stops even if the client cancels the call. For a node in another process, only the response shows whether
      // the node is stopping, so forward the call without the client's cancellation and deadline.
      return await next(request, control === undefined ? withoutCancellation(call) : call);
    } catch (error) {
      // Keep expecting the exit if the node stops despite the error.
      const isDraining = control?.query((each) => each.isDraining) === true;
      if (!isDraining && !hasReason(error, 'HANDOVER_FAILED', call)) stoppingNodes.delete(node);
      throw error;
    } finally {
      // Only the exit status shows whether the process has crashed. If the call returned earlier, a restart or the end of
      // the test would hide that status.
      const hasStopped = (): boolean => !stoppingNodes.has(node);
      if (control === undefined && !hasStopped()) await engine.time.until(hasStopped, EXIT_TIMEOUT_MS);
    }
  },
});

/** Returns a copy of a call's context that has no deadline and is never canceled. */
function withoutCancellation(call: CallContext): CallContext {
  const metadata = Metadata(call.metadata);
  metadata.delete(DEADLINE_METADATA_KEY);
  return { ...call, metadata, signal: new AbortController().signal };
}
