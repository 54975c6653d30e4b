// Tests that a node's name means that node in every call, or is refused when the node is added.

import { expect, test } from 'vitest';
import { openNetwork, writeNetworkFile } from '../../support/open-network.js';

const LINE = { topology: 'line', nodes: 2 } as const;

test('a call does not reach a node that has the encoded name of the addressed node', async () => {
  const network = await openNetwork(LINE);
  await network.addNode('a%20b');
  await expect(network.node('a b').send('hello')).rejects.toMatchObject({ reason: 'UNKNOWN_NODE' });
  await network.addNode('a b');
  for (const name of ['a b', 'a%20b']) expect((await network.node(name).send('hello')).origin).toBe(name);
});

test.each(['n*', 'n?'])('the node name %s is refused because it is also a pattern', async (name) => {
  const error = { reason: 'INVALID_NAME', message: expect.stringContaining('wildcards in node patterns') };
  await expect((await openNetwork(LINE)).addNode(name)).rejects.toMatchObject(error);
  await expect(openNetwork({ file: writeNetworkFile(`nodes: [a, "${name}"]\n`) })).rejects.toThrow('wildcards');
});

test('addNode refuses a name that is not a string', async () => {
  await expect((await openNetwork(LINE)).addNode({ name: 'x' } as never)).rejects.toThrow(TypeError);
});
