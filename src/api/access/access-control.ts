// Authentication and authorization of API calls, for both gRPC and HTTP/1.1.
//
// A caller authenticates with a client certificate, a bearer token, or both. Each credential carries a scope, which
// must include the scope that the method requires (see method-scopes.ts). Long-running calls are checked again every
// second, so that they end when a token is revoked or a certificate expires.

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

/** A call whose headers have been received but whose body has not been read yet. */
interface IncomingCall {
  /** Method path, in the form `/package.Service/Method`. */
  readonly path: string;
  /** Object that identifies the connection. All calls on a connection share the same object. */
  readonly connection: object;
  readonly socket: Socket;
  /** Value of the `authorization` header. */
  readonly authorization: string | undefined;
  /** Response stream, which emits `close` when the call ends. */
  readonly answer: EventEmitter;
  /** Terminates the call with an error. Invoked again at every check until the call has closed. */
  end(reason: PeersterError): void;
}

/** Interval between authorization checks of active calls, in milliseconds. */
const CHECK_INTERVAL = 1_000;

const NO_TOKEN = "missing bearer token; send one of the tokens listed in the server's -token-file";
const UNKNOWN_TOKEN = "invalid bearer token: not found in the server's -token-file";

/** Authorizes calls by client certificate if the port uses TLS, and by bearer token if there is a token file. */
export class AccessControl {
  /** Callback for every call that `authorize` rejects. */
  onRefused: (path: string, code: PeersterError['code']) => void = () => {};
  /** Cached result of certificate verification for each connection: the caller, or an error message. */
  private readonly callers = new WeakMap<object, Caller | string>();
  /** Calls in progress, which are terminated if their credentials become invalid. */
  private readonly running = new Set<IncomingCall>();
  private checking: NodeJS.Timeout | undefined;

  constructor(
    readonly speaksTls: boolean,
    private readonly tokens: TokenFile | undefined,
  ) {}

  /**
   * Authorizes a call, and keeps checking the call until it ends. The call is terminated if its token is revoked or its
   * certificate expires.
   *
   * @returns The caller's scope, or undefined if the method is public.
   * @throws PeersterError with the code UNAUTHENTICATED or MISSING_SCOPE.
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

  /** Registers a call for periodic checks. All calls share one timer because most end before the first check. */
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
   * Returns the highest scope among the caller's valid credentials. An invalid credential does not override a valid
   * one, because a browser may send a stale token cookie along with its certificate. A token that is sent in plaintext
   * to a TLS port is treated as compromised and ignored.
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

/** A client whose certificate has been verified. */
interface Caller {
  readonly scope: AccessScope;
  /** Expiration time of the certificate, in milliseconds since the Unix epoch. */
  readonly expiresAt: number;
}

const THREE_FILES = "ca.pem, client.pem and client-key.pem from the server's -tls directory";

const PLAIN_TEXT = `this port requires TLS, but the request was sent in plaintext; connect with ${THREE_FILES} (peerster --tls DIR)`;
const NO_CERTIFICATE = `missing client certificate; connect with ${THREE_FILES} (peerster --tls DIR)`;

/** Returns the caller that the client certificate identifies, or an error message if there is no valid certificate. */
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

/** Converts an OpenSSL certificate verification error code to a message for the client. */
function describeProblem(code: string, name: string, { validFrom, validTo }: X509Certificate): string {
  if (code === 'CERT_HAS_EXPIRED') return expiredCertificate(Date.parse(validTo));
  if (code === 'CERT_NOT_YET_VALID')
    return `the certificate for ${name} is not valid until ${validFrom}; check the clocks on the client and the server`;
  if (code === 'INVALID_PURPOSE')
    return `the certificate for ${name} is not a client certificate; use client.pem and client-key.pem`;
  return `the certificate for ${name} was not issued by this server's certificate authority (${code}); use ${THREE_FILES}`;
}

/**
 * Authorizes an HTTP request for the method at `path`, and stores the caller's scope in the request headers. If the
 * credentials later become invalid, `end` is called repeatedly until the response closes.
 *
 * @throws PeersterError with the code UNAUTHENTICATED or MISSING_SCOPE.
 */
export function admitRequest(
  { socket, headers }: IncomingMessage,
  response: ServerResponse,
  access: AccessControl,
  { path, end }: { readonly path: string; readonly end: (reason: PeersterError) => void },
): void {
  const authorization = headers.authorization ?? readCookie(headers.cookie ?? '', socket);
  delete headers[SCOPE_KEY]; // Never trust a scope that the client supplied.
  const scope = access.admit({ path, connection: socket, socket, authorization, answer: response, end });
  if (scope !== undefined) headers[SCOPE_KEY] = scope;
}

/**
 * Handles the web UI's login link, `/?token=TOKEN`, by storing the token in a cookie and redirecting to the page. The
 * cookie is HttpOnly, so scripts cannot read the token.
 *
 * @returns False if the URL has no token, in which case no response is sent.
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

/** Returns the name of the token cookie. The name includes the port because all ports of a host share cookies. */
function cookieName({ localPort }: Socket): string {
  return `peerster-token-${localPort}`;
}
