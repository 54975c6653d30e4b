import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { ProcessHandle } from '../../../src/testbed/supervisor/process-handle.js';
import { killGroup } from '../../../src/testbed/supervisor/supervised-process.js';

function simulateWindows(): void {
  vi.spyOn(process, 'platform', 'get').mockReturnValue('win32');
  onTestFinished(() => void vi.restoreAllMocks());
}

test.each([
  ['SIGTERM', { status: undefined }, true],
  ['SIGTERM', { status: 1 }, true],
  ['SIGTERM', { status: 143, crash: 'an error that the program survived' }, true],
  ['SIGTERM', { status: 1, crash: 'an error that the program survived', lines: [{ wall: 0, text: 'old' }] }, true],
  ['SIGTERM', { status: 2, crash: 'nil pointer dereference' }, false],
  ['SIGTERM', { status: undefined, crash: 'segmentation fault (SIGSEGV)' }, false],
  ['SIGTERM', { status: undefined, isKilled: true }, false],
  ['SIGKILL', { status: undefined }, true],
] as const)('after %s, ProcessHandle takes the exit %o for a requested stop: %s', async (signal, exit, isExpected) => {
  const handle = new ProcessHandle(1, () => {});
  void handle.signal(signal);
  handle.receive({ kind: 'ended', id: 1, reason: '', lines: [{ wall: Date.now(), text: 'new' }], ...exit });
  expect((await handle.exited).isExpected).toBe(isExpected);
});

describe('process control on Windows', () => {
  test.for(['SIGSTOP', 'SIGCONT', 'SIGTERM'] as const)('refuses to send %s and names POSIX', async (signal) => {
    const send = vi.fn<() => void>();
    simulateWindows();
    await expect(new ProcessHandle(1, send).signal(signal)).rejects.toThrow(`requires the POSIX signal ${signal}`);
    expect(send).not.toHaveBeenCalled();
  });

  test('kills the process instead of its group', () => {
    const kill = vi.spyOn(process, 'kill').mockReturnValue(true);
    simulateWindows();
    killGroup(123, 'SIGKILL');
    expect(kill).toHaveBeenCalledWith(123, 'SIGKILL');
  });
});
