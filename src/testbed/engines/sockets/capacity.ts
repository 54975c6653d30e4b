import { freemem } from 'node:os';
import { formatNumber } from '../../../core/format.js';
import { invalidSetting } from '../../../core/protocol/errors.js';
import { readProcFile } from '../../../node/proc-file.js';
import { countLinks, type Links } from '../../scenario/topology/links.js';

/** What this machine has for a network on real sockets. */
interface SystemLimits {
  /** Sockets and files that a process may have open at a time; Infinity where the system does not report it. */
  readonly descriptors: number;
  /** UDP ports that the system gives where any free one will do. */
  readonly ports: number;
  /** Bytes. */
  readonly memory: number;
}

/** The default of Linux, for systems that do not report it. */
const USUAL_PORTS = '32768 60999';

export function readSystemLimits(): SystemLimits {
  const [, limit] = /^Max open files +(\d+)/m.exec(readProcFile('/proc/self/limits')) ?? [];
  const [, first, last] =
    /^(\d+)\s+(\d+)/.exec(readProcFile('/proc/sys/net/ipv4/ip_local_port_range') || USUAL_PORTS) ?? [];
  return {
    descriptors: limit === undefined ? Number.POSITIVE_INFINITY : Number(limit),
    ports: Number(last) - Number(first) + 1,
    memory: freemem(),
  };
}

/** Descriptors for whatever else the process does. */
const RESERVED_DESCRIPTORS = 256;

/**
 * Throws INVALID_SETTING for a network that does not fit this machine, before any socket is opened.
 * Each link has two sockets of the proxy, each node one of its own. `perNode`: without the sockets of its links.
 */
export function checkCapacity(links: Links, perNode: Omit<SystemLimits, 'ports'>, available: SystemLimits): void {
  const { nodes } = links;
  const ends = 2 * countLinks(links);
  const needs = [
    ['UDP ports', nodes + ends, available.ports],
    ['open sockets in this process', perNode.descriptors * nodes + ends, available.descriptors - RESERVED_DESCRIPTORS],
    ['MiB of memory', toMebibytes(perNode.memory * nodes), toMebibytes(available.memory)],
  ] as const;
  for (const [resource, needed, left] of needs) {
    if (needed <= left) continue;
    const network = `${formatNumber(nodes)} nodes and ${formatNumber(ends / 2)} links on real sockets`;
    const reason = `require ${formatNumber(needed)} ${resource}, but only ${formatNumber(left)} are available`;
    throw invalidSetting(`${network} ${reason}; use a smaller network or the emulated engine`);
  }
}

function toMebibytes(bytes: number): number {
  return Math.ceil(bytes / 2 ** 20);
}
