import { readFileSync } from 'node:fs';
import { invalidStateError } from '../errors.js';
import type { Network } from '../network.js';
import type { Node } from '../node.js';
import { describeFailure } from './describe-failure.js';
import { startSharedNetwork } from './shared-server.js';
import type { Started, StartNetworkOptions } from './start.js';
import { readTestSettings, warnOnce } from './test-settings.js';

const MAX_FALLBACK_LINES = 10;

/** Owns the nodes and networks of one run of a test, and chooses their seed and engine. */
export class TestScope {
  /** Environment variables that reproduce the scope's networks. Undefined until a network is started. */
  replayVariables: Readonly<Record<string, string | number>> | undefined;
  /** The open clients, each with the number of lines that its process had printed before the test used it. */
  private readonly clients = new Map<Started<Node | Network>, number>();
  private usesFileSeed = false;
  private isClosed = false;

  /** @param repetition - Number of earlier runs of the same test. */
  constructor(private readonly repetition: number) {}

  /** Starts a network. Its seed comes from the options, PEERSTER_TEST_SEED, the file or the repetition, in that order. */
  async startNetwork(options: StartNetworkOptions = {}): Promise<Started<Network>> {
    const { engine, fixedSeed, baseSeed } = readTestSettings();
    const runSeed = fixedSeed ?? (baseSeed + this.repetition) % 2 ** 53;
    const givenSeed = options.seed ?? fixedSeed;
    const hasFileSeed = givenSeed === undefined && options.file !== undefined && (await definesSeed(options.file));
    if (this.repetition > 0 && (givenSeed !== undefined || hasFileSeed))
      warnOnce('repeated runs use the same seed, because the test, its network file or PEERSTER_TEST_SEED sets it');
    this.usesFileSeed ||= hasFileSeed;
    this.replayVariables = {
      ...(engine !== undefined && { PEERSTER_TEST_ENGINE: engine }),
      // PEERSTER_TEST_SEED would override the seed in the file.
      ...(this.usesFileSeed
        ? { PEERSTER_TEST_SEED: '', PEERSTER_DEFAULT_SEED: runSeed }
        : { PEERSTER_TEST_SEED: runSeed }),
    };
    const seed = hasFileSeed ? undefined : (givenSeed ?? runSeed);
    return this.track(() => startSharedNetwork({ ...options, engine: options.engine ?? engine, seed }));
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
    const close = client.close.bind(client);
    client.close = () => {
      this.clients.delete(client);
      return close();
    };
    return client;
  }

  /** Excludes the process output so far from {@link TestScope.describe}. */
  skipOutput(): void {
    for (const client of this.clients.keys()) this.clients.set(client, client.program.lineCount);
  }

  /** Returns diagnostics for each open client, or the last output of its process if the process does not respond. */
  describe(): Promise<readonly string[]> {
    const descriptions = Array.from(this.clients, ([client, earlierLineCount]) =>
      describeFailure(client).catch(({ message }: Error) => {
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
    await Promise.all([...this.clients.keys()].map((client) => client.close()));
  }
}

/** Returns whether a network file sets a seed. The server reports any syntax errors. */
async function definesSeed(file: string): Promise<boolean> {
  const { parseDocument } = await import('yaml');
  return parseDocument(readFileSync(file, 'utf8')).has('seed');
}
