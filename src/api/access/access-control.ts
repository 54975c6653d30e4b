import type { X509Certificate } from 'node:crypto';
import type { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { PeersterError } from '../../core/protocol/errors.js';
import { decodePercent } from '../call-context.js';
import { subjectOf } from '../tls/certificate-directory.js';
import { neededScope } from './method-scopes.js';
import { type AccessScope, includesScope, isScope, missingScope, SCOPE_KEY } from './scope.js';
import type { TokenFile } from './token-file.js';

/** A call before anything of it is read but its headers. */
interface IncomingCall {
  /** `/package.Service/Method`. */
  readonly path: string;
  /** Identifies the connection: the same object for all its calls. */
  readonly connection: object;
  readonly socket: Socket;
  /** The header of this name. */
  readonly authorization: string | undefined;
  /** Emits `close` once the call is over. */
  readonly answer: EventEmitter;
  /** Breaks the call off. Called again while it is not over. */
  end(reason: PeersterError): void;
}

/** ms after which it is looked again whether a running call is still allowed. */
const CHECK_INTERVAL = 1_000;

const NO_TOKEN = "missing bearer token; send one of the tokens listed in the server's -token-file";
const UNKNOWN_TOKEN = "invalid bearer token: not found in the server's -token-file";

/** Decides who may call what: by certificates where a port speaks TLS, and by tokens where there is a file of them. */
export class AccessControl {
  /** Called for each call that is refused. */
  onRefused: (path: string, code: PeersterError['code']) => void = () => {};
  /** By connection; a sentence where it has no caller that counts. */
  private readonly callers = new WeakMap<object, Caller | string>();
  /** Calls that end when their caller may not make them any more. */
  private readonly running = new Set<IncomingCall>();
  private checking: NodeJS.Timeout | undefined;

  constructor(
    readonly speaksTls: boolean,
    private readonly tokens: TokenFile | undefined,
  ) {}

  /**
   * The scope of the caller; undefined for a method that is for everybody. Throws UNAUTHENTICATED and MISSING_SCOPE. A watch ends once its caller may
   * not call it any more: a token was taken back, or a certificate has expired.
   */
  admit(call: IncomingCall): AccessScope | undefined {
    try {
      const scope = this.check(call);
      if (scope !== undefined) this.keepChecking(call);
      return scope;
    } catch (error) {
      this.onRefused(call.path, (error as PeersterError).code);
      throw error;
    }
  }

  /** One timer for all calls, which most do not live to see. */
  private keepChecking(call: IncomingCall): void {
    this.running.add(call);
    call.answer.once('close', () => this.running.delete(call));
    this.checking ??= setInterval(() => this.checkRunning(), CHECK_INTERVAL).unref();
  }

  private checkRunning(): void {
    if (this.running.size === 0) {
      clearInterval(this.checking);
      this.checking = undefined;
    }
    for (const call of this.running) {
      try {
        this.check(call);
      } catch (error) {
        call.end(error as PeersterError);
      }
    }
  }

  private check(call: IncomingCall): AccessScope | undefined {
    const needed = neededScope(call.path);
    if (needed === 'public') return undefined;
    const scope = this.identify(call);
    const method = call.path.slice(call.path.lastIndexOf('/') + 1);
    if (needed === undefined)
      throw new PeersterError(
        'MISSING_SCOPE',
        `cannot authorize ${method}: the method is unknown or has no scope assigned`,
      );
    if (!includesScope(scope, needed)) throw missingScope(method, needed, scope);
    return scope;
  }

  /**
   * All that is valid counts: a browser sends an old token beside its certificate. A token that came in plain text to a port with TLS is lost, and
   * does not count.
   */
  private identify({ connection, socket, authorization }: IncomingCall): AccessScope {
    const tokens = authorization === undefined || (this.speaksTls && !isEncrypted(socket)) ? undefined : this.tokens;
    const ofToken = tokens?.find((authorization as string).replace(/^Bearer +/i, ''));
    const ofCertificate = this.speaksTls ? this.checkCertificate(connection, socket) : { problem: NO_TOKEN };
    if ('problem' in ofCertificate) {
      if (ofToken === undefined)
        throw new PeersterError('UNAUTHENTICATED', tokens === undefined ? ofCertificate.problem : UNKNOWN_TOKEN);
      return ofToken;
    }
    return ofToken !== undefined && includesScope(ofToken, ofCertificate.scope) ? ofToken : ofCertificate.scope;
  }

  private checkCertificate(connection: object, socket: Socket): Pick<Caller, 'scope'> | { readonly problem: string } {
    const caller = this.callers.get(connection) ?? identifyCaller(socket);
    this.callers.set(connection, caller);
    if (typeof caller === 'string') return { problem: caller };
    return caller.expiresAt < Date.now() ? { problem: expiredCertificate(caller.expiresAt) } : caller;
  }
}

/** A client whose certificate the server accepts. */
interface Caller {
  readonly scope: AccessScope;
  /** When the certificate expires, ms since 1970. */
  readonly expiresAt: number;
}

const THREE_FILES = "ca.pem, client.pem and client-key.pem from the server's -tls directory";

const PLAIN_TEXT = `this port requires TLS, but the request was sent in plaintext; connect with ${THREE_FILES} (peerster --tls DIR)`;
const NO_CERTIFICATE = `missing client certificate; connect with ${THREE_FILES} (peerster --tls DIR)`;

/** The client of a connection, as its certificate says; where there is none that counts, the reason as a sentence. */
function identifyCaller(socket: Socket | TLSSocket): Caller | string {
  if (!isEncrypted(socket)) return PLAIN_TEXT;
  const certificate = socket.getPeerX509Certificate();
  if (certificate === undefined) return NO_CERTIFICATE;
  const [name, scope] = [subjectOf(certificate, 'CN'), subjectOf(certificate, 'OU')];
  if (!socket.authorized) return describeProblem(String(socket.authorizationError), name, certificate);
  if (!isScope(scope))
    return `the certificate for ${name} has no scope: its subject must include OU=read, OU=write or OU=admin`;
  return { scope, expiresAt: Date.parse(certificate.validTo) };
}

function expiredCertificate(expiresAt: number): string {
  const date = new Date(expiresAt).toISOString().slice(0, 10);
  return `the client certificate expired on ${date}; issue a new one with "peerster tls client"`;
}

export function isEncrypted(socket: Socket | TLSSocket): socket is TLSSocket {
  return 'encrypted' in socket && socket.encrypted;
}

/** `code`: OpenSSL's. */
function describeProblem(code: string, name: string, { validFrom, validTo }: X509Certificate): string {
  if (code === 'CERT_HAS_EXPIRED') return expiredCertificate(Date.parse(validTo));
  if (code === 'CERT_NOT_YET_VALID')
    return `the certificate for ${name} is not valid until ${validFrom}; check the clocks on the client and the server`;
  if (code === 'INVALID_PURPOSE')
    return `the certificate for ${name} is not a client certificate; use client.pem and client-key.pem`;
  return `the certificate for ${name} was not issued by this server's certificate authority (${code}); use ${THREE_FILES}`;
}

/**
 * Checks that a request may call the method of this path, and notes the scope of its caller in it. `end`: ends the call; it is called again while it is
 * not over. Throws UNAUTHENTICATED and MISSING_SCOPE.
 */
export function admitRequest(
  { socket, headers }: IncomingMessage,
  response: ServerResponse,
  access: AccessControl,
  { path, end }: { readonly path: string; readonly end: (reason: PeersterError) => void },
): void {
  const authorization = headers.authorization ?? readCookie(headers.cookie ?? '', socket);
  delete headers[SCOPE_KEY]; // what the caller wrote there
  const scope = access.admit({ path, connection: socket, socket, authorization, answer: response, end });
  if (scope !== undefined) headers[SCOPE_KEY] = scope;
}

/**
 * Answers `/?token=TOKEN`, by which people open the page: browsers send the token from then on by themselves, and no script can read it. Returns
 * false for any other request.
 */
export function acceptToken({ url = '', socket }: IncomingMessage, response: ServerResponse): boolean {
  const token = new URLSearchParams(url.split('?', 2)[1]).get('token');
  if (token === null) return false;
  const cookie = `${cookieName(socket)}=${encodeURIComponent(token)}; Path=/; HttpOnly; SameSite=Strict${isEncrypted(socket) ? '; Secure' : ''}`;
  response.writeHead(303, { location: './', 'set-cookie': cookie, 'referrer-policy': 'no-referrer' }).end();
  return true;
}

function readCookie(cookies: string, socket: Socket): string | undefined {
  const prefix = `${cookieName(socket)}=`;
  const cookie = cookies.split(/; */).find((each) => each.startsWith(prefix));
  return cookie === undefined ? undefined : decodePercent(cookie.slice(prefix.length));
}

/** Cookies are of a host, and each node on it has a port. */
function cookieName({ localPort }: Socket): string {
  return `peerster-token-${localPort}`;
}
