import { once } from 'node:events';
import type { AddressInfo, Server } from 'node:net';
import { formatAddress } from '../../core/protocol/address.js';
import { invalidSetting, PeersterError } from '../../core/protocol/errors.js';
import { isLoopback } from '../../node/udp/addresses/address.js';
import type { AccessOptions } from '../access/port-access.js';

export interface BindOptions extends AccessOptions {
  /** An address of this machine, or `localhost`. */
  readonly host: string;
  /** 0: any free one. */
  readonly port: number;
  /** Allows an address that others can reach without encryption. */
  readonly insecure: boolean;
  /** Names for error messages; by default those of a node's UIPort. */
  readonly labels?: PortLabels;
}

/** What error messages call the port, and the command and the flags that open it. */
export interface PortLabels {
  readonly port: string;
  readonly command: string;
  readonly hostFlag: string;
  readonly portFlag: string;
  readonly tlsFlag: string;
  readonly insecureFlag: string;
}

export const UI_PORT: PortLabels = {
  port: 'UIPort',
  command: 'peerster node',
  hostFlag: '-UIAddr',
  portFlag: '-UIPort',
  tlsFlag: '-tls',
  insecureFlag: '-insecure',
};

/** The address to bind to, in its plain form. Throws INVALID_ADDRESS for one that others can reach without encryption, unless that is allowed. */
export function checkBindHost({ host, insecure, tls, tokenFile, labels = UI_PORT }: Omit<BindOptions, 'port'>): string {
  const plain = host === 'localhost' ? '127.0.0.1' : host.replace(/^\[(.*)\]$/, '$1');
  if (insecure || tls !== undefined || isLoopback(plain)) return plain;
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

/** Why the gRPC library cannot bind: of the system's error it passes on the text alone, and none where it has found no address. */
export function toBindError({ message }: Error, { port, labels = UI_PORT }: BindOptions, host: string): PeersterError {
  const reason = reasonOf({ code: /\bE[A-Z]{4,}\b/.exec(message)?.[0] ?? 'ENOTFOUND', message }, labels.portFlag);
  return new PeersterError(
    'INVALID_ADDRESS',
    `cannot serve the ${labels.port} on ${formatAddress({ host, port })}: ${reason}`,
  );
}

/** Lets a server listen on a port that nobody else has, 0 for any free one. Returns the port. Rejects with the system's error: see `reasonOf`. */
export async function openPort(server: Server, host: string, port: number): Promise<number> {
  server.listen({ host, port, exclusive: true });
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

/** Why a port cannot be bound. `portFlag`: the flag that chooses another. */
export function reasonOf(error: unknown, portFlag: string): string {
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === 'EADDRINUSE')
    return `the port is in use; choose a different port with ${portFlag} (0 selects a free port)`;
  if (code === 'EADDRNOTAVAIL' || code === 'ENOTFOUND') return 'the address is not assigned to this machine';
  if (code === 'EACCES') return 'permission denied; choose a port above 1023';
  return message;
}

/** The origins of pages: `https://lab.example.org` of anything below it. Throws INVALID_SETTING for what is no address of a page. */
export function readOrigins(urls: readonly string[]): string[] {
  return urls.map((url) => {
    if (!/^https?:/.test(url) || !URL.canParse(url))
      throw invalidSetting(`invalid URL "${url}": must be an HTTP or HTTPS URL, for example https://lab.example.org`);
    return new URL(url).origin;
  });
}
