// Adds TLS and access control to a gRPC port. Unauthorized calls are rejected at the HTTP/2 layer, before the gRPC
// library receives them.
import { X509Certificate } from 'node:crypto';
import type { Http2Server, Http2Session, IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { Server, Socket } from 'node:net';
import { PeersterError } from '../../core/protocol/errors.js';
import { LIMITS } from '../../core/protocol/limits.js';
import { interceptStreams } from '../../system/patches/server-events.js';
import { AccessControl } from '../access/access-control.js';
import { type AccessScope, limitScope, SCOPE_METADATA_KEY } from '../access/scope.js';
import { TokenFile } from '../access/token-file.js';
import { SharedPort, type SharedPortOptions } from '../server/shared-port.js';
import { ensureCertificates } from '../tls/certificate-authority.js';
import { CertificateDirectory } from '../tls/certificate-directory.js';
import { createSecureServer } from '../tls/secure-server.js';
import type { ConnectionLimit } from './connection-limit.js';
import { endCall } from './grpc-streams.js';

/** The certificate directory and the token file with which a port authenticates clients. */
export interface AccessOptions {
  /** Directory with the server's certificates, which are created if missing. Setting this option enables TLS. */
  readonly tls?: string | undefined;
  /** Path of the bearer token file, which is created if missing. */
  readonly tokenFile?: string | undefined;
  /** Callback for notices to the operator, for example that the server certificate has expired. */
  readonly onNotice?: ((notice: string) => void) | undefined;
}

/** Access control for a port that requires a client certificate or a bearer token. */
export interface PortAccess {
  readonly control: AccessControl;
  /** Absolute path of the certificate directory, or undefined if TLS is disabled. */
  readonly tls: string | undefined;
  /** Absolute path of the token file, or undefined if bearer tokens are disabled. */
  readonly tokenFile: string | undefined;
  /** Installs TLS and access control on the listeners of a bound port. */
  protect(port: Omit<SharedPortOptions, 'secure'>): SharedPort;
}

/** Loads the certificates and tokens, and creates missing files. Throws INVALID_SETTING if a file is unusable. */
export async function openPortAccess({ tls, tokenFile, onNotice = () => {} }: AccessOptions): Promise<PortAccess> {
  const directory = tls === undefined ? undefined : new CertificateDirectory(tls);
  const isNew = directory !== undefined && (await ensureCertificates(directory, onNotice));
  const tokens = tokenFile === undefined ? undefined : new TokenFile(tokenFile);
  if (tokens !== undefined) tokens.onWarning = onNotice;
  if (directory !== undefined) describeCertificates(directory, isNew).forEach((notice) => onNotice(notice));
  const control = new AccessControl(directory !== undefined, tokens);
  let port: SharedPort | undefined;
  const secure = directory && createSecureServer(directory, () => port?.servesHttp === true);
  const protect = (bound: Omit<SharedPortOptions, 'secure'>): SharedPort =>
    (port = protectPort({ ...bound, secure }, control));
  return { control, tls: directory?.path, tokenFile: tokens?.path, protect };
}

function describeCertificates(directory: CertificateDirectory, isNew: boolean): string[] {
  const copy =
    'to connect from another machine, copy ca.pem, client.pem and client-key.pem to a directory there and pass --tls DIR';
  if (isNew) return [`created certificates in ${directory.path}; ${copy}`];
  const { validTo } = new X509Certificate(directory.read('server.pem'));
  return Date.parse(validTo) > Date.now()
    ? []
    : [
        `server.pem in ${directory.path} has expired, so clients will reject it; run "peerster tls renew DIR" on the directory that contains ca-key.pem`,
      ];
}

function protectPort(options: SharedPortOptions, control: AccessControl): SharedPort {
  if (options.listeners.length === 0)
    throw new PeersterError(
      'UNSUPPORTED',
      'TLS and token authentication are unavailable with this version of @grpc/grpc-js',
    );
  for (const listener of options.listeners) protectGrpc(listener, control, options.connections);
  return new SharedPort(options);
}

/** Maximum number of concurrent calls on a connection until one is authorized. RFC 9113 recommends at least 100. */
const MAX_CALLS_BEFORE_AUTHORIZATION = 100;

/**
 * Wraps the stream listeners of a gRPC server so that they receive only authorized calls, with the caller's scope in
 * the headers. Other calls are rejected before their request body is read.
 */
function protectGrpc(listener: Server, access: AccessControl, connections: ConnectionLimit): void {
  const authorized = new WeakSet<Http2Session>();
  (listener as Http2Server).updateSettings({ maxConcurrentStreams: MAX_CALLS_BEFORE_AUTHORIZATION });
  interceptStreams(listener, (stream, headers) => {
    try {
      headers[SCOPE_METADATA_KEY] = limitScope(authorizeStream(stream, headers, access), headers[SCOPE_METADATA_KEY]);
      const { session } = stream;
      if (headers[SCOPE_METADATA_KEY] !== undefined && session !== undefined && !authorized.has(session)) {
        authorized.add(session);
        session.settings({ maxConcurrentStreams: LIMITS.callsPerConnection });
      }
      return true;
    } catch (error) {
      if (connections.admitAnonymous(stream)) endCall(stream, error as PeersterError);
      return false;
    }
  });
}

function authorizeStream(
  stream: ServerHttp2Stream,
  { ':path': path = '', authorization }: IncomingHttpHeaders,
  access: AccessControl,
): AccessScope | undefined {
  const { session } = stream;
  return access.authorize({
    path,
    connection: session as object,
    socket: session?.socket as Socket,
    authorization,
    response: stream,
    end: (reason) => endCall(stream, reason),
  });
}
