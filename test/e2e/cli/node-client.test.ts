// Tests the commands that call a running node, such as `peerster send`, `messages`, `watch` and `call`.

import { createSocket } from 'node:dgram';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { Node } from '../../../clients/typescript/src/index.js';
import { PROGRAM } from '../../support/build.js';
import { runCommand } from '../../support/run-command.js';
import { newDirectory } from '../../support/test-directory.js';
import { TestProcesses } from '../test-processes.js';

const programs = new TestProcesses();
afterEach(() => programs.killAll());

test("peerster status shows a standalone node's addresses, uptime, storage and dropped packet counts", async () => {
  const directory = newDirectory();
  const { info } = await programs.localNode('-name=alice', `-data=${directory}`);
  const status = async () => (await runCommand('status', '--address', info.uiAddress)).lines.join('\n');
  const output = await status();
  expect(output).toContain(`Gossip address:  ${info.gossipAddress}\nAPI address:     ${info.uiAddress}\n`);
  expect(output).toContain(`${directory} (sync mode: always)`);
  expect(output).toMatch(/^Uptime: +\d+ s$/m);
  expect(output).toMatch(/^Peers: +0\nRoutes: +0\nMessages: +0$/m);

  const socket = createSocket('udp4');
  socket.send(Buffer.from([0xff]), Number(info.gossipAddress.split(':')[1]), '127.0.0.1', () => socket.close());
  await expect.poll(status).toMatch(/^DROP REASON +PACKETS\nmalformed +1$/m);
});

