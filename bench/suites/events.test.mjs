import { execFileSync } from 'node:child_process';
import { EventLoop } from 'peerster/client';
import { test } from 'peerster/vitest';

test('delivers the messages of five busy applications', async ({ startNetwork }) => {
  let remaining = Number(process.env.SUITE_COUNT);
  const network = await startNetwork({ nodes: 5, join: ['n1'], seed: 1 });
  await network.awaitConverged();
  execFileSync('sh', ['snapshot.sh', 'before']);
  const loop = new EventLoop(network);
  await loop.start((app) => {
    app.onMessage(() => remaining--);
    app.callEvery(100, () => app.node.send('x'));
  });
  await loop.runUntil(() => remaining === 0);
  await loop.close();
  execFileSync('sh', ['snapshot.sh', 'after']);
});
