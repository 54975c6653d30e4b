// Six emulated nodes in this process: a message is stopped by a cut, and arrives once it is healed. After `make build`: node examples/network.mjs
import { Network } from 'peerster';

const network = await Network.create({ shape: { $case: 'topology', value: { name: 'line', nodes: 6 } }, seed: 7n });

const cut = await network.partition(['n1..n3']);
await network.node('n1').send('hello');
await network.advance(2_000); // virtual ms: no time passes for you
console.log((await network.explain({ origin: 'n1', id: 1, node: 'n6' })).description);

await network.heal([cut]);
await network.awaitConverged();
for await (const { origin, id, text } of network.node('n6').messages())
  console.log(`n6 holds ${origin} ${id}: ${text}`);

await network.close();
