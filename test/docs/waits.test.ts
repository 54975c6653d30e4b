// Tests that the shell examples give up if a node does not start.
import { expect, test } from 'vitest';
import { codeBlocksIn } from '../support/code-blocks.js';

const LINES = ['sh', 'bash', 'console'].flatMap(codeBlocksIn).flatMap(({ text }) => text.split('\n'));
const RETRY_DEFINITIONS = new Set(LINES.filter((line) => line.startsWith('retry()')));

test('shell examples wait with the same retry function instead of an unbounded loop', () => {
  expect(LINES.filter((line) => /(^|[;&|({$]|\bdo) *(until|while) (?!read )/.test(line))).toEqual([]);
  expect(RETRY_DEFINITIONS.size).toBe(1);
});
