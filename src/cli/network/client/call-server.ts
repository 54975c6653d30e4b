// Connects to a network server, runs the handler of a subcommand, and prints the handler's result as text or JSON.

import { Status } from 'nice-grpc';
import { connectToServer, type ServerConnection } from '../../../../clients/typescript/src/connect.js';
import { isUnreachable, PeersterError } from '../../../../clients/typescript/src/errors.js';
import { remoteAccessHint } from '../../../../clients/typescript/src/hosts.js';
import type * as api from '../../../gen/peerster/v1alpha/network.js';
import { type CredentialFlags, readCredentials } from '../../connection/options.js';
import { describeUnanswered, isUnanswered } from '../../connection/unanswered-call.js';
import type { Io } from '../../io.js';

/** The options shared by all commands that call a network server. */
export interface NetworkClientFlags extends CredentialFlags {
  readonly address: string;
  readonly network?: string;
  readonly json?: boolean;
}

/** The context that is passed to a command handler. If `network` is empty, the server's only network is used. */
export interface HandlerContext<Options = object> {
  readonly networks: api.NetworkServiceClient;
  readonly network: string;
  readonly flags: NetworkClientFlags & Options;
  readonly io: Io;
}

/**
 * A handler's output in two forms: a value for --json, and plain text. Undefined if the handler has already printed its
 * output.
 */
export type HandlerOutput = readonly [json: unknown, text: string] | undefined;

export type NetworkCommandHandler<Options = object> = (
  context: HandlerContext<Options>,
  words: readonly string[],
) => Promise<HandlerOutput | void>;

/**
 * Connects to a network server, runs a handler and prints its output.
 *
 * @throws Error with a one-line description if the call fails.
 */
export async function callServer(
  flags: NetworkClientFlags,
  io: Io,
  handler: NetworkCommandHandler,
  words: readonly string[],
): Promise<void> {
  let server: ServerConnection | undefined;
  try {
    server = connectToServer(flags.address, await readCredentials(flags));
    const response = await handler({ networks: server.networks, network: flags.network ?? '', flags, io }, words);
    if (response !== undefined) io.out(`${flags.json ? JSON.stringify(response[0]) : response[1]}\n`);
  } catch (error) {
    throw error instanceof PeersterError ? new Error(describeFailure(error, flags)) : error;
  } finally {
    await server?.close();
  }
}

/** Describes a failed call. UNIMPLEMENTED without a reason means that the server does not offer NetworkService. */
function describeFailure(error: PeersterError, { address }: NetworkClientFlags): string {
  const { code, message, reason, metadata } = error;
  if (isUnreachable(error))
    return `cannot connect to a network server at ${address}; start one with "peerster network serve", or use --address if it is running elsewhere${remoteAccessHint(address, 'network server')}`;
  if (isUnanswered(error)) return describeUnanswered('network server', address, error);
  if (code === Status.UNIMPLEMENTED && reason === '')
    return `${address} is a single node, not a network server; start a server with "peerster network serve", or use --address to connect to a running server`;
  return (metadata['commandLine'] ?? message) || Status[code];
}
