// Authentication and authorization of API calls, for both gRPC and HTTP/1.1.
//
// A caller authenticates with a client certificate, a bearer token, or both. Each credential carries a scope, which
// must include the scope that the method requires (see method-scopes.ts). Long-running calls are checked again every
// second, so that they end when a token is revoked or loses a scope, or a certificate expires.

import type { X509Certificate } from 'node:crypto';
import type { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import { methodName } from '../rpc-method.js';
import { getSubjectField } from './certificate-subject.js';
import { getRequiredScope } from './method-scopes.js';
import {
  type AccessScope,
  includesScope,
  isScope,
  limitScope,
  missingScopeError,
  SCOPE_METADATA_KEY,
} from './scope.js';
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
  readonly response: EventEmitter;
  /**
   * Terminates the call with an error. This method is called again on every authorization check until the call closes.
   */
  end(reason: PeersterError): void;
}

type Credentials = Pick<IncomingCall, 'connection' | 'socket' | 'authorization'>;

/** Interval between authorization checks of active calls, in milliseconds. */
const RECHECK_INTERVAL_MS = 1_000;

const MISSING_TOKEN_MESSAGE = "missing bearer token; send one of the tokens listed in the server's --token-file";
const INVALID_TOKEN_MESSAGE = "invalid bearer token: not found in the server's --token-file";

/** Authorizes calls by client certificate if the port uses TLS, and by bearer token if there is a token file. */
export class AccessControl {
  /** Callback for every call that `authorize` rejects. */
  onRejected: (path: string, code: PeersterError['code']) => void = () => {};
  /** Cached result of certificate verification for each connection: the caller, or an error message. */
  private readonly callers = new WeakMap<object, Caller | string>();
  /** The calls in progress, each with the scope that its handler has been given. */
  private readonly activeCalls = new Map<IncomingCall, AccessScope>();
  private recheckTimer: NodeJS.Timeout | undefined;

  constructor(
    readonly usesTls: boolean,
    private readonly tokens: TokenFile | undefined,
  ) {}

  /**
   * Authorizes a call, and keeps checking the call until it ends. The call is terminated if its token is revoked or its
   * certificate expires.
   *
   * @returns The caller's scope, or undefined if the method is public.
   * @throws PeersterError with the code UNAUTHENTICATED or MISSING_SCOPE.
   */
  authorize(call: IncomingCall): AccessScope | undefined {
    try {
      const scope = this.check(call);
      if (scope !== undefined) this.trackCall(call, scope);
      return scope;
    } catch (error) {
      this.onRejected(call.path, (error as PeersterError).code);
      throw error;
    }
  }

  /** Returns whether an HTTP request has a valid credential of any scope. */
  hasCredentials(request: IncomingMessage): boolean {
    try {
      this.authenticate(readCredentials(request));
      return true;
    } catch {
      return false;
    }
  }

  /** Registers a call for periodic checks. All calls share one timer because most end before the first check. */
  private trackCall(call: IncomingCall, scope: AccessScope): void {
    this.activeCalls.set(call, scope);
    call.response.once('close', () => this.activeCalls.delete(call));
    this.recheckTimer ??= setInterval(() => this.recheckActiveCalls(), RECHECK_INTERVAL_MS).unref();
  }

  private recheckActiveCalls(): void {
    if (this.activeCalls.size === 0) {
      clearInterval(this.recheckTimer);
      this.recheckTimer = undefined;
    }
    for (const [call, granted] of this.activeCalls) {
      try {
        const scope = this.check(call) as AccessScope;
        // The caller's scope was lowered but still allows the method. The handler keeps the scope that it was given, so
        // the call must end. The error is CLOSED and not MISSING_SCOPE, so that a client resumes its watch.
        if (!includesScope(scope, granted))
          throw new PeersterError('CLOSED', `the caller's scope has changed from ${granted} to ${scope}; call again`);
      } catch (error) {
        call.end(error as PeersterError);
      }
    }
  }

  private check(call: IncomingCall): AccessScope | undefined {
    const required = getRequiredScope(call.path);
    if (required === 'public') return undefined;
    const scope = this.authenticate(call);
    const method = methodName(call.path);
    if (required === undefined)
      throw new PeersterError(
        'MISSING_SCOPE',
        `cannot authorize ${method}: the method is unknown or has no scope assigned`,
      );
    if (!includesScope(scope, required)) throw missingScopeError(method, required, scope);
    return scope;
  }

  /**
   * Returns the highest scope among the caller's valid credentials. An invalid credential does not override a valid
   * one, because a browser may send a stale token along with its certificate. A token that is sent in plaintext
   * to a TLS port is treated as compromised and ignored.
   */
  private authenticate({ connection, socket, authorization }: Credentials): AccessScope {
    const tokens = authorization === undefined || (this.usesTls && !isEncrypted(socket)) ? undefined : this.tokens;
    const tokenScope = tokens?.find((authorization as string).replace(/^Bearer +/i, ''));
    const certificate = this.usesTls ? this.checkCertificate(connection, socket) : { problem: MISSING_TOKEN_MESSAGE };
    if ('problem' in certificate) {
      if (tokenScope !== undefined) return tokenScope;
      if (tokens !== undefined) throw new PeersterError('UNAUTHENTICATED', INVALID_TOKEN_MESSAGE);
      // The web UI shows its login hint if the message mentions a bearer token.
      const acceptsToken = this.tokens !== undefined && certificate.problem === MISSING_CERTIFICATE_MESSAGE;
      throw new PeersterError('UNAUTHENTICATED', acceptsToken ? MISSING_CREDENTIALS_MESSAGE : certificate.problem);
    }
    return tokenScope !== undefined && includesScope(tokenScope, certificate.scope) ? tokenScope : certificate.scope;
  }

