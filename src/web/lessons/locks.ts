// Shares the lock of a lesson with the pages of its nodes, which can be open in other tabs and have no `LessonRunner`.

import { readStored, writeStored } from '../ui/browser.js';
import { parseLessonName } from './lessons.js';

const STORAGE_KEY = 'peerster.unlocked';
/** Number of unlocked networks that are remembered. */
const MAX_STORED_NETWORKS = 20;

/** Returns whether a network belongs to a lesson that this browser has not seen complete. */
export function isLockedByLesson(network: string): boolean {
  const lesson = parseLessonName(network)?.lesson;
  return lesson !== undefined && !lesson.allowsChanges && !readUnlocked().includes(network);
}

export function recordLock(network: string, isLocked: boolean): void {
  const others = readUnlocked().filter((name) => name !== network);
  writeStored(STORAGE_KEY, isLocked ? others : [network, ...others].slice(0, MAX_STORED_NETWORKS));
}

function readUnlocked(): readonly unknown[] {
  return [readStored(STORAGE_KEY) ?? []].flat();
}
