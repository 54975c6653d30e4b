// Passes bad values and failing inputs to the TypeScript client. Each error must name the value or keep the cause, and
// the network must remain unchanged.

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runInNewContext } from 'node:vm';
import { expect, onTestFinished, test } from 'vitest';
import { EventLoop, faults, Network, Node } from '../../clients/typescript/src/index.js';
import { startNetwork, startNode } from '../../clients/typescript/src/testing/index.js';
import { EmbeddedNode } from '../../src/api/embedded-node.js';
import { newDirectory } from '../support/test-directory.js';
import { startTestServer } from '../testbed/server/test-server.js';

const HALF_EMOJI = 'x\ud83d';
const HASH = 'ab'.repeat(32);
const CAUSE = new Error('never mind');
const BAD_TIMEOUTS = [-1, Number.NaN, Number.NEGATIVE_INFINITY, '5'];
const BAD_DURATIONS = [...BAD_TIMEOUTS, Number.POSITIVE_INFINITY];
const BAD_INTEGERS = [...BAD_DURATIONS, 1.5, 2 ** 64];
const BAD_PAYLOADS = [new ArrayBuffer(4), new Uint16Array(2), { text: 'x' }, 5, null, undefined];

async function open() {
  const network = await Network.open((await startTestServer()).address, '', { nodes: 2, join: 'n1' });
  onTestFinished(() => network.close());
  const embedded = await EmbeddedNode.open({});
  onTestFinished(() => embedded.close());
  const create = (options: object) => Network.open(network.address, '', options);
  return { network, node: network.node('n1'), embedded, create };
}

type Clients = Awaited<ReturnType<typeof open>>;

async function failureOf(call: () => unknown): Promise<unknown> {
  try {
    await call();
  } catch (error) {
    return error;
  }
  return 'no error';
}

async function expectUnchanged({ network, node }: Clients): Promise<void> {
  expect((await node.messages().next()).done).toBe(true);
  expect([await node.files(), (await network.info()).faults, await network.advance(0)]).toEqual([[], [], 0]);
}

