import { apiError } from '../../api/api-error.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { validateName } from '../../core/protocol/node-name.js';
import { suggestSpelling } from '../../core/protocol/spelling.js';
import { formatNames } from '../scenario/node-patterns.js';
import type { EngineKind } from '../scenario/scenario-node.js';
import { NetworkDirectory } from './network-directory.js';
import { NO_PROGRAMS, type ProgramPolicy } from './program-messages.js';
import type { ServedNetwork } from './served-network.js';

/** ms without a call that names it after which a temporary network ends. */
const ABSENCE = 120_000;

/** A network that is being created. */
interface PendingNetwork {
  readonly abortController: AbortController;
  /** Resolves once the network is created, or nothing is left of it. */
  readonly settled: Promise<unknown>;
}

/** The networks of one server, by their names. */
export class Networks {
  private readonly byName = new Map<string, ServedNetwork>();
  /** Networks that are being set up, by their names. */
  private readonly pending = new Map<string, PendingNetwork>();
  /** Those that are being deleted: their names are free once nothing is left of them. */
  private readonly ending = new Map<string, Promise<void>>();
  /** Those that an earlier server had and this one could not open: the reasons, by their directories. */
  readonly lost = new Map<string, string>();
  private isClosed = false;

  /**
   * `programs`: the external programs that nodes may run. `engines`: those that can run here: in a browser only the emulated one. `onAdded`: called
   * with each new network. `dataDirectory`: where networks with real sockets are kept beyond this server.
   */
  constructor(
    readonly programs: ProgramPolicy = NO_PROGRAMS,
    private readonly engines: readonly EngineKind[] = ['emulated'],
    private readonly onAdded: (network: ServedNetwork) => void = () => {},
    readonly dataDirectory?: string | undefined,
  ) {}

  /** All but the temporary ones, which only who knows their names can find. */
  get listed(): readonly ServedNetwork[] {
    return [...this.byName.values()].filter(({ request }) => request?.temporary !== true);
  }

  /** The network of this name. An empty name stands for the only one that is listed. Throws UNKNOWN_NETWORK, INVALID_REQUEST and CLOSED. */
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

  /** The network of this name, once it is set up; undefined where there is none. */
  async findLater(name: string): Promise<ServedNetwork | undefined> {
    await this.pending.get(name)?.settled;
    return this.byName.get(name);
  }

  /**
   * Adds the network that `create` makes, under the requested name or a free one. `signal` is aborted when the network is deleted meanwhile.
   * Throws NAME_IN_USE, INVALID_NAME, and CLOSED for a deleted one.
   */
  async add(
    requestedName: string,
    create: (name: string, signal: AbortSignal) => Promise<ServedNetwork>,
  ): Promise<ServedNetwork> {
    const ending = this.ending.get(requestedName);
    if (ending !== undefined) await ending.catch(() => {}); // who deletes it is told what went wrong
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

  /** Throws UNSUPPORTED for an engine that cannot run here. */
  checkEngine(engine: EngineKind): void {
    if (this.engines.includes(engine)) return;
    throw new PeersterError(
      'UNSUPPORTED',
      `the "${engine}" engine requires a server; use the "emulated" engine or run "peerster network serve"`,
    );
  }

  /** Closes a network, or cancels its creation. Throws UNKNOWN_NETWORK and INVALID_REQUEST. */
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

  /** Closes all networks. There will be no others. */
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
    validateName(name, 'network'); // it is printed within lines, too
    if (this.isTaken(name))
      throw new PeersterError(
        'NAME_IN_USE',
        `network "${name}" already exists; choose another name or delete the network first`,
      );
    const lost = this.describeLost(name);
    if (lost !== undefined) throw new PeersterError('NAME_IN_USE', `${lost}, or choose another name`); // a new one would hide it
    return name;
  }

  private freeName(): string {
    for (let number = 1; ; number++) {
      const name = `net${number}`;
      const isKept = this.dataDirectory !== undefined && NetworkDirectory.find(this.dataDirectory, name) !== undefined; // one that did not come back
      if (!isKept && !this.isTaken(name)) return name;
    }
  }

  /** Why a network of this name has not come back with its server, and what to do; undefined where there is none. */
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
