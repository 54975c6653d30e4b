// Explains a lost connection with the exit of the process that the client has started. See "Processes that exit" in
// clients/README.md. If a call or a stream loses its connection, or a standalone node ends it with CLOSED, every client
// waits briefly for the process to exit. The error then gets a new message, but keeps its code and its reason.

import { Status } from 'nice-grpc-common';
import { PeersterError } from './errors.js';

/** Maximum wait for the exit of a process whose connection has failed. The connection closes first. */
const EXIT_TIMEOUT_MS = 1_000;

/** The exit statuses that only a request causes: a graceful stop, a failed handover, and a second SIGINT or SIGTERM. */
export const STOP_STATUSES: readonly (number | null)[] = [0, 69, 130, 143];

/** Observes one process of a program. */
export class ExitMonitor {
  /** The name of a standalone node. Undefined for a network server. */
  nodeName: string | undefined;
  /** The last line of output that is not blank. */
  lastLine = '';
  /** True if the client has killed, shut down or restarted the node, so that reads wait for a new process. */
  mayRestart = false;
  /** True if the client has called Shutdown. The call may never reach the node, so it explains no crash. */
  isStopRequested = false;
  private cause: string | undefined;
  private readonly waiters = new Set<() => void>();

  /** Records the exit. Call this method after the last line of output. */
  recordExit(status: number | null, signal: string | null): void {
    this.cause = signal === null ? `status ${status}` : `signal ${signal}`;
    this.mayRestart ||= this.isStopRequested && STOP_STATUSES.includes(status);
    for (const wake of this.waiters) wake();
  }

  /** Returns the exit status and the last line of output, or undefined if the process is running. */
  describe(): string | undefined {
    if (this.cause === undefined) return undefined;
    const subject = this.nodeName === undefined ? 'the network server' : `the process of node "${this.nodeName}"`;
    return `${subject} has exited with ${this.cause}${this.lastLine && `; last output: ${this.lastLine}`}`;
  }

  /** Replaces the message of a call's error if the exit has caused the error. Returns any other error unchanged. */
  async explain(error: unknown): Promise<unknown> {
    if (!(error instanceof PeersterError)) return error;
    // A network server also reports CLOSED for its nodes.
    const isClosing = error.reason === 'CLOSED' && this.nodeName !== undefined;
    if (!isClosing && !(error.isTransient && error.reason === '')) return error;
    if (this.cause === undefined) await this.waitForExit();
    const message = this.describe();
    return message === undefined ? error : new PeersterError(error.code, error.reason, message, error.metadata, error);
  }

  /** Throws the error for a read from a watch if the process has exited and no restart is expected. */
  throwIfCrashed(): void {
    const message = this.mayRestart ? undefined : this.describe();
    if (message !== undefined) throw new PeersterError(Status.UNAVAILABLE, '', message);
  }

  private waitForExit(): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        clearTimeout(timer);
        this.waiters.delete(wake);
        resolve();
      };
      const timer = setTimeout(wake, EXIT_TIMEOUT_MS);
      this.waiters.add(wake);
    });
  }
}