/** For each parameter: the name in the error message, the bad values, and a call that passes a value. */
function listParameters({ network, node, embedded, create }: Clients) {
  const rumor = { origin: 'n2', epoch: undefined, id: 1 };
  const parameters: [string, readonly unknown[], (value: never) => unknown][] = [
    ['payload', BAD_PAYLOADS, (payload) => node.send(payload)],
    ['payload', BAD_PAYLOADS, (payload) => embedded.send(payload)],
    ['payloads[1]', BAD_PAYLOADS, (payload) => node.sendBatch(['fine', payload])],
    ['content', [...BAD_PAYLOADS, 'text', '', [1, 2], [new Uint8Array(1), 'x']], (content) => node.share('a', content)],
    ['text', [HALF_EMOJI], (text) => node.send(text)],
    ['texts[1]', [HALF_EMOJI], (text) => node.sendBatch(['fine', text])],
    ['requestId', [HALF_EMOJI], (requestId) => node.send('x', { requestId })],
    ['tags.role', [HALF_EMOJI], (role) => node.updateTags({ role })],
    ['name', [HALF_EMOJI], (name) => node.share(name, new Uint8Array(1))],
    ['name', [HALF_EMOJI], (name) => node.download(HASH, name).file()],
    ['name', [HALF_EMOJI], (name) => network.addNode(name)],
    ['name', [HALF_EMOJI], (name) => network.node(name).info()],
    ['name', [HALF_EMOJI], (name) => startNode({ name })],
    ['path', [HALF_EMOJI], (path) => node.sharePath(path)],
    ['filter.origin', [HALF_EMOJI], (origin) => node.watch({ filter: { origin } })],
    ['from', ['start', 0], (from) => node.watch({ from })],
    ['token', ['a\nb', 'é'], (token) => Node.connect(network.address, { token }).info()],
    ['peers', ['127.0.0.1:5000'], (peers) => startNode({ peers })],
    ['timeout', BAD_TIMEOUTS, (timeout) => node.send('x', { timeout })],
    ['timeout', BAD_TIMEOUTS, (timeout) => node.sendBatch(['x'], { timeout })],
    ['timeout', BAD_TIMEOUTS, (timeout) => node.watch({ timeout })],
    ['timeout', BAD_TIMEOUTS, (timeout) => node.watchMembers({ timeout })],
    ['timeout', BAD_TIMEOUTS, (timeout) => node.join('virtual:1', { timeout })],
    ['timeout', BAD_TIMEOUTS, (timeout) => node.awaitMessage(rumor, { timeout })],
    ['timeout', BAD_TIMEOUTS, (timeout) => node.awaitRumors({ n2: 1 }, { timeout })],
    ['timeout', BAD_TIMEOUTS, (timeout) => embedded.awaitMessage(rumor, { timeout })],
    ['timeout', BAD_TIMEOUTS, (timeout) => network.watch({ timeout })],
    ['timeout', BAD_TIMEOUTS, (timeout) => network.awaitConverged({ timeout })],
    ['timeout', BAD_TIMEOUTS, (timeout) => network.runUntil({}, { timeout })],
    ['timeout', BAD_TIMEOUTS, (timeout) => new EventLoop(network).runUntil(() => true, { timeout })],
    ['duration', BAD_TIMEOUTS, (ms) => new EventLoop(network).runFor(ms)],
    ['duration', BAD_TIMEOUTS, (ms) => faults.withDuration(ms, faults.loss(0.1))],
    ['duration', BAD_DURATIONS, (ms) => network.advance(ms)],
    ['duration', BAD_DURATIONS, (ms) => network.injectRandomFaults(ms)],
    ['create', [undefined, 'n1'], (factory) => new EventLoop(network).start(factory)],
    ['clockSkew', BAD_DURATIONS, (clockSkew) => new EventLoop(network, { clockSkew })],
    ['delay', BAD_DURATIONS, (ms) => new EventLoop(network).callLater(ms, () => {})],
    ['interval', [...BAD_DURATIONS, 0], (ms) => new EventLoop(network).callEvery(ms, () => {})],
    ['delay', BAD_DURATIONS, (delay) => create({ delay })],
    ['delay', BAD_DURATIONS, (max) => create({ delay: [0, max] })],
    ['delay', BAD_DURATIONS, (ms) => faults.delay(ms)],
    ['delay', BAD_DURATIONS, (ms) => faults.slow('n1', ms)],
    ['jitter', BAD_DURATIONS, (jitter) => faults.delay(0, { jitter })],
    ['maxDelay', BAD_DURATIONS, (maxDelay) => faults.delay(0, { maxDelay })],
    ['speed', [-1, Number.NaN, Number.POSITIVE_INFINITY], (speed) => network.setSpeed(speed)],
    ['loss', [-1, Number.NaN, 2], (loss) => create({ loss })],
    ['loss', [-1, Number.NaN, 2], (loss) => network.addFaults(faults.loss(loss))],
    ['antiEntropy', [-1, Number.NaN], (antiEntropy) => create({ settings: { antiEntropy } })],
    ['minReplicas', BAD_INTEGERS, (minReplicas) => node.send('x', { minReplicas })],
    ['id', BAD_INTEGERS, (id) => node.awaitMessage({ ...rumor, id })],
    ['ID of n2', BAD_INTEGERS, (n2) => node.awaitRumors({ n2 })],
    ['budget', BAD_INTEGERS, (budget) => node.search(['a'], { budget })],
    ['count', [...BAD_INTEGERS, 0], (count) => network.runUntil({}, { count })],
    ['limit', BAD_INTEGERS, (limit) => network.output('n1', limit)],
    ['rumor.id', BAD_INTEGERS, (id) => network.explain({ rumor: { origin: 'n1', id, node: 'n2' } })],
    ['nodes', BAD_INTEGERS, (nodes) => create({ nodes })],
    ['seed', BAD_INTEGERS, (seed) => create({ seed })],
    ['maxOutputLines', BAD_INTEGERS, (maxOutputLines) => create({ maxOutputLines })],
    ['bytesPerSecond', BAD_INTEGERS, (rate) => faults.bandwidth(rate)],
    ['queueBytes', BAD_INTEGERS, (queueBytes) => faults.bandwidth(1, { queueBytes })],
    ['bytes', BAD_INTEGERS, (bytes) => faults.mtu(bytes)],
  ];
  return parameters;
}

