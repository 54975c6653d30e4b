const { port1, port2 } = new MessageChannel();
const due: (() => void)[] = [];
port1.addEventListener('message', () => due.shift()?.());
port1.start();

/** Calls `act` after the events that wait already. A browser's own timers wait 4 ms, which virtual time would stand still for. */
export function setImmediate(act: () => void): void {
  due.push(act);
  port2.postMessage(undefined);
}
