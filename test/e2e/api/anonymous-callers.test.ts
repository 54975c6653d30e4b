// Tests that callers without credentials can neither lock clients out of a protected node nor exhaust its memory.

import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { gzipSync } from 'node:zlib';
import { Status } from 'nice-grpc';
import { afterEach, expect, onTestFinished, test } from 'vitest';
import { isPublic } from '../../../src/api/access/method-scopes.js';
import { API_REGISTRY } from '../../../src/api/registry.js';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import { connectWith, makeTokenFile } from '../../api/access/secure-server.js';
import { stepReader } from '../../api/test-server.js';
import { requires } from '../../support/requires.js';
import { TestProcesses } from '../test-processes.js';

const programs = new TestProcesses();
afterEach(() => programs.killAll());

const MANIFEST = readFileSync(new URL('../../../examples/containers/kubernetes.yaml', import.meta.url), 'utf8');
const MEMORY_LIMIT_MIB = Number(/limits: \{ memory: (\d+)Mi/.exec(MANIFEST)?.[1]);
const PUBLIC_PATHS = [...API_REGISTRY]
  .flatMap((type) => (type.kind === 'service' ? type.methods.map(({ name }) => `/${type.typeName}/${name}`) : []))
  .filter(isPublic);
const PATHS = [...PUBLIC_PATHS, '/peerster.v1.NodeService/SendMessage'];
const BOMB = gzipSync(Buffer.alloc(4_000_000));

function frame(message: Buffer, isCompressed = false): Buffer {
  const prefix = Buffer.of(Number(isCompressed), 0, 0, 0, 0);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

/** Request bodies after which the caller keeps the call open. */
const BODIES = [Buffer.of(0), frame(Buffer.alloc(0)), frame(Buffer.alloc(20_000)), frame(BOMB, true)];

async function start() {
  const node = await programs.node(`--token-file=${makeTokenFile('secret')}`, '--gui-port=0', '--max-connections=4');
  const openSession = (): ClientHttp2Session => connectHttp2(`http://${node.info.uiAddress}`).on('error', () => {});
  return { node, openSession };
}

function call(session: ClientHttp2Session, path: string, body: Buffer) {
  const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc', 'grpc-encoding': 'gzip' };
  const stream = session.request(headers).on('error', () => {});
  stream.write(body);
  return stream.resume();
}

test('an authorized client connects, publishes and watches while anonymous callers misuse every public method', async () => {
  const { node, openSession } = await start();
  const webPort = Number(new URL(node.info.webUrl as string).port);
  const ended: Promise<unknown>[] = [];
  const track = (each: NodeJS.EventEmitter): void =>
    void ended.push(new Promise((resolve) => each.once('close', resolve)));
  const watch = stepReader(connectWith(node.info.uiAddress, '', 'secret').watchRumors({}));
  await watch.next();
  for (const path of PATHS)
    for (const body of BODIES) {
      for (const count of [200, ...Array<number>(LIMITS.spareConnections / 8).fill(1)]) {
        const session = openSession();
        await once(session, 'remoteSettings');
        for (let made = 0; made < count; made++) track(call(session, path, body));
      }
      for (let count = 0; count < 4; count++) {
        const socket = connect(webPort, '127.0.0.1').on('error', () => {});
        socket.write(
          `POST ${path} HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/proto\r\ncontent-length: 99999\r\n\r\n`,
        );
        socket.write(body);
        track(socket.resume());
      }
      await connectWith(node.info.uiAddress, '', 'secret').sendMessage({ text: path });
      expect(await watch.next()).toMatchObject({ event: { $case: 'batch' } });
    }
  await Promise.all(ended);
  const status = `/proc/${node.child.pid}/status`;
  // Only Linux reports the peak memory of another process.
  const peakKib = existsSync(status) ? Number(/VmHWM:\s+(\d+)/.exec(readFileSync(status, 'utf8'))?.[1]) : 0;
  expect(peakKib / 1_024).toBeLessThan(MEMORY_LIMIT_MIB);
});

test('the web port closes a connection with an unknown expectation instead of queuing responses', async () => {
  const { node } = await start();
  const socket = connect(Number(new URL(node.info.webUrl as string).port), '127.0.0.1').on('error', () => {});
  socket.end('GET / HTTP/1.1\r\nhost: localhost\r\nexpect: x\r\n\r\n');
  await new Promise((resolve) => socket.resume().once('close', resolve));
  expect(socket.bytesRead).toBe(0);
});

test('the public methods refuse a large request, whether or not it is compressed', async () => {
  const session = (await start()).openSession();
  expect(PUBLIC_PATHS).not.toEqual([]);
  for (const path of PUBLIC_PATHS)
    for (const body of BODIES.slice(2))
      expect(await once(call(session, path, body), 'response')).toContainEqual(
        expect.objectContaining({ 'grpc-status': String(Status.RESOURCE_EXHAUSTED) }),
      );
});

test('a public method charges each of many empty messages against its size limit', async () => {
  const stream = call((await start()).openSession(), '/grpc.health.v1.Health/Check', Buffer.alloc(5_000));
  const [headers] = await once(stream, 'response');
  expect(headers['grpc-status']).toBe(String(Status.RESOURCE_EXHAUSTED));
});

// Only Linux lists the file descriptors of another process.
test('the connection limit closes sockets left half-open after GOAWAY', requires('linux'), async () => {
  const { node } = await start();
  const countFiles = (): number => readdirSync(`/proc/${node.child.pid}/fd`).length;
  const before = countFiles();
  const port = Number(node.info.uiAddress.split(':')[1]);
  const [settings, goAway] = ['000000040000000000', '0000080700000000000000000000000000'];
  for (let made = 0; made < LIMITS.spareConnections + 50; made++) {
    const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true }).on('error', () => {});
    onTestFinished(() => void socket.destroy());
    socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
    socket.write(settings + goAway, 'hex');
    await once(socket.resume(), 'end');
  }
  await expect.poll(countFiles).toBeLessThan(before + LIMITS.spareConnections + 10);
});
