import type { CallContext } from 'nice-grpc';
import { PeersterError } from '../../core/protocol/errors.js';

/** What a caller may do. `read`: look. `write`: also act on nodes and networks. `admin`: also end a node, and reach the machine that it runs on. */
export const SCOPES = ['read', 'write', 'admin'] as const;
export type AccessScope = (typeof SCOPES)[number];

export function isScope(text: string): text is AccessScope {
  return (SCOPES as readonly string[]).includes(text);
}

/** Whether who has a scope may do what needs another one. */
export function includesScope(scope: AccessScope, needed: AccessScope): boolean {
  return SCOPES.indexOf(scope) >= SCOPES.indexOf(needed);
}

/**
 * The scope of a call. `own`: that of its caller. `asked`: what the caller has written, which can only be less: a server of networks that forwards the
 * call of somebody else gives it the scope of that one.
 */
export function limitScope(own: AccessScope | undefined, asked: unknown): AccessScope | undefined {
  return own !== undefined && typeof asked === 'string' && isScope(asked) && includesScope(own, asked) ? asked : own;
}

/** Metadata with the scope of the caller. A server with certificates or tokens sets it for every call: what the caller wrote there is gone. */
export const SCOPE_KEY = 'peerster-scope';

/** Whether the server of a call asks who calls: it has certificates or tokens. */
export function hasAccessControl({ metadata }: CallContext): boolean {
  return metadata.has(SCOPE_KEY);
}

/**
 * For methods that need more for some of their requests. Throws MISSING_SCOPE. `action`: what the request asks for. A server without certificates
 * and tokens lets everybody do everything.
 */
export function requireScope({ metadata }: CallContext, needed: AccessScope, action: string): void {
  const scope = metadata.get(SCOPE_KEY);
  if (scope !== undefined && !(isScope(scope) && includesScope(scope, needed)))
    throw missingScope(action, needed, scope);
}

export function missingScope(action: string, needed: AccessScope, scope: string): PeersterError {
  return new PeersterError(
    'MISSING_SCOPE',
    `${action} requires the ${needed} scope, but the caller has the ${scope} scope`,
    {
      requiredScope: needed,
      scope,
    },
  );
}
