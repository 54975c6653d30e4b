// Base class for external nodes that run as supervised processes. It handles waiting for readiness, signals, output and
// process exit. An instance covers one process lifetime, so restarting a node creates a new instance.

import { randomUUID } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import type { NodeEvent } from '../../core/protocol/events.js';
import type { Want } from '../../core/protocol/packet.js';
import { MAX_TIMER_DELAY_MS } from '../../system/system-clock.js';
import { ExternalNode, type ExternalNodeInit } from '../engines/foreign-nodes/external-node.js';
import type { SubmittedMessage } from '../engines/foreign-nodes/inferred-state.js';
import type { NodeInit, NodeInstance } from '../engines/sockets/node-instance.js';
import {
  describeExited,
  nodeExitedError,
  type ProcessHandle,
  programFailedError,
} from '../supervisor/process-handle.js';
import type { OutputLine } from '../supervisor/protocol.js';

/**
 * One instance of an external node, running in a supervised process. Subclasses implement how the node is controlled.
 */
export abstract class SupervisedInstance extends ExternalNode implements NodeInstance {
  readonly control = undefined;
  readonly uiAddress = undefined;
  readonly external = this;
  protected process: ProcessHandle | undefined;
  /** Rejects when the node has stopped. */
  protected readonly ended: Promise<never>;

  constructor(
    protected readonly init: NodeInit,
    environment: Omit<ExternalNodeInit, 'name' | 'incarnationId' | 'startTime'>,
  ) {
    super(init.network, init.node, {
      ...environment,
      name: init.name,
      incarnationId: randomUUID(),
      startTime: Date.now(),
    });
    const { ending } = this;
    this.ended = new Promise((_, reject) =>
      ending.addEventListener('abort', () => reject(ending.reason as Error), { once: true }),
    );
    this.ended.catch(() => {}); // Prevent an unhandled rejection if nothing awaits the promise.
  }

  abstract addPeer(address: string): Promise<void>;
  abstract removePeer(address: string): Promise<void>;

  /** Does nothing, because all observable events of an external node are always reported. */
  async subscribe(): Promise<void> {}

  /**
   * Waits until the node is ready, then monitors its process.
   *
   * @param timeout Maximum time to wait, in milliseconds.
   * @param wait Resolves when the node is ready. Its signal is aborted when the result is no longer needed.
   * @param describeMissing Describes what the node has not done yet, for the timeout error.
   * @throws PROGRAM_FAILED if the process exits or times out, or any error from `wait`. The process is killed first.
   */
  async start(
    process: ProcessHandle,
    timeout: number,
    wait: (signal: AbortSignal) => Promise<unknown>,
    describeMissing: () => string,
  ): Promise<this> {
    this.process = process; // An error from `wait` includes the output of the process.
    const waitController = new AbortController();
    const isReady = wait(waitController.signal).then(() => undefined);
    isReady.catch(() => {}); // Prevent an unhandled rejection. The race below throws the first error.
    const late = setTimeout(Math.min(timeout, MAX_TIMER_DELAY_MS), 'late' as const, { signal: waitController.signal });
    late.catch(() => {});
    try {
      const outcome = await Promise.race([isReady, process.exited, late]);
      if (outcome === 'late') {
        const exit = { reason: describeMissing(), lines: await process.output(), timedOut: true };
        throw programFailedError(`${this.name} was not ready after ${timeout / 1_000} s`, exit);
      }
      if (outcome !== undefined)
        throw programFailedError(`${describeExited(this.name, outcome)} before it was ready`, outcome);
    } catch (error) {
      await process.kill();
      throw error;
    } finally {
      waitController.abort();
    }
    void process.exited.then((exit) => {
      const error = nodeExitedError(this.name, exit);
      if (exit.isExpected !== true) this.failure = error.message;
      this.wasKilled = exit.isKilled === true;
      this.stopController.abort(error);
      this.init.onEnd();
    });
    return this;
  }

  vector(): readonly Want[] {
    return this.inferredState.vector();
  }

  nextId(origin: string): number {
    return this.inferredState.nextId(origin);
  }

  async pause(): Promise<void> {
    await this.process?.signal('SIGSTOP');
  }

  async resume(): Promise<void> {
    await this.process?.signal('SIGCONT');
  }

  async terminate(): Promise<void> {
    await this.process?.signal('SIGTERM');
  }

  async crash(): Promise<void> {
    await this.process?.kill();
  }

  end(): Promise<void> {
    return this.crash();
  }

  async printed(): Promise<readonly OutputLine[]> {
    return (await this.process?.output()) ?? [];
  }

  /** A client that gets no confirmation can exit successfully although its paused node has never seen the message. */
  protected override markAccepted(submission: SubmittedMessage): void {
    if (this.init.network.state(this.index) !== 'paused') super.markAccepted(submission);
  }

  protected onEvent(event: NodeEvent): void {
    this.init.onEvent(event);
  }
}
