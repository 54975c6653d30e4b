// The interface between `SocketEngine` and the links that carry its nodes' datagrams.

import { setImmediate } from 'node:timers/promises';
import type { NetworkObservers } from '../network-observer.js';
import type { UdpProxy } from './proxy/udp-proxy.js';
import { type UdpProxyOptions } from './proxy/udp-proxy.js';
import type { RealTime } from './real-time.js';

/**
 * Carries datagrams between nodes on real sockets and applies the faults. `AttachedLinks` omits the optional proxy
 * methods, because datagrams between attached nodes do not pass through this process.
 */
export type SocketLinks = Pick<UdpProxy, 'unlink' | 'addressOf' | 'attach' | 'nodeAddress' | 'nodeOf' | 'close'> &
  Partial<Pick<UdpProxy, 'observe' | 'greet' | 'strayPortOf'>> & {
    /** Opens a link between two nodes. Returns a promise only if the link is not usable immediately. */
    link(a: number, b: number): Promise<void> | void;
    /** Resolves when every node has applied the active faults. Absent if faults always take effect immediately. */
    readonly waitForFaults?: () => Promise<unknown>;
  };

/** The engine state that a `SocketLinks` implementation is created with. */
export interface LinksContext extends UdpProxyOptions {
  readonly networkObservers: NetworkObservers;
  readonly time: RealTime;
  /** Node names by index. */
  readonly names: readonly string[];
}

/** Resolves after the event loop has polled its sockets, which it does at least once between two immediates. */
export async function pollSockets(): Promise<void> {
  await setImmediate();
  await setImmediate();
}
