// Makes the certificates that are missing in a folder, and renews that of the server in time.
import { createPrivateKey, generateKeyPairSync, X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';
import { invalidSetting } from '../../core/protocol/errors.js';
import { ensureFolder } from '../../node/storage/ensure-folder.js';
import { removeAbandoned } from '../../node/storage/partial-files.js';
import type { AccessScope } from '../access/scope.js';
import { type CertificateFile, type CertificateFolder, subjectOf } from './certificate-folder.js';
import type { Signer } from './sign-certificate.js';

/** Days that new certificates are valid. Some browsers take no server's for more than 825. */
export const VALID_DAYS = { authority: 3_650, server: 730, client: 3_650 };

/** ms before its end at which a server's certificate is renewed. */
const RENEW_BEFORE = 30 * 86_400_000;

/**
 * Makes the files that a server's folder lacks, and renews the server's certificate where that is due. Returns whether the authority is new. Each file
 * appears as a whole, and each certificate is made for the key that is there: any number of processes may do this at once. Throws INVALID_SETTING.
 */
export async function completeFolder(folder: CertificateFolder): Promise<boolean> {
  try {
    ensureFolder(folder.path, 0o700);
    removeAbandoned(folder.path);
    const isNew = !folder.has('ca.pem');
    if (isNew) await createAuthority(folder);
    if (!folder.has('ca-key.pem')) checkServer(folder);
    else {
      if (lacksOne(folder, 'server.pem', 'server-key.pem') || isOutdated(folder)) await renewServer(folder);
      if (lacksOne(folder, 'client.pem', 'client-key.pem')) await createClient(folder);
    }
    return isNew;
  } catch (error) {
    throw invalidSetting(`the folder of certificates ${folder.path} cannot be used: ${(error as Error).message}`);
  }
}

/** Signs the server's certificate anew, for all names and addresses that it had, those of this machine and `hosts`. Throws as `signerOf` does. */
export async function renewServer(
  folder: CertificateFolder,
  days = VALID_DAYS.server,
  hosts: readonly string[] = [],
): Promise<void> {
  const { signServer } = await import('./sign-certificate.js');
  const known = folder.has('server.pem') ? hostsOf(new X509Certificate(folder.read('server.pem'))) : [];
  const names = [...new Set([...ownHosts(), ...hosts, ...known])];
  folder.replace(
    'server.pem',
    await signServer(signerOf(folder), ensureKey(folder, 'server-key.pem'), names, { days }),
  );
}

/** The authority of a folder, which signs. Throws INVALID_SETTING where its key is elsewhere, or another's: nobody would trust what that signs. */
export function signerOf(folder: CertificateFolder): Signer {
  if (!folder.has('ca-key.pem'))
    throw invalidSetting(`${folder.path} has no ca-key.pem, which signs: take the folder of the server's -tls`);
  const [certificate, key] = [folder.read('ca.pem'), folder.read('ca-key.pem')];
  if (!new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key)))
    throw invalidSetting(`ca-key.pem in ${folder.path} is not the key of the ca.pem there: put the right one back`);
  return { certificate, key };
}

/** The private key in a file, made if there is none. */
export function ensureKey(folder: CertificateFolder, file: CertificateFile): string {
  if (!folder.has(file)) {
    const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
    folder.create(file, privateKey.export({ type: 'pkcs8', format: 'pem' }).toString());
  }
  return folder.read(file);
}

async function createAuthority(folder: CertificateFolder): Promise<void> {
  // Another process may be making them: it makes the authority first.
  const orphan = (['server.pem', 'client.pem'] as const).find((file) => folder.has(file));
  if (orphan !== undefined && !folder.has('ca.pem'))
    throw new Error(`it has ${orphan}, but not the ca.pem of its authority; put that back, or take an empty folder`);
  const { signAuthority } = await import('./sign-certificate.js');
  folder.create(
    'ca.pem',
    await signAuthority(ensureKey(folder, 'ca-key.pem'), `Peerster at ${hostname()}`, { days: VALID_DAYS.authority }),
  );
}

async function createClient(folder: CertificateFolder): Promise<void> {
  const { signClient } = await import('./sign-certificate.js');
  const identity = { name: 'client', scope: 'admin', days: VALID_DAYS.client } as const;
  folder.replace('client.pem', await signClient(signerOf(folder), ensureKey(folder, 'client-key.pem'), identity));
}

/** Without the authority's key nothing can be made. */
function checkServer(folder: CertificateFolder): void {
  if (lacksOne(folder, 'server.pem', 'server-key.pem'))
    throw new Error(
      'it has neither server.pem with server-key.pem nor the ca-key.pem to make them: a copy for clients serves nobody; take another',
    );
}

function lacksOne(folder: CertificateFolder, ...files: readonly CertificateFile[]): boolean {
  return files.some((file) => !folder.has(file));
}

/** Whether a certificate of our own authority ends soon, or lacks a name or an address of this machine. */
function isOutdated(folder: CertificateFolder): boolean {
  const certificate = new X509Certificate(folder.read('server.pem'));
  if (!certificate.checkIssued(new X509Certificate(folder.read('ca.pem')))) return false;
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
 * Makes the folder that a client is given, with its three files, or renews the certificate there. Throws INVALID_SETTING for a folder of somebody else, and
 * where the authority has no key here.
 */
export async function issueClient(
  server: CertificateFolder,
  copy: CertificateFolder,
  identity: ClientIdentity,
): Promise<X509Certificate> {
  const authority = signerOf(server);
  checkOwner(server, copy, identity.name);
  const { signClient } = await import('./sign-certificate.js');
  ensureFolder(copy.path, 0o700);
  const certificate = await signClient(authority, ensureKey(copy, 'client-key.pem'), identity);
  copy.replace('client.pem', certificate);
  copy.create('ca.pem', server.read('ca.pem'));
  return new X509Certificate(certificate);
}

function checkOwner(server: CertificateFolder, copy: CertificateFolder, name: string): void {
  const owner = copy.has('client.pem') ? subjectOf(new X509Certificate(copy.read('client.pem')), 'CN') : name;
  if (owner !== name) throw invalidSetting(`${copy.path} is the folder of ${owner}: take another one for ${name}`);
  if (copy.has('ca.pem') && copy.read('ca.pem') !== server.read('ca.pem'))
    throw invalidSetting(`${copy.path} has the ca.pem of another server: take another folder`);
}
