// @module-tag real-time
import { generateKeyPairSync } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { keysCommand } from '../../../src/cli/node/keys.js';
import type { EmbeddedNodeOptions } from '../../../src/index.js';
import { KeyListFile, loadSigningKeys, parseKeyList } from '../../../src/node/open-signing.js';
import { FakeIo } from '../../cli/fake-io.js';
import { rejectionOf } from '../../support/rejection.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { startNode } from './test-nodes.js';

const { path: directory } = makeTestDirectory();

const start = (name: string, options?: Partial<EmbeddedNodeOptions>) =>
  startNode(name, { settings: { signatures: 1 }, ...options });

describe('Ed25519 signatures', () => {
  test("a node accepts rumors signed with the origin's key and drops rumors signed with another key", async () => {
    const a = await start('A', { signing: { key: join(directory, 'a.pem') } });
    const b = await start('B', { peers: [a.gossipAddress] });
    await b.awaitRumors({ A: (await a.send('one')).id }, { timeout: 10_000 });
    await a.close();
    const impostor = await start('A', { peers: [b.gossipAddress] });
    const refused = new Promise((resolve) =>
      b.onEvent(['dropped'], (event) => event.kind === 'dropped' && resolve(event.reason)),
    );
    await impostor.send('two');
    expect(await refused).toBe('forged');
    await impostor.close();
    const again = await start('A', { peers: [b.gossipAddress], signing: { key: join(directory, 'a.pem') } });
    // If B responds late, A first reuses the ID of "one" and then reissues the message with a higher ID.
    await again.send('three');
    const texts: string[] = [];
    for await (const { text } of b.watch({ from: 'beginning' })) if (texts.push(text) === 2) break;
    expect(texts).toEqual(['one', 'three']);
  });

  test('a node stores its signing key in the data directory, readable only by the owner', async () => {
    const data = join(directory, 'data');
    mkdirSync(data);
    await (await start('A', { directories: { data } })).close();
    const path = join(data, 'sign-key.pem');
    const pem = readFileSync(path, 'utf8');
    expect(pem).toMatch(/^-----BEGIN PRIVATE KEY-----/);
    expect(statSync(path).mode & 0o777).toBe(0o600);
    await (await start('A', { directories: { data } })).close();
    expect(readFileSync(path, 'utf8')).toBe(pem);
  });

  test('a node shares one signature among several messages only if it cannot lose its log without also losing its signing key', () => {
    const firstRun = {
      directory: mkdtempSync(join(directory, 'first-')),
      signingKey: undefined,
      isNewIncarnation: true,
    };
    const signsInBatches = (key: string | undefined, history?: typeof firstRun) =>
      loadSigningKeys('A', { key }, history).isHistoryKnown;
    expect([signsInBatches(undefined), signsInBatches(undefined, firstRun)]).toEqual([true, true]);
    expect([
      signsInBatches(join(directory, 'kept-1.pem')),
      signsInBatches(join(directory, 'kept-2.pem'), firstRun),
    ]).toEqual([false, false]);
  });

  test('a node that has signed messages refuses to start without its original key', async () => {
    const data = join(directory, 'lost');
    const path = join(data, 'sign-key.pem');
    await (await start('V', { directories: { data } })).close();
    rmSync(path); // Losing the key is harmless here, because the node has not signed anything yet.
    const first = await start('V', { directories: { data } });
    await first.send('one');
    await first.close();
    const pem = readFileSync(path);
    rmSync(path);
    const advice = 'only with its original signing key; restore that key, or use a new name and a new data directory';
    const lost = await rejectionOf(start('V', { directories: { data } }));
    expect([lost.message, existsSync(path)]).toEqual([
      `${path} is missing: other nodes accept messages from "V" ${advice}`,
      false,
    ]);
    const other = { key: join(directory, 'other.pem') };
    writeFileSync(other.key, generateKeyPairSync('ed25519').privateKey.export({ type: 'pkcs8', format: 'pem' }));
    expect((await rejectionOf(start('V', { directories: { data }, signing: other }))).message).toContain(
      'other.pem contains a different key: other nodes',
    );
    writeFileSync(path, pem);
    expect((await (await start('V', { directories: { data } })).send('two')).id).toBe(2);
  });

  test("a node remembers an origin's key across a restart, even if it stores no message from that origin", async () => {
    const data = join(directory, 'verifier');
    mkdirSync(data);
    const settings = { signatures: 1, routeRumorInterval: 100 };
    const first = await start('B', { directories: { data } });
    const a = await start('A', {
      settings,
      peers: [first.gossipAddress],
      signing: { key: join(directory, 'quiet.pem') },
    });
    await first.awaitRumors({ A: 2 }, { timeout: 10_000 });
    await a.close();
    await first.close();
    const b = await start('B', { directories: { data } });
    const impostor = await start('A', { settings, peers: [b.gossipAddress] });
    const refused = new Promise((resolve) =>
      b.onEvent(['dropped'], (event) => event.kind === 'dropped' && resolve(event.reason)),
    );
    await impostor.send('stolen');
    expect(await refused).toBe('forged');
    await impostor.close();
    const again = await start('A', {
      settings,
      peers: [b.gossipAddress],
      signing: { key: join(directory, 'quiet.pem') },
    });
    await again.send('genuine');
    await vi.waitFor(() => expect(b.messages().map(({ text }) => text)).toEqual(['genuine']), 10_000);
  });

  test('a node warns if it previously signed messages and now starts without signatures', async () => {
    const data = join(directory, 'signed');
    const signer = await start('A', { directories: { data } });
    await signer.send('one');
    await signer.close();
    const warnings: string[] = [];
    const report = (_level: string, message: string): void => void warnings.push(message);
    await (await start('A', { directories: { data }, onDiagnostic: report })).close();
    expect(warnings).toEqual([]);
    await (await start('A', { directories: { data }, onDiagnostic: report, settings: { signatures: 0 } })).close();
    expect(warnings).toEqual([
      expect.stringMatching(/^"A" previously signed its messages .* start the node with -sign$/),
    ]);
  });

  test('EmbeddedNode.open rejects an invalid or non-Ed25519 key, and a trusted key list that omits the node', async () => {
    const [key, keys] = [join(directory, 'bad.pem'), join(directory, 'keys')];
    writeFileSync(key, 'no key');
    expect(await rejectionOf(start('A', { signing: { key } }))).toMatchObject({ reason: 'UNREADABLE_FILE' });
    writeFileSync(key, generateKeyPairSync('x25519').privateKey.export({ type: 'pkcs8', format: 'pem' }));
    expect((await rejectionOf(start('A', { signing: { key } }))).message).toMatch(
      /bad.pem: key type must be ed25519, got x25519/,
    );
    writeFileSync(keys, '');
    const { message } = await rejectionOf(
      start('A', { signing: { key: join(directory, 'good.pem'), trustedKeys: keys } }),
    );
    expect(message).toMatch(/keys has no key for "A"; put the line "[0-9a-f]{64} A" in that file on every node$/);
    expect((await rejectionOf(start('A', { signing: { trustedKeys: keys } }))).message).toMatch(
      /a new key at each start; add -sign-key=FILE/,
    );
  });

  test('a running node accepts messages from an origin that was just added to the trusted key list', async () => {
    const team = join(directory, 'growing');
    const signing = (name: string) => ({ key: join(team, `${name}.pem`), trustedKeys: join(team, 'trusted-keys') });
    await keysCommand([team, 'A'], new FakeIo({}));
    const a = await start('A', { signing: signing('A') });
    await keysCommand([team, 'B'], new FakeIo({}));
    const b = await start('B', { signing: signing('B'), peers: [a.gossipAddress] });
    await a.awaitRumors({ B: (await b.send('hello')).id }, { timeout: 10_000 });
  });

  test('a node with a key list from "peerster keys" accepts only the listed origins', async () => {
    const io = new FakeIo({});
    expect(await keysCommand([join(directory, 'team'), 'A', 'B'], io)).toBe(0);
    expect(await keysCommand([join(directory, 'team'), 'C'], io)).toBe(0);
    const signing = (name: string) => ({
      key: join(directory, 'team', `${name}.pem`),
      trustedKeys: join(directory, 'team', 'trusted-keys'),
    });
    const a = await start('A', { signing: signing('A') });
    const [b, outsider] = [
      await start('B', { signing: signing('B'), peers: [a.gossipAddress] }),
      await start('D', { peers: [a.gossipAddress] }),
    ];
    const refused = new Promise((resolve) =>
      a.onEvent(['dropped'], (event) => event.kind === 'dropped' && resolve(event.reason)),
    );
    await outsider.send('let me in');
    expect(await refused).toBe('forged');
    await a.awaitRumors({ B: (await b.send('hello')).id }, { timeout: 10_000 });
    expect(a.messages().map(({ text }) => text)).toEqual(['hello']);
  });
});