  private checkCertificate(connection: object, socket: Socket): Pick<Caller, 'scope'> | { readonly problem: string } {
    const caller = this.callers.get(connection) ?? identifyCaller(socket);
    this.callers.set(connection, caller);
    if (typeof caller === 'string') return { problem: caller };
    return caller.expiresAt < Date.now() ? { problem: describeExpiry(caller.expiresAt) } : caller;
  }
}

/** A client whose certificate has been verified. */
interface Caller {
  readonly scope: AccessScope;
  /** Expiration time of the certificate, in milliseconds since the Unix epoch. */
  readonly expiresAt: number;
}

const CLIENT_FILES_HINT = "ca.pem, client.pem and client-key.pem from the server's --tls directory";

const PLAINTEXT_MESSAGE = `this port requires TLS, but the request was sent in plaintext; connect with ${CLIENT_FILES_HINT} (peerster --tls DIR)`;
const MISSING_CREDENTIALS_MESSAGE = `missing client certificate or bearer token; send a token, or connect with ${CLIENT_FILES_HINT} (peerster --tls DIR)`;
const MISSING_CERTIFICATE_MESSAGE = `missing client certificate; connect with ${CLIENT_FILES_HINT} (peerster --tls DIR)`;

/** Returns the caller that the client certificate identifies, or an error message if there is no valid certificate. */
function identifyCaller(socket: Socket | TLSSocket): Caller | string {
  if (!isEncrypted(socket)) return PLAINTEXT_MESSAGE;
  const certificate = socket.getPeerX509Certificate();
  if (certificate === undefined) return MISSING_CERTIFICATE_MESSAGE;
  const [name, scope] = [getSubjectField(certificate, 'CN'), getSubjectField(certificate, 'OU')];
  if (!socket.authorized) return describeVerifyError(String(socket.authorizationError), name, certificate);
  if (!isScope(scope))
    return `the certificate for ${name} has no scope: its subject must include OU=read, OU=write or OU=admin`;
  return { scope, expiresAt: Date.parse(certificate.validTo) };
}

function describeExpiry(expiresAt: number): string {
  const date = new Date(expiresAt).toISOString().slice(0, 10);
  return `the client certificate expired on ${date}; issue a new one with "peerster tls client"`;
}

export function isEncrypted(socket: Socket | TLSSocket): socket is TLSSocket {
  return 'encrypted' in socket && socket.encrypted;
}

/** Converts an OpenSSL certificate verification error code to a message for the client. */
function describeVerifyError(code: string, name: string, { validFrom, validTo }: X509Certificate): string {
  if (code === 'CERT_HAS_EXPIRED') return describeExpiry(Date.parse(validTo));
  if (code === 'CERT_NOT_YET_VALID')
    return `the certificate for ${name} is not valid until ${validFrom}; check the clocks on the client and the server`;
  if (code === 'INVALID_PURPOSE')
    return `the certificate for ${name} is not a client certificate; use client.pem and client-key.pem`;
  return `the certificate for ${name} was not issued by this server's certificate authority (${code}); use ${CLIENT_FILES_HINT}`;
}

/**
 * Authorizes an HTTP request for the method at `path`, and stores the caller's scope in the request headers. The
 * request can lower its scope, even if the port has no access control. If the credentials later become invalid, `end`
 * is called repeatedly until the response closes.
 *
 * @throws PeersterError with the code UNAUTHENTICATED, MISSING_SCOPE or INVALID_REQUEST.
 */
export function authorizeRequest(
  request: IncomingMessage,
  response: ServerResponse,
  access: AccessControl | undefined,
  { path, end }: { readonly path: string; readonly end: (reason: PeersterError) => void },
): void {
  const { headers } = request;
  const granted = access?.authorize({ path, ...readCredentials(request), response, end });
  const requested = headers[SCOPE_METADATA_KEY]?.toString();
  if (requested !== undefined) {
    if (!isScope(requested))
      throw invalidRequest(`invalid ${SCOPE_METADATA_KEY} header "${requested}": must be read, write or admin`);
    const required = getRequiredScope(path);
    if (required !== undefined && required !== 'public' && !includesScope(requested, required))
      throw missingScopeError(methodName(path), required, requested);
  }
  const scope = access === undefined ? requested : limitScope(granted, requested);
  if (scope === undefined) delete headers[SCOPE_METADATA_KEY];
  else headers[SCOPE_METADATA_KEY] = scope;
}

function readCredentials({ socket, headers }: IncomingMessage): Credentials {
  return { connection: socket, socket, authorization: headers.authorization };
}
