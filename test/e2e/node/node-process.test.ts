// Tests the startup and shutdown of `peerster node`.

import { afterEach, describe, expect, test } from 'vitest';
import { connect } from '../../../clients/typescript/src/connect.js';
import { copyProgram, PROGRAM } from '../../support/build.js';
import { runCommand } from '../../support/run-command.js';
import { newDirectory } from '../../support/test-directory.js';
import { TestProcesses } from '../test-processes.js';

const programs = new TestProcesses();
afterEach(() => programs.killAll());

describe('node process', () => {
  test("-ready prints the node's actual addresses as one JSON line, and GetNode reports the same addresses", async () => {
    const { info } = await programs.localNode('-name=alice');
    expect(info).toMatchObject({ name: 'alice', gossipAddress: expect.stringMatching(/^127\.0\.0\.1:[1-9]\d*$/) });
    const { status, lines } = await runCommand('call', 'GetNode', '--address', info.uiAddress);
    expect(status).toBe(0);
    const { settings, ...reported } = (JSON.parse(lines[0] as string) as { node: Record<string, unknown> }).node;
    expect(reported).toMatchObject({
      name: 'alice',
      gossipAddress: info.gossipAddress,
      uiAddress: info.uiAddress,
      incarnation: info.incarnation,
    });
    expect(settings).not.toEqual([]);
  });

  test('a node runs without source maps and reads its flags from environment variables', async () => {
    const copy = copyProgram(newDirectory(), /\.map$/);
    const env = {
      PEERSTER_UI_PORT: '0',
      PEERSTER_GOSSIP_ADDR: '127.0.0.1:0',
      PEERSTER_NAME: 'bob',
      PEERSTER_READY: 'true',
      PEERSTER_V: '1',
    };
    const program = programs.run(copy, ['node'], env);
    expect(await program.ready()).toMatchObject({ name: 'bob' });
    expect(program.lines[0]).toBe('Gossiper running');
  });

  test('a node with --ignore-env starts although the variables of its options are invalid', async () => {
    const help = (await runCommand('help', 'node')).lines.join('\n');
    const names = [...help.matchAll(/\[(PEERSTER_\w+)/g)].map(([, name]) => name as string);
    expect(names).toContain('PEERSTER_PEERS');
    const env = Object.fromEntries(names.map((name) => [name, '/dev/null/invalid']));
    const argv = ['node', '--ignore-env', '--ready', '--ui-port=0', '--gossip-addr=127.0.0.1:0'];
    const program = programs.run(PROGRAM, argv, { ...env, PEERSTER_OUTPUT: 'text', PEERSTER_LOG_LEVEL: 'error' });
    expect(await program.ready()).toMatchObject({ name: expect.stringMatching(/^node-/) as string });
  });

  test.each(['SIGTERM', 'SIGINT'] as const)(
    'on receiving %s, a node with open gRPC and HTTP watch streams exits with status 0 and releases its ports',
    async (signal) => {
      const node = await programs.node('-name=alice', '-GUIPort=0');
      const { uiAddress, gossipAddress, webUrl: page } = node.info;
      const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{}' };
      const watch = await fetch(`${page}/peerster.v1.NodeService/WatchRumors`, request);
      const connection = connect(uiAddress);
      const events = connection.node.watchEvents({})[Symbol.asyncIterator]();
      await events.next();
      expect(await node.stop(signal)).toBe(0);
      // A node of another test may still send to this port, which causes events before the end of the stream.
      const readToEnd = async (): Promise<void> => {
        while (!(await events.next()).done);
      };
      await expect(readToEnd()).rejects.toThrow('UNAVAILABLE');
      connection.close();
      expect((await watch.text()).trimEnd().split('\n').at(-1)).toContain('"reason":"CLOSED"');
      expect(node.errorLines).toEqual(
        ['node started', 'node is ready', 'node stopped'].map((part) => expect.stringContaining(part)),
      );
      const again = await programs.localNode(`-UIPort=${uiAddress.split(':')[1]}`, `--gossip-addr=${gossipAddress}`);
      expect(again.info).toMatchObject({ uiAddress, gossipAddress });
    },
  );

  test('a node keeps running after its stdout and stderr pipes are closed', async () => {
    const node = await programs.node('-output=text');
    node.child.stdout?.destroy();
    node.child.stderr?.destroy();
    for (let i = 0; i < 3; i++)
      expect((await runCommand('send', `text ${i}`, '-a', node.info.uiAddress)).status).toBe(0);
    expect(await node.stop()).toBe(0);
  });
});

test('a node flushes all output lines before it exits on SIGTERM', async () => {
  const node = await programs.node('-output=text');
  const connection = connect(node.info.uiAddress);
  const texts = Array.from({ length: 200 }, (_, i) => `text ${i}`);
  await Promise.all(texts.map((text) => connection.node.sendMessage({ text })));
  node.child.kill('SIGTERM');
  connection.close();
  expect(await node.exited).toBe(0);
  const published = node.lines.filter((line) => line.startsWith('CLIENT MESSAGE'));
  expect(published.sort()).toEqual(texts.map((text) => `CLIENT MESSAGE ${text}`).sort());
});
