const { port1, port2 } = new MessageChannel();
const due: (() => void)[] = [];
port1.addEventListener('message', () => due.shift()?.());
port1.start();

/**
 * Browser replacement for `setImmediate`. Uses a MessageChannel because browsers delay nested timers by at least 4 ms,
 * which would slow down the emulator.
 */
export function setImmediate(act: () => void): void {
  due.push(act);
  port2.postMessage(undefined);
}
