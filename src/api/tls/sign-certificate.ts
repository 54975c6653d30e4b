// Creates X.509 certificates. This file is imported lazily because the X.509 library is needed only for signing.

import 'reflect-metadata';
import { createPrivateKey, createPublicKey, type KeyObject, randomBytes, webcrypto } from 'node:crypto';
import { isIP } from 'node:net';
import * as x509 from '@peculiar/x509';
import type { AccessScope } from '../access/scope.js';

/** The certificate and private key of a certificate authority, in PEM format. */
export interface CertificateAuthority {
  readonly certificate: string;
  readonly key: string;
}

interface Validity {
  /** Validity period from now, in days. A value of 0 produces a certificate that has already expired. */
  readonly days: number;
}

const DAY_MS = 86_400_000;
/** Time by which certificates are backdated to tolerate clock skew, in milliseconds. */
const CLOCK_SKEW_MS = 3_600_000;

const { KeyUsageFlags, ExtendedKeyUsage } = x509;

/** Creates a self-signed CA certificate. `key` is the CA's private key, in PEM format. */
export async function createCaCertificate(key: string, name: string, { days }: Validity): Promise<string> {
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

/** Creates a server certificate for the given host names and IP addresses. */
export function createServerCertificate(
  authority: CertificateAuthority,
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

/** Creates a client certificate, with the client's name in the CN field and its scope in the OU field. */
export function createClientCertificate(
  authority: CertificateAuthority,
  key: string,
  { name, scope, days }: Validity & { readonly name: string; readonly scope: AccessScope },
): Promise<string> {
  return signLeaf(authority, key, [{ CN: [name] }, { OU: [scope] }], days, [
    new x509.ExtendedKeyUsageExtension([ExtendedKeyUsage.clientAuth], false),
  ]);
}

async function signLeaf(
  authority: CertificateAuthority,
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
  // The browser's type of a key, which the pages' type check uses here, lacks the newest usages that Node.js has.
  const signingKey = (await webcrypto.subtle.importKey(
    'pkcs8',
    key.export({ type: 'pkcs8', format: 'der' }),
    algorithm,
    false,
    ['sign'],
  )) as webcrypto.CryptoKey & { usages: 'sign'[] };
  // The leading byte keeps the serial number positive, as RFC 5280 requires.
  const serialNumber = `01${randomBytes(15).toString('hex')}`;
  const certificate = await x509.X509CertificateGenerator.create({
    ...content,
    serialNumber,
    signingKey,
    signingAlgorithm: algorithm,
  });
  return `${certificate.toString('pem')}\n`;
}

/** Returns the signature algorithm for a key. A user-supplied CA may have an ECDSA, Ed25519 or RSA key. */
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
  return { notBefore: new Date(Date.now() - CLOCK_SKEW_MS), notAfter: new Date(Date.now() + days * DAY_MS) };
}
