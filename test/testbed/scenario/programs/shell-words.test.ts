import { expect, onTestFinished, test, vi } from 'vitest';
import { quoteShellWord, splitShellWords } from '../../../../src/testbed/scenario/programs/commands.js';

test.each([
  ['linux', ['.client.exe', 'C:\\my work\\a.py']],
  ['win32', ['.\\client.exe', 'C:\\my work\\a.py']],
] as const)('splitShellWords keeps the backslashes of an unquoted path only on Windows: %s', (platform, words) => {
  vi.stubGlobal('process', Object.create(process, { platform: { value: platform } }));
  onTestFinished(() => void vi.unstubAllGlobals());
  expect(splitShellWords('.\\client.exe "C:\\my work\\a.py"')).toEqual(words);
  expect(splitShellWords(quoteShellWord("C:\\Ann's"))).toEqual(["C:\\Ann's"]);
});
