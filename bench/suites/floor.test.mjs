import { execFileSync } from 'node:child_process';
import { promisify } from 'node:util';
import { Client, credentials } from '@grpc/grpc-js';
import { afterAll, beforeAll, test } from 'vitest';

const client = new Client(process.env.FLOOR_ADDRESS, credentials.createInsecure());
const call = promisify(client.makeUnaryRequest.bind(client));
const identity = (bytes) => bytes;

beforeAll(() => execFileSync('sh', ['snapshot.sh', 'before']));
afterAll(() => {
  execFileSync('sh', ['snapshot.sh', 'after']);
  client.close();
});

for (let index = 0; index < Number(process.env.FLOOR_TESTS); index++)
  test(`calls a server that does no work (${index})`, async () => {
    for (let calls = 0; calls < Number(process.env.FLOOR_CALLS); calls++)
      await call('/peerster.v1.NodeService/SendMessage', identity, identity, Buffer.alloc(0));
  });
