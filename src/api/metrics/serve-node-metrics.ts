// Serves a node's Prometheus metrics and its liveness and readiness probes over HTTP.
import { setImmediate } from 'node:timers/promises';
import type { NodeControl } from '../../node/control/node-control.js';
import { MetricRegistry } from '../../node/metrics/metric-registry.js';
import { addNodeMetrics, addProcessMetrics } from '../../node/metrics/node-metrics.js';
import type { CallObserver } from '../method.js';
import { CallMetrics } from './call-metrics.js';
import { type Health, type MetricsAddress, type MetricsServer, serveMetrics } from './metrics-server.js';

/** The metrics of a node and the observer that counts the calls of its API. */
export interface NodeMetricsServer extends MetricsServer {
  readonly calls: CallObserver;
}

/** Serves the metrics and the health of a node. `standsStill`: whether somebody lets it stand still on purpose. Throws INVALID_ADDRESS where it cannot bind. */
export async function serveNodeMetrics(
  control: NodeControl,
  address: MetricsAddress,
  standsStill?: () => boolean,
): Promise<NodeMetricsServer> {
  const metrics = new MetricRegistry();
  addNodeMetrics(metrics, control);
  addProcessMetrics(metrics);
  const calls = new CallMetrics(metrics);
  return { ...(await serveMetrics(address, metrics, healthOfNode(control, standsStill))), calls };
}

/** Ms by which a timer of the node may be late. A machine that is too busy for that is no reason to start the node again. */
const LATE = 30_000;

/**
 * The health of a node. It is alive while it takes its turns: an event loop that stands still answers nothing at all, and timers that are long
 * overdue show that the node stands still in a loop that goes on. It is ready once it may issue ids of its own. `standsStill`: whether somebody lets
 * it stand still on purpose.
 */
export function healthOfNode(control: NodeControl, standsStill = (): boolean => false): Health {
  return {
    async livenessProblem() {
      await setImmediate(); // after the turn in which a suspended process goes on
      await setImmediate();
      const overdue = control.clock.now() - control.query(({ nextDeadline }) => nextDeadline);
      return overdue > LATE && !control.closing.aborted && !standsStill()
        ? `the node has been stalled for ${Math.round(overdue / 1_000)} s`
        : undefined;
    },
    readinessProblem() {
      if (control.closing.aborted) return 'the node is closing';
      const isReady = control.query(({ isSettled }) => isSettled);
      return isReady
        ? undefined
        : 'the node cannot publish until a peer reports which rumor IDs the node has already used';
    },
  };
}
