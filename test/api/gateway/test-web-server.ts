// Helpers that start the HTTP gateway and send requests to it.

import { request as httpRequest, type IncomingHttpHeaders, type OutgoingHttpHeaders } from 'node:http';
import { connect } from 'node:net';
import { buffer, text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';
import { serveWeb, type WebServer } from '../../../src/api/gateway/web-server.js';
import type { NodeControl } from '../../../src/node/control/node-control.js';
import type { FakeControl } from '../fake-control.js';
import { startTestServer, type TestServer } from '../test-server.js';

interface TestWebServer<Control extends NodeControl> extends TestServer<Control> {
  readonly web: WebServer;
}

/** Starts a test server and a web server, by default on the same port. Both close when the test ends. */
export async function startWebServer<Control extends NodeControl = FakeControl>(
  control?: Control,
  {
    page = 'none',
    port,
    origins,
  }: { readonly page?: string; readonly port?: number; readonly origins?: readonly string[] } = {},
): Promise<TestWebServer<Control>> {
  const node = await startTestServer(control);
  const web = await serveWeb(node.server, { page, port: port ?? node.server.port, origins });
  onTestFinished(() => web.close());
  return { ...node, web };
}

interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
  readonly text: string;
}

/** Sends an HTTP request. Unlike `fetch`, this function allows any header and does not normalize the path. */
export function sendRequest(
  url: string,
  {
    method = 'GET',
    headers = {},
    body,
  }: { readonly method?: string; readonly headers?: OutgoingHttpHeaders; readonly body?: string | Uint8Array } = {},
): Promise<HttpResponse> {
  return new Promise((resolve, reject) => {
    const request = httpRequest(
      url,
      { method, headers, agent: false, path: url.replace(/^http:\/\/[^/]+/, '') || '/' },
      (response) => {
        const { statusCode, headers } = response;
        buffer(response).then(
          (bytes) => resolve({ status: statusCode as number, headers, body: bytes, text: bytes.toString() }),
          reject,
        );
      },
    );
    request.on('error', reject).end(body);
  });
}

/** Calls a NodeService method with a JSON request. */
export function call(
  url: string,
  method: string,
  request: object = {},
  headers: OutgoingHttpHeaders = {},
): Promise<HttpResponse> {
  return sendRequest(`${url}/peerster.v1.NodeService/${method}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify(request),
  });
}

/** Writes each piece separately to a new TCP connection, and returns all data received until the server closes it. */
export async function exchangeRaw(url: string, ...pieces: readonly (string | Uint8Array)[]): Promise<string> {
  const { hostname, port } = new URL(url);
  const socket = connect({ host: hostname, port: Number(port), noDelay: true });
  const received = text(socket);
  for (const piece of pieces) await new Promise((resolve) => socket.write(piece, () => setImmediate(resolve)));
  return received;
}
