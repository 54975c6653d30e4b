// Tests the creation, renewal and validation of the certificates in a certificate directory.

import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import fs, { readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { type AddressInfo, connect } from 'node:net';
import os from 'node:os';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { openPortAccess } from '../../../src/api/server/port-access.js';
import {
  coversHost,
  createClientDirectory,
  ensureCertificates,
  listCertificateHosts,
  listLocalHosts,
  renewServerCertificate,
} from '../../../src/api/tls/certificate-authority.js';
import { CertificateDirectory } from '../../../src/api/tls/certificate-directory.js';
import { createSecureServer } from '../../../src/api/tls/secure-server.js';
import { ClusterKeyFile, createClusterKeyFile } from '../../../src/node/cluster-key-file.js';
import { newDirectory } from '../../support/test-directory.js';

let directory: CertificateDirectory;
beforeEach(() => void (directory = new CertificateDirectory(newDirectory())));

const certificateOf = (file: 'ca.pem' | 'server.pem' | 'client.pem'): X509Certificate =>
  new X509Certificate(directory.read(file));

test('concurrent initialization of a certificate directory produces a consistent set of certificates', {
  tags: ['slow'],
}, async () => {
  await Promise.all(Array.from({ length: 8 }, () => ensureCertificates(new CertificateDirectory(directory.path))));
  expect(readdirSync(directory.path).sort()).toEqual([
    'ca-key.pem',
    'ca.pem',
    'client-key.pem',
    'client.pem',
    'server-key.pem',
    'server.pem',
  ]);
  const authority = certificateOf('ca.pem');
  for (const name of ['server', 'client'] as const) {
    const certificate = certificateOf(`${name}.pem`);
    expect(certificate.checkIssued(authority) && certificate.verify(authority.publicKey)).toBe(true);
    // This throws if the key does not match the certificate.
    createSecureContext({ cert: directory.read(`${name}.pem`), key: directory.read(`${name}-key.pem`) });
  }
  for (const file of readdirSync(directory.path)) expect(statSync(join(directory.path, file)).mode & 0o077).toBe(0);
});

test('the server certificate is renewed, with the same key, only when it expires within 30 days', async () => {
  expect(await ensureCertificates(directory)).toBe(true);
  const first = directory.read('server.pem');
  expect(await ensureCertificates(directory)).toBe(false);
  expect(directory.read('server.pem')).toBe(first);
  await renewServerCertificate(directory, 29, ['node1.example.org']);
  await ensureCertificates(directory);
  const renewed = certificateOf('server.pem');
  expect(Date.parse(renewed.validTo) - Date.now()).toBeGreaterThan(700 * 86_400_000);
  expect(renewed.publicKey.equals(new X509Certificate(first).publicKey)).toBe(true);
  expect([...listLocalHosts(), 'node1.example.org'].filter((host) => !coversHost(renewed, host))).toEqual([]);
  expect(new Set(listCertificateHosts(renewed)).size).toBe(listCertificateHosts(renewed).length);
});

test('initializing a certificate directory fails if the directory belongs to a client or has lost its ca.pem', async () => {
  await ensureCertificates(directory);
  for (const file of ['ca-key.pem', 'server.pem', 'server-key.pem']) rmSync(join(directory.path, file));
  await expect(ensureCertificates(directory)).rejects.toThrow('a server requires server.pem and server-key.pem');
  rmSync(join(directory.path, 'ca.pem'));
  await expect(ensureCertificates(directory)).rejects.toThrow('found client.pem but no ca.pem');
});

test('the error for an invalid ca.pem includes the path of the certificate directory', async () => {
  await ensureCertificates(directory);
  writeFileSync(join(directory.path, 'ca.pem'), 'x');
  await expect(ensureCertificates(directory)).rejects.toThrow(directory.path);
});

test('the server rejects empty certificate files, and renewal rejects a mismatched CA key', async () => {
  await ensureCertificates(directory);
  const authority = directory.read('ca-key.pem');
  // Without the CA key, the directory resembles one with user-supplied certificates.
  rmSync(join(directory.path, 'ca-key.pem'));
  for (const file of ['ca.pem', 'server.pem', 'server-key.pem'] as const) {
    const text = directory.read(file);
    directory.replace(file, '');
    expect(() => createSecureServer(directory, () => true)).toThrow('cannot load the certificates');
    directory.replace(file, text);
  }
  createSecureServer(directory, () => true);
  directory.create('ca-key.pem', directory.read('server-key.pem'));
  await expect(renewServerCertificate(directory)).rejects.toThrow('does not match ca.pem');
  directory.replace('ca-key.pem', authority);
  await renewServerCertificate(directory);
});

test('the TLS server closes a connection that never completes the handshake', async () => {
  await ensureCertificates(directory);
  const server = createSecureServer(directory, () => true, 10).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  socket.write(Buffer.from([0x16, 3, 1, 2, 0, 1])); // Send only the start of a ClientHello.
  // On a busy machine, the server may close the connection before reading the data, which causes a reset.
  socket.on('error', () => {});
  await new Promise((resolve) => socket.resume().once('close', resolve));
  server.close();
});

test('the server certificate keeps an added host while many containers renew it', { tags: ['slow'] }, async () => {
  await ensureCertificates(directory);
  await renewServerCertificate(directory, 100, ['lab.example.org']);
  const hostname = vi.spyOn(os, 'hostname');
  syncBuiltinESMExports();
  onTestFinished(() => {
    hostname.mockRestore();
    syncBuiltinESMExports();
  });
  for (let container = 1; container <= 55; container++) {
    hostname.mockReturnValue(`container${container}`);
    await ensureCertificates(directory);
  }
  const hosts = listCertificateHosts(certificateOf('server.pem'));
  expect(hosts).toEqual(expect.arrayContaining(['lab.example.org', 'container54', ...listLocalHosts()]));
  expect(hosts.length).toBeLessThan(55);
});

test('a client certificate can be renewed if its name contains special characters', async () => {
  await ensureCertificates(directory);
  const client = new CertificateDirectory(newDirectory());
  const issue = () => createClientDirectory(directory, client, { name: 'Doe, Zoë <ops>', scope: 'read', days: 1 });
  expect((await issue()).serialNumber).not.toBe((await issue()).serialNumber);
});

describe('a read-only certificate directory', () => {
  /** Makes writes fail as on a read-only mount. Permission bits would not stop a test that runs as root. */
  function makeReadOnly(): void {
    vi.spyOn(fs, 'writeFileSync').mockImplementation(() => {
      throw Object.assign(new Error('EROFS: read-only file system'), { code: 'EROFS', syscall: 'open' });
    });
    syncBuiltinESMExports();
  }

  beforeEach(async () => void (await ensureCertificates(directory)));
  afterEach(() => {
    vi.restoreAllMocks();
    syncBuiltinESMExports();
  });

  test.each<[string, () => unknown]>([
    ['the machine has a new name', () => vi.spyOn(os, 'hostname').mockReturnValue('container1')],
    ['the certificate expires soon', () => renewServerCertificate(directory, 29)],
    ['client.pem is missing', () => rmSync(join(directory.path, 'client.pem'))],
  ])('is used with a warning if %s', async (_, change) => {
    await change();
    makeReadOnly();
    const notices: string[] = [];
    await openPortAccess({ tls: directory.path, onNotice: (notice) => notices.push(notice) });
    expect(notices).toEqual([expect.stringMatching(/EROFS.*peerster tls renew/)]);
  });

  test('is used without a warning if it is up to date, and may contain the token file and the cluster key', async () => {
    const [tokenFile, keyFile] = [join(directory.path, 'tokens'), join(directory.path, 'key')];
    writeFileSync(tokenFile, 'admin secret');
    createClusterKeyFile(keyFile);
    makeReadOnly();
    const onNotice = vi.fn<(notice: string) => void>();
    await openPortAccess({ tls: directory.path, tokenFile, onNotice });
    expect(new ClusterKeyFile(keyFile, onNotice).keys).toHaveLength(1);
    expect(onNotice).not.toHaveBeenCalled();
  });

  test('is rejected if it has no server certificate', async () => {
    rmSync(join(directory.path, 'server.pem'));
    makeReadOnly();
    await expect(openPortAccess({ tls: directory.path })).rejects.toThrow(`${directory.path}: EROFS`);
  });
});
