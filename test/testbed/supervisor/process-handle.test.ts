import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { ProcessHandle } from '../../../src/testbed/supervisor/process-handle.js';
import { killGroup } from '../../../src/testbed/supervisor/supervised-process.js';

function simulateWindows(): void {
  vi.spyOn(process, 'platform', 'get').mockReturnValue('win32');
  onTestFinished(() => void vi.restoreAllMocks());
}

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
