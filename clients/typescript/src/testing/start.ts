// Starts a standalone node or a network server as a child process and connects a client to it.

import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeServiceClient, ShutdownResponse } from '../../../../src/gen/peerster/v1/node.js';
import type { ServerConnection } from '../connect.js';
import {
  asTransientError,
  explainTimeout,
  invalidRequestError,
  invalidStateError,
  PeersterError,
  unsupportedError,
} from '../errors.js';
import type { ExitMonitor } from '../exits.js';
import { connectLazily } from '../lazy-connection.js';
import type { NodeLifecycle } from '../lifecycle.js';
import { Network } from '../network.js';
import { isCustomStrategy, type NetworkOptions, type StrategyNameOrPath, toCreateRequest } from '../network-options.js';
import { Node, type NodeOrAddress } from '../node.js';
import type { LoadedCredentials } from '../node-variables.js';
import { warnAbout } from '../notes.js';
import {
  type CallOptions,
  type RestartOptions,
  rejectUnknownOptions,
  requireArray,
  requireTags,
  requireWellFormed,
} from '../options.js';
import { RESPONSE_TIMEOUT_MS } from '../timeouts.js';
import { Turns } from '../turns.js';
import { NodeLinks } from './node-links.js';
import { makeDirectory, Program, type ReadyLine, STOP_TIMEOUT_MS } from './program.js';

const RECONNECT_INTERVAL_MS = 20;

/** Matches the flags that give a node's callers access to a directory. */
const DIRECTORY_FLAG = /^--?(shared|downloads)(=|$)/;

const NODE_OPTIONS = 'name peers strategy course cluster join clusterKey membership tags data tls flags'.split(' ');

/** Options for {@link startNode}. */
export interface StartNodeOptions {
  /** The node's name. Default: the default of `peerster node`. */
  readonly name?: string;
  /** Initial peers, as nodes or gossip addresses. */
  readonly peers?: readonly NodeOrAddress[];
  /**
   * Dissemination strategy: `tree`, `mongering`, `simple`, or the path of a custom strategy
   * (docs/guides/custom-strategies.md).
   * Default: `tree`, or `mongering` in the course mode.
   */
  readonly strategy?: StrategyNameOrPath;
  /**
   * Whether the node uses the packets of the EPFL course (CS-438). A restart can then lose messages
   * (docs/concepts/course-mode.md). Default: false.
   */
  readonly course?: boolean;
  /**
   * Name of the cluster to join (docs/concepts/clusters.md). Default: `default` with `join` or `clusterKey`. Otherwise,
   * the node belongs to no cluster.
   */
  readonly cluster?: string;
  /** Seed nodes through which the node joins its cluster in the background, as nodes or gossip addresses. */
  readonly join?: readonly NodeOrAddress[];
  /** Path of a file from `peerster cluster-key create`, which enables encryption. Default: no encryption. */
  readonly clusterKey?: string;
  /** Whether the node keeps a member list. Default: true with `join`, and in a cluster without `peers`. */
  readonly membership?: boolean;
  /** Tags that all members see in their member lists. Requires membership. */
  readonly tags?: Readonly<Record<string, string>>;
  /** Data directory in which the node persists its log across restarts. Default: no persistence. */
  readonly data?: string;
  /** Certificate directory, which enables TLS. Missing certificates are created. Default: no TLS. */
  readonly tls?: string;
  /**
   * Additional flags of `peerster node`, for example `--anti-entropy=10`. Paths are relative to the working directory.
   * With `--shared` or `--downloads`, the node requires a token, which the returned client sends.
   */
  readonly flags?: readonly string[];
}

/** Options for {@link startNetwork}. */
export interface StartNetworkOptions extends NetworkOptions {
  /** The network's name. Default: a generated name. */
  readonly name?: string;
  /** File that lists running nodes for the attached engine (docs/guides/attached-nodes.md). */
  readonly attach?: string;
  /** Working directory of the server, which contains `_SharedFiles` and `_Downloads`. Default: a temporary directory. */
  readonly directory?: string;
  /** Certificate directory, which enables TLS. Missing certificates are created. Default: no TLS. */
  readonly tls?: string;
}

