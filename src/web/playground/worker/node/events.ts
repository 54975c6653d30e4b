/** Minimal browser replacement for the EventEmitter of `node:events`, built on EventTarget. */
export class EventEmitter extends EventTarget {
  emit(name: string): boolean {
    return this.dispatchEvent(new Event(name));
  }

  setMaxListeners(): void {}
}

/** Does nothing, because browsers do not limit the number of listeners. */
export function setMaxListeners(): void {}
