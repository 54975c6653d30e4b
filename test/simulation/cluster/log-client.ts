import type { MessageLog } from '../../../src/core/rumors/log.js';
import { scanLog, type VisibleEntry } from '../../../src/node/log-reader.js';

const QUERY = { filter: {}, messages: 64, bytes: Number.POSITIVE_INFINITY };

/** A client that reads a log from its beginning and then follows it, through the reader that the API uses. */
export class LogClient {
  /** The entries that the client has received, by position. */
  readonly received = new Map<number, VisibleEntry>();
  private position = 0;
  private cancelWait: (() => void) | undefined;

  constructor(
    private readonly log: MessageLog,
    private readonly onEntry: (entry: VisibleEntry) => void,
  ) {}

  /** Reads what is available. A blocked client retries only after the log has woken it, so a lost wakeup shows. */
  poll(): void {
    const { log } = this;
    while (this.cancelWait === undefined && (this.position = Math.max(this.position, log.oldest)) < log.end) {
      const { found, position, isBlocked } = scanLog(log, this.position, QUERY);
      this.position = position;
      for (const entry of found) {
        this.received.set(entry.position, entry);
        this.onEntry(entry);
      }
      if (isBlocked) this.cancelWait = log.whenReadable(position, () => void (this.cancelWait = undefined));
    }
  }

  close(): void {
    this.cancelWait?.();
  }
}
