// The HTTP port with the metrics and the health of a program.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { formatAddress } from '../../core/protocol/address.js';
import { PeersterError } from '../../core/protocol/errors.js';
import type { MetricRegistry } from '../../node/metrics/metric-registry.js';
import { parseAddress } from '../../node/udp/addresses/address.js';
import type { HttpHandler } from '../gateway/http-handler.js';
import { openPort, reasonOf } from '../server/bind.js';
import { ConnectionLimit } from '../server/connection-limit.js';

/** The health of a program, for probes. Each method returns the reason if the answer is no. */
export interface Health {
  /** Why the program should be started again. */
  livenessProblem(): Promise<string | undefined>;
  /** Why it should not be sent any work now. */
  readinessProblem(): string | undefined;
}

export interface MetricsServer {
  /** `http://ip:port/metrics`. */
  readonly url: string;
  readonly port: number;
  close(): Promise<void>;
}

/** Connections at a time: a few Prometheus servers and probes. One more closes an idle one: else anybody could keep probes out, and have the node restarted. */
const MOST_CONNECTIONS = 64;

/**
 * Serves `/metrics`, `/livez` and `/readyz` over HTTP. Nothing there has a text or changes anything, so there is neither encryption nor a password.
 * Throws INVALID_ADDRESS where it cannot bind.
 */
export async function serveMetrics(
  { host, port, flag }: MetricsAddress,
  metrics: MetricRegistry,
  health: Health,
): Promise<MetricsServer> {
  const answer = createMetricsHandler(metrics, health);
  const server = createServer(
    (request, response) => void Promise.resolve(answer(request, response)).catch(() => response.destroy()),
  );
  new ConnectionLimit(MOST_CONNECTIONS).watchHttp(server);
  const bound = await openPort(server, host, port).catch((error: unknown) => {
    throw new PeersterError(
      'INVALID_ADDRESS',
      `cannot serve metrics on ${formatAddress({ host, port })}: ${reasonOf(error, flag)}`,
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

function createMetricsHandler(metrics: MetricRegistry, health: Health): HttpHandler {
  return async ({ method, url = '' }, response) => {
    const answer = (status: number, text: string, type = 'text/plain; charset=utf-8'): void =>
      void response
        .writeHead(status, { 'content-type': type, 'cache-control': 'no-store' })
        .end(method === 'HEAD' ? '' : text);
    const answerProbe = (problem: string | undefined): void =>
      answer(problem === undefined ? 200 : 503, `${problem ?? 'ok'}\n`);
    const [path = ''] = url.split('?', 1);
    if (method !== 'GET' && method !== 'HEAD') return answer(405, 'method not allowed; use GET\n');
    switch (path) {
      case '/metrics':
        return answer(200, await metrics.format(), metrics.contentType);
      case '/livez':
        return answerProbe(await health.livenessProblem());
      case '/readyz':
        return answerProbe(health.readinessProblem());
      default:
        return answer(404, 'not found; valid paths: /metrics, /livez, /readyz\n');
    }
  };
}

/** Where to serve metrics. */
export interface MetricsAddress {
  readonly host: string;
  /** 0: any free one. */
  readonly port: number;
  /** The flag that says so, for error messages. */
  readonly flag: string;
}

/**
 * `9100`, which only this machine reaches, or `address:port`. Other machines may read metrics wherever the user names such an address: they have no
 * texts and change nothing. Throws INVALID_ADDRESS.
 */
export function parseMetricsAddress(text: string, flag: string): MetricsAddress {
  const { host, port } = parseAddress(/^\d+$/.test(text) ? `127.0.0.1:${text}` : text, 'bind');
  return { host, port, flag };
}
