// A preflight check that this machine has enough ports, file descriptors and memory for a network on real sockets.

import { invalidSetting } from '../../../core/protocol/errors.js';
import { readProcFile } from '../../../system/proc-file.js';
import { availableMemory } from '../../../system/process-memory.js';
import { formatNumber } from '../../../text/format.js';
import { countLinks, type Links } from '../../scenario/topology/links.js';

/** The resources that this machine has available for a network on real sockets. */
interface SystemLimits {
  /** Maximum number of open file descriptors per process, or Infinity if the system does not report a limit. */
  readonly descriptors: number;
  /** Number of ephemeral UDP ports. */
  readonly ports: number;
  /** Available memory, in bytes. */
  readonly memory: number;
}

/** Linux's default ephemeral port range, used if the system does not report a range. */
const DEFAULT_PORT_RANGE = '32768 60999';

export function readSystemLimits(): SystemLimits {
  const [, limit] = /^Max open files +(\d+)/m.exec(readProcFile('/proc/self/limits')) ?? [];
  const [, first, last] =
    /^(\d+)\s+(\d+)/.exec(readProcFile('/proc/sys/net/ipv4/ip_local_port_range') || DEFAULT_PORT_RANGE) ?? [];
  return {
    descriptors: limit === undefined ? Number.POSITIVE_INFINITY : Number(limit),
    ports: Number(last) - Number(first) + 1,
    memory: availableMemory(),
  };
}

/** Number of file descriptors reserved for the rest of the process. */
const RESERVED_DESCRIPTORS = 256;

/**
 * Throws INVALID_SETTING if a network needs more resources than are available. Each node needs one UDP socket, and each
 * link needs two proxy sockets.
 *
 * @param perNode The resources that one node needs, excluding the sockets of its links.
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
    throw invalidSetting(
      `${formatNumber(nodes)} nodes and ${formatNumber(ends / 2)} links on real sockets require ${formatNumber(needed)} ${resource}, but only ${formatNumber(left)} are available; use a smaller network or the emulated engine`,
    );
  }
}

function toMebibytes(bytes: number): number {
  return Math.ceil(bytes / 2 ** 20);
}
