// The user's progress in the lessons, persisted in local storage.

import { storedSignal } from '../ui/browser.js';
import type { Lesson } from './lesson-runner.js';

/** A lesson counts as started once the user has finished its first step. */
type Progress = 'started' | 'completed';

const progressById = storedSignal(
  'peerster.progress',
  (stored): Readonly<Record<string, Progress>> =>
    Object.fromEntries(
      Object.entries(stored ?? {}).filter(
        (entry): entry is [string, Progress] => entry[1] === 'started' || entry[1] === 'completed',
      ),
    ),
);

/** Returns the user's progress in a lesson, or undefined if the user has not started the lesson. */
export function progressOf({ id }: Lesson): Progress | undefined {
  return progressById.value[id];
}

/** Records progress in a lesson. A completed lesson stays completed if the user repeats it. */
export function recordProgress(lesson: Lesson, progress: Progress): void {
  if (progressOf(lesson) !== 'completed') progressById.value = { ...progressById.value, [lesson.id]: progress };
}
