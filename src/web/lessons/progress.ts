// The user's progress in the lessons, persisted in local storage.

import { readStored, storedSignal } from '../ui/browser.js';
import type { Lesson } from './lesson-runner.js';

/** A lesson counts as started once the user has finished its first step. */
type Progress = 'started' | 'completed';

const STORAGE_KEY = 'peerster.progress';
const progressById = storedSignal(STORAGE_KEY, parseProgress);

function parseProgress(stored: unknown): Readonly<Record<string, Progress>> {
  return Object.fromEntries(
    Object.entries(stored ?? {}).filter(
      (entry): entry is [string, Progress] => entry[1] === 'started' || entry[1] === 'completed',
    ),
  );
}

/** Returns the user's progress in a lesson, or undefined if the user has not started the lesson. */
export function progressOf({ id }: Lesson): Progress | undefined {
  return progressById.value[id];
}

/** Records progress in a lesson. A completed lesson stays completed if the user repeats it. */
export function recordProgress(lesson: Lesson, progress: Progress): void {
  // Another tab may have recorded progress since this page was loaded.
  const known = { ...progressById.peek(), ...parseProgress(readStored(STORAGE_KEY)) };
  progressById.value = known[lesson.id] === 'completed' ? known : { ...known, [lesson.id]: progress };
}
