// Tests the local socket of RunEventLoop. test/clients/event-loop-scenarios.test.ts runs the client over it.

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { Readable } from 'node:stream';
import { Status } from 'nice-grpc-common';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { EventLoop, Network } from '../../../clients/typescript/src/index.js';
import { splitFrames, toFrame } from '../../../clients/typescript/src/loop-frames.js';
import { toCreateRequest } from '../../../clients/typescript/src/network-options.js';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import * as api from '../../../src/gen/peerster/v1alpha/network.js';
import { requires } from '../../support/requires.js';
import { startTestServer } from './test-server.js';

const EMPTY_REQUEST = toFrame(new Uint8Array());

async function openLoop(key = randomBytes(32)) {
  const { networks } = await startTestServer();
  await networks.createNetwork(toCreateRequest({ nodes: 2, seed: 1 }));
  const requests = new Readable({ objectMode: true, read: () => {} });
  const responses = networks.runEventLoop(requests)[Symbol.asyncIterator]();
  requests.push({ action: { $case: 'open', value: { socketKey: key } } });
  const address: string = (await responses.next()).value.outcome.value.socketAddress;
  /** Sends a proof on a new connection. `reply` is undefined if the server does not accept the connection. */
  const dial = async (proof = key.subarray(0, 16)): Promise<{ socket: Socket; reply: unknown }> => {
    const socket = connect({ path: address }).on('error', () => {});
    onTestFinished(() => void socket.destroy());
    socket.write(proof);
    const reply = await new Promise((resolve) => socket.once('data', resolve).once('close', () => resolve(undefined)));
    return { socket, reply };
  };
  return { networks, key, address, requests, responses, dial };
}

describe('the local socket of an event loop', () => {
  test('accepts only the first connection that has the key', async () => {
    const { key, dial } = await openLoop();
    expect((await dial(randomBytes(16))).reply).toBeUndefined();
    expect((await dial(key.subarray(0, 15))).reply).toBeUndefined();
    const { socket, reply } = await dial();
    expect(reply).toEqual(key.subarray(16));
    expect((await dial()).reply).toBeUndefined();
    socket.write(EMPTY_REQUEST);
    const [frame] = await once(socket, 'data');
    expect(api.RunEventLoopResponse.decode(frame.subarray(4)).state).toBeDefined();
  });

  test('is withdrawn when the client continues on the stream', async () => {
    const { requests, responses, dial } = await openLoop();
    requests.push({});
    expect((await responses.next()).value.state).toBeDefined();
    expect((await dial()).reply).toBeUndefined();
  });

  test('has an abstract address on Linux, so that a killed server leaves no file', requires('linux'), async () => {
    expect((await openLoop()).address[0]).toBe('\0');
  });

  test('has a file on macOS only until the client connects', async () => {
    vi.spyOn(process, 'platform', 'get').mockReturnValue('darwin');
    onTestFinished(() => void vi.restoreAllMocks());
    const { address, dial } = await openLoop();
    expect(existsSync(address)).toBe(true);
    expect((await dial()).reply).toBeDefined();
    expect(existsSync(address)).toBe(false);
  });

  test('needs a key of 32 bytes', async () => {
    await expect(openLoop(randomBytes(8))).rejects.toThrow('invalid socket_key of 8 bytes');
  });

  test.each([
    ['too large', toFrame(new Uint8Array(LIMITS.requestBytes + 1)).subarray(0, 4), /exceeds the limit/],
    ['malformed', toFrame(Uint8Array.of(0xff)), /cannot decode/],
    ['too many', Buffer.concat(Array(17).fill(EMPTY_REQUEST)), /too many pending requests/],
  ])('ends the stream if the requests are %s', async (_, bytes, message) => {
    const { responses, dial } = await openLoop();
    (await dial()).socket.write(bytes);
    await expect(responses.next()).rejects.toThrow(message);
  });

  test('closes with the stream, and ends the stream when it closes', async () => {
    const [first, second] = [await openLoop(), await openLoop()];
    const { socket } = await first.dial();
    first.requests.push(null);
    await once(socket, 'close');
    (await second.dial()).socket.destroy();
    expect((await second.responses.next()).done).toBe(true);
  });

  test('carries the requests of the client, whose run fails with the status of the stream', async () => {
    const server = await startTestServer();
    await using network = await Network.open(server.address, '', { nodes: 2, seed: 1 });
    const runEventLoop = network.rpc.runEventLoop.bind(network.rpc);
    const streamed: unknown[] = [];
    network.rpc.runEventLoop = (requests) =>
      runEventLoop(Readable.from(requests).map((each) => (streamed.push(each.action?.$case), each)));
    await using loop = new EventLoop(network);
    await loop.runFor(1_000);
    expect(streamed).toEqual(['open']);
    const [run] = await Promise.allSettled([loop.runFor(), server.networks.deleteNetwork({})]);
    expect(run).toMatchObject({ reason: { code: Status.UNAVAILABLE } });
  });
});

test('splitFrames finds the same messages for every size of chunk', () => {
  const messages = [Buffer.from('first'), Buffer.alloc(0), randomBytes(300)];
  const bytes = Buffer.concat(messages.map(toFrame));
  for (let size = 1; size <= bytes.length; size++) {
    const found: Buffer[] = [];
    const read = splitFrames((message) => found.push(message));
    for (let at = 0; at < bytes.length; at += size) read(bytes.subarray(at, at + size));
    expect(found).toEqual(messages);
  }
});
