import { join, resolve } from 'node:path';
import type { CreateNetworkRequest, DeepPartial } from '../../../../src/gen/peerster/v1alpha/network.js';
import type { ServerConnection } from '../connect.js';
import type { Credentials } from '../credentials.js';
import { connectLate } from '../late-connection.js';
import { Network } from '../network.js';
import { Node } from '../node.js';
import { SHOWN } from './describe-failure.js';
import { makeDirectory, Program, type ReadyLine } from './program.js';

export interface StartNodeOptions {
  readonly name?: string;
  /** Nodes to gossip with, or their gossip addresses. */
  readonly peers?: readonly (string | Node)[];
  /**
   * How it spreads rumors: `tree` unless told otherwise, by which messages arrive soonest, `mongering`, `simple`, or the path of a strategy of your own
   * (docs/strategies.md).
   */
  readonly strategy?: string;
  /** The directory in which it keeps its log, so that the next node started with it goes on from there. */
  readonly data?: string;
  /** Speaks TLS, with the certificates of this directory; they are made where they are missing. */
  readonly tls?: string;
  /** More flags as they are, e.g. `-antiEntropy=10`. Paths in them begin in the working directory. */
  readonly flags?: readonly string[];
}

/** Something that was started for a test, with the program that runs it. `close` ends both, as `await using` does. */
export type Started<Driver> = Driver & { readonly program: Program };

/** Starts `peerster node` on ports that the system chooses: `await using node = await startNode()`. Throws if it does not start. */
export async function startNode({
  name,
  peers = [],
  strategy,
  data,
  tls,
  flags = [],
}: StartNodeOptions = {}): Promise<Started<Node>> {
  const named = name === undefined ? [] : [`-name=${name}`];
  const addresses = await Promise.all(
    peers.map(async (peer) => (typeof peer === 'string' ? peer : (await peer.info()).gossipAddress)),
  );
  const known = addresses.length === 0 ? [] : [`-peers=${addresses.join(',')}`];
  const chosen = strategy === undefined ? [] : [`-strategy=${strategy}`];
  const kept = data === undefined ? [] : [`-data=${data}`];
  const directory = makeDirectory();
  const files = [`-shared=${join(directory, '_SharedFiles')}`, `-downloads=${join(directory, '_Downloads')}`];
  const secured = tls === undefined ? [] : [`-tls=${tls}`];
  const argv = [
    'node',
    '-UIPort=0',
    '-gossipAddr=127.0.0.1:0',
    '-ready',
    ...files,
    ...named,
    ...known,
    ...chosen,
    ...secured,
    ...kept,
    ...flags,
  ];
  const program = new Program(argv, { directory, cwd: process.cwd(), defaults: { PEERSTER_STRATEGY: 'tree' } });
  const ready = await program.ready();
  return Object.assign(Node.over(await connectTo(program, ready['uiAddress'] as string, ready)), { program });
}

interface StartNetworkOptions {
  /** The server speaks TLS, with the certificates of this directory; they are made where they are missing. */
  readonly tls?: string;
}

/**
 * Starts a server with one network, which keeps lines for `describeFailure`. Throws CallError if there can be no such network. A `program` of the
 * request, an external node, is built and runs here.
 */
export async function startNetwork(
  request: DeepPartial<CreateNetworkRequest>,
  { tls }: StartNetworkOptions = {},
): Promise<Started<Network>> {
  const secured = tls === undefined ? [] : ['--tls', resolve(tls)];
  const programs = request.program === undefined ? [] : ['--allow-programs'];
  const program = new Program(['network', 'serve', '--port', '0', '--ready', ...secured, ...programs]);
  const ready = await program.ready();
  const server = await connectTo(program, ready['address'] as string, ready);
  return Object.assign(await Network.create(server, { maxOutputLines: SHOWN.lines, ...request }), { program });
}

/** A connection whose end is that of the program, too. */
async function connectTo(program: Program, address: string, ready: ReadyLine): Promise<ServerConnection> {
  const connection = connectLate(address, await credentialsFor(ready));
  const close = async (): Promise<void> => {
    await connection.close();
    await program.stop();
  };
  return { ...connection, close };
}

/** Those of the program itself. What the environment says is for other servers. */
async function credentialsFor({ tls = '', tokenFile }: ReadyLine): Promise<Credentials> {
  if (tls !== '' || tokenFile === undefined) return { tls, token: '' };
  const { readToken } = await import('../credentials.js');
  return { tls, token: readToken(tokenFile) };
}
