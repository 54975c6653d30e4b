// Tests the stored progress in the lessons.

import { expect, onTestFinished, test, vi } from 'vitest';
import { INTRO_LESSON } from '../../../src/web/lessons/introduction.js';
import { recordProgress } from '../../../src/web/lessons/progress.js';
import { readStored } from '../../../src/web/ui/browser.js';
import { stubStorage } from '../stub-storage.js';

test('recordProgress keeps the progress that another tab has stored', () => {
  stubStorage({ 'peerster.progress': '{"cut":"completed"}' });
  onTestFinished(() => void vi.unstubAllGlobals());
  recordProgress(INTRO_LESSON, 'started');
  expect(readStored('peerster.progress')).toEqual({ cut: 'completed', hello: 'started' });
});
