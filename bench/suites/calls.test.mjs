import { writeFileSync } from 'node:fs';
import { test } from 'peerster/vitest';

test('sends, awaits and reads messages', async ({ startNetwork }) => {
  const network = await startNetwork({ topology: 'line', nodes: 2, seed: 1 });
  const [sender, receiver] = [network.node('n1'), network.node('n2')];
  const watch = await receiver.watch();
  const start = process.cpuUsage();
  for (let step = 0; step < Number(process.env.SUITE_COUNT); step++) {
    await receiver.awaitMessage(await sender.send('hello'));
    await watch.next();
  }
  const { user, system } = process.cpuUsage(start);
  writeFileSync('cpu-time', String(user + system));
});
