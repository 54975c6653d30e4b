import { vi } from 'vitest';
import { CourseMode } from '../../src/core/modes/course-mode.js';
import { Transfer } from '../../src/core/peers/session.js';

/**
 * Returns how many times `act` calls a method. Tests use the count as a deterministic measure of CPU cost. A node calls
 * `CourseMode.nextIdFor` for each origin that it compares, and `Transfer.sentAt` for each rumor that it may send.
 */
export function countCalls(method: 'nextIdFor' | 'sentAt', act: () => void): number {
  const calls = method === 'sentAt' ? vi.spyOn(Transfer.prototype, method) : vi.spyOn(CourseMode.prototype, method);
  act();
  const { length } = calls.mock.calls;
  calls.mockRestore();
  return length;
}
