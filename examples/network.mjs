// Emulates six nodes in this process. A partition blocks a message, which arrives after the partition is healed.
// Usage: make build && node examples/network.mjs
import { createEmbeddedNetwork } from 'peerster';

const network = await createEmbeddedNetwork({ topology: 'line', nodes: 6, seed: 7 });

await network.partition(['n1', 'n2', 'n3']);
await network.node('n1').send('hello');
await network.advance(2_000); // Two seconds of virtual time pass almost instantly.
console.log((await network.explain({ rumor: { origin: 'n1', id: 1, node: 'n6' } })).description);

await network.heal();
await network.awaitConverged();
for await (const { origin, id, text } of network.node('n6').messages()) console.log(`n6 has ${origin} ${id}: ${text}`);

await network.close();
