import { Command as Parser } from 'commander';
import { Status } from 'nice-grpc';
import { isUnreachable, PeersterError } from '../../../clients/typescript/src/errors.js';
import { Node } from '../../../clients/typescript/src/node.js';
import {
  addCredentialOptions,
  addressOption,
  ConnectionOption,
  type CredentialFlags,
  readCredentials,
} from '../commander-command.js';

/** The address of a node; on a server of networks also its name and network. */
interface ConnectionFlags extends CredentialFlags {
  readonly address: string;
  readonly node?: string;
  readonly network?: string;
}

export interface NodeClientFlags extends ConnectionFlags {
  readonly json?: boolean;
}

/** The parser of a command that calls a node, with the options that all of these have. */
export function nodeClientParser(name: string, about: string, examples: readonly string[]): Parser {
  const parser = new Parser(`peerster ${name}`)
    .description(about)
    .addOption(addressOption("address of the node's gRPC API", 10_000))
    .addOption(new ConnectionOption('--node <node>', 'node to select if --address points to a network server'))
    .addOption(new ConnectionOption('--network <network>', 'network to select if the server has more than one'));
  return addCredentialOptions(parser).addHelpText(
    'after',
    `\nExamples:\n${examples.map((example) => `  ${example}`).join('\n')}`,
  );
}

/** The option of commands that print text by default. */
export const JSON_OPTION = ['--json', 'print JSON, one value per line'] as const;

/** Calls a node and closes the connection. Throws an Error of one line, with a remedy, for an error of the node or the connection. */
export async function withNode<T>(flags: ConnectionFlags, call: (node: Node) => Promise<T>): Promise<T> {
  let node: Node | undefined;
  try {
    node = Node.connect(flags.address, { ...flags, ...(await readCredentials(flags)) });
    return await call(node);
  } catch (error) {
    throw error instanceof PeersterError ? new Error(describeFailure(error, flags)) : error;
  } finally {
    await node?.close();
  }
}

function describeFailure(error: PeersterError, { address, node }: ConnectionFlags): string {
  const { code, message, metadata } = error;
  if (!isUnreachable(error) && (code !== Status.UNAVAILABLE || node !== undefined))
    return (metadata['commandLine'] ?? message) || Status[code];
  const [who, command] = node === undefined ? ['node', 'peerster node'] : ['network server', 'peerster network serve'];
  return `cannot reach a ${who} at ${address}; start one with "${command}" or specify a different --address`;
}
