import { expect, test } from 'vitest';
import { callError, startTestServer } from './test-server.js';

test('ListPeers paginates, and ListRoutes rejects a page token from ListPeers', async () => {
  const { client } = await startTestServer();
  const addresses = [1, 2, 3, 4, 5].map((host) => `127.0.0.1:500${host}`);
  for (const address of addresses) await client.addPeer({ address });
  const first = await client.listPeers({ pageSize: 2 });
  const rest = await client.listPeers({ pageSize: 3, pageToken: first.nextPageToken });
  expect([...first.peers, ...rest.peers].map(({ address }) => address)).toEqual(addresses);
  expect(rest.nextPageToken).toBe('');
  expect(await callError(client.listRoutes({ pageToken: first.nextPageToken }))).toMatchObject({
    reason: 'INVALID_REQUEST',
    message: expect.stringContaining('belongs to a different list or filter'),
  });
});
