// Vitest setup file that ends a test that blocks its thread, for example in an endless loop. Vitest's own timeout is a
// timer on the blocked thread, so it never fires. A second thread prints the test's name and kills the worker process.
import { url as inspectorUrl } from 'node:inspector';
import { Worker } from 'node:worker_threads';
import { aroundEach } from 'vitest';

/** Time beyond a test's timeout in which Vitest can report the timeout and run the test's hooks. */
const GRACE_MS = 10_000;

const WATCHDOG = `
  let timer;
  require('node:worker_threads').parentPort.on('message', (test) => {
    clearTimeout(timer);
    if (test === null) return;
    timer = setTimeout(() => {
      require('node:fs').writeSync(2, 'FAIL  ' + test.name + ' is still running after ' + test.limit + ' ms\\n');
      process.kill(process.pid, 'SIGKILL');
    }, test.limit);
  });`;

// Vitest evaluates this file again for each test file of a worker process.
const shared = globalThis as { testWatchdog?: Worker };
shared.testWatchdog ??= new Worker(WATCHDOG, { eval: true, execArgv: [] });
const watchdog = shared.testWatchdog;
watchdog.unref();

aroundEach(async (runTest, { task }) => {
  // The watchdog has one timer, which concurrent tests cannot share. A debugger blocks the thread on purpose.
  if (task.concurrent || task.timeout === 0 || inspectorUrl() !== undefined) return runTest();
  watchdog.postMessage({ name: task.fullName, limit: task.timeout + GRACE_MS }, []);
  await runTest();
  watchdog.postMessage(null, []);
});
