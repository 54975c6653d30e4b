import { setTimeout as callLater, setImmediate as callSoon } from './timers.js';

/** Browser replacement for `setImmediate` from `node:timers/promises`. */
export function setImmediate(): Promise<void> {
  return new Promise(callSoon);
}

/** Browser replacement for `setTimeout` from `node:timers/promises`. */
export function setTimeout(ms: number): Promise<void> {
  return new Promise((resolve) => void callLater(resolve, ms));
}
