// Serves a node's Prometheus metrics and its liveness and readiness probes over HTTP.
import { setImmediate } from 'node:timers/promises';
import type { NodeControl } from '../../node/control/node-control.js';
import { findReadinessProblem } from '../../node/control/readiness.js';
import { MetricRegistry } from '../../node/metrics/metric-registry.js';
import { addNodeMetrics, addProcessMetrics } from '../../node/metrics/node-metrics.js';
import type { CallObserver } from '../rpc-method.js';
import { CallMetrics } from './call-metrics.js';
import { type HealthChecks, type MetricsAddress, type MetricsServer, serveMetrics } from './metrics-server.js';

/** A node's metrics server, with the observer that records the node's API calls. */
export interface NodeMetricsServer extends MetricsServer {
  readonly calls: CallObserver;
}

/**
 * Serves a node's metrics and health probes. `isPaused` reports whether the node has been paused deliberately. Throws
 * INVALID_ADDRESS if the port cannot be bound.
 */
export async function serveNodeMetrics(
  control: NodeControl,
  address: MetricsAddress,
  isPaused?: () => boolean,
): Promise<NodeMetricsServer> {
  const metrics = new MetricRegistry();
  addNodeMetrics(metrics, control);
  addProcessMetrics(metrics);
  const calls = new CallMetrics(metrics);
  return {
    ...(await serveMetrics(address, metrics, createNodeHealthChecks(control, isPaused), control.limits)),
    calls,
  };
}

/**
 * Timer delay after which a node counts as stalled, in milliseconds. The threshold is high so that a busy machine does
 * not cause a restart.
 */
const STALL_THRESHOLD_MS = 30_000;

/**
 * Creates the health checks of a node.
 *
 * The liveness check fails if the node's timers are long overdue although the event loop is running, unless `isPaused`
 * reports a deliberate pause. If the event loop itself is blocked, the probe gets no response at all. The readiness
 * check passes once the node can assign rumor IDs and has joined its cluster.
 */
export function createNodeHealthChecks(control: NodeControl, isPaused = (): boolean => false): HealthChecks {
  return {
    async livenessProblem() {
      // Yield to the event loop, so that a process that was just resumed can run its overdue timers first.
      await setImmediate();
      await setImmediate();
      const overdue = control.clock.now() - control.query(({ nextDeadline }) => nextDeadline);
      return overdue > STALL_THRESHOLD_MS && !control.closing.aborted && !isPaused()
        ? `the node has been stalled for ${Math.round(overdue / 1_000)} s`
        : undefined;
    },
    readinessProblem() {
      return control.closing.aborted ? 'the node is closing' : control.query(findReadinessProblem);
    },
  };
}
