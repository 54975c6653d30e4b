import { EventLoop } from 'peerster/client';
import { test } from 'peerster/vitest';

async function startCounter(app) {
  const counts = { n1: 0, n2: 0, n3: 0 };
  await app.node.members(); // The tutorial's counter looks up its epoch.
  app.onMessage(({ origin, text }) => {
    counts[origin] = Math.max(counts[origin], Number(text));
  });
  for (let index = 0; index < 3; index++)
    app.callLater(5_000 * app.random(), () => app.node.send(String(++counts[app.name])));
  return counts;
}

for (let seed = 1; seed <= Number(process.env.SUITE_COUNT); seed++)
  test(`counts to nine despite a partition (${seed})`, async ({ startNetwork }) => {
    const network = await startNetwork({ nodes: 3, join: ['n1'], seed });
    await network.awaitConverged();
    const loop = new EventLoop(network);
    const counters = await loop.start(startCounter);
    const start = (seed % 10) * 500;
    loop.callLater(start, () => network.partition([`n${1 + (seed % 3)}`]));
    loop.callLater(start + 1_000, () => network.heal());
    await loop.runUntil(() => [...counters.values()].filter(({ n1, n2, n3 }) => n1 + n2 + n3 === 9).length === 3);
    await loop.close();
  });
