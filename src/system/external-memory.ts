// Makes V8 run fewer full garbage collections in a server that handles large messages.
//
// Payloads are buffers outside V8's heap. By default, V8 starts a full collection whenever such memory has grown by a
// fixed amount. With this flag, buffers count toward the same limit as the heap, which grows with the live data.

import { setFlagsFromString } from 'node:v8';
import { nodeOptions } from './heap-size.js';

export const EXTERNAL_MEMORY_FLAG = 'external-memory-accounted-in-global-limit';

/**
 * Sets the flag, unless the user has passed it or its negation to Node.js. Only the program may call this function, and
 * only after its startup, because a changed flag makes V8 reject every code cache.
 */
export function countBuffersAsHeap(): void {
  if (!nodeOptions().includes(EXTERNAL_MEMORY_FLAG)) setFlagsFromString(`--${EXTERNAL_MEMORY_FLAG}`);
}
