import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ChannelCredentials, type ChannelOptions } from '@grpc/grpc-js';
import { ClientError, Status } from 'nice-grpc-common';
import { CallError } from './errors.js';

/** How a client and a server (of a node, or of networks) identify one another. */
export interface Credentials {
  /** Directory with `ca.pem`, `client.pem` and `client-key.pem`, copied from that of the server's `-tls`. Empty: plain text. */
  readonly tls?: string | undefined;
  /** One of the server's `-token-file`. Empty: none. */
  readonly token?: string | undefined;
}

/** Credentials as gRPC takes them. */
export interface GrpcCredentials {
  readonly channel: ChannelCredentials;
  readonly options: ChannelOptions;
  /** That of every call. */
  readonly metadata: Readonly<Record<string, string>>;
}

/** The reason of credentials that nobody could use: a file is missing, or is something else. */
const INVALID_CREDENTIALS = 'INVALID_CREDENTIALS';

/**
 * Every server's certificate has this name. Clients look for it instead of the address: the authority of the directory vouches for the server, also
 * behind a tunnel or the port of a container.
 */
const SERVER_NAME = 'peerster';

/** A server that hangs, or whose machine is lost without a word, ends its calls within half a minute. One that computes for 20 s still answers in time. */
export const KEEP_ALIVE = { 'grpc.keepalive_time_ms': 10_000, 'grpc.keepalive_timeout_ms': 20_000 };

const COPY = "copy ca.pem, client.pem and client-key.pem from the directory of the server's -tls";

/** Throws CallError with the reason INVALID_CREDENTIALS. */
export function toGrpcCredentials({ tls = '', token = '' }: Credentials): GrpcCredentials {
  const metadata: GrpcCredentials['metadata'] = token === '' ? {} : { authorization: `Bearer ${token}` };
  if (tls === '') return { channel: ChannelCredentials.createInsecure(), options: {}, metadata };
  return {
    channel: readDirectory(tls, token !== ''),
    options: { 'grpc.ssl_target_name_override': SERVER_NAME, ...KEEP_ALIVE },
    metadata,
  };
}

/** What is not given is as $PEERSTER_TLS, a directory, and $PEERSTER_TOKEN_FILE say. Throws as `toGrpcCredentials` does. */
export function withEnvironment({ tls, token }: Credentials, env = process.env): Credentials {
  const file = env['PEERSTER_TOKEN_FILE'] ?? '';
  return { tls: tls ?? env['PEERSTER_TLS'], token: token ?? (file === '' ? undefined : readToken(file)) };
}

/** The first token of a file as `-token-file` takes it: one a line, its scope before it, a comment after #. Throws as `toGrpcCredentials` does. */
export function readToken(file: string): string {
  const lines = read(file, "copy the file of the server's -token-file").toString().split('\n');
  const [first] = lines.map((line) => line.replace(/#.*/, '').trim()).filter((line) => line !== '');
  if (first === undefined) throw invalid(`there is no token in ${file}`);
  return first.split(/\s+/).at(-1) as string;
}

/** Whoever has a token needs no certificate. */
function readDirectory(directory: string, hasToken: boolean): ChannelCredentials {
  const own = [join(directory, 'client-key.pem'), join(directory, 'client.pem')];
  const authority = read(join(directory, 'ca.pem'), COPY);
  const [key, certificate] =
    hasToken && !own.some((path) => existsSync(path)) ? [] : own.map((path) => read(path, COPY));
  try {
    void new X509Certificate(authority); // gRPC takes anything, and then trusts nobody
    return ChannelCredentials.createSsl(authority, key, certificate);
  } catch (error) {
    throw invalid(`the certificates in ${directory} cannot be used: ${(error as Error).message}; ${COPY} again`);
  }
}

function read(path: string, advice: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    throw invalid(`${code === 'ENOENT' ? `there is no ${path}` : message}: ${advice}`);
  }
}

function invalid(message: string): CallError {
  return new CallError(new ClientError('connect', Status.INVALID_ARGUMENT, message), INVALID_CREDENTIALS, {});
}
