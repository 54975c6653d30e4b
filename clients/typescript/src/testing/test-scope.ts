import { invalidStateError } from '../errors.js';
import { Network } from '../network.js';
import type { Node } from '../node.js';
import { describeFailure } from './describe-failure.js';
import { describeNodeFailures, FailureCheck } from './failure-check.js';
import type { ReplayCheck } from './replay-check.js';
import { startSharedNetwork } from './shared-server.js';
import type { Started, StartNetworkOptions } from './start.js';
import { readTestSettings, warnOnce } from './test-settings.js';

const MAX_FALLBACK_LINES = 10;

/** Owns the nodes and networks of one run of a test, and chooses their seed and engine. */
export class TestScope {
  /** The seeds in use that PEERSTER_TEST_SEED would override. */
  readonly seeds = new Set<number>();
  /** The open clients, each with the number of lines that its process had printed before the test used it. */
  private readonly clients = new Map<Started<Node | Network>, number>();
  private readonly failureChecks: FailureCheck[] = [];
  private isClosed = false;

  /**
   * @param repetition - Number of earlier runs of the same test.
   * @param check - Receives the networks of the scope.
   */
  constructor(
    private readonly repetition: number,
    private readonly check?: ReplayCheck,
  ) {}

  /** The open networks, in the order of their creation. */
  get networks(): readonly Network[] {
    return [...this.clients.keys()].filter((client) => client instanceof Network);
  }

  /** Starts a network. Its seed comes from the options, PEERSTER_TEST_SEED, the file or the repetition, in that order. */
  async startNetwork(options: StartNetworkOptions = {}): Promise<Started<Network>> {
    const { engine, fixedSeed, baseSeed } = readTestSettings();
    const runSeed = fixedSeed ?? (baseSeed + this.repetition) % 2 ** 53;
    const seed = options.seed ?? fixedSeed;
    const defaultEngine = options.external === undefined ? engine : undefined; // A program determines its engine.
    const completed = { ...options, engine: options.engine ?? defaultEngine, seed };
    let usedSeed = runSeed;
    try {
      const network = await this.track(() => startSharedNetwork(completed, runSeed));
      usedSeed = network.seed;
      if (this.repetition > 0 && (seed !== undefined || usedSeed !== runSeed))
        warnOnce('repeated runs use the same seed, because the test, its network file or PEERSTER_TEST_SEED sets it');
      return network;
    } finally {
      if (options.seed === undefined) this.seeds.add(usedSeed);
    }
  }

  /** Starts a client and keeps it until the client or the scope is closed. */
  async track<Client extends Started<Node | Network>>(start: () => Promise<Client>): Promise<Client> {
    const client = await start();
    // The function of a test that has timed out keeps running.
    if (this.isClosed) {
      await client.close();
      throw invalidStateError('the test has already ended; await startNetwork and startNode within the test');
    }
    this.clients.set(client, client.program.lineCount);
    const failureCheck = new FailureCheck(client);
    this.failureChecks.push(failureCheck);
    const close = client.close.bind(client);
    if (client instanceof Network) {
      this.check?.add(client);
      const remove = client.delete.bind(client);
      client.delete = (options) => failureCheck.beforeClose().then(() => remove(options));
    }
    client.close = async () => {
      this.clients.delete(client);
      await failureCheck.beforeClose();
      if (client instanceof Network && !this.isClosed) await this.check?.take(client);
      return close();
    };
    return client;
  }

  /** Describes the unexpected exits and protocol violations since the previous call, or returns an empty string. */
  takeFailures(): Promise<string> {
    return describeNodeFailures(this.failureChecks);
  }

  /** Excludes the process output so far from {@link TestScope.describe}. */
  skipOutput(): void {
    for (const client of this.clients.keys()) this.clients.set(client, client.program.lineCount);
  }

  /** Returns diagnostics for each open client, or the last output of its process if the process does not respond. */
  describe(testName: string | undefined, testError?: string): Promise<readonly string[]> {
    const descriptions = Array.from(this.clients, ([client, earlierLineCount]) =>
      describeFailure(client, testName, testError).catch(({ message }: Error) => {
        const { output, lineCount } = client.program;
        const count = Math.min(lineCount - earlierLineCount, MAX_FALLBACK_LINES);
        return [`cannot collect diagnostics: ${message}`, ...output.slice(output.length - count)].join('\n  ');
      }),
    );
    return Promise.all(descriptions);
  }

  /** Closes all open clients. */
  async close(): Promise<void> {
    this.isClosed = true;
    // Skip the handover of standalone nodes, which no test can observe.
    for (const client of this.clients.keys())
      if (!(client instanceof Network)) client.program.monitor.isStopRequested = true;
    await Promise.all([...this.clients.keys()].map((client) => client.close()));
  }
}
