// The registry of a server's networks. A network is pending while it is being created, then open, then deleting. Its
// name is reserved in all three states. If a network outgrows the memory budget, the registry closes the network and
// remembers the reason until the name is deleted or reused.

import { apiError } from '../../api/api-error.js';
import { setBounded } from '../../core/collections.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { validateName } from '../../core/protocol/node-name.js';
import { suggestSpelling } from '../../core/protocol/spelling.js';
import { DEFAULT_PROGRAM_POLICY, type ProgramPolicy } from '../launchers/api/program-messages.js';
import { formatNames } from '../scenario/node-patterns.js';
import type { EngineKind } from '../scenario/scenario-node.js';
import type { HostedNetwork } from './hosted-network.js';
import { createUnmeasuredBudget, type MemoryAccount } from './memory/memory-budget.js';

/** Time without a call after which a temporary network is deleted, in milliseconds. */
const TEMPORARY_IDLE_TIMEOUT_MS = 120_000;

/** Maximum number of stopped networks whose errors are remembered. */
const MAX_STOPPED_NETWORKS = 1_000;

/** A network that is being created. */
interface PendingNetwork {
  readonly abortController: AbortController;
  /** Resolves when the network has been created, or when a failed creation has been cleaned up. */
  readonly settled: Promise<unknown>;
}

/** The networks of one server, by name. */
export class NetworkRegistry {
  private readonly byName = new Map<string, HostedNetwork>();
  /** Networks that are being created, by name. */
  private readonly pending = new Map<string, PendingNetwork>();
  /** Networks that are being deleted. Their names become available when the deletion completes. */
  private readonly deleting = new Map<string, Promise<void>>();
  /** The error messages of networks that were stopped because they outgrew the memory budget, by name. */
  private readonly stopped = new Map<string, string>();
  private isClosed = false;

  /**
   * @param programs Policy for external programs and custom strategies.
   * @param engines Engines that are available. A browser supports only the emulated engine.
   * @param onAdded Callback for each new network.
   * @param budget The memory budget that the networks share.
   */
  constructor(
    readonly programs: ProgramPolicy = DEFAULT_PROGRAM_POLICY,
    private readonly engines: readonly EngineKind[] = ['emulated'],
    private readonly onAdded: (network: HostedNetwork) => void = () => {},
    readonly budget = createUnmeasuredBudget(),
  ) {}

  /** All networks except temporary ones, which can be found only by name. */
  get listed(): readonly HostedNetwork[] {
    return [...this.byName.values()].filter(({ request }) => request?.temporary !== true);
  }

  /**
   * Returns the named network. An empty name selects the only listed network. Throws UNKNOWN_NETWORK, INVALID_REQUEST,
   * CLOSED, MEMORY_BUDGET_EXCEEDED if the network was stopped, or INVALID_STATE if the network is still being created.
   */
  find(name: string): HostedNetwork {
    const [first, second] = this.listed;
    if (name === '' && second !== undefined)
      throw apiError(
        'INVALID_REQUEST',
        (term) => `the server has several networks (${this.formatNames()}); ${term('specify one in the request')}`,
      );
    const found = name === '' ? first : this.byName.get(name);
    if (found === undefined) throw this.unknownNetwork(name);
    found.lastCallAt = performance.now();
    return found;
  }

  /** Returns the named network after any pending creation has finished, or undefined if there is no such network. */
  async findWhenReady(name: string): Promise<HostedNetwork | undefined> {
    await this.pending.get(name)?.settled;
    return this.byName.get(name);
  }

  /**
   * Registers the network that `create` returns, under the requested name or a generated one. The signal passed to
   * `create` is aborted if the network is deleted or stopped during creation. Throws NAME_IN_USE, INVALID_NAME or CLOSED.
   */
  async add(
    requestedName: string,
    create: (name: string, signal: AbortSignal, memory: MemoryAccount) => Promise<HostedNetwork>,
  ): Promise<HostedNetwork> {
    const deletion = this.deleting.get(requestedName);
    // Ignore errors here. If the deletion fails, the error is reported to the caller that requested the deletion.
    if (deletion !== undefined) await deletion.catch(() => {});
    if (this.isClosed) throw this.unknownNetwork(requestedName);
    const name = requestedName === '' ? this.freeName() : this.checkNew(requestedName);
    const abortController = new AbortController();
    const memory = this.budget.open(name);
    memory.stopped.addEventListener('abort', () => {
      abortController.abort(memory.stopped.reason);
      const hosted = this.byName.get(name);
      if (hosted?.memory === memory) this.stop(hosted);
    });
    const creation = create(name, abortController.signal, memory);
    this.pending.set(name, { abortController, settled: Promise.allSettled([creation]) });
    try {
      const hosted = await creation;
      this.byName.set(name, hosted);
      if (hosted.request?.temporary === true) this.deleteWhenIdle(hosted);
      this.stopped.delete(name);
      this.onAdded(hosted);
      if (memory.stopped.aborted) this.stop(hosted);
      return hosted;
    } catch (error) {
      memory.close();
      throw error;
    } finally {
      this.pending.delete(name);
    }
  }

