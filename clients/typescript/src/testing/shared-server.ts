// The network server that the tests of one process share.
//
// Each network has its own name, directory and channel, so a call from an earlier test cannot reach a later network. A
// server is retired if it has exited, does not respond, has failed to delete a network, or was started with a different
// environment. A retired server gets no new networks and stops when its last network is closed.

import type { ServerConnection } from '../connect.js';
import { PeersterError, requireRealNextTick } from '../errors.js';
import { connectLazily } from '../lazy-connection.js';
import { Network } from '../network.js';
import { findProgram } from './program.js';
import {
  connectAndOwn,
  type Started,
  type StartedServer,
  type StartNetworkOptions,
  startDedicatedNetwork,
  startServer,
  toServerFlags,
  toStartRequest,
} from './start.js';

/** Maximum wait for a liveness check or a deletion. */
const CONTROL_TIMEOUT_MS = 5_000;
/** Matches the environment variables that affect a server. */
const SERVER_VARIABLE = /^(PEERSTER_(?!TEST_)|NODE_|TMPDIR$)/;
/** The working directory before any test can change it. */
const START_DIRECTORY = process.cwd();

/** The latest request for a server. Requests wait for each other, so that concurrent tests start only one server. */
let latest: Promise<SharedServer | undefined> = Promise.resolve(undefined);
let networkCount = 0;

/** Starts a network on the shared server, or on a dedicated server if the options affect the server's process. */
export async function startSharedNetwork(options: StartNetworkOptions, defaultSeed: number): Promise<Started<Network>> {
  requireRealNextTick();
  const request = { ...toStartRequest(options), defaultSeed: BigInt(defaultSeed) };
  if (toServerFlags(options).length > 0 || options.name || options.directory || hasServerFlagsInEnvironment())
    return startDedicatedNetwork(options, request);
  const name = `test-${++networkCount}`;
  const environment = describeEnvironment();
  const reserved = latest.then((previous) => reserveServer(previous, environment, name));
  latest = reserved.catch(() => undefined);
  const server = await reserved;
  const { program, address, credentials } = server.started;
  const connection = connectAndOwn(
    address,
    credentials,
    () => program.monitor,
    () => server.release(name),
  );
  return Object.assign(await Network.create(connection, { ...request, name, privateDirectory: true }), { program });
}

/** Returns a working server that keeps running until `network` is released. */
async function reserveServer(
  previous: SharedServer | undefined,
  environment: string,
  network: string,
): Promise<SharedServer> {
  let server = previous;
  if (server === undefined || !(await server.isReusable(environment))) {
    await server?.retire();
    // The server writes nothing to its working directory, because every network has a private directory.
    server = new SharedServer(await startServer([], START_DIRECTORY), environment);
  }
  server.networks.add(network);
  return server;
}

function hasServerFlagsInEnvironment(): boolean {
  return Object.entries(process.env).some(([name, value]) => name.startsWith('PEERSTER_NETWORK_SERVE_') && value);
}

function describeEnvironment(): string {
  const names = Object.keys(process.env).filter((name) => SERVER_VARIABLE.test(name));
  return JSON.stringify([findProgram(), ...names.sort().map((name) => [name, process.env[name]])]);
}

class SharedServer {
  /** Names of the networks that have not been released. */
  readonly networks = new Set<string>();
  private readonly control: ServerConnection;
  private isRetired = false;
  private isBroken = false;
  private readonly onDisconnect = () => void this.started.program.stop();

  constructor(
    readonly started: StartedServer,
    private readonly environment: string,
  ) {
    this.control = connectLazily(started.address, started.credentials);
    // A worker can outlive Vitest's main process. The listener references only the IPC channel, which closes then.
    process.once('disconnect', this.onDisconnect);
  }

  async isReusable(environment: string): Promise<boolean> {
    if (this.isRetired || environment !== this.environment || this.started.program.pid === undefined) return false;
    try {
      await this.control.networks.listNetworks({ pageSize: 1 }, { signal: AbortSignal.timeout(CONTROL_TIMEOUT_MS) });
    } catch {
      this.isBroken = true;
    }
    return !this.isBroken;
  }

  /** Deletes a network if it exists. If the deletion fails, the network is freed when the server stops. */
  async release(network: string): Promise<void> {
    try {
      await this.control.networks.deleteNetwork({ network }, { signal: AbortSignal.timeout(CONTROL_TIMEOUT_MS) });
    } catch (error) {
      if (!(error instanceof PeersterError && error.reason === 'UNKNOWN_NETWORK')) this.isBroken = true;
    }
    this.networks.delete(network);
    if (this.isBroken || this.isRetired) await this.retire();
  }

  async retire(): Promise<void> {
    this.isRetired = true;
    if (this.networks.size > 0) return;
    process.off('disconnect', this.onDisconnect);
    await this.control.close();
    await (this.isBroken ? this.started.program.kill() : this.started.program.stop());
  }
}
