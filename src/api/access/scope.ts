// Scopes, the permission levels of certificates and bearer tokens.

import type { CallContext } from 'nice-grpc';
import { PeersterError } from '../../core/protocol/errors.js';

/**
 * Scopes from lowest to highest. `read` allows queries. `write` also allows changes to nodes and networks. `admin` also
 * allows shutting down a node and accessing the machine on which the node runs.
 */
export const ACCESS_SCOPES = ['read', 'write', 'admin'] as const;
export type AccessScope = (typeof ACCESS_SCOPES)[number];

export function isScope(text: string): text is AccessScope {
  return (ACCESS_SCOPES as readonly string[]).includes(text);
}

/** Reports whether `scope` grants at least the permissions of `required`. */
export function includesScope(scope: AccessScope, required: AccessScope): boolean {
  return ACCESS_SCOPES.indexOf(scope) >= ACCESS_SCOPES.indexOf(required);
}

/**
 * Returns the effective scope of a call. A caller may request a scope lower than the granted scope, but never a higher
 * one. The network server uses this to forward a call with the scope of the original caller, and the web UI uses it
 * for replay links.
 */
export function limitScope(granted: AccessScope | undefined, requested: unknown): AccessScope | undefined {
  return granted !== undefined &&
    typeof requested === 'string' &&
    isScope(requested) &&
    includesScope(granted, requested)
    ? requested
    : granted;
}

/** Metadata key for the caller's scope. A server with access control overwrites the value on every call. */
export const SCOPE_METADATA_KEY = 'peerster-scope';

/** Returns the caller's scope, or an empty string if the server has no access control. */
export function getScope({ metadata }: CallContext): string {
  return metadata.get(SCOPE_METADATA_KEY) ?? '';
}

/** Reports whether the call has a scope, because the server authenticates clients or the caller has requested one. */
export function hasCallerScope({ metadata }: CallContext): boolean {
  return metadata.has(SCOPE_METADATA_KEY);
}

/**
 * Throws MISSING_SCOPE unless the caller has the required scope. Handlers use this for requests that need a higher
 * scope than the method does in general. A server without access control allows every request that has not lowered
 * its own scope.
 *
 * @param action Description of the requested operation, for the error message.
 */
export function requireScope({ metadata }: CallContext, required: AccessScope, action: string): void {
  const scope = metadata.get(SCOPE_METADATA_KEY);
  if (scope !== undefined && !(isScope(scope) && includesScope(scope, required)))
    throw missingScopeError(action, required, scope);
}

export function missingScopeError(action: string, required: AccessScope, scope: string): PeersterError {
  return new PeersterError(
    'MISSING_SCOPE',
    `${action} requires the ${required} scope, but the caller has the ${scope} scope`,
    {
      requiredScope: required,
      scope,
    },
  );
}
