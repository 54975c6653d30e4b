import { ServerError, Status } from 'nice-grpc-common';
import {
  type HealthDefinition,
  HealthCheckResponse_ServingStatus as ServingStatus,
} from '../gen/grpc/health/v1/health.js';
import type { NodeControl } from '../node/control/node-control.js';
import { findReadinessProblem } from '../node/control/readiness.js';
import { whenAborted } from '../system/when-aborted.js';
import type { ServiceHandlers } from './rpc-method.js';
import { truncateStatusMessage } from './status.js';

/**
 * Creates the handlers of the standard gRPC health service, grpc.health.v1. The handlers report on `services` and on
 * the server as a whole, whose service name is the empty string.
 *
 * The status is SERVING until `shutdownSignal` is aborted. If `node` is given, the status is NOT_SERVING until the node
 * is ready to assign rumor IDs and has caught up with its cluster, while it cannot write, and while it is draining. The
 * standard response has no field for the reason, so Check sends it in the `not-serving-reason` trailer.
 */
export function createHealthService(
  services: readonly string[],
  shutdownSignal: AbortSignal,
  node?: Pick<NodeControl, 'query' | 'until'>,
): ServiceHandlers<typeof HealthDefinition> {
  const names = ['', ...services];
  const findProblem = (): string | undefined =>
    shutdownSignal.aborted ? 'the server is shutting down' : node?.query(findReadinessProblem);
  const statusOf = (service: string): ServingStatus => {
    if (!names.includes(service)) return ServingStatus.SERVICE_UNKNOWN;
    return findProblem() === undefined ? ServingStatus.SERVING : ServingStatus.NOT_SERVING;
  };
  return {
    check: async ({ service }, { trailer }) => {
      if (!names.includes(service))
        throw new ServerError(Status.NOT_FOUND, truncateStatusMessage(`unknown service "${service}"`));
      const problem = findProblem();
      // The reason can include the name of a member, but metadata must be ASCII.
      if (problem !== undefined) trailer.set('not-serving-reason', problem.replace(/[^ -~]+/g, encodeURIComponent));
      return { status: statusOf(service) };
    },
    async *watch({ service }, { signal }) {
      const ended = AbortSignal.any([signal, shutdownSignal]);
      let status = statusOf(service);
      yield { status };
      while (node !== undefined && !ended.aborted) {
        // The wait rejects if the call ends, the server shuts down or the node closes.
        const hasChanged = await node
          .until(() => statusOf(service) !== status, ended)
          .then(
            () => true,
            () => false,
          );
        if (!hasChanged || ended.aborted) break;
        yield { status: (status = statusOf(service)) };
      }
      await whenAborted(ended);
      if (!signal.aborted) yield { status: statusOf(service) };
    },
    list: async () => ({ statuses: Object.fromEntries(names.map((name) => [name, { status: statusOf(name) }])) }),
  };
}
