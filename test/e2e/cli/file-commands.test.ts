// Tests the `peerster share`, `peerster files` and `peerster download` commands against running nodes.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, describe, expect, test } from 'vitest';
import { connect } from '../../../clients/typescript/src/connect.js';
import { uploadRequests } from '../../api/sharing.js';
import { seededBytes } from '../../support/bytes.js';
import { runCommand } from '../../support/run-command.js';
import { directoryForEachTest } from '../../support/test-directory.js';
import { TestProcesses } from '../test-processes.js';

const programs = new TestProcesses();
let directory: string;
directoryForEachTest((path) => void (directory = path));
afterEach(() => programs.killAll());

describe('file commands', () => {
  test('the file commands share, list and download a 5 MiB file and copy it to the --output path', async () => {
    const directories = [`-shared=${join(directory, 'shared')}`, `-downloads=${join(directory, 'got')}`, '-rtimer=60'];
    const alice = await programs.localNode('-name=alice', '-output=text', ...directories);
    const bob = await programs.localNode(
      '-name=bob',
      '-output=text',
      ...directories,
      `-peers=${alice.info.gossipAddress}`,
    );
    await bob.until(({ stdout }) => stdout.includes('RUMOR origin alice'));
    await alice.until(({ stdout }) => stdout.includes('RUMOR origin bob'));
    const [at, atBob] = [alice, bob].map(({ info }) => ['--address', info.uiAddress]) as [string[], string[]];
    const bytes = seededBytes(5 * 1_048_576 + 3);
    writeFileSync(join(directory, 'film'), bytes);

    const shared = await runCommand('share', join(directory, 'film'), '--json', ...at);
    const { name, metahash, sizeBytes } = JSON.parse(shared.lines[0] as string) as Record<string, string>;
    expect([name, sizeBytes]).toEqual(['film', String(bytes.length)]);
    expect((await runCommand('files', ...at)).lines[1]).toMatch(new RegExp(`^film +5\\.0 MiB +641 +${metahash}$`));

    const output = join(directory, 'copy');
    const downloadArgs = [metahash as string, '--as', 'film', '--from', 'alice', '--output', output];
    expect(await runCommand('download', ...downloadArgs, ...atBob)).toEqual({
      status: 0,
      lines: [`downloaded film (5.0 MiB) and copied it to ${output}`],
      errorLines: [],
    });
    for (const file of [join(directory, 'got', 'film'), output])
      expect(Buffer.compare(readFileSync(file), bytes)).toBe(0);
    expect(readdirSync(directory).sort()).toEqual(['copy', 'film', 'got']);
    writeFileSync(join(directory, 'note'), 'one\ntwo\n');
    const [, hash = ''] = (await runCommand('share', join(directory, 'note'), ...at)).lines;
    expect(
      await programs.runToEnd('download', hash, '--as', 'note', '--from', 'alice', '--output', '/dev/stdout', ...atBob),
    ).toEqual({
      status: 0,
      lines: ['one', 'two'],
      errorLines: [expect.stringMatching(/^downloaded note \(8 bytes\)/)],
    });
    expect(bob.stdout).toContain('DOWNLOADING metafile of film from alice\n');
    expect(bob.stdout).toContain('DOWNLOADING film chunk 641 from alice\n');
    expect(bob.stdout).toContain('RECONSTRUCTED file film\n');
    expect((await runCommand('unshare', 'film', ...atBob)).lines).toEqual(['deleted film']);
    expect((await runCommand('files', ...atBob)).lines.slice(1)).toEqual([expect.stringMatching(/^note /)]);
    expect(readdirSync(join(directory, 'got')).sort()).toEqual(['film', 'note']);
    expect((await runCommand('download', metahash as string, '--from', 'alice', ...atBob)).errorLines).toEqual([
      expect.stringContaining('searches find this copy only by its metahash; use --as'),
    ]);
  });

  test('a download resumes after the node is killed and restarted with the same data directory', async () => {
    const alice = await programs.localNode('-name=alice', `-shared=${directory}`, '-rtimer=60', '-set=uploadRate=200');
    const bobFlags = [
      '-name=bob',
      '-output=text',
      `-downloads=${join(directory, 'got')}`,
      `-data=${join(directory, 'data')}`,
      '-rtimer=60',
    ];
    const startBob = async () => {
      const bob = await programs.node(...bobFlags, `-peers=${alice.info.gossipAddress}`);
      await bob.until(({ stdout }) => stdout.includes('RUMOR origin alice'));
      return bob;
    };
    const bytes = seededBytes(256 * 8_192);
    writeFileSync(join(directory, 'film'), bytes);
    const shared = await runCommand('share', '--shared', 'film', '--json', '--address', alice.info.uiAddress);
    const { metahash } = JSON.parse(shared.lines[0] as string) as { metahash: string };
    const downloadArgs = ['download', metahash, '--as', 'film', '--from', 'alice', '--address'];

    const bob = await startBob();
    const lost = runCommand(...downloadArgs, bob.info.uiAddress);
    await bob.until(({ stdout }) => stdout.includes('film chunk 150 '));
    const second = await programs.runToEnd('node', ...bobFlags, '-UIPort=0', '--gossip-addr=127.0.0.1:0');
    expect([second.status, second.errorLines]).toEqual([1, [expect.stringContaining('give each node its own')]]);
    await bob.stop('SIGKILL');
    await lost;

    const again = await startBob();
    expect((await runCommand(...downloadArgs, again.info.uiAddress)).status).toBe(0);
    expect(Buffer.compare(readFileSync(join(directory, 'got', 'film')), bytes)).toBe(0);
    const requested = again.lines.filter((line) => line.startsWith('DOWNLOADING film chunk'));
    expect(requested.length).toBeLessThan(244);
    await again.stop();
    expect(readdirSync(join(directory, 'data')).sort()).toEqual([
      'FORMAT_VERSION',
      'chunks',
      'chunks.index',
      'files',
      'log',
      'log.progress',
      'log.reserve',
    ]);
    expect(readdirSync(directory).sort()).toEqual(['data', 'film', 'got']);
  });

  test('ShareFile handles 40 concurrent uploads on one connection', async () => {
    const connection = connect((await programs.localNode()).info.uiAddress);
    const share = async (name: string) =>
      (await connection.node.shareFile(uploadRequests(name, Buffer.from(name)))).file?.name;
    const names = Array.from({ length: 40 }, (_, at) => `file ${at}`);
    expect(await Promise.all(names.map(share))).toEqual(names);
    connection.close();
  });

  test('the share and download commands report each error in a single line', async () => {
    const { info } = await programs.localNode('-set=downloadIdleTimeout=200ms');
    const at = ['--address', info.uiAddress];
    const hash = 'ab'.repeat(32);
    const failing = [
      [['share', join(directory, 'nothing')], 1, /ENOENT/],
      [['share', '--shared', 'nothing'], 1, /: no such file/],
      [['share', '--shared', 'film', '--as', 'other'], 2, /--shared cannot be used with --as/],
      [['share', '-'], 2, /add --as NAME/],
      [['download', hash, '--cancel', '--output', 'copy'], 2, /--cancel cannot be combined with/],
      [['unshare', 'nothing'], 1, /has no file named nothing/],
      [['download', 'xyz'], 2, /must be 64 hex digits/],
      [['download', hash], 1, /: no known source for/],
      [['download', hash, '--from', 'bob'], 1, /no route to bob/],
      [['download', hash, '--cancel'], 1, /: no download/],
    ] as const;
    for (const [argv, status, error] of failing) {
      const end = await runCommand(...argv, ...at);
      expect([argv, end.status, end.lines, end.errorLines]).toEqual([argv, status, [], [expect.stringMatching(error)]]);
    }
  });
});
