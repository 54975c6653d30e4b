// A node without a data directory keeps its chunks in the temporary directory, and must survive if that is unusable.

import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { EmbeddedNode } from '../../../src/index.js';
import { FillingDisk } from '../../node/storage/blobs/filling-disk.js';
import { seededBytes } from '../../support/bytes.js';
import { newDirectory } from '../../support/test-directory.js';
import { startNode } from './test-nodes.js';

afterEach(() => void vi.unstubAllEnvs());

const UNKNOWN_METAHASH = 'a'.repeat(64);

/** Starts alice, who uses the directory `temporary`, and bob, who has a data directory and shares a file. */
async function startPair() {
  const root = newDirectory();
  const temporary = join(root, 'temporary');
  mkdirSync(temporary);
  vi.stubEnv('TMPDIR', temporary);
  const alice = await startNode('alice', { directories: { downloads: join(root, 'downloads') } });
  const bob = await startNode('bob', { peers: [alice], directories: { data: join(root, 'data') } });
  await alice.awaitMessage(await bob.send('here'));
  await bob.awaitMessage(await alice.send('there'));
  const { metahash } = await bob.files.shareBytes('film', seededBytes(20_000));
  return { alice, bob, metahash, temporary };
}

async function download(node: EmbeddedNode, metahash: string, from: string): Promise<void> {
  for await (const _ of node.files.download(metahash, { as: 'film', from }));
}

describe.each([
  ['missing', () => {}],
  ['a file', (path: string) => writeFileSync(path, '')],
])('a node whose temporary directory is %s', { tags: ['slow'] }, (_, replace) => {
  async function startWithoutDirectory() {
    const pair = await startPair();
    rmSync(pair.temporary, { recursive: true });
    replace(pair.temporary);
    return pair;
  }

  test("treats a peer's request like a request for an unknown block", async () => {
    const { alice, bob } = await startWithoutDirectory();
    expect(alice.files.list()).toEqual([]); // A node ignores requests until it has used file sharing.
    const dropped = new Promise((resolve) => alice.onEvent(['dropped'], resolve));
    download(bob, UNKNOWN_METAHASH, 'alice').catch(() => {});
    expect(await dropped).toMatchObject({ reason: 'not-found' });
  });

  test('rejects uploads and downloads without a trace, and accepts them once the directory exists', async () => {
    const { alice, metahash, temporary } = await startWithoutDirectory();
    const failure = { reason: 'DISK_FAILED', message: expect.stringContaining(`temporary directory ${temporary}`) };
    await expect(alice.files.shareBytes('note', seededBytes(5))).rejects.toMatchObject(failure);
    await expect(download(alice, metahash, 'bob')).rejects.toMatchObject(failure);
    expect(() => alice.files.cancel(metahash)).toThrow(expect.objectContaining({ reason: 'UNKNOWN_FILE' }));
    await expect(alice.files.delete(metahash)).rejects.toMatchObject({ reason: 'UNKNOWN_FILE' });
    expect((await alice.search(['film']).next()).value).toMatchObject({ metahash });
    expect(alice.files.list()).toEqual([]);
    rmSync(temporary, { force: true });
    mkdirSync(temporary);
    await download(alice, metahash, 'bob');
    expect(readdirSync(temporary)).toEqual([]);
  });
});

test('a node keeps storing chunks if its temporary directory is removed after the first use', async () => {
  const { alice, metahash, temporary } = await startPair();
  await alice.files.shareBytes('note', seededBytes(5));
  rmSync(temporary, { recursive: true });
  await download(alice, metahash, 'bob');
  expect(alice.files.list().map(({ name }) => name)).toEqual(['note', 'film']);
});

test('the error of an upload names the temporary directory if that directory is full', async () => {
  const { alice, temporary } = await startPair();
  const disk = new FillingDisk(0);
  onTestFinished(() => disk.freeSpace());
  await expect(alice.files.shareBytes('note', seededBytes(5))).rejects.toThrow(`temporary directory ${temporary}`);
  disk.freeSpace();
  expect(alice.files.list()).toEqual([]);
});
