// Tests how a node process behaves when it runs out of disk space or memory.

import { spawn } from 'node:child_process';
import { createSocket, type Socket } from 'node:dgram';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type Connection, connect } from '../../../clients/typescript/src/connect.js';
import { freePorts } from '../../../scripts/lib/free-ports.mjs';
import { decodePosition } from '../../../src/api/messages/resume-token.js';
import { rumor } from '../../../src/core/protocol/packet.js';
import type { SendMessageResponse } from '../../../src/gen/peerster/v1/node.js';
import { decode, encode } from '../../../src/wire/codec.js';
import { PROGRAM } from '../../support/build.js';
import { runCommand } from '../../support/run-command.js';
import { directoryForEachTest } from '../../support/test-directory.js';
import { TestProcesses } from '../test-processes.js';

const programs = new TestProcesses();
let directory: string;
let data: string;
directoryForEachTest((path) => void (directory = path));
beforeEach(() => {
  data = `-data=${join(directory, 'data')}`;
});
afterEach(() => programs.killAll());

/** SendMessage responses, keyed by message text. */
type Responses = Map<string, SendMessageResponse>;

/** Sends messages from 16 concurrent loops until a call has failed in every loop. */
async function sendUntilFailure({ node }: Connection, prefix: string, responses: Responses): Promise<void> {
  let sent = 0;
  const send = async (): Promise<void> => {
    for (;;) {
      const text = `${prefix} ${sent++}`;
      responses.set(text, await node.sendMessage({ text }));
    }
  };
  await Promise.allSettled(Array.from({ length: 16 }, send));
}

test('a node with a full disk logs the error, exits with status 1 and keeps every acknowledged message', async () => {
  // Limit the file size to 64 blocks (of 512 or 1,024 bytes, depending on the shell). Ignore SIGXFSZ so that the write
  // fails instead of killing the node.
  const limited = `trap '' XFSZ; ulimit -f 64; exec "$0" "$@"`;
  const flags = ['-name=alice', '-UIPort=0', '--gossip-addr=127.0.0.1:0', '-ready', data];
  const node = programs.run('sh', ['-c', limited, process.execPath, PROGRAM, 'node', ...flags]);
  const connection = connect((await node.ready()).uiAddress);
  const responses: Responses = new Map();
  await sendUntilFailure(connection, 'x'.repeat(1_000), responses);
  expect(await node.exited).toBe(1);
  expect(node.errorLines.at(-1)).toMatch(
    /^peerster node: cannot write the log: .*EFBIG.*no further writes are accepted/,
  );
  connection.close();
  const [backup, target] = [join(directory, 'backup'), join(directory, 'data')];
  expect(await programs.run(process.execPath, [PROGRAM, 'log', 'backup', target, backup]).exited).toBe(0);
  const command = [process.execPath, PROGRAM, 'log', 'restore', backup, target, '--replace'];
  const restore = programs.run('sh', ['-c', limited.replace('64', '8'), ...command]);
  expect(await restore.exited).toBe(1);
  expect(restore.errorLines.at(-1)).toMatch(/cannot write .*log\.new.*EFBIG/);
  expect(existsSync(join(target, 'log.new'))).toBe(false);
  const again = connect((await programs.node(...flags)).info.uiAddress);
  const { messages } = await again.node.listMessages({ pageSize: 1_000 });
  const texts = new Map(messages.map(({ origin, id, text }) => [`${origin} ${id}`, text]));
  expect(responses.size).toBeGreaterThan(10);
  for (const [text, { origin, id }] of responses) expect(texts.get(`${origin} ${id}`)).toBe(text);
  again.close();
});

const TEXT = 'x'.repeat(60_000);
/** Number of rumors to send. Their total size exceeds the heap limit by about 20%. */
const RUMORS = 2_500;

/**
 * Sends 60 kB rumors one at a time, waiting for the node's Status before sending the next. Retransmits after one second
 * without a response.
 */
async function flood(socket: Socket, port: number): Promise<void> {
  for (let id = 1; id <= RUMORS;) {
    const datagram = encode(rumor('flood', id, TEXT), 'course');
    const send = (): void => socket.send(datagram, port, '127.0.0.1');
    send();
    const again = setInterval(send, 1_000);
    const [bytes] = (await once(socket, 'message')) as [Buffer];
    clearInterval(again);
    const response = decode(bytes, 'course');
    if (typeof response !== 'string' && response.kind === 'status')
      id = response.want.find(({ identifier }) => identifier === 'flood')?.nextId ?? id;
  }
}

// This test takes about 10 s of CPU time, mostly for garbage collection. test/core/rumors/rumors.test.ts covers the eviction
// of old rumors.
test('a node with a 128 MB heap receives 150 MB of rumors, warns once about eviction and keeps serving', {
  tags: ['extended'],
  timeout: 300_000,
}, async () => {
  const [ui, gossip] = (await freePorts(2)) as [number, number];
  const flags = [`-UIPort=${ui}`, `-gossipAddr=127.0.0.1:${gossip}`, '-name=small', '--course'];
  // Discard stdout, because the node prints the full text of every rumor.
  const node = spawn(process.execPath, ['--max-old-space-size=128', PROGRAM, 'node', ...flags], {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  const stderr = text(node.stderr);
  const socket = createSocket('udp4');
  try {
    const ended = once(node, 'exit').then(() => Promise.reject(new Error('the node exited unexpectedly')));
    await Promise.race([flood(socket, gossip), ended]);
    const { status, lines } = await runCommand('call', 'GetNode', '--address', `127.0.0.1:${ui}`);
    expect(status).toBe(0);
    const { resumeToken, oldestOffset } = JSON.parse(lines[0] as string).node as Record<
      'resumeToken' | 'oldestOffset',
      string
    >;
    expect(decodePosition(resumeToken)).toBe(RUMORS);
    expect(Number(oldestOffset)).toBeGreaterThan(1);
    ended.catch(() => {});
  } finally {
    node.kill('SIGTERM');
    socket.close();
  }
  expect((await stderr).match(/the log is full/g)).toHaveLength(1);
});
