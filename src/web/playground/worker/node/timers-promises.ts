import { setImmediate as callSoon } from './timers.js';

/** Browser replacement for `setImmediate` from `node:timers/promises`. */
export function setImmediate(): Promise<void> {
  return new Promise(callSoon);
}
