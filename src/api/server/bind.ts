// Validates listen addresses, binds ports, and explains failures in terms of the command's flags.

import { once } from 'node:events';
import type { AddressInfo, Server } from 'node:net';
import { formatAddress } from '../../core/protocol/address.js';
import { invalidSetting, PeersterError } from '../../core/protocol/errors.js';
import { isLoopback } from '../../system/address.js';
import type { AccessOptions } from './port-access.js';

export interface BindOptions extends AccessOptions {
  /** An IP address of this machine, or `localhost`. */
  readonly host: string;
  /** TCP port. 0 selects a free port. */
  readonly port: number;
  /** Whether to allow a non-loopback address without TLS. */
  readonly insecure: boolean;
  /** Maximum number of connections with a call in progress. The default is `LIMITS.apiConnections`. */
  readonly maxConnections?: number | undefined;
  /** Port and flag names for error messages. The default is `UI_PORT_LABELS`. */
  readonly labels?: PortLabels;
}

/** Highest allowed connection limit. Linux allows a process at most 1,048,576 file descriptors by default. */
export const MAX_CONNECTION_LIMIT = 1_000_000;

/** The names that error messages use for a port, for the command that opens it, and for that command's flags. */
export interface PortLabels {
  readonly port: string;
  readonly command: string;
  readonly hostFlag: string;
  readonly portFlag: string;
  readonly tlsFlag: string;
  readonly insecureFlag: string;
}

export const UI_PORT_LABELS: PortLabels = {
  port: 'UIPort',
  command: 'peerster node',
  hostFlag: '--ui-addr',
  portFlag: '--ui-port',
  tlsFlag: '--tls',
  insecureFlag: '--insecure',
};

/**
 * Returns the host to bind to, with `localhost` resolved and IPv6 brackets removed. Throws INVALID_ADDRESS for a
 * non-loopback address unless TLS or `insecure` is set.
 */
export function checkBindHost({
  host,
  insecure,
  tls,
  tokenFile,
  labels = UI_PORT_LABELS,
}: Omit<BindOptions, 'port'>): string {
  const normalized = toListenHost(host);
  if (insecure || tls !== undefined || isLoopback(normalized)) return normalized;
  const { port, command, hostFlag, tlsFlag, insecureFlag } = labels;
  const danger =
    tokenFile === undefined
      ? 'anyone could send messages or shut down the server'
      : 'anyone on the network path could read the tokens';
  throw new PeersterError(
    'INVALID_ADDRESS',
    `refusing to expose the ${port} on ${host} without TLS: ${danger}. To enable TLS, run "${command} ${hostFlag}=${host} ${tlsFlag}=certificates" with your other options. The certificates directory is created if it is missing. In a test environment, you can use ${insecureFlag} instead`,
  );
}

/** Removes IPv6 brackets, and replaces `localhost` with 127.0.0.1, because the system may prefer ::1. */
function toListenHost(host: string): string {
  return host === 'localhost' ? '127.0.0.1' : host.replace(/^\[(.*)\]$/, '$1');
}

/**
 * Converts a bind failure of the gRPC library to an INVALID_ADDRESS error. The library includes the system error code
 * only in its message, and omits the code if the host could not be resolved.
 */
export function toBindError(
  { message }: Error,
  { port, labels = UI_PORT_LABELS }: BindOptions,
  host: string,
): PeersterError {
  const reason = describeBindError(
    { code: /\bE[A-Z]{4,}\b/.exec(message)?.[0] ?? 'ENOTFOUND', message },
    labels.portFlag,
  );
  return new PeersterError(
    'INVALID_ADDRESS',
    `cannot serve the ${labels.port} on ${formatAddress({ host, port })}: ${reason}`,
  );
}

/**
 * Binds a server exclusively to a port, where 0 selects a free port, and returns the bound port. Rejects with the
 * system error, which `describeBindError` can explain.
 */
export async function openPort(server: Server, host: string, port: number): Promise<number> {
  server.listen({ host: toListenHost(host), port, exclusive: true });
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

/** Explains why a port could not be bound. `portFlag` is the flag with which the user can choose another port. */
export function describeBindError(error: unknown, portFlag: string): string {
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === 'EADDRINUSE')
    return `the port is in use; choose a different port with ${portFlag} (0 selects a free port)`;
  if (code === 'EADDRNOTAVAIL' || code === 'ENOTFOUND') return 'the address is not assigned to this machine';
  if (code === 'EACCES') return 'permission denied; choose a port above 1023';
  return message;
}

/** Returns the origin of each URL, such as `https://lab.example.org`. Throws INVALID_SETTING for a non-HTTP URL. */
export function parseOrigins(urls: readonly string[]): string[] {
  return urls.map((url) => {
    if (!/^https?:/.test(url) || !URL.canParse(url))
      throw invalidSetting(`invalid URL "${url}": must be an HTTP or HTTPS URL, for example https://lab.example.org`);
    return new URL(url).origin;
  });
}