/** A node or a network together with its child process. `close` and `await using` stop the process. */
export type Started<Client> = Client & {
  readonly program: Program;
  /** The bearer token of a network server that requires one (docs/guides/secure-api.md), for example for grpcurl. */
  readonly token?: string | undefined;
};

/**
 * Starts `peerster node` on free ports and waits until the node is ready.
 *
 * Each node is a real process, which takes about 0.2 seconds to start and uses up to about 100 MB of memory. For several
 * nodes, {@link startNetwork} with `engine: 'local'` is cheaper. It runs nodes with real sockets in one process, and
 * simulates crashes.
 *
 * The node reads no option from the environment, except `PEERSTER_OUTPUT` and `PEERSTER_LOG_LEVEL`.
 *
 * @throws {PeersterError} `NOT_STARTED` if the node does not start. The message includes the node's output.
 * @example
 * ```ts
 * await using alice = await startNode({ name: 'alice' });
 * await using bob = await startNode({ name: 'bob', peers: [alice] });
 * await alice.awaitMessage(await bob.send('hello'));
 * ```
 */
export async function startNode(options: StartNodeOptions = {}): Promise<Started<Node>> {
  rejectUnknownOptions(options, NODE_OPTIONS);
  const { name, peers = [], join: seedNodes = [], strategy, cluster, clusterKey, membership, data, tls } = options;
  const [tags, flags] = [requireTags(options.tags), requireArray('flags', options.flags ?? [])];
  requireWellFormed({ name, strategy, cluster, clusterKey, data, tls, tags, flags });
  const badKey = Object.keys(tags).find((key) => key.includes('=')); // The flag would move the rest into the value.
  if (badKey !== undefined) throw invalidRequestError(`invalid tag key "${badKey}": must not contain "="`);
  const toAddress = (peer: NodeOrAddress) => Node.reachableAddressOf(peer, 'localhost:0');
  const peerAddresses = await Promise.all(requireArray('peers', peers).map(toAddress));
  const seedAddresses = await Promise.all(requireArray('join', seedNodes).map(toAddress));
  const directory = makeDirectory();
  const values = {
    'ui-port': '0',
    'gossip-addr': '127.0.0.1:0',
    shared: join(directory, '_SharedFiles'),
    downloads: join(directory, '_Downloads'),
    'token-file': flags.some((flag) => DIRECTORY_FLAG.test(flag)) ? join(directory, 'token') : undefined,
    name,
    peers: peerAddresses.join(',') || undefined,
    strategy,
    course: options.course,
    cluster,
    join: seedAddresses.join(',') || undefined,
    'cluster-key': clusterKey,
    membership,
    tls,
    data,
  };
  const valueFlags = Object.entries(values).flatMap(([flag, value]) =>
    value === undefined ? [] : `--${flag}=${value}`,
  );
  const tagFlags = Object.entries(tags).map(([key, value]) => `--tag=${key}=${value}`);
  const argv = ['node', '--ready', '--ignore-env', ...valueFlags, ...tagFlags, ...flags];
  const program = new Program(argv, { directory, cwd: process.cwd() });
  const ready = await readyOrStop(program);
  const credentials = await credentialsFor(ready);
  const server = connectAndOwn(
    ready['uiAddress'] as string,
    credentials,
    () => lifecycle.monitor,
    () => handOver(program, ready, credentials).finally(() => program.stop()),
  );
  const rpc = server.node({});
  const restartArgv = [...argv, ...(ready.restartFlags ?? [])];
  const lifecycle: ProcessLifecycle = new ProcessLifecycle(program, restartArgv, server, rpc);
  const node = new Node(
    { ...server, node: rpc, close: () => lifecycle.close() },
    { name: ready['name'], gossipAddress: ready['gossipAddress'] },
    lifecycle,
  );
  return Object.assign(node, { program });
}

