// One start of a program of others, until it ends: with its process, what it printed, and whether it is ready.
import { randomUUID } from 'node:crypto';
import { setTimeout } from 'node:timers/promises';
import type { NodeEvent } from '../../core/protocol/events.js';
import type { Want } from '../../core/protocol/packet.js';
import { ExternalNode, type ExternalNodeInit } from '../engines/external-node.js';
import type { NodeInit, NodeInstance } from '../engines/sockets/node-instance.js';
import { nodeExitedError, type ProcessHandle, programFailed } from '../supervisor/process-handle.js';
import type { OutputLine } from '../supervisor/protocol.js';

/** One instance of an external node in a process of the supervisor. Subclasses decide how it is driven. */
export abstract class SupervisedInstance extends ExternalNode implements NodeInstance {
  readonly control = undefined;
  readonly uiAddress = undefined;
  readonly external = this;
  protected process: ProcessHandle | undefined;
  /** Rejects once it has ended. */
  protected readonly ended: Promise<never>;

  constructor(
    protected readonly init: NodeInit,
    facts: Omit<ExternalNodeInit, 'name' | 'incarnationId' | 'startTime'>,
  ) {
    super(init.network, init.node, { ...facts, name: init.name, incarnationId: randomUUID(), startTime: Date.now() });
    const { ending } = this;
    this.ended = new Promise((_, reject) =>
      ending.addEventListener('abort', () => reject(ending.reason as Error), { once: true }),
    );
    this.ended.catch(() => {}); // it may have no caller
  }

  abstract addPeer(address: string): Promise<void>;
  abstract removePeer(address: string): Promise<void>;

  /** What can be known of its events is reported anyway. */
  async subscribe(): Promise<void> {}

  /**
   * Resolves once it is ready, as `wait` does, which gets a signal for when nobody waits any more. `timeout`: ms. `describeMissing`: what it has not done
   * yet, in words. Throws PROGRAM_FAILED, and what `wait` throws; the process is killed then.
   */
  async start(
    process: ProcessHandle,
    timeout: number,
    wait: (signal: AbortSignal) => Promise<unknown>,
    describeMissing: () => string,
  ): Promise<this> {
    const over = new AbortController();
    const isReady = wait(over.signal).then(() => undefined);
    isReady.catch(() => {}); // the first failure is thrown below
    const late = setTimeout(timeout, 'late' as const, { signal: over.signal });
    late.catch(() => {});
    try {
      const outcome = await Promise.race([isReady, process.exited, late]);
      if (outcome === 'late') {
        const exit = { reason: describeMissing(), lines: await process.output(), timedOut: true };
        throw programFailed(`${this.name} was not ready after ${timeout / 1_000} s`, exit);
      }
      if (outcome !== undefined) throw programFailed(`${this.name} exited before it was ready`, outcome);
    } catch (error) {
      await process.kill();
      throw error;
    } finally {
      over.abort();
    }
    this.process = process;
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

  protected onEvent(event: NodeEvent): void {
    this.init.onEvent(event);
  }
}
