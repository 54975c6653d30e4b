import { constants } from 'node:crypto';
import { createServer, type Server } from 'node:tls';
import { invalidSetting } from '../../core/protocol/errors.js';
import type { CertificateDirectory } from './certificate-directory.js';

/** ms that a client may take to agree on a key. */
const HANDSHAKE_LIMIT = 10_000;
/** ms after which the certificates are looked at again when somebody connects: renewed ones need no restart. */
const CHECK_INTERVAL = 10_000;

/**
 * A TLS server without a port: connections that another server has accepted are emitted on it as `connection`, and it emits each as `secureConnection` once
 * that is encrypted. It asks clients for a certificate and lets them in with any or none, so that their calls can be answered with a reason. `speaksHttp`: whether HTTP/1.1 is answered, too.
 * Throws INVALID_SETTING for certificates that cannot be used.
 */
export function createSecureServer(
  directory: CertificateDirectory,
  speaksHttp: () => boolean,
  handshakeTimeout = HANDSHAKE_LIMIT,
): Server {
  const server = createServer({
    requestCert: true,
    rejectUnauthorized: false,
    handshakeTimeout,
    // Who speaks both is a browser or curl, which sends JSON; a gRPC client offers HTTP/2 alone.
    ALPNCallback: ({ protocols: offered }) =>
      (speaksHttp() ? ['http/1.1', 'h2'] : ['h2']).find((protocol) => offered.includes(protocol)),
  });
  server.on('tlsClientError', (_, socket) => void socket.destroy()); // Node.js leaves one open that has taken too long
  const loader = new CertificateLoader(server, directory);
  try {
    loader.load();
  } catch (error) {
    throw invalidSetting(`cannot load the certificates in ${directory.path}: ${(error as Error).message}`);
  }
  server.prependListener('connection', () => loader.refresh());
  return server;
}

/** Gives a server the certificates of a directory, and again when they have changed. */
class CertificateLoader {
  private version = '';
  private checkedAt = 0;

  constructor(
    private readonly server: Server,
    private readonly directory: CertificateDirectory,
  ) {}

  /** Throws what the system and OpenSSL throw. */
  load(): void {
    this.checkedAt = performance.now();
    const { serverVersion } = this.directory;
    if (serverVersion === this.version) return;
    // Without tickets who comes again is examined again. The server forgets what it has been given for an earlier context.
    this.server.setSecureContext({ ...this.directory.readServer(), secureOptions: constants.SSL_OP_NO_TICKET });
    this.version = serverVersion;
  }

  refresh(): void {
    if (performance.now() - this.checkedAt < CHECK_INTERVAL) return;
    try {
      this.load();
    } catch {
      // The files are being changed: the old ones are used until the new ones fit together.
    }
  }
}
