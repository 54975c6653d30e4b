// Refuses input whose estimated size does not fit in the heap, because Node.js aborts if its heap is full.

import { invalidRequest } from '../../core/protocol/errors.js';
import { heapLimitBytes } from '../../system/heap-size.js';
import { formatBytes } from '../../text/format.js';

/** Part of the heap limit that the young generation and the program itself take. */
const RESERVED_BYTES = 64 * 2 ** 20;

/** Throws INVALID_REQUEST if `bytes` do not fit in the heap. The message starts with `subject`. */
export function checkFitsInHeap(subject: string, bytes: number): void {
  const limit = heapLimitBytes();
  if (bytes + RESERVED_BYTES <= limit) return;
  throw invalidRequest(
    `${subject} needs about ${formatBytes(bytes + RESERVED_BYTES)} of memory, which exceeds the heap limit of ${formatBytes(limit)}; use less data, or raise the limit with NODE_OPTIONS=--max-old-space-size=SIZE`,
  );
}
