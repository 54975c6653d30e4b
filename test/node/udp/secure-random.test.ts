// Tests that secrets and unique IDs depend on the seed only in simulations.

import { describe, expect, test } from 'vitest';
import type { Node } from '../../../src/core/node.js';
import { clusterMode } from '../../../src/core/protocol/node-mode.js';
import { Capability, LISTED_ORIGINS, status } from '../../../src/core/protocol/packet.js';
import { Random } from '../../../src/core/protocol/random.js';
import { startUdpNode } from '../../api/embedded-node/test-nodes.js';
import { NodeHarness, type NodeHarnessOptions, peer, rumorFrom } from '../../core/node-harness.js';

const SEED = 7;
const [neighbor, outsider] = [peer(1), peer(2)];
const SUPPORT = status([], LISTED_ORIGINS, Capability.bundles | Capability.routes);

/** Returns the secrets and IDs that a node reveals in its first packets. */
function observe(options: NodeHarnessOptions): Record<string, unknown> {
  const node = new NodeHarness({ seed: SEED, peers: [neighbor], ...options });
  node.receive(neighbor, SUPPORT, rumorFrom('Ann', 1, 'x'.repeat(1_000))).clear();
  const challenge = node
    .receive(outsider, SUPPORT)
    .takeSent()
    .flatMap(({ packet }) => ('challenge' in packet ? (packet.challenge ?? []) : []))[0];
  node.run((core) => core.services.sendPrivate('hello', 'Ann'));
  const message = node.takePackets('private')[0]?.packet;
  const membership = { seedAddresses: ['1'], tags: {}, isSeedNode: false };
  const member = new NodeHarness({ seed: SEED, mode: clusterMode('red'), membership, ...options });
  const stamp = member.wait(1_000).takePackets('handshake')[0]?.packet.stamp;
  return { challenge, privateId: message?.id, ackId: message?.route?.ackId, origin: member.node.origin, stamp };
}

describe('secure randomness', () => {
  test('two real nodes with the same name and seed make the same choices, but have different secrets', async () => {
    const draw = ({ origin, context }: Node) => {
      const source = context.secureRandom('test');
      return { origin, choice: context.random.next(), secret: `${source.next()} ${source.below(2 ** 32)}` };
    };
    const start = async () =>
      (await startUdpNode('Ann', { seed: SEED, cluster: 'red', settings: { antiEntropy: 0 } })).query(draw);
    const [first, second] = [await start(), await start()];
    expect(second.choice).toBe(first.choice);
    expect(second.origin).not.toBe(first.origin);
    expect(second.secret).not.toBe(first.secret);
  });

  test("a node draws challenges, packet IDs, epochs and stamps from the host's secure source", () => {
    const [first, second] = [observe({ secureRandom: new Random(1) }), observe({ secureRandom: new Random(2) })];
    expect(Object.keys(first).filter((name) => first[name] === second[name])).toEqual([]);
  });

  test('a simulated node derives the same secrets and IDs from the same seed, and others from another seed', () => {
    const [first, other] = [observe({ secureRandom: 'seeded' }), observe({ seed: SEED + 1, secureRandom: 'seeded' })];
    expect(observe({ secureRandom: 'seeded' })).toEqual(first);
    expect(Object.keys(first).filter((name) => first[name] === other[name])).toEqual([]);
  });
});
