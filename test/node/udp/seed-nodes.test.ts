import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { createPeer, type UdpPeer } from '../../../src/node/udp/addresses/address-book.js';
import { SeedNodeList } from '../../../src/node/udp/addresses/seed-nodes.js';
import { parseAddress } from '../../../src/system/address.js';

beforeEach(() => void vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval', 'performance'] }));
afterEach(() => void vi.useRealTimers());

const [SELF, A, B] = [1, 2, 3].map((n) => createPeer(`10.0.0.${n}`, 5000, 4, () => n === 1)) as [
  UdpPeer,
  UdpPeer,
  UdpPeer,
];

test('the seed node list follows DNS, survives an outage and recognizes the node itself', async () => {
  let response: readonly UdpPeer[] | Error = new Error('DNS is down');
  const warnings: string[] = [];
  const changes: unknown[] = [];
  const seedNodes = new SeedNodeList(
    [{ address: parseAddress('seeds.test:5000', 'peer'), resolved: response }],
    (level, message) => level === 'warn' && warnings.push(message),
  );
  seedNodes.watch({
    resolve: () => (response instanceof Error ? Promise.reject(response) : Promise.resolve(response)),
    isAlone: () => false,
    onChange: () => changes.push([seedNodes.addresses, seedNodes.includesSelf]),
    signal: new AbortController().signal,
  });
  for (response of [response, [A, B], [B, A], new Error('DNS is down'), [SELF, B]])
    await vi.advanceTimersByTimeAsync(20_000);
  expect(changes).toEqual([
    [['10.0.0.2:5000', '10.0.0.3:5000'], false],
    [['10.0.0.3:5000'], true],
  ]);
  expect(warnings).toEqual(['DNS is down; retrying', 'DNS is down; retrying']);
});
