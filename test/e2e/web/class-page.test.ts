import { expect } from 'vitest';
import { gradeClass } from '../../../src/coursework/grader/grade-class.js';
import { renderClassPage } from '../../../src/coursework/grader/pages.js';
import { conformance, grading, submission } from '../../coursework/grader/submissions.js';
import { test } from './browser.js';

/** The totals are 10, 8.75 and 7.5, which sort differently as text. Every requirement with points has a result. */
const GRADING = grading(
  'networks: []\nrequirements: { G1: 2.5, G2: 1.25, G3: 1.25, G4: 1.25, G5: 1.25, G6: 1.25, G7: 1.25 }',
);
const ALL_PASSED = {
  G1: 'passed',
  G2: 'passed',
  G3: 'passed',
  G4: 'passed',
  G5: 'passed',
  G6: 'passed',
  G7: 'passed',
} as const;
const GRADED = gradeClass(GRADING, [
  submission('Ann', { conformance: conformance(ALL_PASSED), seconds: 100.25 }),
  submission('Bob', { conformance: conformance({ ...ALL_PASSED, G5: 'failed' }), seconds: 100.5 }),
  submission('Carl', { conformance: conformance({ ...ALL_PASSED, G5: 'failed', G2: 'failed' }), seconds: 9 }),
]);

test('the class table sorts columns numerically and filters students by violated requirement', async ({ page }) => {
  await page.setContent(renderClassPage(GRADED, (name) => `${name}.html`));
  const shown = () => page.locator('.class tbody tr:visible td:first-child').allTextContents();
  await page.getByRole('button', { name: 'time' }).click();
  expect(await shown()).toEqual(['Carl', 'Ann', 'Bob']);
  await page.getByRole('button', { name: 'total' }).click();
  expect(await shown()).toEqual(['Carl', 'Bob', 'Ann']);
  await page.locator('[data-filter=G2]').click();
  expect(await shown()).toEqual(['Carl']);
});
