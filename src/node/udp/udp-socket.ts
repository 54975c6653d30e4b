import { createSocket, type Socket } from 'node:dgram';
import { formatAddress } from '../../core/protocol/address.js';
import { PeersterError } from '../../core/protocol/errors.js';
import type { DiagnosticReporter } from '../logging/logger.js';
import { readProcFile } from '../proc-file.js';
import { type Address, canonicalHost, isLoopback } from './addresses/address.js';
import type { UdpPeer } from './addresses/address-book.js';

/**
 * One UDP socket: datagrams in by callback, out at once; what cannot be sent is counted, never thrown. The system holds some datagrams for a while, and so
 * their bytes must not change after `send`. Where too many wait, further ones are dropped, as a full link would do.
 */
export class UdpSocket {
  /** Datagrams that could not be sent. */
  sendErrorCount = 0;
  /** Called with the target of each send that failed. */
  onSendError: ((host: string, port: number) => void) | undefined;
  private closed = false;
  private pendingSends = 0;
  private pendingBytes = 0;
  private reportedAt = Number.NEGATIVE_INFINITY;
  /** One function for all sends: none is made per datagram. */
  private readonly onSent = (error: Error | null, bytes = 0): void => {
    this.pendingBytes = --this.pendingSends === 0 ? 0 : this.pendingBytes - bytes;
    if (error !== null) this.onError(error);
  };

  private constructor(
    private readonly socket: Socket,
    readonly address: Address,
    private readonly report: DiagnosticReporter,
  ) {}

  /** Binds to a numeric address. Throws INVALID_ADDRESS, with the system's code as the metadata key `system`, if that cannot be. */
  static open(at: Address, report: DiagnosticReporter): UdpSocket {
    const family = at.family === 6 ? 6 : 4;
    const socket = createSocket({
      type: family === 6 ? 'udp6' : 'udp4',
      // The default lookup is asynchronous: it would defer the binding and every send. All addresses here are numeric.
      lookup: (host, _options, done) => done(null, host, family),
    });
    bind(socket, at);
    const bound = { host: at.host, port: socket.address().port, family } as const;
    const udp = new UdpSocket(socket, bound, report);
    udp.raiseReceiveBuffer();
    socket.on('error', (error) => udp.onError(error));
    return udp;
  }

  /** Calls `onDatagram` with every datagram from now on; those before are lost, as datagrams may be. */
  receive(onDatagram: OnDatagram): void {
    this.socket.on('message', (bytes, source) => onDatagram(bytes, source.address, source.port));
  }

  /** Hands a datagram to the system. `bytes` must not change afterward: the system may still be holding them. */
  send(bytes: Uint8Array, to: UdpPeer): void {
    if (this.closed) return;
    if (this.pendingSends >= MAX_PENDING_SENDS || this.pendingBytes >= MAX_PENDING_BYTES) {
      this.sendErrorCount++;
      return;
    }
    this.pendingSends++;
    this.pendingBytes += bytes.length;
    this.socket.send(bytes, to.port, to.target, this.onSent);
  }

  close(): void {
    if (this.closed) return;
    this.closed = true;
    this.socket.close();
  }

  private onError(error: SendError): void {
    if (this.closed) return;
    this.sendErrorCount++;
    if (error.address !== undefined && error.port !== undefined) this.onSendError?.(error.address, error.port);
    const now = performance.now();
    if (now - this.reportedAt < REPORT_EVERY_MS) return;
    this.reportedAt = now;
    const host = error.address === undefined ? undefined : canonicalHost(error.address);
    const to = host === undefined ? '' : ` to ${formatAddress({ host, port: error.port ?? 0 })}`;
    const reason = (host !== undefined && this.explainUnreachable(host)) || (error.code ?? error.message);
    this.report('warn', `cannot send${to}: ${reason} (failed sends so far: ${this.sendErrorCount})`);
  }

  /** The usual mistake of a first node on a network. Systems only say that an argument or an address is wrong. */
  private explainUnreachable(host: string): string | undefined {
    const { address } = this;
    if (!isLoopback(address.host) || isLoopback(host)) return undefined;
    const open = formatAddress({ host: address.family === 6 ? '::' : '0.0.0.0', port: address.port });
    return `${address.host} is a loopback address; to reach peers on other machines, start the node with -gossipAddr=${open}`;
  }

