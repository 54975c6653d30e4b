// The connection options and error handling shared by the commands that call a single node.

import { Status } from 'nice-grpc';
import { isUnreachable, PeersterError } from '../../../clients/typescript/src/errors.js';
import { remoteAccessHint } from '../../../clients/typescript/src/hosts.js';
import { Node } from '../../../clients/typescript/src/node.js';
import type { WatchOptions } from '../../../clients/typescript/src/watch.js';
import type { Io } from '../io.js';
import { ConnectionOption, Parser } from '../parser/declarations.js';
import {
  addCredentialOptions,
  addressOption,
  type CredentialFlags,
  DEFAULT_SERVER_ADDRESS,
  readCredentials,
} from './options.js';
import { describeUnanswered, isUnanswered } from './unanswered-call.js';

/** The options that identify a node: its address and, on a network server, its name and network. */
interface ConnectionFlags extends CredentialFlags {
  readonly address: string;
  readonly node?: string;
  readonly network?: string;
}

export interface NodeClientFlags extends ConnectionFlags {
  readonly json?: boolean;
}

export function networkOption(): ConnectionOption {
  return new ConnectionOption('--network <network>', 'network to select if the server has more than one')
    .changesDefault('address', DEFAULT_SERVER_ADDRESS)
    .completes('networks');
}

/** Without --node, the call would go to whichever node has the address. */
const NODE_NETWORK_OPTION = networkOption().requires(
  '--node',
  '--network requires --node, and the --address of a network server',
);

/** Creates the parser for a command that calls a node, including the connection and credential options. */
export function nodeClientParser(
  name: string,
  description: string,
  examples: readonly string[],
  network = NODE_NETWORK_OPTION,
): Parser {
  const parser = new Parser(`peerster ${name}`)
    .description(description)
    .addOption(addressOption("address of the node's gRPC API", 10_000))
    .addOption(
      new ConnectionOption(
        '--node <node>',
        `node to select on a network server, whose --address defaults to ${DEFAULT_SERVER_ADDRESS}`,
      )
        .changesDefault('address', DEFAULT_SERVER_ADDRESS)
        .completes('nodes'),
    )
    .addOption(network);
  return addCredentialOptions(parser).addHelpText(
    'after',
    `\nExamples:\n${examples.map((example) => `  ${example}`).join('\n')}`,
  );
}

/** Definition of the --json option, for commands that print text by default. */
export const JSON_OPTION = ['--json', 'print JSON, one value per line'] as const;

/**
 * Connects to a node, runs `call` and closes the connection.
 *
 * @throws Error with a one-line description if the connection or the call fails.
 */
export async function withNodeConnection<T>(flags: ConnectionFlags, call: (node: Node) => Promise<T>): Promise<T> {
  let node: Node | undefined;
  try {
    node = Node.connect(flags.address, { ...flags, ...(await readCredentials(flags)) });
    return await call(node);
  } catch (error) {
    throw error instanceof PeersterError ? new Error(describeFailure(error, flags), { cause: error }) : error;
  } finally {
    await node?.close();
  }
}

/**
 * Returns the hint for an empty list on a network's node if messages are waiting for the network's clock. Sending another
 * message would not help then.
 */
export async function findPausedClockHint(flags: ConnectionFlags, items: string): Promise<string | undefined> {
  if (flags.node === undefined) return undefined;
  const { connectToServer } = await import('../../../clients/typescript/src/connect.js');
  const server = connectToServer(flags.address, await readCredentials(flags));
  const request = { network: flags.network ?? '' };
  try {
    const { network } = await server.networks.getNetwork(request);
    if (network?.speed !== 0 || (await server.networks.explain(request)).converged) return undefined;
    const { formatOptions } = await import('../../testbed/scenario/programs/commands.js');
    const address = flags.address === DEFAULT_SERVER_ADDRESS ? undefined : flags.address;
    const options = formatOptions({ address, network: flags.network });
    return `no ${items} yet; the network's clock is paused and messages are undelivered, so run "peerster network run-until converged${options}"`;
  } catch (error) {
    if (error instanceof PeersterError) return undefined; // The list is valid even if the server refuses these calls.
    throw error;
  } finally {
    await server.close();
  }
}

/** Returns the options for a watch that runs until Ctrl-C and reports its connection state on standard error. */
export function terminalWatchOptions(
  command: string,
  { address }: ConnectionFlags,
  io: Io,
): Pick<WatchOptions, 'signal' | 'advanceTime' | 'onSubscribed' | 'onDisconnected'> {
  let isDisconnected = false;
  // A node with a full disk accepts each new watch and ends it at once. Remember that state, so that the command
  // reports the full disk once instead of printing two lines for every reconnection.
  let isDiskFull = false;
  return {
    signal: io.stopSignal(),
    advanceTime: false, // Watching from a terminal must not advance the clock of an emulated network.
    onSubscribed: (isReconnect) => {
      isDisconnected = false;
      if (!isDiskFull) io.err(`peerster ${command}: ${isReconnect ? 'reconnected' : `watching ${address}`}\n`);
    },
    onDisconnected: ({ reason }) => {
      const wasDiskFull = isDiskFull;
      isDiskFull = reason === 'DISK_FULL';
      const cause = isDiskFull ? "the node's disk is full" : 'connection lost';
      if (!(isDiskFull ? wasDiskFull : isDisconnected)) io.err(`peerster ${command}: ${cause}; reconnecting\n`);
      isDisconnected = true;
    },
  };
}

function describeFailure(error: PeersterError, { address, node }: ConnectionFlags): string {
  const { code, message, metadata } = error;
  if (!isUnanswered(error)) return (metadata['commandLine'] ?? message) || Status[code];
  const target = node === undefined ? 'node' : 'network server';
  if (!isUnreachable(error)) return describeUnanswered(target, address, error);
  const command = node === undefined ? 'peerster node' : 'peerster network serve';
  return `cannot reach a ${target} at ${address}; start one with "${command}" or specify a different --address${remoteAccessHint(address, target)}`;
}
