// The user's recent attempts at the lessons, persisted in local storage. An attempt is identified by the name of its
// network, which is also its URL.
//
// An attempt can outlast its network, because a server deletes an idle lesson network and the playground loses its
// networks on a reload. The lesson then creates the network again. A finished attempt stays finished, and any other
// attempt starts over.

import { computed } from '@preact/signals';
import type { Network } from '../../gen/web/peerster/v1alpha/network_pb.js';
import type { NetworkSession } from '../network/session.js';
import { instanceOf } from '../route.js';
import { readStored, writeStored } from '../ui/browser.js';
import { type Lesson, LessonRunner, type LessonState } from './lesson-runner.js';
import { lessonNetworkName, parseLessonName } from './lessons.js';
import { recordProgress } from './progress.js';

interface Attempt extends LessonState {
  readonly network: string;
  /** Identifies the network on which the attempt has reached its state. See `instanceOf`. */
  readonly instance: string;
  readonly isFinished: boolean;
  /** Shares `LessonRunner.isLocked` with the pages of the nodes, which can be open in other tabs. */
  readonly isLocked: boolean;
}

const STORAGE_KEY = 'peerster.attempts';
const MAX_STORED_ATTEMPTS = 50;

/** Replaces the verdict of a finished attempt, which described the earlier network. */
const NEW_NETWORK_FEEDBACK = {
  answer: undefined,
  isRight: false,
  text: 'You completed this lesson earlier. Its network has been reset since then.',
  since: 0,
};

/** The attempts that this page has saved last, for use if local storage is unavailable. */
let savedAttempts: readonly Attempt[] = [];

/** Returns a runner that continues the attempt on a loaded session's network and saves each change of its state. */
export function resumeLesson(lesson: Lesson, session: NetworkSession): LessonRunner {
  const { name: network, model } = session;
  const instance = instanceOf(model.info.peek() as Network);
  const runner = new LessonRunner(lesson, session);
  const saved = findAttempt(network);
  if (saved?.instance === instance) runner.restore(saved);
  else if (saved?.isFinished)
    runner.restore({ ...saved, stepIndex: lesson.steps.length - 1, feedback: NEW_NETWORK_FEEDBACK });
  const isLocked = computed(() => {
    void model.version.value; // Subscribe to the model, because another client's action ends the lock.
    return runner.isLocked;
  });
  computed(() => ({ ...runner.state, isFinished: runner.isFinished, isLocked: isLocked.value })).subscribe((state) => {
    saveAttempt({ ...state, network, instance });
    if (state.stepIndex > 0) recordProgress(lesson, state.isFinished ? 'completed' : 'started');
  });
  return runner;
}

/** Returns the network name of the user's latest attempt at a lesson, or a name that starts a new attempt. */
export function findLatestNetwork(lesson: Lesson): string {
  const latest = readAttempts().find(({ network }) => parseLessonName(network)?.lesson === lesson);
  return latest?.network ?? lessonNetworkName(lesson);
}

/** Returns whether a network belongs to a lesson that this browser has not seen complete. */
export function isLockedByLesson(network: string): boolean {
  const lesson = parseLessonName(network)?.lesson;
  return lesson !== undefined && !lesson.allowsChanges && findAttempt(network)?.isLocked !== false;
}

function saveAttempt(attempt: Attempt): void {
  const saved = findAttempt(attempt.network);
  // Another tab with the same lesson may be ahead.
  if (saved?.instance === attempt.instance && saved.stepIndex > attempt.stepIndex) return;
  const others = readAttempts().filter(({ network }) => network !== attempt.network);
  savedAttempts = [attempt, ...others].slice(0, MAX_STORED_ATTEMPTS);
  writeStored(STORAGE_KEY, savedAttempts);
}

function findAttempt(name: string): Attempt | undefined {
  return readAttempts().find(({ network }) => network === name);
}

/** Returns the attempts, newest first. */
function readAttempts(): readonly Attempt[] {
  const stored = [readStored(STORAGE_KEY) ?? savedAttempts].flat() as readonly (Partial<Attempt> | null)[];
  return stored.filter((each): each is Attempt => Number.isInteger(each?.stepIndex) && Array.isArray(each?.results));
}
