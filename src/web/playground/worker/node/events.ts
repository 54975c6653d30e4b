/** What of `node:events` the emulator uses, by the browser's own events. */
export class EventEmitter extends EventTarget {
  emit(name: string): boolean {
    return this.dispatchEvent(new Event(name));
  }

  setMaxListeners(): void {}
}

/** A browser allows any number. */
export function setMaxListeners(): void {}
