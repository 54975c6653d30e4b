// Makes the certificates that are missing in a directory, and renews that of the server in time.
import { createPrivateKey, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import { invalidSetting } from '../../core/protocol/errors.js';
import { ensureDirectory } from '../../node/storage/ensure-directory.js';
import { removeAbandoned } from '../../node/storage/partial-files.js';
import type { AccessScope } from '../access/scope.js';
import { type CertificateDirectory, type CertificateFile, subjectOf } from './certificate-directory.js';
import type { Signer } from './sign-certificate.js';

/** Days that new certificates are valid. Some browsers take no server's for more than 825. */
export const VALID_DAYS = { authority: 3_650, server: 730, client: 3_650 };

/** ms before its end at which a server's certificate is renewed. */
const RENEW_BEFORE = 30 * 86_400_000;

/**
 * Makes the files that a server's directory lacks, and renews the server's certificate where that is due. Returns whether the authority is new. Each file
 * appears as a whole, and each certificate is made for the key that is there: any number of processes may do this at once. Throws INVALID_SETTING.
 */
export async function completeDirectory(directory: CertificateDirectory): Promise<boolean> {
  try {
    ensureDirectory(directory.path, 0o700);
    removeAbandoned(directory.path);
    const isNew = !directory.has('ca.pem');
    if (isNew) await createAuthority(directory);
    if (!directory.has('ca-key.pem')) checkServer(directory);
    else {
      if (lacksOne(directory, 'server.pem', 'server-key.pem') || isOutdated(directory)) await renewServer(directory);
      if (lacksOne(directory, 'client.pem', 'client-key.pem')) await createClient(directory);
    }
    return isNew;
  } catch (error) {
    throw invalidSetting(`cannot use certificate directory ${directory.path}: ${(error as Error).message}`);
  }
}

/** Signs the server's certificate anew, for all names and addresses that it had, those of this machine and `hosts`. Throws as `signerOf` does. */
export async function renewServer(
  directory: CertificateDirectory,
  days = VALID_DAYS.server,
  hosts: readonly string[] = [],
): Promise<void> {
  const { signServer } = await import('./sign-certificate.js');
  const known = directory.has('server.pem') ? hostsOf(new X509Certificate(directory.read('server.pem'))) : [];
  const names = [...new Set([...ownHosts(), ...hosts, ...known])];
  directory.replace(
    'server.pem',
    await signServer(signerOf(directory), ensureKey(directory, 'server-key.pem'), names, { days }),
  );
}

/** The authority of a directory, which signs. Throws INVALID_SETTING where its key is elsewhere, or another's: nobody would trust what that signs. */
export function signerOf(directory: CertificateDirectory): Signer {
  if (!directory.has('ca-key.pem'))
    throw invalidSetting(
      `cannot sign certificates: ${directory.path} has no ca-key.pem; use the server's -tls directory`,
    );
  const [certificate, key] = [directory.read('ca.pem'), directory.read('ca-key.pem')];
  if (!new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key)))
    throw invalidSetting(`ca-key.pem in ${directory.path} does not match ca.pem; restore the matching key`);
  return { certificate, key };
}

/** The private key in a file, made if there is none. */
export function ensureKey(directory: CertificateDirectory, file: CertificateFile): string {
  if (!directory.has(file)) {
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    directory.create(file, privateKey.export({ type: 'pkcs8', format: 'pem' }).toString());
  }
  return directory.read(file);
}

async function createAuthority(directory: CertificateDirectory): Promise<void> {
  // Another process may be making them: it makes the authority first.
  const orphan = (['server.pem', 'client.pem'] as const).find((file) => directory.has(file));
  if (orphan !== undefined && !directory.has('ca.pem'))
    throw new Error(`found ${orphan} but no ca.pem; restore ca.pem, or use an empty directory`);
  const { signAuthority } = await import('./sign-certificate.js');
  directory.create(
    'ca.pem',
    await signAuthority(ensureKey(directory, 'ca-key.pem'), `Peerster at ${hostname()}`, {
      days: VALID_DAYS.authority,
    }),
  );
}