/** Uses a new connection, so that pending calls fail with CLIENT_CLOSED and do not see the node stop. */
async function handOver(program: Program, ready: ReadyLine, credentials: LoadedCredentials): Promise<void> {
  if (program.pid === undefined || program.monitor.isStopRequested) return;
  const connection = connectLazily(ready['uiAddress'] as string, credentials, () => program.monitor);
  try {
    const rpc = connection.node({});
    // Only the node's drainTimeout limits Shutdown, so first check that the process is not frozen.
    await rpc.getNode({}, { signal: AbortSignal.timeout(STOP_TIMEOUT_MS) });
    warnAbout((await rpc.shutdown({ brief: true })).notes);
  } catch (error) {
    warnAbout([
      `node "${ready['name']}" may have stopped without handing over its messages: ${(error as Error).message}`,
    ]);
  } finally {
    await connection.close();
  }
}

/** Kills, restarts and closes a started node. The calls take turns, and a restart's turn includes the reconnection. */
class ProcessLifecycle implements NodeLifecycle {
  readonly links: NodeLinks;
  private readonly turns = new Turns();
  private replacedMonitor: ExitMonitor | undefined;

  constructor(
    private readonly program: Program,
    private readonly argv: readonly string[],
    private readonly server: ServerConnection,
    private readonly rpc: NodeServiceClient,
  ) {
    this.links = new NodeLinks(rpc);
  }

  /** Failed calls are attributed to the old process until a restart has reconnected, so that they wait for no exit. */
  get monitor(): ExitMonitor {
    return this.replacedMonitor ?? this.program.monitor;
  }

  kill(options: CallOptions): Promise<void> {
    return this.inTurn('kill', options, async () => {
      if (this.program.pid === undefined)
        throw invalidStateError(
          'cannot kill a node whose process has already exited; call restart() to start it again',
        );
      this.monitor.mayRestart = true;
      await this.program.kill();
    });
  }

  restart({ keepMemory = false, ...options }: RestartOptions): Promise<string | undefined> {
    return this.inTurn('restart', options, async () => {
      if (keepMemory)
        throw unsupportedError(
          'a process loses its in-memory state when it restarts; start the node with the data option to persist the state',
        );
      this.replacedMonitor = this.monitor;
      this.replacedMonitor.mayRestart = true;
      const ready = await this.program.restart(this.argv); // After a failure, the old process remains the cause.
      await awaitReconnected(this.rpc).finally(() => (this.replacedMonitor = undefined));
      await this.links.restore();
      return ready['gossipAddress'];
    });
  }

  /** Takes no turn, so that `kill` can interrupt the handover. */
  async shutdown(options: CallOptions): Promise<ShutdownResponse> {
    const { pid } = this.program;
    if (pid !== undefined) this.monitor.isStopRequested = true;
    const awaitExit = async () => (this.program.pid === pid ? this.program.awaitExit() : undefined);
    const response = await this.rpc.shutdown({}, options).catch(async (error: unknown) => {
      // The node also stops after a failed handover.
      if (error instanceof PeersterError && error.reason === 'HANDOVER_FAILED') await awaitExit();
      throw error;
    });
    await awaitExit();
    return response;
  }

  close(): Promise<void> {
    return this.turns.take(async () => this.server.close());
  }

  /** Aborting the signal rejects the call at once. An operation that has already begun still completes its turn. */
  private async inTurn<Result>(
    name: string,
    { signal }: CallOptions,
    operation: () => Promise<Result>,
  ): Promise<Result> {
    const result = this.turns.take(() => {
      for (const each of [signal, this.server.closed]) each?.throwIfAborted();
      return operation();
    });
    await new Promise<void>((resolve) => {
      const finish = (): void => {
        signal?.removeEventListener('abort', finish);
        resolve();
      };
      signal?.addEventListener('abort', finish);
      result.then(finish, finish);
      if (signal?.aborted) finish();
    });
    if (signal?.aborted) throw explainTimeout(signal.reason, name, signal);
    return result;
  }
}

/** Waits until the channel has reconnected. gRPC fails calls immediately while it backs off after a lost connection. */
async function awaitReconnected(rpc: NodeServiceClient): Promise<void> {
  const deadline = Date.now() + RESPONSE_TIMEOUT_MS;
  for (;;) {
    try {
      await rpc.getNode({});
      return;
    } catch (error) {
      if (asTransientError(error) === undefined || Date.now() > deadline) throw error;
      await sleep(RECONNECT_INTERVAL_MS);
    }
  }
}

