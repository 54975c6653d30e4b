import 'reflect-metadata';
import { createPrivateKey, createPublicKey, type KeyObject, randomBytes, webcrypto } from 'node:crypto';
import { isIP } from 'node:net';
import * as x509 from '@peculiar/x509';
import type { AccessScope } from '../access/scope.js';

/** A certificate and its key, or just what signs, as PEM. */
export interface Signer {
  readonly certificate: string;
  readonly key: string;
}

interface Validity {
  /** From now on. A certificate of 0 days has expired at once. */
  readonly days: number;
}

const DAY = 86_400_000;
/** ms that the clock of another machine may be late. */
const CLOCK_SKEW = 3_600_000;

const { KeyUsageFlags, ExtendedKeyUsage } = x509;

/** A certificate of an authority that signs itself. `key`: its private key as PEM. */
export async function signAuthority(key: string, name: string, { days }: Validity): Promise<string> {
  const privateKey = createPrivateKey(key);
  const publicKey = toSpki(privateKey);
  const subject = [{ CN: [name] }];
  return sign(privateKey, {
    subject,
    issuer: subject,
    publicKey,
    ...periodOf(days),
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(KeyUsageFlags.keyCertSign | KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
    ],
  });
}

/** A certificate for a server that is reached by these names and addresses. */
export function signServer(
  authority: Signer,
  key: string,
  hosts: readonly string[],
  { days }: Validity,
): Promise<string> {
  const names = hosts.map((value): x509.JsonGeneralName => ({ type: isIP(value) === 0 ? 'dns' : 'ip', value }));
  return signLeaf(authority, key, [{ CN: ['peerster'] }], days, [
    new x509.ExtendedKeyUsageExtension([ExtendedKeyUsage.serverAuth], false),
    new x509.SubjectAlternativeNameExtension(names),
  ]);
}

/** A certificate for a client, which may do what its scope allows. */
export function signClient(
  authority: Signer,
  key: string,
  { name, scope, days }: Validity & { readonly name: string; readonly scope: AccessScope },
): Promise<string> {
  return signLeaf(authority, key, [{ CN: [name] }, { OU: [scope] }], days, [
    new x509.ExtendedKeyUsageExtension([ExtendedKeyUsage.clientAuth], false),
  ]);
}

async function signLeaf(
  authority: Signer,
  key: string,
  subject: x509.JsonName,
  days: number,
  extensions: readonly x509.Extension[],
): Promise<string> {
  const issuer = new x509.X509Certificate(authority.certificate);
  const issuerId = issuer.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId;
  const publicKey = toSpki(createPrivateKey(key));
  return sign(createPrivateKey(authority.key), {
    subject,
    issuer: issuer.subjectName,
    publicKey,
    ...periodOf(days),
    extensions: [
      new x509.BasicConstraintsExtension(false),
      new x509.KeyUsagesExtension(KeyUsageFlags.digitalSignature, true),
      await x509.SubjectKeyIdentifierExtension.create(publicKey),
      ...(issuerId === undefined ? [] : [new x509.AuthorityKeyIdentifierExtension(issuerId)]),
      ...extensions,
    ],
  });
}

async function sign(
  key: KeyObject,
  content: Omit<x509.X509CertificateCreateWithKeyParams, 'signingKey'>,
): Promise<string> {
  const algorithm = algorithmOf(key);
  const signingKey = await webcrypto.subtle.importKey(
    'pkcs8',
    key.export({ type: 'pkcs8', format: 'der' }),
    algorithm,
    false,
    ['sign'],
  );
  const serialNumber = `01${randomBytes(15).toString('hex')}`; // positive
  const certificate = await x509.X509CertificateGenerator.create({
    ...content,
    serialNumber,
    signingKey,
    signingAlgorithm: algorithm,
  });
  return `${certificate.toString('pem')}\n`;
}

/** An authority of the user's own may have any kind of key. */
function algorithmOf({
  asymmetricKeyType,
  asymmetricKeyDetails,
}: KeyObject): webcrypto.EcKeyImportParams & webcrypto.RsaHashedImportParams {
  const curves: Readonly<Record<string, string>> = { prime256v1: 'P-256', secp384r1: 'P-384', secp521r1: 'P-521' };
  const namedCurve = curves[asymmetricKeyDetails?.namedCurve ?? ''] ?? '';
  const name = asymmetricKeyType === 'ec' ? 'ECDSA' : asymmetricKeyType === 'ed25519' ? 'Ed25519' : 'RSASSA-PKCS1-v1_5';
  return { name, namedCurve, hash: 'SHA-256' };
}

function toSpki(privateKey: KeyObject): Uint8Array<ArrayBuffer> {
  return new Uint8Array(createPublicKey(privateKey).export({ type: 'spki', format: 'der' }));
}

function periodOf(days: number): { readonly notBefore: Date; readonly notAfter: Date } {
  return { notBefore: new Date(Date.now() - CLOCK_SKEW), notAfter: new Date(Date.now() + days * DAY) };
}