test('the error for a bad value names its parameter, and nothing is published', { tags: ['slow'] }, async () => {
  const clients = await open();
  for (const [name, values, call] of listParameters(clients))
    for (const value of values) {
      const error = await failureOf(() => call(value as never));
      const label = `${String(call)} with ${String(value)}`;
      expect.soft((error as Partial<Error>).message ?? error, label).toContain(name);
      expect.soft(error, label).not.toMatchObject({ isTransient: true });
    }
  await expectUnchanged(clients);
});

test('the error for a number that is passed as a string shows the quotes', { tags: ['slow'] }, async () => {
  const { node } = await open();
  expect(() => node.watch({ timeout: '5' as never })).toThrow("invalid timeout '5'");
});

test('a file that cannot fit in a request is refused by its size', { tags: ['slow'] }, async () => {
  const { create } = await open();
  const file = join(newDirectory(), 'large.yaml');
  writeFileSync(file, new Uint8Array(5e6));
  expect(await failureOf(() => create({ file }))).toMatchObject({ message: expect.stringContaining('limit of 4 MiB') });
});

test('the error for an unusable path names the path and keeps its cause', { tags: ['slow'] }, async () => {
  const { network, create } = await open();
  const directory = newDirectory();
  const [missing, file] = [join(directory, 'missing'), join(directory, 'latin1.yaml')];
  writeFileSync(file, Buffer.from('nodes: [Zürich]', 'latin1'));
  writeFileSync(join(directory, 'valid.yaml'), 'nodes: 2');
  const calls: [readonly string[], (path: string) => unknown][] = [
    [[missing, directory, file], (path) => create({ file: path })],
    [[missing, directory], (path) => create({ file: join(directory, 'valid.yaml'), files: [path] })],
    [[missing, file], (tls) => Node.connect(network.address, { tls }).info()],
    [[missing, file], (path) => startNetwork({ directory: path })],
  ];
  for (const [paths, call] of calls)
    for (const path of paths) {
      const expected = { message: expect.stringContaining(path), cause: { code: expect.any(String) } };
      expect.soft(await failureOf(() => call(path)), `${String(call)} with ${path}`).toMatchObject(expected);
    }
});

test('an aborted call rejects with the reason of its signal, also when it is repeated', {
  tags: ['slow'],
}, async () => {
  const clients = await open();
  const { network, node } = clients;
  const signal = AbortSignal.abort(CAUSE);
  const [download, search] = [node.download(HASH, 'a', { signal }), node.search(['a'], { signal })];
  const calls = [
    () => node.send('x', { signal }),
    () => node.sendBatch(['x'], { signal }),
    () => node.share('a', new Uint8Array(1), { signal }),
    () => node.messages({}, { signal }).next(),
    () => node.events([], { signal }).next(),
    () => node.kill({ signal }),
    () => download.file(),
    () => search[Symbol.asyncIterator]().next(),
    () => network.advance(1, { signal }),
    () => network.partition(['n1'], { signal }),
    () => new EventLoop(network).runFor(1, { signal }),
    () => Network.open(network.address, '', { signal }),
  ];
  for (const call of [...calls, ...calls]) expect.soft(await failureOf(call), String(call)).toBe(CAUSE);
  await expectUnchanged(clients);

  const controller = new AbortController();
  const wait = node.events([], { signal: controller.signal, onSubscribed: () => controller.abort(CAUSE) }).next();
  await expect(wait).rejects.toBe(CAUSE);
});

test('huge timeouts and bytes from another realm are accepted', { tags: ['slow'] }, async () => {
  const { network, node } = await open();
  for (const timeout of [2 ** 31, 1e300, Number.POSITIVE_INFINITY]) {
    const [foreground, background] = [await network.node('n2').watch({ timeout }), await node.watch({ timeout })];
    const read = background[Symbol.asyncIterator]().next();
    await network.awaitConverged({ timeout });
    await node.awaitMessage(await node.send(runInNewContext('new Uint8Array([7])'), { timeout }), { timeout });
    for (const { value } of [await foreground.next(), await read]) expect([...(value?.data ?? [])]).toEqual([7]);
  }
});
