import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { beforeEach, expect, test } from 'vitest';
import { CertificateFolder } from '../../../src/api/tls/certificate-folder.js';
import { completeFolder, hostsOf, isForHost, ownHosts, renewServer } from '../../../src/api/tls/complete-folder.js';
import { createSecureServer } from '../../../src/api/tls/secure-server.js';
import { newFolder } from '../../support/test-folder.js';

let folder: CertificateFolder;
beforeEach(() => void (folder = new CertificateFolder(newFolder())));

const certificateOf = (file: 'ca.pem' | 'server.pem' | 'client.pem'): X509Certificate =>
  new X509Certificate(folder.read(file));

test('nodes that make one folder at the same moment end up with certificates that fit together', async () => {
  await Promise.all(Array.from({ length: 8 }, () => completeFolder(new CertificateFolder(folder.path))));
  expect(readdirSync(folder.path).sort()).toEqual([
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
    createSecureContext({ cert: folder.read(`${name}.pem`), key: folder.read(`${name}-key.pem`) }); // it throws for another's key
  }
  for (const file of readdirSync(folder.path)) expect(statSync(join(folder.path, file)).mode & 0o077).toBe(0);
});

test('a second start changes nothing, and one in the last month renews the certificate for the same key', async () => {
  expect(await completeFolder(folder)).toBe(true);
  const first = folder.read('server.pem');
  expect(await completeFolder(folder)).toBe(false);
  expect(folder.read('server.pem')).toBe(first);
  await renewServer(folder, 29, ['node1.example.org']);
  await completeFolder(folder);
  const renewed = certificateOf('server.pem');
  expect(Date.parse(renewed.validTo) - Date.now()).toBeGreaterThan(700 * 86_400_000);
  expect(renewed.publicKey.equals(new X509Certificate(first).publicKey)).toBe(true);
  expect([...ownHosts(), 'node1.example.org'].filter((host) => !isForHost(renewed, host))).toEqual([]);
  expect(new Set(hostsOf(renewed)).size).toBe(hostsOf(renewed).length);
});

test('the copy of a client serves nobody, and a folder without its authority is not made anew', async () => {
  await completeFolder(folder);
  for (const file of ['ca-key.pem', 'server.pem', 'server-key.pem']) rmSync(join(folder.path, file));
  await expect(completeFolder(folder)).rejects.toThrow('a copy for clients serves nobody');
  rmSync(join(folder.path, 'ca.pem'));
  await expect(completeFolder(folder)).rejects.toThrow('it has client.pem, but not the ca.pem of its authority');
});

test('a file that is no certificate is named', async () => {
  await completeFolder(folder);
  writeFileSync(join(folder.path, 'ca.pem'), 'x');
  await expect(completeFolder(folder)).rejects.toThrow(folder.path);
});

test('a server starts with no file that would let in strangers or nobody', async () => {
  await completeFolder(folder);
  const authority = folder.read('ca-key.pem');
  rmSync(join(folder.path, 'ca-key.pem')); // nothing is made or renewed: the files are the user's own
  for (const file of ['ca.pem', 'server.pem', 'server-key.pem'] as const) {
    const text = folder.read(file);
    folder.replace(file, '');
    expect(() => createSecureServer(folder, () => true)).toThrow('cannot be used');
    folder.replace(file, text);
  }
  createSecureServer(folder, () => true);
  folder.create('ca-key.pem', folder.read('server-key.pem'));
  await expect(renewServer(folder)).rejects.toThrow('is not the key of the ca.pem there');
  folder.replace('ca-key.pem', authority);
  await renewServer(folder);
});

test('a connection that never agrees on a key is closed', async () => {
  await completeFolder(folder);
  const server = createSecureServer(folder, () => true, 10).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  socket.write(Buffer.from([0x16, 3, 1, 2, 0, 1])); // the beginning of a ClientHello
  socket.on('error', () => {}); // on a busy machine the server may close before it has read this
  await new Promise((resolve) => socket.resume().once('close', resolve));
  server.close();
});