async function createClient(directory: CertificateDirectory): Promise<void> {
  const { signClient } = await import('./sign-certificate.js');
  const identity = { name: 'client', scope: 'admin', days: VALID_DAYS.client } as const;
  directory.replace(
    'client.pem',
    await signClient(signerOf(directory), ensureKey(directory, 'client-key.pem'), identity),
  );
}

/** Without the authority's key nothing can be made. */
function checkServer(directory: CertificateDirectory): void {
  if (lacksOne(directory, 'server.pem', 'server-key.pem'))
    throw new Error(
      "a server requires server.pem and server-key.pem, or ca-key.pem to create them; use the server's directory instead of a client's copy",
    );
}

function lacksOne(directory: CertificateDirectory, ...files: readonly CertificateFile[]): boolean {
  return files.some((file) => !directory.has(file));
}

/** Whether a certificate of our own authority ends soon, or lacks a name or an address of this machine. */
function isOutdated(directory: CertificateDirectory): boolean {
  const certificate = new X509Certificate(directory.read('server.pem'));
  if (!certificate.checkIssued(new X509Certificate(directory.read('ca.pem')))) return false;
  return (
    Date.parse(certificate.validTo) - Date.now() < RENEW_BEFORE ||
    ownHosts().some((host) => !isForHost(certificate, host))
  );
}

/** In every server's certificate: our clients look for this name, so that a server is known at any address. */
const SERVER_NAME = 'peerster';

/** Names and addresses of a certificate, at the most. Machines that share one, such as containers, add theirs. */
const MOST_HOSTS = 50;

/** The names and addresses by which this machine is reached, for browsers and tools that look for them. */
export function ownHosts(): string[] {
  const addresses = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
  const ips = addresses.filter(({ scopeid = 0 }) => scopeid === 0).map(({ address }) => address); // others are of one link only
  return [...new Set([SERVER_NAME, 'localhost', hostname().toLowerCase(), '127.0.0.1', '::1', ...ips])];
}

/** The names and addresses of a certificate. */
export function hostsOf({ subjectAltName = '' }: X509Certificate): string[] {
  const hosts = [...subjectAltName.matchAll(/(?:DNS|IP Address):([^,]+)/g)].map(([, host = '']) => host);
  return hosts.map((host) => (isIP(host) === 6 ? shorten(host) : host)).slice(0, MOST_HOSTS);
}

/** 0:0:0:0:0:0:0:1 as the system writes it, ::1. */
function shorten(ipv6: string): string {
  return new URL(`http://[${ipv6}]`).hostname.slice(1, -1);
}

export function isForHost(certificate: X509Certificate, host: string): boolean {
  return (isIP(host) === 0 ? certificate.checkHost(host) : certificate.checkIP(host)) !== undefined;
}

/** Whom a certificate is for, and what it allows. */
export interface ClientIdentity {
  readonly name: string;
  readonly scope: AccessScope;
  readonly days: number;
}

/**
 * Makes the directory that a client is given, with its three files, or renews the certificate there. Throws INVALID_SETTING for a directory of somebody else, and
 * where the authority has no key here.
 */
export async function issueClient(
  server: CertificateDirectory,
  copy: CertificateDirectory,
  identity: ClientIdentity,
): Promise<X509Certificate> {
  const authority = signerOf(server);
  checkOwner(server, copy, identity.name);
  const { signClient } = await import('./sign-certificate.js');
  ensureDirectory(copy.path, 0o700);
  const certificate = await signClient(authority, ensureKey(copy, 'client-key.pem'), identity);
  copy.replace('client.pem', certificate);
  copy.create('ca.pem', server.read('ca.pem'));
  return new X509Certificate(certificate);
}

function checkOwner(server: CertificateDirectory, copy: CertificateDirectory, name: string): void {
  const owner = copy.has('client.pem') ? subjectOf(new X509Certificate(copy.read('client.pem')), 'CN') : name;
  if (owner !== name)
    throw invalidSetting(
      `${copy.path} already contains the certificate for ${owner}; use a different directory for ${name}`,
    );
  if (copy.has('ca.pem') && copy.read('ca.pem') !== server.read('ca.pem'))
    throw invalidSetting(`${copy.path} contains the ca.pem of a different server; use a different directory`);
}
