import { test } from 'peerster/vitest';

for (let index = 0; index < 100; index++)
  test(`delivers a message (${index})`, async ({ startNetwork }) => {
    const network = await startNetwork({ topology: 'ring', nodes: 5 });
    await network.node('n1').send('hello');
    await network.awaitConverged();
  });
