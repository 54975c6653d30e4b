import { vi } from 'vitest';
import { Flight } from '../../src/core/delivery/sender/sender.js';
import { CourseMode } from '../../src/core/modes/course-mode.js';
import { DefaultMode } from '../../src/core/modes/default-mode.js';

/**
 * Returns how many times `act` calls a method. Tests use the count as a deterministic measure of CPU cost. A node calls
 * `Mode.nextIdFor` for each origin that it compares, and `Flight.sentAt` for each rumor that it may send.
 */
export function countCalls(method: 'nextIdFor' | 'sentAt', act: () => void): number {
  const spies =
    method === 'sentAt'
      ? [vi.spyOn(Flight.prototype, method)]
      : [DefaultMode, CourseMode].map(({ prototype }) => vi.spyOn(prototype, method));
  act();
  const count = spies.reduce((sum, { mock }) => sum + mock.calls.length, 0);
  for (const spy of spies) spy.mockRestore();
  return count;
}
