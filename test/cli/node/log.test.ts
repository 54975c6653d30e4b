// Tests `peerster log`.

import { execFileSync } from 'node:child_process';
import { hash, randomBytes } from 'node:crypto';
import fs, {
  closeSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { basename, join } from 'node:path';
import { Readable } from 'node:stream';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { logCommand } from '../../../src/cli/node/log.js';
import { fingerprint } from '../../../src/core/hashing/fingerprint.js';
import * as blockCopier from '../../../src/node/storage/blobs/copy-blocks.js';
import * as volumes from '../../../src/node/storage/blobs/volume.js';
import { openLogDirectory } from '../../../src/node/storage/log/directory-disk.js';
import { openUdpNode } from '../../../src/node/udp/open-udp-node.js';
import { close, startUdpNode } from '../../api/embedded-node/test-nodes.js';
import { startTestServer } from '../../api/test-server.js';
import { message, openLog, range } from '../../node/storage/log/test-log.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { FakeIo } from '../fake-io.js';

const { path: directory } = makeTestDirectory();
let data: string;
beforeEach(async () => {
  data = mkdtempSync(join(directory, 'data-'));
  const { store } = openLog(openLogDirectory(data));
  store.setMetadata('name', 'Ann');
  for (const id of range(1, 3)) {
    store.append(message(id));
    await new Promise((resolve) => {
      store.whenSaved(resolve);
      store.flush();
    });
  }
  await new Promise((resolve) => store.close(resolve));
});

async function run(...argv: string[]) {
  const io = new FakeIo();
  const status = await logCommand(argv, io).catch((error: Error) => error.message);
  return { status, out: io.stdout, err: io.stderr };
}

/** Flips one bit in the text of the first message in the log. */
function corruptLog(dataDirectory = data): void {
  const file = join(dataDirectory, 'log', '00000001.segment');
  const bytes = readFileSync(file);
  const at = bytes.indexOf('text 1');
  bytes[at] = (bytes[at] as number) ^ 1;
  writeFileSync(file, bytes);
}

describe('peerster log', () => {
  test('log check lists the segments and reports that the log is intact', async () => {
    const { status, out } = await run('check', data);
    expect(out).toMatch(/^SEGMENT +MESSAGES +SIZE +CREATED\n00000001\.segment +1 to 3 /);
    expect(out).toContain('The log is intact: 3 messages from 1 origin.\n');
    expect(status).toBe(0);
  });

  test('peerster log prints its help to standard error and exits with status 2 if the subcommand is missing', async () => {
    const { status, err } = await run();
    expect(err).toMatch(/^Usage: peerster log .*\n\nChecks, /);
    expect(status).toBe(2);
  });

  test('log check reports the damaged byte range and the number of readable messages', async () => {
    corruptLog();
    const { status, err } = await run('check', data);
    expect(err).toMatch(
      /^00000001\.segment is damaged at byte \d+ \(\d+ bytes, 1 message at offset 1\)\n2 messages are readable\n$/,
    );
    expect(status).toMatch(/is damaged at byte \d+ .*restores a message from its peers/);
  });

  test("log export prints messages in the API's JSON format, and also prints metadata records if --metadata is set", async () => {
    const { out } = await run('export', data);
    const messages = out
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as { readonly offset: string });
    expect(messages).toHaveLength(3);
    expect(messages.map((message) => message.offset)).toEqual(['1', '2', '3']);
    expect(messages[1]).toEqual({
      kind: 'MESSAGE_KIND_RUMOR',
      origin: 'Ann',
      id: 2,
      text: 'text 2',
      receivedFrom: '127.0.0.1:5001',
      acceptTime: '2023-11-14T22:13:20.002Z',
      offset: '2',
    });
    expect((await run('export', data, '--metadata')).out).toContain('{"key":"name","value":"Ann"}\n');
  });

  test('log export accepts a damaged log only with --skip-damaged', async () => {
    corruptLog();
    expect((await run('export', data)).status).toMatch(/is damaged/);
    expect((await run('export', data, '--skip-damaged')).out).toMatch(/^.*text 2.*\n.*text 3.*\n$/);
  });

  describe('backup and restore', () => {
    let backup: string;
    beforeEach(() => {
      backup = join(data, '../backups', basename(data));
      mkdirSync(join(data, 'tls'));
      for (const name of ['tls/ca-key.pem', 'tls/ca.pem']) writeFileSync(join(data, name), `key ${name}`);
    });
    const textsIn = (directory: string) => openLog(openLogDirectory(directory)).read.texts;

    test('log backup copies the log and keys of a running node, with checksums that sha256sum verifies', async () => {
      const node = await openUdpNode({
        course: true,
        name: 'Ann',
        gossipAddress: '127.0.0.1:0',
        directories: { data },
      });
      const { status, out } = await run('backup', data, backup);
      node.close();
      await node.closed;
      expect([status, out]).toEqual([
        0,
        expect.stringMatching(
          /^Verified the backup's checksums for 5 files\..* 1 to 3 .*The log is intact: 3 messages from 1 origin/s,
        ),
      ]);
      const checker = process.platform === 'darwin' ? 'shasum' : 'sha256sum';
      expect(execFileSync(checker, ['--check', 'SHA256SUMS'], { cwd: backup, encoding: 'utf8' })).toBe(
        'log/00000001.segment: OK\nlog/00000001.index: OK\ntls/ca.pem: OK\ntls/ca-key.pem: OK\nFORMAT_VERSION: OK\n',
      );
      expect((await run('backup', data, backup)).status).toMatch(/already exists; specify a new or empty directory/);
    });

    describe('shared files', { tags: ['slow'] }, () => {
      const [kept, replaced, deleted, later] = [1_500_000, 20_000, 700_000, 9_000].map((size) => randomBytes(size)) as [
        Buffer,
        Buffer,
        Buffer,
        Buffer,
      ];

      async function startNode(path: string, name = 'Ann') {
        const node = await startUdpNode(name, { course: true, directories: { data: path, downloads: `${path}-out` } });
        const { client } = await startTestServer(node);
        return {
          client,
          address: (await client.getNode({})).node?.gossipAddress ?? '',
          stop: () => close(node),
          share: (name: string, bytes: Uint8Array) => node.files.shareBytes(name, Readable.from([bytes])),
          async readAll() {
            const contents: Record<string, string> = {};
            for (const { name, metahash } of (await client.listFiles({})).files) {
              const pieces = await Array.fromAsync(client.readFile({ metahash }), (piece) => piece.data);
              contents[name] = hash('sha256', Buffer.concat(pieces));
            }
            return contents;
          },
        };
      }
      const hashesOf = (files: Record<string, Buffer>) =>
        Object.fromEntries(Object.entries(files).map(([name, bytes]) => [name, hash('sha256', bytes)]));

      test.each(['a restore', 'a plain copy'])('%s of a backup has the files of the running node', async (method) => {
        const node = await startNode(data);
        await node.share('kept', kept);
        expect((await run('backup', data, backup)).out).toContain('The backup has 1 shared file.');
        const target = `${data}-new`;
        if (method === 'a restore') await run('restore', backup, target);
        else cpSync(backup, target, { recursive: true });
        expect(await (await startNode(target)).readAll()).toEqual(hashesOf({ kept }));
        expect((await run('restore', target, `${data}-other`)).status).toMatch(/is not a complete backup/);
      });

      test('log restore brings back deleted and replaced files, and keeps later files', async () => {
        const node = await startNode(data);
        const { metahash } = await node.share('deleted', deleted);
        await node.share('replaced', replaced);
        await run('backup', data, backup);
        await node.client.deleteFile({ metahash });
        await node.share('replaced', kept);
        await node.share('later', later);
        await node.stop();
        expect((await run('restore', backup, data, '--replace')).status).toBe(0);
        expect(await (await startNode(data)).readAll()).toEqual(hashesOf({ deleted, replaced, later }));
      });

      test('log restore keeps the files if the backup has none, like a backup of release 1.2', async () => {
        await run('backup', data, backup);
        const node = await startNode(data);
        await node.share('later', later);
        await node.stop();
        expect((await run('restore', backup, data, '--replace')).status).toBe(0);
        expect(await (await startNode(data)).readAll()).toEqual(hashesOf({ later }));
      });

      test('log backup copies whole files if the node replaces a file and compacts its blocks meanwhile', async () => {
        const node = await startNode(data);
        const { metahash } = await node.share('deleted', deleted);
        await node.share('replaced', replaced);
        await node.share('kept', kept);
        const { copyBlocks } = blockCopier;
        const spy = vi.spyOn(blockCopier, 'copyBlocks').mockImplementationOnce(async (...args) => {
          await node.share('replaced', later);
          await node.client.deleteFile({ metahash });
          return copyBlocks(...args);
        });
        onTestFinished(() => spy.mockRestore());
        expect(await run('backup', data, backup)).toMatchObject({ status: 0, err: '' });
        expect(spy).toHaveBeenCalledTimes(2);
        expect(await (await startNode(backup)).readAll()).toEqual(hashesOf({ kept, replaced: later }));
      });

      test('log check finds no damage if the node replaces a file and compacts its blocks meanwhile', async () => {
        const node = await startNode(data);
        const { metahash } = await node.share('deleted', deleted);
        await node.share('replaced', replaced);
        await node.share('kept', kept);
        const { verifyBlocks } = volumes;
        const spy = vi.spyOn(volumes, 'verifyBlocks').mockImplementationOnce(async (...args) => {
          const blocks = await verifyBlocks(...args);
          await node.share('replaced', later);
          await node.client.deleteFile({ metahash });
          return blocks;
        });
        onTestFinished(() => spy.mockRestore());
        expect(await run('check', data)).toMatchObject({ status: 0, err: '' });
        expect(spy).toHaveBeenCalledTimes(2);
      });

      test('log check ends although the node replaces a file during every pass', async () => {
        const node = await startNode(data);
        await node.share('kept', kept);
        let { metahash } = await node.share('replaced', replaced);
        const { verifyBlocks } = volumes;
        const spy = vi.spyOn(volumes, 'verifyBlocks').mockImplementation(async (...args) => {
          // Unlike a replacement, a deletion returns only after the blocks are erased.
          await node.client.deleteFile({ metahash });
          ({ metahash } = await node.share('replaced', randomBytes(20_000)));
          return verifyBlocks(...args);
        });
        onTestFinished(() => spy.mockRestore());
        expect(await run('check', data)).toMatchObject({ status: 0, err: '' });
      });

      const entryOf = (name: string) => join(data, 'files', `${hash('sha256', name)}.json`);

      test.for([
        ['a damaged chunk', () => writeFileSync(join(data, 'chunks'), 'damage', { flag: 'r+' }), '"replaced"', true],
        ['a damaged entry', () => writeFileSync(entryOf('replaced'), '{'), '.json is damaged; delete this', true],
        ['a missing journal', () => rmSync(join(data, 'chunks.index')), 'chunks.index is missing', false],
        ['missing chunks', () => rmSync(join(data, 'chunks')), 'chunks is missing', false],
        ['a missing list', () => rmSync(join(data, 'files'), { recursive: true }), 'files is missing', false],
      ] as const)(
        'log check fails, and log backup saves the rest and fails, for %s',
        async ([, damage, message, hasOtherFile]) => {
          const node = await startNode(data);
          await node.share('replaced', replaced);
          await node.share('later', later);
          expect(await run('check', data)).toMatchObject({ status: 0, err: '' });
          await node.stop();
          damage();
          const checked = await run('check', data);
          expect([checked.status, checked.err]).toEqual([
            expect.stringContaining('are damaged'),
            expect.stringContaining(message),
          ]);
          const { status, err } = await run('backup', data, backup);
          expect([status, err]).toEqual([expect.stringContaining('is incomplete'), expect.stringContaining(message)]);
          expect(err).not.toContain(backup);
          expect(await run('backup', data, `${backup}-2`, '--skip-damaged')).toMatchObject({ status: 0, err });
          const target = `${data}-new`;
          expect((await run('restore', backup, target)).status).toBe(0);
          expect(textsIn(target)).toHaveLength(3);
          const { files } = await (await startNode(target)).client.listFiles({});
          expect(files.filter((file) => file.storedChunkCount === file.chunkCount).map(({ name }) => name)).toEqual(
            hasOtherFile ? ['later'] : [],
          );
        },
      );

      test('log backup accepts an unfinished download, but not a download that has lost a chunk', async () => {
        const [source, node] = [await startNode(`${data}-source`, 'Bob'), await startNode(data)];
        const { metahash } = await source.share('later', later);
        await source.stop();
        writeFileSync(join(`${data}-source`, 'chunks'), 'damage', { flag: 'r+' });
        const partial = await startNode(`${data}-source`, 'Bob');
        await node.client.addPeer({ address: partial.address });
        await partial.client.addPeer({ address: node.address });
        await partial.client.sendMessage({ text: 'a route', minReplicas: 2 });
        const download = Array.fromAsync(node.client.downloadFile({ metahash, name: 'later', sources: ['Bob'] }));
        await expect.poll(() => fs.existsSync(entryOf('later'))).toBe(true);
        expect(await run('backup', data, backup)).toMatchObject({ status: 0, err: expect.stringContaining('"later"') });
        expect(await run('check', data)).toMatchObject({ status: 0, err: '' });
        await partial.share('later', later);
        await download;
        await node.stop();
        writeFileSync(join(data, 'chunks'), 'damage', { flag: 'r+' });
        expect((await run('backup', data, `${backup}-2`)).status).toContain('is incomplete');
      });

      test('a node that starts with a damaged file warns', async () => {
        const node = await startNode(data);
        await node.share('replaced', replaced);
        await node.share('later', later);
        await node.stop();
        writeFileSync(join(data, 'chunks'), 'damage', { flag: 'r+' });
        const onDiagnostic = vi.fn<(level: string, text: string) => void>();
        await startUdpNode('Ann', { course: true, directories: { data }, onDiagnostic });
        const reports = onDiagnostic.mock.calls.filter(([, text]) => text.includes('missing chunks'));
        expect(reports).toEqual([['warn', expect.stringContaining('"replaced"'), { directory: data }]]);
      });

      test('log restore rejects modified chunks', async () => {
        await (await startNode(data)).share('later', later);
        await run('backup', data, backup);
        writeFileSync(join(backup, 'chunks'), 'damage', { flag: 'r+' });
        expect((await run('restore', backup, `${data}-new`)).status).toMatch(/chunks is missing or does not match/);
      });

      test('log backup and log restore by root give the shared files to the owner of the target', async () => {
        await (await startNode(data)).share('later', later);
        const [copy, target] = [mkdtempSync(`${data}-`), mkdtempSync(`${data}-`)];
        const listForeign = runAsRoot(target, { [copy]: USER, [target]: USER });
        await run('backup', data, copy);
        expect(fs.lstatSync(join(copy, 'chunks.index')).uid).toBe(USER);
        expect([(await run('restore', copy, target)).status, listForeign()]).toEqual([0, []]);
      });
    });

    const USER = 10_001;

    /**
     * Simulates root. `owners` maps paths to user IDs, and other files belong to root. Returns a function that lists the
     * paths in `target` that do not belong to `USER`.
     */
    function runAsRoot(target: string, owners: Record<string, number>): () => string[] {
      const { statSync, lstatSync, fstatSync } = fs;
      // The file system reuses the inode numbers of deleted files.
      const keyOf = ({ ino, birthtimeMs }: fs.Stats) => `${ino} ${birthtimeMs}`;
      const uids = new Map(Object.entries(owners).map(([path, uid]) => [keyOf(lstatSync(path)), uid]));
      const withOwner = (stats?: fs.Stats) => stats && Object.assign(stats, { uid: uids.get(keyOf(stats)) ?? 0 });
      const spies = [
        vi.spyOn(process, 'geteuid').mockReturnValue(0),
        vi.spyOn(fs, 'lchownSync').mockImplementation((path, uid) => void uids.set(keyOf(lstatSync(path)), uid)),
        vi.spyOn(fs, 'fchownSync').mockImplementation((fd, uid) => void uids.set(keyOf(fstatSync(fd)), uid)),
        vi.spyOn(fs, 'statSync').mockImplementation((path, options) => withOwner(statSync(path, options) as fs.Stats)),
        vi
          .spyOn(fs, 'lstatSync')
          .mockImplementation((path, options) => withOwner(lstatSync(path, options) as fs.Stats)),
        vi.spyOn(fs, 'fstatSync').mockImplementation((fd) => withOwner(fstatSync(fd)) as fs.Stats),
      ];
      syncBuiltinESMExports();
      onTestFinished(() => {
        for (const spy of spies) spy.mockRestore();
        syncBuiltinESMExports();
      });
      const list = () => readdirSync(target, { recursive: true, encoding: 'utf8' });
      return () => list().filter((name) => fs.lstatSync(join(target, name)).uid !== USER);
    }

    test.each(['.', 'chunks'])('log restore by root gives all files to the owner of "%s"', async (name) => {
      await run('backup', data, backup);
      const target = mkdtempSync(`${data}-`);
      if (name === 'chunks') writeFileSync(join(target, name), '');
      const listForeign = runAsRoot(target, { [target]: 1_000, [join(target, name)]: USER });
      expect([(await run('restore', backup, target)).status, listForeign()]).toEqual([0, []]);
    });

    test("log restore by root leaves only files of the directory's owner if it rejects the backup", async () => {
      await run('backup', data, backup);
      corruptLog(backup);
      const target = mkdtempSync(`${data}-`);
      const listForeign = runAsRoot(target, { [target]: USER });
      expect((await run('restore', backup, target)).status).toMatch(/does not match its checksum/);
      expect(listForeign()).toEqual([]);
    });

    test('log restore by root changes no owner if it refuses to overwrite a log', async () => {
      await run('backup', data, backup);
      writeFileSync(join(data, 'chunks'), '');
      const listForeign = runAsRoot(data, { [data]: USER });
      const before = listForeign();
      expect((await run('restore', backup, data)).status).toMatch(/already contains a log/);
      expect(listForeign()).toEqual(before);
    });

    test('log restore by root does not write through a symbolic link', async () => {
      mkdirSync(join(data, 'tls'), { recursive: true });
      writeFileSync(join(data, 'tls/ca.key'), 'key');
      await run('backup', data, backup);
      const [target, outside] = [mkdtempSync(`${data}-`), mkdtempSync(`${data}-`)];
      fs.symlinkSync(outside, join(target, 'tls'), 'junction');
      runAsRoot(target, { [target]: USER });
      expect((await run('restore', backup, target)).status).toMatch(/tls is a symbolic link/);
      expect(readdirSync(outside)).toEqual([]);
    });

    test("log backup by root does not copy a private file of root that the directory's owner has linked to", async () => {
      const [target, secrets] = [mkdtempSync(`${data}-`), mkdtempSync(`${data}-`)];
      writeFileSync(join(secrets, 'shadow'), 'secret', { mode: 0o600 });
      rmSync(join(data, 'tls'), { recursive: true, force: true });
      const paths = readdirSync(data, { recursive: true, encoding: 'utf8' }).map((name) => join(data, name));
      fs.symlinkSync(secrets, join(data, 'tls'), 'junction');
      runAsRoot(target, Object.fromEntries([data, ...paths].map((path) => [path, USER])));
      expect((await run('backup', data, target)).status).toMatch(
        /shadow leads through a symbolic link .* as user 10001/,
      );
      expect(readdirSync(target)).toEqual([]);
    });

    test('log backup by root gives all files to the owner of an existing backup directory', async () => {
      const target = mkdtempSync(`${data}-`);
      const listForeign = runAsRoot(target, { [target]: USER });
      expect([(await run('backup', data, target)).status, listForeign()]).toEqual([0, []]);
    });

    test('log restore fails while a node is using the data directory', async () => {
      await run('backup', data, backup);
      const { fd, journal } = await volumes.openDataDirectory(data);
      expect((await run('restore', backup, data, '--replace')).status).toBe(
        `${data} is in use by a running node; stop the node first`,
      );
      journal?.close();
      closeSync(fd);
      expect((await run('restore', backup, data, '--replace')).status).toBe(0);
    });

    test('a node on a copy of a damaged backup keeps the readable messages and deduplicates request IDs', async () => {
      const { store } = openLog(openLogDirectory(data));
      store.setMetadata('request/r3', JSON.stringify([fingerprint('text 3'), 3, 2, 0, 1]));
      await new Promise((resolve) => store.close(resolve));
      await run('backup', data, backup);
      corruptLog(backup);
      const recovered = `${data}-recovered`;
      cpSync(backup, recovered, { recursive: true });
      const node = await openUdpNode({
        course: true,
        name: 'Ann',
        gossipAddress: '127.0.0.1:0',
        directories: { data: recovered },
        settings: { historyTimeout: 100, idRecoveryTimeout: 10 },
      });
      const { client } = await startTestServer(node);
      expect((await client.sendMessage({ text: 'text 3', requestId: 'r3' })).id).toBe(3);
      expect((await client.listMessages({})).messages).toMatchObject([
        { gap: { firstId: 1, lastId: 1 } },
        { text: 'text 2' },
        { text: 'text 3' },
      ]);
      node.close();
      await node.closed;
    });

    test('log restore writes to a new directory, and overwrites an existing log only with --replace', async () => {
      await run('backup', data, backup);
      const fresh = `${data}-new`;
      expect((await run('restore', backup, fresh)).status).toBe(0);
      expect([textsIn(fresh), readFileSync(join(fresh, 'tls/ca.pem'), 'utf8')]).toEqual([
        textsIn(data),
        'key tls/ca.pem',
      ]);
      writeFileSync(join(data, 'tls/ca-key.pem'), 'another key');
      corruptLog();
      expect((await run('restore', backup, data)).status).toMatch(
        /already contains a log; specify a new directory, or use --replace to overwrite the log/,
      );
      expect((await run('restore', backup, data, '--replace')).status).toBe(0);
      expect([textsIn(data), readFileSync(join(data, 'tls/ca-key.pem'), 'utf8')]).toEqual([
        textsIn(fresh),
        'key tls/ca-key.pem',
      ]);
    });

    test('log restore preserves binary key files, and requires --replace if an earlier restore was interrupted', async () => {
      const key = Buffer.from([0xff, 0, 0xfe]);
      writeFileSync(join(data, 'tls/store.p12'), key);
      mkdirSync(join(data, 'tls/old'));
      await run('backup', data, backup);
      renameSync(join(data, 'log'), join(data, 'log.new'));
      expect((await run('check', data)).status).toMatch(
        /only partially replaced because a process was killed; start the node/,
      );
      mkdirSync(join(data, 'log')); // Simulate an interrupted restore into a new directory.
      expect((await run('check', data)).status).toMatch(
        /only partially replaced because a process was killed; restore the backup again/,
      );
      rmSync(join(data, 'log'), { recursive: true });
      expect((await run('restore', backup, data)).status).toMatch(/already contains a log/);
      renameSync(join(data, 'log'), join(data, 'log.new'));
      expect((await run('restore', backup, data, '--replace')).status).toBe(0);
      expect([textsIn(data).length, readFileSync(join(data, 'tls/store.p12'))]).toEqual([3, key]);
    });

    test('log restore rejects a modified backup, and log backup rejects a damaged log', async () => {
      await run('backup', data, backup);
      const sums = readFileSync(join(backup, 'SHA256SUMS'), 'utf8');
      writeFileSync(join(backup, 'SHA256SUMS'), sums.replace(/.*ca-key\.pem\n/, ''));
      expect((await run('check', backup)).status).toMatch(/SHA256SUMS has no checksum for tls\/ca-key\.pem/);
      writeFileSync(join(backup, 'SHA256SUMS'), sums);
      writeFileSync(join(backup, 'tls/ca.pem'), 'another key');
      for (const argv of [
        ['check', backup],
        ['restore', backup, data, '--replace'],
      ])
        expect((await run(...argv)).status).toMatch(/ca\.pem is missing or does not match its checksum/);
      expect(textsIn(data)).toHaveLength(3);
      corruptLog();
      expect((await run('backup', data, `${backup}-2`)).status).toMatch(/is damaged at byte.*no backup was created/);
      expect((await run('restore', `${backup}-2`, data)).status).toMatch(/is not a complete backup/);
      // An existing directory may be a mount point, so only its new contents are removed.
      mkdirSync(join(`${backup}-2`, 'lost+found'), { recursive: true });
      expect((await run('backup', data, `${backup}-2`)).status).toMatch(/no backup was created/);
      expect(readdirSync(`${backup}-2`)).toEqual(['lost+found']);
    });
  });

  test('log check reports an error for a directory that contains no log', async () => {
    expect((await run('check', join(data, 'log'))).status).toMatch(
      /no log found in .*; specify the directory passed to "peerster node --data"/,
    );
  });
});
