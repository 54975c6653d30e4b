// Keeps the code under test from ending the grader's process, as a test runner does. Errors are attributed by their
// asynchronous context, so that several submissions can be graded at the same time.

import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate } from 'node:timers/promises';

/** In guarded code, holds the function that fails the run. */
const failRun = new AsyncLocalStorage<(error: Error) => void>();
let guardCount = 0;
let originalExit: typeof process.exit;

/** Intercepts uncaught errors and `process.exit` in the code that {@link run} starts, until the guard is disposed of. */
export class UncaughtErrorGuard implements Disposable {
  constructor() {
    if (guardCount++ > 0) return;
    // oxlint-disable-next-line typescript/unbound-method -- The function is restored or called on `process`.
    originalExit = process.exit;
    process.exit = guardedExit;
    process.on('uncaughtException', onUncaughtException).on('unhandledRejection', onUnhandledRejection);
  }

  /** Calls `action`, and rejects as soon as the action or any code that it has started fails. */
  run<T>(action: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      // Node.js reports an unhandled rejection only after all promise callbacks have run.
      failRun.run(reject, async () => setImmediate(await action())).then(resolve, reject);
    });
  }

  [Symbol.dispose](): void {
    if (--guardCount > 0) return;
    process.exit = originalExit;
    process.off('uncaughtException', onUncaughtException).off('unhandledRejection', onUnhandledRejection);
  }
}

function guardedExit(...args: Parameters<typeof process.exit>): never {
  if (failRun.getStore() === undefined) return originalExit.apply(process, args);
  throw new Error(`process.exit(${args.join()}) was called`);
}

function onUncaughtException(error: unknown): void {
  report('uncaughtException', 'uncaught exception', error);
}

function onUnhandledRejection(error: unknown): void {
  report('unhandledRejection', 'unhandled rejection', error);
}

function report(event: string, description: string, cause: unknown): void {
  const fail = failRun.getStore();
  if (fail !== undefined) fail(new Error(description, { cause }));
  // An error of other code has its usual effect.
  else if (process.listenerCount(event) === 1) throw cause;
}
