import { describe, expect, test } from 'vitest';
import { awaitVersionVector, ChangeNotifier } from '../../../src/node/control/change-notifier.js';
import type { UdpNode } from '../../../src/node/udp/udp-node.js';
import { startUdpNode } from '../../api/embedded-node/test-nodes.js';

/** Returns the message with which a wait for a rumor that no node has sent times out. */
function describeTimeout(node: UdpNode): Promise<string> {
  const wait = { timeout: 0, signal: new AbortController().signal };
  return awaitVersionVector(node, new ChangeNotifier(node, wait.signal), [{ origin: 'X', lastId: 1 }], wait).then(
    () => 'no timeout',
    (error: Error) => error.message,
  );
}

describe('a wait for a message that times out', () => {
  test('both nodes explain that their modes differ', async () => {
    const plain = await startUdpNode('A');
    const course = await startUdpNode('B', { course: true, peers: [plain.info.gossipAddress] });
    await expect
      .poll(() => describeTimeout(plain))
      .toMatch(/; this node is dropping datagrams from .*-gossipAddr implies/);
    expect(await describeTimeout(course)).toContain(
      `no peer has ever answered, so check that ${plain.info.gossipAddress}`,
    );
  });

  test('a node whose peer answers gives no hint', async () => {
    const first = await startUdpNode('A');
    const second = await startUdpNode('B', { peers: [first.info.gossipAddress] });
    await expect.poll(() => describeTimeout(second)).toBe('timed out waiting for rumors: ID 1 from X');
  });
});
