// Connects the web UI to the server that served it. RPCs use the Connect protocol, and files use plain HTTP requests.
//
// The token of a login link is kept in local storage and sent as a header. A cookie would not do, because browsers send
// cookies to every port of a host.

import { Code, ConnectError, type Interceptor } from '@connectrpc/connect';
import { createConnectTransport } from '@connectrpc/connect-web';
import { NetworkService } from '../gen/web/peerster/v1alpha/network_pb.js';
import { Api, type FileTransfer, type NodeRef, noResponseError } from './api/api.js';
import { recordCalls } from './calls/calls.js';
import { readStored, saveAs, writeStored } from './ui/browser.js';

/**
 * Creates a client for the server that served this page. The server lists its services and its gRPC port in the page's
 * `services` meta tag.
 */
export function createHttpApi(): Api {
  acceptLoginLink();
  const services = document.querySelector<HTMLMetaElement>('meta[name="services"]')?.content.split(' ') ?? [];
  // JupyterHub's proxy forwards streamed responses without buffering only if the request has this header.
  const acceptEventStream: Interceptor = (next) => (request) => {
    if (request.stream) request.header.set('accept', 'text/event-stream');
    return next(request);
  };
  const port = services.find((each) => /^\d+$/.test(each)) ?? location.port;
  const interceptors = [acceptEventStream, sendToken, recordCalls(port)];
  const transport = createConnectTransport({
    baseUrl: new URL('.', location.href).href,
    useBinaryFormat: true,
    interceptors,
  }); // The base URL is relative because a proxy may serve the UI under a path prefix.
  return new Api(transport, { upload, save }, { hasNetworks: services.includes(NetworkService.typeName) });
}

/** Key of the token in local storage. It includes the path because a proxy can publish several servers on one origin. */
const TOKEN_KEY = `peerster.token:${location.pathname}`;

/** Matches tokens that fit in a header. Any website can send a login link, whose token must not break every request. */
const TOKEN_PATTERN = /^[!-~]{1,4096}$/;

/** Token of the login link that opened this page, if local storage is unavailable. */
let unsavedToken: string | undefined;

/** Moves the token of a login link, `?token=TOKEN`, from the address bar to local storage. */
function acceptLoginLink(): void {
  // URLSearchParams reads a plus sign as a space, which would corrupt a Base64 token.
  const token = new URLSearchParams(location.search.replaceAll('+', '%2B')).get('token');
  if (token === null) return;
  writeStored(TOKEN_KEY, token);
  if (readStored(TOKEN_KEY) !== token) unsavedToken = token;
  history.replaceState(null, '', Object.assign(new URL(location.href), { search: '' }));
}

/** Returns the `authorization` header, if any. Reads the storage each time, so that a login applies to all open tabs. */
function readAuthorization(): string | undefined {
  const token = unsavedToken ?? readStored(TOKEN_KEY);
  return typeof token === 'string' && TOKEN_PATTERN.test(token) ? `Bearer ${token}` : undefined;
}

const sendToken: Interceptor = (next) => (request) => {
  const authorization = readAuthorization();
  if (authorization !== undefined) request.header.set('authorization', authorization);
  return next(request);
};

/** Saves a file. A link streams it to the disk but cannot set headers, so a page with a token fetches the file first. */
const save: FileTransfer['save'] = async (metahash, name, at) => {
  const url = `files/${metahash}/${encodeURIComponent(name)}${nodeQuery(at)}`;
  const authorization = readAuthorization();
  if (authorization === undefined) return saveAs(name, url);
  const response = await fetch(url, { headers: { authorization }, cache: 'no-store' });
  if (!response.ok) throw new ConnectError(parseErrorMessage(await response.text()), Code.Unknown);
  const content = await response.blob().catch(() => {
    throw new ConnectError(
      'the transfer was interrupted or the file is too large for the browser; try again, or download the file with curl',
    );
  });
  saveAs(name, content);
};

/** Uploads a file with XMLHttpRequest, because fetch does not report upload progress. */
const upload: FileTransfer['upload'] = (file, to, onProgress, signal) =>
  new Promise((resolve, reject) => {
    const request = new XMLHttpRequest();
    request.open('PUT', `files/${encodeURIComponent(file.name)}${nodeQuery(to)}`);
    const authorization = readAuthorization();
    if (authorization !== undefined) request.setRequestHeader('authorization', authorization);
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