describe('node client commands', () => {
  test('the send, messages and peers commands work with table and JSON output', async () => {
    const alice = await programs.localNode('-name=alice');
    const bob = await programs.localNode('-name=bob', '-output=text', `-peers=${alice.info.gossipAddress}`);
    const at = ['--address', alice.info.uiAddress];
    expect(await runCommand('send', 'hello', ...at)).toEqual({
      status: 0,
      lines: ['published as rumor 1 from alice'],
      errorLines: [],
    });
    const second = await runCommand('send', 'a\tb\nc', '--json', ...at);
    expect(JSON.parse(second.lines[0] as string)).toMatchObject({ origin: 'alice', id: 2 });
    await bob.until(({ stdout }) => stdout.includes('ID 2 contents'));

    const atBob = ['--address', bob.info.uiAddress];
    const table = await runCommand('messages', ...atBob);
    expect(table.lines).toHaveLength(3);
    expect(table.lines[1]).toMatch(
      new RegExp(`^1 +\\d\\d:\\d\\d:\\d\\d\\.\\d{3} +alice +1 +${alice.info.gossipAddress} +hello$`),
    );
    expect(table.lines[2]).toMatch(/a\tb\\nc$/);
    const json = await runCommand('messages', '--json', '--origin', 'alice', ...atBob);
    expect(json.lines.map((line) => (JSON.parse(line) as { text: string }).text)).toEqual(['hello', 'a\tb\nc']);
    expect((await runCommand('messages', '--json', '--origin', 'bob', ...atBob)).lines).toEqual([]);

    expect((await runCommand('peers', ...at)).lines[1]).toMatch(
      new RegExp(`^${bob.info.gossipAddress} +bob +reachable +discovered +[\\d.]+ s ago +peerster$`),
    );
    expect((await runCommand('peers', 'add', '127.0.0.1:9', ...at)).lines).toEqual(['added 127.0.0.1:9']);
    const itself = await runCommand('peers', 'add', alice.info.gossipAddress, ...at);
    expect([itself.status, itself.lines, itself.errorLines]).toEqual([
      1,
      [],
      [expect.stringMatching(/as a peer: it is this node's own address; .* --gossip-addr=/)],
    ]);
    expect((await runCommand('peers', '--json', ...at)).lines.map((line) => JSON.parse(line))).toMatchObject([
      { address: '127.0.0.1:9', configured: true },
      { address: bob.info.gossipAddress },
    ]);
    for (const address of ['127.0.0.1:9', 'localhost:9']) {
      await runCommand('peers', 'add', '127.0.0.1:9', ...at);
      const remove = () => runCommand('peers', 'remove', address, ...at);
      expect(await remove()).toMatchObject({ status: 0, lines: [`removed ${address}`], errorLines: [] });
      const lines = [expect.stringContaining(`${address} was not a peer`)];
      expect(await remove()).toMatchObject({ status: 0, lines, errorLines: [] });
    }
  });

  test('the commands send and list private messages, show routes and search for files on other nodes', async () => {
    const alice = await programs.localNode('-name=alice', '-rtimer=60', '-output=text');
    const bob = await programs.localNode(
      '-name=bob',
      '-rtimer=60',
      '-output=text',
      `-peers=${alice.info.gossipAddress}`,
    );
    const [at, atBob] = [alice, bob].map(({ info }) => ['--address', info.uiAddress]) as [string[], string[]];
    await bob.until(({ stdout }) => stdout.includes('RUMOR origin alice'));
    expect((await runCommand('routes', ...atBob)).lines[1]).toMatch(
      new RegExp(`^alice +${alice.info.gossipAddress} +1$`),
    );
    const sent = await runCommand('send', '--to', 'alice', 'only for you', ...atBob);
    expect(sent).toEqual({ status: 0, lines: ['sent to alice as a private message from bob'], errorLines: [] });
    await alice.until(({ stdout }) => stdout.includes('PRIVATE origin bob hop-limit 254 contents only for you\n'));
    await bob.until(({ stdout }) => stdout.includes('CLIENT MESSAGE only for you dest alice\n'));
    const [received, outgoing] = [
      await runCommand('messages', '--conversation', 'bob', ...at),
      await runCommand('messages', '--kind', 'private', ...atBob),
    ];
    expect(received.lines[1]).toMatch(new RegExp(`^1 +[\\d:.]+ +bob +alice +${bob.info.gossipAddress} +only for you$`));
    expect(outgoing.lines[1]).toMatch(/^1 +[\d:.]+ +bob +alice +- +(pending|acknowledged) +only for you$/);
    // Each command looks for a route until its timeout.
    const [lost, lenient] = await Promise.all([
      runCommand('send', '--to', 'absent', 'hello?', ...at),
      runCommand('client', `-UIPort=${at[1]?.split(':')[1]}`, '-msg=hello?', '-dest=absent'),
    ]);
    expect([lost.status, lost.errorLines.at(-1)]).toEqual([1, expect.stringContaining('no route to "absent"')]);
    expect([lenient.status, lenient.errorLines]).toEqual([0, [expect.stringContaining('no route to "absent"')]]);
    await alice.until(({ stdout }) => stdout.split('CLIENT MESSAGE hello? dest absent\n').length === 3);

    await alice.until(({ stdout }) => stdout.includes('RUMOR origin bob'));
    for (const name of ['one report', 'another report']) {
      const file = `{"name": "${name}"}\n{"data": "${Buffer.from(name).toString('base64')}"}`;
      expect((await runCommand('call', 'ShareFile', file, '--address', alice.info.uiAddress)).status).toBe(0);
    }
    const search = await runCommand('search', 'rep*t', '--budget', '5', ...atBob);
    expect([search.status, search.errorLines]).toEqual([0, ['peerster search: finished: 2 full matches']]);
    expect(search.lines.toSorted()).toEqual([
      expect.stringMatching(/^[0-9a-f]{64} {2}another report {2}at alice: complete$/),
      expect.stringMatching(/^[0-9a-f]{64} {2}one report {2}at alice: complete$/),
    ]);
    await bob.until(({ stdout }) => /^SEARCH FINISHED$/m.test(stdout));
    expect(bob.stdout).toMatch(/^FOUND match one report at alice metafile=[0-9a-f]{64} chunks=1$/m);

    const client = await runCommand('client', `-UIPort=${bob.info.uiAddress.split(':')[1]}`, '-keywords=one,nothing');
    expect(client).toEqual({ status: 0, lines: [], errorLines: [] });
    await bob.until(({ stdout }) => stdout.split('FOUND match one report at alice').length === 3);
    const json = await runCommand('search', 'another', '--budget=2', '--json', ...atBob);
    expect(json.lines.map((line) => JSON.parse(line))).toMatchObject([
      { fileName: 'another report', node: 'alice', chunks: [1], chunkCount: '1' },
    ]);
    expect(json.errorLines).toEqual(['peerster search: stopped after 1 full match because no more nodes replied']);
  });

  test('the commands and the TypeScript client ignore http_proxy', async () => {
    const { uiAddress } = (await programs.localNode()).info;
    vi.stubEnv('http_proxy', 'http://127.0.0.1:9');
    vi.stubEnv('no_proxy', undefined);
    onTestFinished(() => void vi.unstubAllEnvs());
    expect(await runCommand('send', 'one', '-a', uiAddress)).toMatchObject({ status: 0 });
    expect(await runCommand('client', `-UIPort=${uiAddress.split(':')[1]}`, '-msg=two')).toMatchObject({ status: 0 });
    await using node = Node.connect(uiAddress);
    expect(await node.info()).toMatchObject({ uiAddress });
  });

  test('commands exit with status 1 and a one-line error if a write fails, and download tolerates a closed pipe', async () => {
    const { info } = await programs.localNode('-peers=127.0.0.1:9');
    const at = `-a ${info.uiAddress}`;
    const OUTPUT = `${newDirectory()}/output`;
    const shell = async (command: string) => {
      const program = programs.run('sh', ['-c', command.replaceAll('peerster', `"${process.execPath}" "${PROGRAM}"`)], {
        OUTPUT,
      });
      return { status: await program.exited, lines: program.lines, errorLines: program.errorLines };
    };
    for (const command of ['help', 'decode 1a021200', `peers ${at}`, `call GetNode ${at}`])
      expect(await shell(`ulimit -f 0; peerster ${command} >"$OUTPUT"`)).toMatchObject({
        status: 1,
        errorLines: [expect.stringContaining('file too large')],
      });

    const { lines } = await shell(`head -c 1000000 /dev/zero | peerster share - --as zeros ${at}`);
    const download = `peerster download ${lines.at(-1)} ${at} --output`;
    const piped = await shell(`{ ${download} -; echo "status $?" >&2; } | head -c 1 >/dev/null`);
    expect(piped.errorLines).toEqual(['status 0']);
    await shell('echo precious >"$OUTPUT"; chmod 640 "$OUTPUT"; ln -s "$OUTPUT" "$OUTPUT.link"');
    expect((await shell(`ulimit -f 0; ${download} "$OUTPUT"`)).errorLines).toEqual([
      expect.stringContaining(`cannot write ${OUTPUT}: EFBIG`),
    ]);
    expect(readFileSync(OUTPUT, 'utf8')).toBe('precious\n');
    expect(readdirSync(dirname(OUTPUT)).filter((name) => name.startsWith('.peerster-'))).toEqual([]);
    await shell(`${download} "$OUTPUT.link"`);
    expect(statSync(OUTPUT)).toMatchObject({ size: 1_000_000, mode: 0o100640 });
  });

  test('peerster watch reconnects after the node restarts, reports the reset and prints the new messages', async () => {
    const keeper = await programs.localNode('-name=keeper', '-output=text');
    const peers = `-peers=${keeper.info.gossipAddress}`;
    const first = await programs.node('-name=watched', peers);
    const watcher = programs.start(['watch', '--json', '--from-beginning', '--address', first.info.uiAddress]);
    const texts = () => watcher.lines.map((line) => (JSON.parse(line) as { text: string }).text);
    await runCommand('send', 'one', '-a', first.info.uiAddress);
    await runCommand('send', 'two', '-a', keeper.info.uiAddress);
    await watcher.until(() => texts().length === 2);
    const { resumeToken } = JSON.parse(watcher.lines[0] as string) as { resumeToken: string };
    const later = programs.start(['watch', '--json', '--resume-token', resumeToken, '--address', first.info.uiAddress]);
    await later.until(() => later.lines.length > 0);
    expect(later.lines).toEqual([watcher.lines[1]]);
    await keeper.until(({ stdout }) => stdout.includes('contents one'));

    await first.stop('SIGKILL');
    await watcher.until(({ stderr }) => stderr.includes('connection lost'));
    await runCommand('send', 'three', '-a', keeper.info.uiAddress);
    const second = await programs.localNode('-name=watched', peers, `-UIPort=${first.info.uiAddress.split(':')[1]}`);
    await runCommand('send', 'four', '-a', second.info.uiAddress);
    await watcher.until(() => texts().length >= 5);
    expect(await watcher.stop('SIGINT')).toBe(0);
    expect(texts().slice(0, 2)).toEqual(['one', 'two']);
    expect(JSON.parse(watcher.lines[2] as string)).toEqual({
      kind: 'MESSAGE_KIND_RESET',
      resumeToken: expect.any(String),
    });
    // The watch recognizes the messages that it has already printed.
    expect(texts().slice(3).toSorted()).toEqual(['four', 'three']);
    const resumed = programs.start(['watch', '--resume-token', resumeToken, '--address', second.info.uiAddress]);
    await resumed.until(() => resumed.lines.length > 0);
    expect(resumed.lines[0]).toMatch(/^\[reset: /);
  });

  test('peerster call supports unary and streaming methods of any service and reports gRPC errors', async () => {
    const { info } = await programs.localNode('-name=alice');
    const at = ['-a', info.uiAddress];
    const sent = await runCommand('call', 'SendMessage', '{"text": "hi", "request_id": "r1"}', ...at);
    expect(JSON.parse(sent.lines[0] as string)).toMatchObject({ origin: 'alice', id: 1 });
    const watching = programs.start([
      'call',
      'NodeService/WatchRumors',
      '{"fromBeginning": true, "progressInterval": "0.1s"}',
      ...at,
    ]);
    await watching.until(({ stdout }) => stdout.includes('"progress":{}'));
    expect(JSON.parse(watching.lines[1] as string)).toMatchObject({
      batch: { messages: [{ text: 'hi', acceptTime: expect.stringMatching(/Z$/) }] },
    });
    expect(await watching.stop('SIGINT')).toBe(0);
    expect(await runCommand('call', 'grpc.health.v1.Health/Check', ...at)).toMatchObject({
      status: 0,
      lines: ['{"status":"SERVING"}'],
    });
    const reflection = '{"listServices": ""}';
    const listed = await runCommand(
      'call',
      'grpc.reflection.v1.ServerReflection/ServerReflectionInfo',
      reflection,
      ...at,
    );
    expect(listed.lines[0]).toContain('peerster.v1.NodeService');
    const several = await runCommand(
      'call',
      'v1.ServerReflection.ServerReflectionInfo',
      `${reflection}\n\n${reflection}`,
      ...at,
    );
    expect([several.status, several.lines.length]).toEqual([0, 2]);
    const empty = await runCommand('call', 'SendMessage', '{}', ...at);
    expect([empty.status, empty.errorLines]).toEqual([
      1,
      [expect.stringMatching(/^peerster call: INVALID_ARGUMENT \(INVALID_TEXT\): /)],
    ]);
    const late = await runCommand(
      'call',
      'AwaitRumors',
      '{"versionVector": [{"origin": "bob", "lastId":1}]}',
      '--timeout',
      '0.2',
      ...at,
    );
    expect([late.status, late.errorLines]).toEqual([1, [expect.stringContaining('DEADLINE_EXCEEDED')]]);
  });
});
