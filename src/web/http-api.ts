// Connects the web UI to the server that served it. RPCs use the Connect protocol, and files use plain HTTP requests.

import { Code, ConnectError, type Interceptor } from '@connectrpc/connect';
import { createConnectTransport } from '@connectrpc/connect-web';
import { NetworkService } from '../gen/web/peerster/v1alpha/network_pb.js';
import { Api, type FileTransfer, type NodeRef, noResponseError } from './api/api.js';
import { recordCalls } from './calls/calls.js';

/**
 * Creates a client for the server that served this page. The server lists its services and its gRPC port in the page's
 * `services` meta tag.
 */
export function createHttpApi(): Api {
  const services = document.querySelector<HTMLMetaElement>('meta[name="services"]')?.content.split(' ') ?? [];
  // JupyterHub's proxy forwards streamed responses without buffering only if the request has this header.
  const acceptEventStream: Interceptor = (next) => (request) => {
    if (request.stream) request.header.set('accept', 'text/event-stream');
    return next(request);
  };
  const port = services.find((each) => /^\d+$/.test(each)) ?? location.port;
  const interceptors = [acceptEventStream, recordCalls(port)];
  const transport = createConnectTransport({
    baseUrl: new URL('.', location.href).href,
    useBinaryFormat: true,
    interceptors,
  }); // The base URL is relative because a proxy may serve the UI under a path prefix.
  return new Api(transport, { upload, downloadUrl }, { hasNetworks: services.includes(NetworkService.typeName) });
}

const downloadUrl: FileTransfer['downloadUrl'] = (metahash, name, at) =>
  `files/${metahash}/${encodeURIComponent(name)}${nodeQuery(at)}`;

/** Uploads a file with XMLHttpRequest, because fetch does not report upload progress. */
const upload: FileTransfer['upload'] = (file, to, onProgress, signal) =>
  new Promise((resolve, reject) => {
    const request = new XMLHttpRequest();
    request.open('PUT', `files/${encodeURIComponent(file.name)}${nodeQuery(to)}`);
    request.upload.addEventListener('progress', ({ loaded, total }) => onProgress(total === 0 ? 1 : loaded / total));
    request.addEventListener('load', () =>
      request.status === 200
        ? resolve()
        : reject(new ConnectError(parseErrorMessage(request.responseText), Code.Unknown)),
    );
    request.addEventListener('error', () => reject(noResponseError()));
    request.addEventListener('abort', () => reject(new ConnectError('canceled', Code.Canceled)));
    signal?.addEventListener('abort', () => request.abort(), { once: true });
    request.send(file);
  });

function parseErrorMessage(body: string): string {
  try {
    return (JSON.parse(body) as { readonly message: string }).message;
  } catch {
    return body;
  }
}

function nodeQuery(name: NodeRef | undefined): string {
  return name === undefined ? '' : `?${new URLSearchParams({ network: name.network, node: name.node }).toString()}`;
}