describe('trusted key list', () => {
  const key = '0f'.repeat(32);

  test('parseKeyList reads one key and one name per line', () => {
    const keys = parseKeyList(`\uFEFF# ours\n${key} Ann\n\n${key}  Bob the Builder \r\n`, 'keys');
    expect([...keys.keys()]).toEqual(['Ann', 'Bob the Builder']);
  });

  test('KeyListFile reloads the file only when its modification time changes', () => {
    const path = join(directory, 'changing');
    const write = (name: string, changedAt: number): void => {
      writeFileSync(path, `${key} ${name}\n`);
      utimesSync(path, changedAt, changedAt);
    };
    write('Ann', 1);
    const keys = new KeyListFile(path);
    let now = performance.now();
    // Advance the clock so that every lookup may check the file for changes.
    vi.spyOn(performance, 'now').mockImplementation(() => (now += 2_000));
    expect(keys.get('Bob')).toBeUndefined();
    write('Bob', 1);
    expect(keys.get('Bob')).toBeUndefined();
    write('Bob', 2);
    expect([keys.get('Bob'), keys.get('Ann')]).toEqual([expect.any(Uint8Array), expect.any(Uint8Array)]);
    vi.restoreAllMocks();
  });

  test.each([
    ['Ann', 'keys, line 1: expected a public key (64 hex digits), a space and a node name'],
    [`${key} Ann\n${key} Ann`, 'keys, line 2: duplicate key for "Ann"; each node must have exactly one key'],
  ])('parseKeyList rejects the invalid list %s', (text, message) => {
    expect(() => parseKeyList(text, 'keys')).toThrow(message);
  });
});
