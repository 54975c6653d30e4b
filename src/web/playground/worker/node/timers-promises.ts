import { setImmediate as callSoon } from './timers.js';

/** What of `node:timers/promises` the emulator uses. */
export function setImmediate(): Promise<void> {
  return new Promise(callSoon);
}
