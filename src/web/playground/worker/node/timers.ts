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
