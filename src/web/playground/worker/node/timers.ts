// Browser replacements for the timers of Node.js. The build substitutes these exports for the globals of the same names.

const { port1, port2 } = new MessageChannel();
const pending: (() => void)[] = [];
port1.addEventListener('message', () => pending.shift()?.());
port1.start();

/**
 * Browser replacement for `setImmediate`. Uses a MessageChannel because browsers delay nested timers by at least 4 ms,
 * which would slow down the emulator.
 */
export function setImmediate(callback: () => void): void {
  pending.push(callback);
  port2.postMessage(undefined);
}

// The editor replaces the global timers, so that strategies cannot use them.
const startTimeout = self.setTimeout.bind(self);
const startInterval = self.setInterval.bind(self);

/** A timer with the methods that the API handlers call. A browser's own timer is a number, which has no methods. */
class Timer {
  private id: number;

  constructor(private readonly start: () => number) {
    this.id = start();
  }

  refresh(): this {
    this.close();
    this.id = this.start();
    return this;
  }

  /** Does nothing, because a timer does not keep a worker alive. */
  unref(): this {
    return this;
  }

  close(): void {
    self.clearTimeout(this.id); // Also clears an interval.
  }
}

export function setTimeout(callback: () => void, ms?: number, ...values: readonly unknown[]): Timer {
  return new Timer(() => startTimeout(callback, ms, ...values));
}

export function setInterval(callback: () => void, ms?: number): Timer {
  return new Timer(() => startInterval(callback, ms));
}

export function clearTimeout(timer: Timer | undefined): void {
  timer?.close();
}

export { clearTimeout as clearInterval };
