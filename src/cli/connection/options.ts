// The options that select a server and the credentials for it.

import { isIPv4 } from 'node:net';
import { InvalidArgumentError } from 'commander';
import type { Credentials } from '../../../clients/typescript/src/credentials.js';
import { formatAddress } from '../../core/protocol/address.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { parseAddress } from '../../system/address.js';
import { ConnectionOption, type Parser } from '../parser/declarations.js';

/** The options that specify the credentials to present to a server. */
export interface CredentialFlags {
  readonly tls?: string | undefined;
  readonly tokenFile?: string | undefined;
}

export function addCredentialOptions(parser: Parser): Parser {
  return parser
    .addOption(
      new ConnectionOption(
        '--tls <dir>',
        'connect over TLS with the certificates in this directory (see docs/guides/secure-api.md)',
      )
        .path()
        .overridable(),
    )
    .addOption(new ConnectionOption('--token-file <file>', 'authenticate with the bearer token in this file').path());
}

/**
 * Reads the credentials that the options specify. Unset options become empty strings, which stops the client library
 * from reading the environment variables again.
 *
 * @throws INVALID_CREDENTIALS if the token file cannot be read.
 */
export async function readCredentials({ tls = '', tokenFile = '' }: CredentialFlags): Promise<Credentials> {
  if (tokenFile === '') return { tls, token: '' };
  const { readToken } = await import('../../../clients/typescript/src/credentials.js');
  return { tls, token: readToken(tokenFile) };
}

/** The address of `peerster network serve` with its default port. */
export const DEFAULT_SERVER_ADDRESS = '127.0.0.1:10100';

/** The options with which servers set the address of their API. Commands that call a server take --address instead. */
const ADDRESS_SYNONYMS = /^--?(ui-?)?(port|addr|host)$/i;

/** Creates the --address option for a command that calls a node or a network server. */
export function addressOption(description: string, port: number): ConnectionOption {
  return new ConnectionOption('-a, --address <host:port>', `${description}; the host defaults to 127.0.0.1`)
    .default(`127.0.0.1:${port}`)
    .argParser((text) => parseUiAddress(text, port))
    .suggestFor((word) => (word.startsWith('-') ? ADDRESS_SYNONYMS.test(word) : isUiAddress(word)));
}

/**
 * Parses the address of a gRPC API, given as HOST:PORT or as a port on 127.0.0.1.
 *
 * @param usualPort The port in the example of an error message.
 * @throws InvalidArgumentError if the address is invalid.
 */
export function parseUiAddress(text: string, usualPort = 10_000): string {
  if (!/:|^\d+$/.test(text)) {
    const isHost = isIPv4(text) || /^([a-z\d-]+\.)*[a-z][a-z\d-]*$/i.test(text);
    throw new InvalidArgumentError(`must be HOST:PORT, for example ${isHost ? text : '127.0.0.1'}:${usualPort}`);
  }
  try {
    const address = parseAddress(text.replace(/^:?(?=\d+$)/, '127.0.0.1:'), 'bind');
    if (address.port > 0) return formatAddress(address);
  } catch (error) {
    if (error instanceof PeersterError) throw new InvalidArgumentError(error.message);
    throw error;
  }
  throw new InvalidArgumentError('the port must not be 0');
}

function isUiAddress(text: string): boolean {
  try {
    return parseUiAddress(text) !== '';
  } catch {
    return false;
  }
}
