// An HTTP server for Prometheus metrics and for liveness and readiness probes.

import { once } from 'node:events';
import { createServer } from 'node:http';
import { formatAddress } from '../../core/protocol/address.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { LIMITS } from '../../core/protocol/limits.js';
import type { LimitMonitor } from '../../node/limit-monitor.js';
import type { MetricRegistry } from '../../node/metrics/metric-registry.js';
import { parseAddress } from '../../system/address.js';
import { describeBindError, openPort } from '../server/bind.js';
import { ConnectionLimit } from '../server/connection-limit.js';
import type { HttpHandler } from '../server/http-handler.js';

/** Health checks of a process. Each check returns a description of the problem, or undefined if the check passes. */
export interface HealthChecks {
  /** Returns the reason why the process should be restarted, if any. */
  livenessProblem(): Promise<string | undefined>;
  /** Returns the reason why the process should not receive requests now, if any. */
  readinessProblem(): string | undefined;
}

export interface MetricsServer {
  /** URL of the metrics endpoint, in the form `http://ip:port/metrics`. */
  readonly url: string;
  readonly port: number;
  close(): Promise<void>;
}

/**
 * Serves `/metrics`, `/livez` and `/readyz` over HTTP. The endpoints are read-only and expose no message contents, so
 * they use neither TLS nor authentication. Throws INVALID_ADDRESS if the port cannot be bound.
 */
export async function serveMetrics(
  { host, port, flag }: MetricsAddress,
  metrics: MetricRegistry,
  health: HealthChecks,
  limits?: LimitMonitor,
): Promise<MetricsServer> {
  const handler = createMetricsHandler(metrics, health);
  const server = createServer(
    (request, response) => void Promise.resolve(handler(request, response)).catch(() => response.destroy()),
  );
  const connections = new ConnectionLimit({
    max: 0,
    spare: LIMITS.metricsConnections,
    limits,
    name: 'metricsConnections',
  });
  connections.watchHttp(server, () => true);
  const bound = await openPort(server, host, port).catch((error: unknown) => {
    throw new PeersterError(
      'INVALID_ADDRESS',
      `cannot serve metrics on ${formatAddress({ host, port })}: ${describeBindError(error, flag)}`,
      {
        system: String((error as NodeJS.ErrnoException).code),
      },
    );
  });
  const close = async (): Promise<void> => {
    const closed = once(server, 'close');
    server.close();
    server.closeAllConnections();
    await closed;
  };
  return { url: `http://${formatAddress({ host, port: bound })}/metrics`, port: bound, close };
}

function createMetricsHandler(metrics: MetricRegistry, health: HealthChecks): HttpHandler {
  return async ({ method, url = '' }, response) => {
    const respond = (status: number, text: string, type = 'text/plain; charset=utf-8'): void =>
      void response
        .writeHead(status, { 'content-type': type, 'cache-control': 'no-store' })
        .end(method === 'HEAD' ? '' : text);
    const respondToProbe = (problem: string | undefined): void =>
      respond(problem === undefined ? 200 : 503, `${problem ?? 'ok'}\n`);
    const [path = ''] = url.split('?', 1);
    if (method !== 'GET' && method !== 'HEAD') return respond(405, 'method not allowed; use GET\n');
    switch (path) {
      case '/metrics':
        return respond(200, await metrics.format(), metrics.contentType);
      case '/livez':
        return respondToProbe(await health.livenessProblem());
      case '/readyz':
        return respondToProbe(health.readinessProblem());
      default:
        return respond(404, 'not found; valid paths: /metrics, /livez, /readyz\n');
    }
  };
}

/** The address on which to serve metrics. */
export interface MetricsAddress {
  readonly host: string;
  /** TCP port. 0 selects a free port. */
  readonly port: number;
  /** Name of the flag that set the address, for error messages. */
  readonly flag: string;
}

/**
 * Parses `address:port`, or a bare port such as `9100`, which binds to the loopback address. Public addresses are
 * allowed without TLS because metrics are read-only and contain no messages. Throws INVALID_ADDRESS.
 */
export function parseMetricsAddress(text: string, flag: string): MetricsAddress {
  const { host, port } = parseAddress(/^\d+$/.test(text) ? `127.0.0.1:${text}` : text, 'bind');
  return { host, port, flag };
}