/**
 * Starts a network server and creates one network on it.
 * If `external` is set, the server builds and runs that program on this machine.
 * A network file with programs or a custom strategy is refused. Run such a file with `peerster network run`.
 *
 * @throws {PeersterError} `NOT_STARTED` if the server does not start, or the errors of `Network.open`.
 * @example
 * ```ts
 * await using network = await startNetwork({ topology: 'ring', nodes: 5 });
 * await network.node('n1').send('hello');
 * await network.awaitConverged();
 * ```
 */
export async function startNetwork(options: StartNetworkOptions = {}): Promise<Started<Network>> {
  return startDedicatedNetwork(options, toStartRequest(options));
}

/** Starts the server that `options` describe, and creates the requested network on it. */
export async function startDedicatedNetwork(
  options: StartNetworkOptions,
  request: ReturnType<typeof toCreateRequest>,
): Promise<Started<Network>> {
  const directory = makeDirectory();
  // The token keeps other local users out of the requested directory.
  const tokenFlags = options.directory ? ['--token-file', join(directory, 'token')] : [];
  const cwd = options.directory || directory;
  const { program, address, credentials } = await startServer(
    [...toServerFlags(options), ...tokenFlags],
    directory,
    cwd,
  );
  return Object.assign(
    await Network.create(
      connectAndOwn(
        address,
        credentials,
        () => program.monitor,
        () => program.stop(),
      ),
      request,
    ),
    { program, token: credentials.token || undefined },
  );
}

/** Returns the request that creates the network. */
export function toStartRequest({
  name = '',
  tls: _tls,
  attach: _attach,
  directory: _directory,
  ...network
}: StartNetworkOptions): ReturnType<typeof toCreateRequest> {
  return { ...toCreateRequest(network), name };
}

/** Returns the flags that the network requires of its server. */
export function toServerFlags({ tls, attach, external, strategy }: StartNetworkOptions): readonly string[] {
  return [
    ...(tls ? ['--tls', resolve(tls)] : []),
    ...(attach === undefined ? [] : ['--attach', resolve(attach)]),
    ...(external === undefined ? [] : ['--allow-programs']),
    ...(isCustomStrategy(strategy) ? ['--allow-strategies'] : []),
  ];
}

/** A network server that is ready for calls. */
export interface StartedServer {
  readonly program: Program;
  readonly address: string;
  readonly credentials: LoadedCredentials;
}

/** Starts a network server on a free port. */
export async function startServer(
  flags: readonly string[],
  directory: string,
  cwd = directory,
): Promise<StartedServer> {
  const program = new Program(['network', 'serve', '--port', '0', '--ready', ...flags], { directory, cwd });
  const ready = await readyOrStop(program);
  return { program, address: ready['address'] as string, credentials: await credentialsFor(ready) };
}

/**
 * Waits until the program is ready. If startup fails, stops the program, because the caller has no handle with which to
 * do so.
 */
async function readyOrStop(program: Program): Promise<ReadyLine> {
  try {
    return await program.ready();
  } catch (error) {
    await program.stop();
    throw error;
  }
}

/** Returns a connection whose `close` also calls `release`, at most once. */
export function connectAndOwn(
  address: string,
  credentials: LoadedCredentials,
  monitor: () => ExitMonitor,
  release: () => Promise<void>,
): ServerConnection {
  const connection = connectLazily(address, credentials, monitor);
  let closed: Promise<void> | undefined;
  return { ...connection, close: () => (closed ??= Promise.resolve(connection.close()).then(release)) };
}

/**
 * Returns the credentials that the started program reported. Credentials in the environment are ignored because they
 * belong to other servers.
 */
async function credentialsFor({ tls = '', tokenFile }: ReadyLine): Promise<LoadedCredentials> {
  if (tokenFile === undefined) return { tls, token: '' };
  const { readToken } = await import('../connect.js');
  return { tls, token: readToken(tokenFile), tokenFile };
}
