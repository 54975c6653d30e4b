import { vi } from 'vitest';
import { Flight } from '../../src/core/delivery/link/link.js';
import { CourseMode } from '../../src/core/modes/course-mode.js';

/**
 * Returns how many times `act` calls a method. Tests use the count as a deterministic measure of CPU cost. A node calls
 * `CourseMode.nextIdFor` for each origin that it compares, and `Flight.sentAt` for each rumor that it may send.
 */
export function countCalls(method: 'nextIdFor' | 'sentAt', act: () => void): number {
  const calls = method === 'sentAt' ? vi.spyOn(Flight.prototype, method) : vi.spyOn(CourseMode.prototype, method);
  act();
  const { length } = calls.mock.calls;
  calls.mockRestore();
  return length;
}
