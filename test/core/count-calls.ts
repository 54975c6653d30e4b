import { vi } from 'vitest';
import { Origin } from '../../src/core/rumors/origin.js';

/**
 * Returns how many times `act` calls a method of `Origin`. Tests use the count as a deterministic measure of CPU cost.
 */
export function countCalls(method: 'sendableEnd' | 'skipImplied', act: () => void): number {
  const calls = vi.spyOn(Origin.prototype, method);
  act();
  const { length } = calls.mock.calls;
  calls.mockRestore();
  return length;
}