  /** Throws UNSUPPORTED if the engine is not available in this environment. */
  checkEngine(engine: EngineKind): void {
    if (this.engines.includes(engine)) return;
    throw new PeersterError(
      'UNSUPPORTED',
      `the "${engine}" engine requires a server; use the "emulated" engine or run "peerster network serve"`,
    );
  }

  /** Deletes a network, or cancels its creation. Throws UNKNOWN_NETWORK or INVALID_REQUEST. */
  async remove(name: string): Promise<void> {
    const pendingNetwork = this.pending.get(name);
    if (pendingNetwork === undefined && this.stopped.delete(name)) return this.deleting.get(name);
    if (pendingNetwork === undefined) {
      const hosted = this.find(name);
      const ended = this.end(hosted);
      this.deleting.set(hosted.name, ended);
      return ended.finally(() => this.deleting.delete(hosted.name));
    }
    pendingNetwork.abortController.abort(
      new PeersterError('CLOSED', `network "${name}" was deleted while it was being created`),
    );
    await pendingNetwork.settled;
  }

  /** Closes all networks, and prevents new ones from being added. */
  async close(): Promise<void> {
    this.isClosed = true;
    await Promise.all([
      ...[...this.pending.keys()].map((name) => this.remove(name)),
      ...[...this.byName.values()].map((hosted) => this.end(hosted)),
      Promise.allSettled(this.deleting.values()),
    ]);
  }

  private deleteWhenIdle(hosted: HostedNetwork): void {
    const checkIdle = (): void =>
      void (performance.now() - hosted.lastCallAt >= TEMPORARY_IDLE_TIMEOUT_MS && this.remove(hosted.name));
    const timer = setInterval(checkIdle, TEMPORARY_IDLE_TIMEOUT_MS / 10);
    hosted.closing.addEventListener('abort', () => clearInterval(timer), { once: true });
  }

  private async end(hosted: HostedNetwork): Promise<void> {
    this.byName.delete(hosted.name);
    await hosted.close().finally(() => hosted.memory.close());
  }

  /** Closes a network that has outgrown the memory budget. */
  private stop(hosted: HostedNetwork): void {
    const { name, memory } = hosted;
    // Store only the message, because the stack trace of the error refers to the network's objects.
    const { message } = memory.stopped.reason as Error;
    setBounded(this.stopped, name, message, MAX_STOPPED_NETWORKS);
    this.byName.delete(name);
    // The network may be in the middle of a step, so close it afterward.
    const ended = Promise.resolve().then(() => this.end(hosted));
    this.deleting.set(name, ended);
    void Promise.allSettled([ended]).then(() => this.deleting.delete(name));
  }

  private checkNew(name: string): string {
    validateName(name, 'network'); // Network names appear in output lines, so they follow the same rules as node names.
    if (this.isTaken(name))
      throw new PeersterError(
        'NAME_IN_USE',
        `network "${name}" already exists; choose another name or delete the network first`,
      );
    return name;
  }

  private freeName(): string {
    for (let number = 1; ; number++) {
      const name = `net${number}`;
      if (!this.isTaken(name) && !this.stopped.has(name)) return name;
    }
  }

  private isTaken(name: string): boolean {
    return this.byName.has(name) || this.pending.has(name) || this.deleting.has(name);
  }

  private unknownNetwork(name: string): PeersterError {
    if (this.isClosed) return new PeersterError('CLOSED', 'all networks have been closed');
    if (this.pending.has(name))
      return apiError(
        'INVALID_STATE',
        (term) => `network "${name}" is still being created; wait for ${term('CreateNetwork')} to finish`,
      );
    const stopped = name === '' ? [...this.stopped.values()].at(-1) : this.stopped.get(name);
    if (stopped !== undefined) return new PeersterError('MEMORY_BUDGET_EXCEEDED', stopped);
    if (this.listed.length === 0)
      return apiError('UNKNOWN_NETWORK', (term) => `no network exists yet; create one with ${term('CreateNetwork')}`);
    const suggestion = suggestSpelling(
      name,
      this.listed.map((hosted) => hosted.name),
    );
    return new PeersterError(
      'UNKNOWN_NETWORK',
      `unknown network "${name}"; ${suggestion === undefined ? `available networks: ${this.formatNames()}` : `did you mean "${suggestion}"?`}`,
    );
  }

  private formatNames(): string {
    return formatNames(this.listed.map(({ name }) => name));
  }
}
