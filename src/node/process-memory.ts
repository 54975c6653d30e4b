import { freemem, totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import { readProcFile } from './proc-file.js';

/**
 * Returns the memory available to this process, in bytes. This is the V8 heap limit or the container's limit, whichever
 * is lower.
 */
export function processMemory(): number {
  const constrained = process.constrainedMemory();
  const heap = getHeapStatistics().heap_size_limit;
  return constrained > 0 ? Math.min(heap, constrained) : heap;
}

/**
 * Estimates the memory that new processes can use, in bytes. Linux reports this value. On other systems, the estimate
 * is at least half of the installed memory, because `freemem` can exclude caches that the system releases on demand. On
 * macOS, `freemem` is usually close to zero.
 */
export function availableMemory(): number {
  const [, kibibytes] = /^MemAvailable: +(\d+)/m.exec(readProcFile('/proc/meminfo')) ?? [];
  return kibibytes === undefined ? Math.max(freemem(), totalmem() / 2) : 1_024 * Number(kibibytes);
}