  private raiseReceiveBuffer(): void {
    try {
      this.socket.setRecvBufferSize(RECEIVE_BUFFER);
    } catch {
      // Some systems refuse instead of granting less; what there is will do.
    }
    // Linux reports twice what it grants: it counts its own bookkeeping.
    const granted = this.socket.getRecvBufferSize() / (process.platform === 'linux' ? 2 : 1);
    if (granted >= RECEIVE_BUFFER) return;
    this.report(
      'info',
      `the operating system limited the UDP receive buffer to ${granted} bytes (requested: ${RECEIVE_BUFFER}); see net.core.rmem_max`,
      {
        granted,
      },
    );
  }
}

/** Bytes: thousands of datagrams may wait while the process does something else. The kernel may grant less. */
export const RECEIVE_BUFFER = 4 * 1024 * 1024;
/** Datagrams handed to the system and not yet reported back; beyond, they are dropped instead of filling memory. */
const MAX_PENDING_SENDS = 16_384;
const MAX_PENDING_BYTES = 32 * 1024 * 1024;
/** At most one line about send errors in this time. */
const REPORT_EVERY_MS = 10_000;

/** A datagram with the address that it came from. */
export interface ReceivedDatagram {
  readonly bytes: Uint8Array;
  readonly host: string;
  readonly port: number;
}

export type OnDatagram = (bytes: Uint8Array, host: string, port: number) => void;

/** An error of dgram's `send`, with the target. */
interface SendError extends Error {
  readonly code?: string;
  readonly address?: string;
  readonly port?: number;
}

/** Without a lookup that takes time the socket is bound, or has failed, when `bind` returns. */
function bind(socket: Socket, { port, host }: Address): void {
  let failure: Error | undefined;
  const note = (error: Error): void => void (failure = error);
  socket.once('error', note);
  socket.bind({ port, address: host, exclusive: true }); // a worker of a cluster would ask its parent, which takes time
  socket.off('error', note);
  if (failure === undefined) return;
  socket.close();
  throw bindError(failure, { port, host });
}

/** The way of datagrams between a node and others: its socket, or what stands before it and changes them. */
export type DatagramPath = Pick<UdpSocket, 'send' | 'receive'>;

const REASONS: Readonly<Record<string, string>> = {
  EADDRINUSE: 'the port is in use by another program',
  EADDRNOTAVAIL: 'the address is not assigned to this machine',
  EACCES: 'permission denied (ports below 1024 require elevated privileges)',
  EAFNOSUPPORT: 'this machine does not support the address family',
};

/** Why a socket cannot listen at an address: INVALID_ADDRESS with the system's code as the metadata key `system`. */
function bindError(
  error: Error & { readonly code?: string },
  at: { readonly host: string; readonly port: number },
): PeersterError {
  const code = error.code ?? 'UNKNOWN';
  return new PeersterError(
    'INVALID_ADDRESS',
    `cannot listen on ${formatAddress(at)}: ${REASONS[code] ?? error.message}`,
    {
      address: formatAddress(at),
      system: code,
    },
  );
}

/**
 * Datagrams that the kernel lost because a receive buffer was full, over all sockets of this machine since boot: RcvbufErrors
 * of /proc/net/snmp and /proc/net/snmp6. Undefined where the system has no such files.
 */
export function receiveBufferErrorCount(): number | undefined {
  const v4 = readProcFile('/proc/net/snmp');
  return v4 === '' ? undefined : parseSnmp(v4) + parseSnmp6(readProcFile('/proc/net/snmp6'));
}

/** A line of names and a line of values, both beginning with `Udp:`. */
export function parseSnmp(text: string): number {
  const lines = text.split('\n').filter((line) => line.startsWith('Udp:'));
  const [names, values] = lines.map((line) => line.trim().split(/\s+/));
  const column = names?.indexOf('RcvbufErrors') ?? -1;
  return column < 0 ? 0 : Number(values?.[column] ?? 0);
}

/** One name and value a line. */
export function parseSnmp6(text: string): number {
  return Number(/^Udp6RcvbufErrors\s+(\d+)/m.exec(text)?.[1] ?? 0);
}
