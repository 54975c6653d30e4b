import { freemem, totalmem } from 'node:os';
import { cgroupFreeMemory, cgroupMemoryLimit } from './cgroup.js';
import { heapLimitBytes } from './heap-size.js';
import { readProcFile } from './proc-file.js';

/** Returns the memory of the machine or the container's limit, whichever is lower, in bytes. */
export function totalMemory(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY, cgroupMemoryLimit());
}

/** Returns the memory available to this process, in bytes. This is the lower of the V8 heap limit and `totalMemory`. */
export function processMemory(): number {
  return Math.min(heapLimitBytes(), totalMemory());
}

/**
 * Estimates the memory that new processes can use, in bytes. Linux reports this value for the machine, and a container's
 * limit can lower it. On other systems, the estimate is at least half of the installed memory, because `freemem` can
 * exclude caches that the system releases on demand. On macOS, `freemem` is usually close to zero.
 */
export function availableMemory(): number {
  const [, kibibytes] = /^MemAvailable: +(\d+)/m.exec(readProcFile('/proc/meminfo')) ?? [];
  const onMachine = kibibytes === undefined ? Math.max(freemem(), totalmem() / 2) : 1_024 * Number(kibibytes);
  return Math.min(onMachine, cgroupFreeMemory());
}
