import { expect, test } from 'vitest';
import { openNetwork, writeNetworkFile } from '../../support/open-network.js';

const line = (nodes: number) => ({ topology: 'line', nodes }) as const;
const file = (text: string) => ({ file: writeNetworkFile(text) }) as const;

test('the seed in a request overrides the seed in the network file', async () => {
  const text = 'nodes: 3\ntopology: line\nseed: 5\n';
  expect((await (await openNetwork(file(text))).info()).network?.seed).toBe(5n);
  expect((await (await openNetwork({ ...file(text), seed: 6n })).info()).network?.seed).toBe(6n);
});

test('an embedded network rejects engines that require a server, even if a network file selects them', async () => {
  const message = expect.stringContaining('use the "emulated" engine or run "peerster network serve"');
  await expect(openNetwork(file('nodes: 3\ntopology: line\nengine: local\n'))).rejects.toMatchObject({
    reason: 'UNSUPPORTED',
    message,
  });
  await expect(openNetwork({ ...line(2), engine: 'processes' })).rejects.toMatchObject({
    message,
  });
});

test('embedded networks in the same process are independent', async () => {
  const [one, other] = [await openNetwork(line(2)), await openNetwork(line(2))];
  await one.node('n1').send('hello');
  expect([await one.awaitConverged(), await other.awaitConverged()]).toEqual([{ n1: 1 }, {}]);
});

test('an abort signal cancels a call to an embedded network, and breaking out of a for-await loop ends a watch', async () => {
  const network = await openNetwork(line(2));
  const ending = new AbortController();
  const waiting = network.node('n2').awaitRumors({ n1: 1 }, { signal: ending.signal, timeout: 1e9 });
  ending.abort();
  await expect(waiting).rejects.toMatchObject({ name: 'AbortError' });
  await expect(network.node('n1').send('too late', { signal: ending.signal })).rejects.toMatchObject({
    name: 'AbortError',
  });
  const watch = await network.node('n2').watch();
  await network.node('n1').send('hello');
  await network.awaitConverged();
  for await (const { text } of watch) {
    expect(text).toBe('hello');
    break;
  }
});

test('a returned version vector identifies each epoch of a restarted node in a wait', async () => {
  const network = await openNetwork(line(2));
  const [n1, n2] = [network.node('n1'), network.node('n2')];
  const before = `n1@${(await n1.send('old')).epoch}`;
  await network.awaitConverged();
  await network.unlink('n1', 'n2');
  await n1.restart();
  const after = `n1@${(await n1.send('new')).epoch}`;
  const stale = await n2.versionVector();
  expect(await n2.awaitRumors(stale)).toEqual({ [before]: 1 });
  await expect(n1.awaitRumors(stale)).rejects.toMatchObject({ reason: 'TIMED_OUT' });
  await network.link('n1', 'n2');
  expect(await n2.awaitRumors(await network.awaitConverged())).toEqual({ [before]: 1, [after]: 1 });
});

test.each(['ann@home', 'ann@0123456789abcdef'])(
  'a wait accepts the version vector of a node named %s',
  async (name) => {
    const node = await (await openNetwork(line(1))).addNode(name);
    await node.send('hello');
    expect(Object.values(await node.awaitRumors(await node.versionVector()))).toEqual([1]);
  },
);

test('awaitMessage fails only for a skipped message, also after the log has evicted the gap', async () => {
  const network = await openNetwork({ ...line(2), seed: 1n, settings: { maxLogEntries: 100 } });
  const [n1, n2] = [network.node('n1'), network.node('n2')];
  const sendMany = async () => {
    for (let count = 0; count < 4; count++) await n1.sendBatch(Array(50).fill('later'), { timeout: 60_000 });
  };
  const delivered = await n1.send('delivered');
  await n2.awaitMessage(delivered);
  await network.partition(['n1'], ['n2']);
  await network.advance(60_000);
  const skipped = await n1.send('skipped');
  await sendMany();
  await network.heal();
  await expect(n2.awaitMessage(skipped, { timeout: 120_000 })).rejects.toMatchObject({ reason: 'MESSAGE_SKIPPED' });
  await sendMany();
  await n2.awaitMessage(await n1.send('last'));
  await n2.awaitMessage(delivered);
  await n2.awaitRumors({ n1: skipped.id });
  await expect(n2.awaitMessage(skipped)).rejects.toMatchObject({ reason: 'MESSAGE_SKIPPED' });
});

test('remove reports a failed handover, and removes the member nevertheless', async () => {
  const network = await openNetwork({ nodes: 3, join: ['n1'], seed: 1n });
  await network.awaitConverged();
  await network.node('n2').send('handed over');
  await network.remove('n2');
  await network.partition(['n1'], ['n3']);
  await network.node('n3').send('only copy');
  await expect(network.remove('n3')).rejects.toMatchObject({
    reason: 'HANDOVER_FAILED',
    metadata: { removedNode: 'n3' },
  });
  expect(network.nodes.map(({ name }) => name)).toEqual(['n1']);
});
