// The registry of a server's networks. A network is pending while it is being created, then open, then deleting. Its
// name is reserved in all three states.

import { apiError } from '../../api/api-error.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { validateName } from '../../core/protocol/node-name.js';
import { suggestSpelling } from '../../core/protocol/spelling.js';
import { formatNames } from '../scenario/node-patterns.js';
import type { EngineKind } from '../scenario/scenario-node.js';
import { NetworkDirectory } from './network-directory.js';
import { NO_PROGRAMS, type ProgramPolicy } from './program-messages.js';
import type { ServedNetwork } from './served-network.js';

/** Time without a call after which a temporary network is deleted, in milliseconds. */
const ABSENCE = 120_000;

/** A network that is being created. */
interface PendingNetwork {
  readonly abortController: AbortController;
  /** Resolves when the network has been created, or when a failed creation has been cleaned up. */
  readonly settled: Promise<unknown>;
}

/** The networks of one server, by name. */
export class Networks {
  private readonly byName = new Map<string, ServedNetwork>();
  /** Networks that are being created, by name. */
  private readonly pending = new Map<string, PendingNetwork>();
  /** Networks that are being deleted. Their names become available when the deletion completes. */
  private readonly ending = new Map<string, Promise<void>>();
  /** Error messages of saved networks that could not be restored, by directory path. */
  readonly lost = new Map<string, string>();
  private isClosed = false;

  /**
   * @param programs Policy for external programs and custom strategies.
   * @param engines Engines that are available. A browser supports only the emulated engine.
   * @param onAdded Callback for each new network.
   * @param dataDirectory Directory in which networks on the `local` and `processes` engines are persisted.
   */
  constructor(
    readonly programs: ProgramPolicy = NO_PROGRAMS,
    private readonly engines: readonly EngineKind[] = ['emulated'],
    private readonly onAdded: (network: ServedNetwork) => void = () => {},
    readonly dataDirectory?: string | undefined,
  ) {}

  /** All networks except temporary ones, which can be found only by name. */
  get listed(): readonly ServedNetwork[] {
    return [...this.byName.values()].filter(({ request }) => request?.temporary !== true);
  }

  /**
   * Returns the named network. An empty name selects the only listed network. Throws UNKNOWN_NETWORK, INVALID_REQUEST,
   * CLOSED, or INVALID_STATE if the network is still being created.
   */
  find(name: string): ServedNetwork {
    const [first, second] = this.listed;
    if (name === '' && first !== undefined && second === undefined) return first;
    if (name === '' && first !== undefined)
      throw apiError(
        'INVALID_REQUEST',
        (say) => `the server has several networks (${this.formatNames()}); ${say('specify one in the request')}`,
      );
    const found = this.byName.get(name);
    if (found === undefined) throw this.unknownNetwork(name);
    found.calledAt = performance.now();
    return found;
  }

  /** Returns the named network after any pending creation has finished, or undefined if there is no such network. */
  async findLater(name: string): Promise<ServedNetwork | undefined> {
    await this.pending.get(name)?.settled;
    return this.byName.get(name);
  }

  /**
   * Registers the network that `create` returns, under the requested name or a generated one. The signal passed to
   * `create` is aborted if the network is deleted during creation. Throws NAME_IN_USE, INVALID_NAME or CLOSED.
   */
  async add(
    requestedName: string,
    create: (name: string, signal: AbortSignal) => Promise<ServedNetwork>,
  ): Promise<ServedNetwork> {
    const ending = this.ending.get(requestedName);
    // Errors of the deletion are reported to the caller that requested it.
    if (ending !== undefined) await ending.catch(() => {});
    if (this.isClosed) throw this.unknownNetwork(requestedName);
    const name = requestedName === '' ? this.freeName() : this.checkNew(requestedName);
    const abortController = new AbortController();
    const creation = create(name, abortController.signal);
    this.pending.set(name, { abortController, settled: Promise.allSettled([creation]) });
    try {
      const served = await creation;
      this.byName.set(name, served);
      if (served.request?.temporary === true) this.endWhenLeft(served);
      this.onAdded(served);
      return served;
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

  /** Deletes a network and its directory, or cancels its creation. Throws UNKNOWN_NETWORK or INVALID_REQUEST. */
  async remove(name: string): Promise<void> {
    const pendingNetwork = this.pending.get(name);
    if (pendingNetwork === undefined) {
      const served = this.find(name);
      const ended = this.end(served).then(() => served.directory?.remove());
      this.ending.set(served.name, ended);
      return ended.finally(() => this.ending.delete(served.name));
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
      ...[...this.byName.values()].map((served) => this.end(served)),
    ]);
  }

  private endWhenLeft(served: ServedNetwork): void {
    const look = (): void => void (performance.now() - served.calledAt >= ABSENCE && this.remove(served.name));
    const timer = setInterval(look, ABSENCE / 10);
    served.closing.addEventListener('abort', () => clearInterval(timer), { once: true });
  }

  private async end(served: ServedNetwork): Promise<void> {
    this.byName.delete(served.name);
    await served.close();
  }

  private checkNew(name: string): string {
    validateName(name, 'network'); // Network names appear in output lines, so they follow the same rules as node names.
    if (this.isTaken(name))
      throw new PeersterError(
        'NAME_IN_USE',
        `network "${name}" already exists; choose another name or delete the network first`,
      );
    const lost = this.describeLost(name);
    // A new network with this name would hide the one that could not be restored.
    if (lost !== undefined) throw new PeersterError('NAME_IN_USE', `${lost}, or choose another name`);
    return name;
  }

  private freeName(): string {
    for (let number = 1; ; number++) {
      const name = `net${number}`;
      // Skip the names of saved networks that could not be restored.
      const isKept = this.dataDirectory !== undefined && NetworkDirectory.find(this.dataDirectory, name) !== undefined;
      if (!isKept && !this.isTaken(name)) return name;
    }
  }

  /** Returns an error message if a saved network with this name could not be restored, or undefined otherwise. */
  private describeLost(name: string): string | undefined {
    const directory = this.dataDirectory === undefined ? undefined : NetworkDirectory.find(this.dataDirectory, name);
    const reason = directory && this.lost.get(directory.path);
    if (reason === undefined) return undefined;
    return `cannot restore network "${name}": ${reason}. Its messages are in ${directory?.path}; fix the problem and restart the server`;
  }

  private isTaken(name: string): boolean {
    return this.byName.has(name) || this.pending.has(name) || this.ending.has(name);
  }

  private unknownNetwork(name: string): PeersterError {
    if (this.isClosed) return new PeersterError('CLOSED', 'all networks have been closed');
    if (this.pending.has(name))
      return apiError(
        'INVALID_STATE',
        (say) => `network "${name}" is still being created; wait for ${say('CreateNetwork')} to finish`,
      );
    const lost = this.describeLost(name);
    if (lost !== undefined) return new PeersterError('UNKNOWN_NETWORK', lost);
    if (this.listed.length === 0)
      return apiError('UNKNOWN_NETWORK', (say) => `no network exists yet; create one with ${say('CreateNetwork')}`);
    const near = suggestSpelling(
      name,
      this.listed.map((served) => served.name),
    );
    return new PeersterError(
      'UNKNOWN_NETWORK',
      `unknown network "${name}"; ${near === undefined ? `available networks: ${this.formatNames()}` : `did you mean "${near}"?`}`,
    );
  }

  private formatNames(): string {
    return formatNames(this.listed.map(({ name }) => name));
  }
}
