// Creates the TLS server for the API.

import { constants } from 'node:crypto';
import { createServer, type Server } from 'node:tls';
import { invalidSetting } from '../../core/protocol/errors.js';
import type { CertificateDirectory } from './certificate-directory.js';

/** Maximum duration of a TLS handshake, in milliseconds. It equals the connect timeout of the clients. */
const HANDSHAKE_TIMEOUT_MS = 20_000;
/** Minimum interval between checks for renewed certificates, in milliseconds. A new connection triggers the check. */
const RELOAD_INTERVAL_MS = 10_000;
/**
 * OpenSSL options that make each connection present exactly one client certificate. A session ticket would skip its
 * verification. After a renegotiation, Node.js would report a new certificate as authorized because the first one was.
 */
const SECURE_OPTIONS = constants.SSL_OP_NO_TICKET | constants.SSL_OP_NO_RENEGOTIATION;

/**
 * Creates a TLS server that does not listen on a port. Emit `connection` on the server to pass it an accepted socket;
 * the server emits `secureConnection` after the handshake.
 *
 * The server requests a client certificate but completes the handshake even without a valid one, so that calls can be
 * rejected with a helpful error.
 *
 * @param servesHttp Reports whether the port also serves HTTP/1.1.
 * @throws PeersterError with the code INVALID_SETTING if the certificates cannot be loaded.
 */
export function createSecureServer(
  directory: CertificateDirectory,
  servesHttp: () => boolean,
  handshakeTimeout = HANDSHAKE_TIMEOUT_MS,
): Server {
  const server = createServer({
    requestCert: true,
    rejectUnauthorized: false,
    handshakeTimeout,
    // Prefer HTTP/1.1. Clients that offer both protocols are browsers or curl, whereas gRPC clients offer only HTTP/2.
    ALPNCallback: ({ protocols: offered }) =>
      (servesHttp() ? ['http/1.1', 'h2'] : ['h2']).find((protocol) => offered.includes(protocol)),
  });
  // Node.js leaves the socket open after a handshake timeout.
  server.on('tlsClientError', (_, socket) => void socket.destroy());
  const loader = new CertificateLoader(server, directory);
  try {
    loader.load();
  } catch (error) {
    throw invalidSetting(`cannot load the certificates in ${directory.path}: ${(error as Error).message}`);
  }
  server.prependListener('connection', () => loader.refresh());
  return server;
}

/** Loads a directory's certificates into a TLS server, and reloads them when the files change. */
class CertificateLoader {
  private version = '';
  private checkedAt = 0;

  constructor(
    private readonly server: Server,
    private readonly directory: CertificateDirectory,
  ) {}

  /** Loads the certificates if they have changed. Propagates file system and OpenSSL errors. */
  load(): void {
    this.checkedAt = performance.now();
    const { serverVersion } = this.directory;
    if (serverVersion === this.version) return;
    // The options must be repeated here because `setSecureContext` discards earlier options.
    this.server.setSecureContext({ ...this.directory.readServer(), secureOptions: SECURE_OPTIONS });
    this.version = serverVersion;
  }

  refresh(): void {
    if (performance.now() - this.checkedAt < RELOAD_INTERVAL_MS) return;
    try {
      this.load();
    } catch {
      // The files may be partly updated. Keep the old certificates until the new set is consistent.
    }
  }
}
