// Tests the files that an instructor copies over every submission.

import { execSync } from 'node:child_process';
import { chmodSync, existsSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { gradeClass } from '../../../src/coursework/grader/grade-class.js';
import { copyWithOverlay, OVERLAY_ARCHIVE, readOverlay, withOverlay } from '../../../src/coursework/grader/overlay.js';
import { renderStudentPage } from '../../../src/coursework/grader/pages.js';
import { hashGradingInputs } from '../../../src/coursework/grader/result-store.js';
import { files } from '../../support/submissions.js';
import { newDirectory } from '../../support/test-directory.js';
import { grading, submission } from './submissions.js';

function createDirectory(texts: Readonly<Record<string, string>>): string {
  const directory = newDirectory();
  files(texts)(directory);
  return directory;
}

test('copyWithOverlay writes into the project root of a copy and does not follow symbolic links', async () => {
  const outside = createDirectory({ 'b.txt': 'outside' });
  const original = createDirectory({ 'hw/main.py': 'add("--gossipAddr")', 'hw/a.txt': 'student', 'hw/d.txt/x': '' });
  symlinkSync(outside, join(original, 'hw/web'));
  symlinkSync(join(outside, 'b.txt'), join(original, 'hw/c.txt'));
  const texts = { 'a.txt': 'a', 'web/b.txt': 'b', 'c.txt': 'c', 'd.txt': 'd' };
  const {
    directory = '',
    root,
    remove,
  } = await copyWithOverlay(original, readOverlay(createDirectory(texts)), newDirectory());
  expect(Object.keys(texts).map((path) => readFileSync(join(directory, 'hw', path), 'utf8'))).toEqual(
    Object.values(texts),
  );
  await remove();
  expect([root, existsSync(directory)]).toEqual(['hw', false]);
  expect(readFileSync(join(outside, 'b.txt'), 'utf8')).toBe('outside');
  expect(readFileSync(join(original, 'hw/a.txt'), 'utf8')).toBe('student');
});

test('copyWithOverlay makes a read-only directory writable', async () => {
  const original = createDirectory({ 'web/a.txt': 'student' });
  chmodSync(join(original, 'web'), 0o555);
  const overlay = readOverlay(createDirectory({ 'web/a.txt': 'instructor' }));
  const { directory = '' } = await copyWithOverlay(original, overlay, newDirectory());
  chmodSync(join(original, 'web'), 0o755);
  expect(statSync(join(directory, 'web')).mode & 0o200).toBe(0o200);
});

test('copyWithOverlay withholds the grade if a file differs from an overlay file only in case', async () => {
  const overlay = readOverlay(createDirectory({ 'handlers.go': '' }));
  expect(await copyWithOverlay(createDirectory({ 'Handlers.go': '' }), overlay, newDirectory())).toMatchObject({
    directory: undefined,
    isGraderFailure: true,
    problem: expect.stringContaining('Handlers.go differs from handlers.go only in case'),
  });
});

test('withOverlay runs a command on the overlay without modifying the current directory', () => {
  const cwd = createDirectory({ 'my hw/a.txt': 'student' });
  const { archive } = readOverlay(createDirectory({ 'a.txt': 'instructor' }));
  writeFileSync(join(cwd, OVERLAY_ARCHIVE), archive, 'base64');
  const env = { ...process.env, TMPDIR: newDirectory() };
  expect(execSync(withOverlay('cat */a.txt', 'my hw'), { cwd, env, encoding: 'utf8' })).toBe('instructor');
  expect(readFileSync(join(cwd, 'my hw/a.txt'), 'utf8')).toBe('student');
  expect(readdirSync(cwd)).toHaveLength(2);
});

test('a changed overlay invalidates stored results, and an identical overlay does not', async () => {
  const ann = { name: 'ann', path: '', directory: createDirectory({ 'main.go': '' }), problem: undefined };
  const hashWith = (text: string) => {
    const overlay = readOverlay(createDirectory({ 'a.go': text }));
    return hashGradingInputs(ann, { grading: { ...grading('overlay: x'), overlay }, isSandboxed: true, program: '' });
  };
  expect(await hashWith('old')).toBe(await hashWith('old'));
  expect(await hashWith('old')).not.toBe(await hashWith('new'));
});

test("the student's page lists the overlay and applies it in the commands", () => {
  const config = { ...grading('overlay: x'), overlay: readOverlay(createDirectory({ 'web/a.go': '' })) };
  const { grades } = gradeClass(config, [submission('ann', { failure: 'cannot build', overlayRoot: 'hw' })]);
  const page = grades.map((grade) => renderStudentPage(config, grade)).join('');
  expect(page).toContain('<li>hw/web/a.go</li>');
  expect(page).toContain(`tar -xzf ${OVERLAY_ARCHIVE} -C ./hw`);
});

test('readOverlay rejects a directory without files', () => {
  expect(() => readOverlay(newDirectory())).toThrow('contains no files');
});
