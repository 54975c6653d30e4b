import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { main } from '../../../src/cli/main.js';
import { type NetworkServer, serveNetworks } from '../../../src/testbed/server/serve-networks.js';
import { FakeIo } from '../fake-io.js';
import '../preload-commands.js';

let server: NetworkServer;

/** Runs a command against the test server, expects it to succeed and returns its standard output. */
async function outputOf(...argv: readonly string[]): Promise<string> {
  const io = new FakeIo({ PEERSTER_ADDRESS: server.address });
  expect([await main(argv, io), io.stderr]).toEqual([0, '']);
  return io.stdout;
}

beforeAll(async () => {
  server = await serveNetworks({ host: '127.0.0.1', port: 0, insecure: false });
  await outputOf('network', 'create', '--topology', 'ring', '--nodes', '22');
  for (let i = 1; i <= 22; i++) await outputOf('send', '--node', `n${i}`, 'hello');
  await outputOf('network', 'run-until', 'converged');
});
afterAll(() => server.close());

describe('peerster status --node', () => {
  test("peerster status prints the selected node's counters, truncated version vector and traffic statistics", async () => {
    const output = await outputOf('status', '--node', 'n2');
    expect(output).toMatch(/^Name: +n2\n/);
    expect(output).toMatch(
      /^Uptime: +-\nStorage: +in memory\nPeers: +2 \(2 reachable\)\nRoutes: +21\nMessages: +22\n/m,
    );
    expect(output).toMatch(/^ORIGIN +LAST ID\n(n\d+ +1\n){20}\.\.\. and 2 more; use --json/m);
    expect(output).toMatch(/^PACKET KIND +PACKETS IN +BYTES IN +PACKETS OUT +BYTES OUT\n\w+ +\d+ /m);
  });

  test('status --json prints one object that includes the full version vector', async () => {
    const status = JSON.parse(await outputOf('status', '--node', 'n2', '--json')) as { versionVector: unknown[] };
    expect(status).toMatchObject({ name: 'n2', peerCount: 2, routeCount: 21, messageCount: 22 });
    expect(status.versionVector).toHaveLength(22);
    expect(status.versionVector).toContainEqual(expect.objectContaining({ origin: 'n1', lastId: 1 }));
  });
});
