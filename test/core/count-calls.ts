import { vi } from 'vitest';
import { Transfer } from '../../src/core/peers/session.js';
import { Origin } from '../../src/core/rumors/origin.js';

/**
 * Returns how many times `act` calls a method. Tests use the count as a deterministic measure of CPU cost. A node calls
 * `Origin.firstRetainedId` for each origin that it compares, and `Transfer.sentAt` for each rumor that it may send.
 */
export function countCalls(method: 'firstRetainedId' | 'sentAt', act: () => void): number {
  const calls = method === 'sentAt' ? vi.spyOn(Transfer.prototype, method) : vi.spyOn(Origin.prototype, method, 'get');
  act();
  const { length } = calls.mock.calls;
  calls.mockRestore();
  return length;
}
