import { vi } from 'vitest';
import { Origin } from '../../src/core/rumors/origin.js';

/** How often `act` makes a node look at an origin. */
export function countCalls(method: 'endFor' | 'skipVouched', act: () => void): number {
  const calls = vi.spyOn(Origin.prototype, method);
  act();
  const { length } = calls.mock.calls;
  calls.mockRestore();
  return length;
}
