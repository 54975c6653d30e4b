import { afterEach, expect, test, vi } from 'vitest';
import { chooseDefaultSeed } from '../../../src/testbed/runner/default-seed.js';
import { networkRequest, startTestServer } from '../server/test-server.js';

afterEach(() => void vi.unstubAllEnvs());

test('PEERSTER_DEFAULT_SEED applies only to networks that are created without a seed', async () => {
  vi.stubEnv('PEERSTER_DEFAULT_SEED', '33');
  const { networks } = await startTestServer();
  const file = (text: string) =>
    ({ shape: { $case: 'networkFile', value: `nodes: 2\ntopology: line\n${text}` } }) as const;
  const requests = [
    networkRequest('line', 2, { seed: undefined }),
    file(''),
    networkRequest('line', 2),
    file('seed: 5'),
  ];
  const created = await Promise.all(
    requests.map((request, i) => networks.createNetwork({ ...request, name: `n${i}` })),
  );
  expect(created.map(({ network }) => network?.seed)).toEqual([33n, 33n, 7n, 5n]);
});

test('the default seed is random if PEERSTER_DEFAULT_SEED is empty', () => {
  vi.stubEnv('PEERSTER_DEFAULT_SEED', '');
  expect(new Set([chooseDefaultSeed(), chooseDefaultSeed(), chooseDefaultSeed()]).size).toBeGreaterThan(1);
});

test.each(['x', '-1', '1.5', '9007199254740992'])('PEERSTER_DEFAULT_SEED=%s is rejected', (value) => {
  vi.stubEnv('PEERSTER_DEFAULT_SEED', value);
  expect(chooseDefaultSeed).toThrow(`invalid PEERSTER_DEFAULT_SEED value "${value}"`);
});
