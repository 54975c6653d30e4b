// Runs two nodes in one process. Bob publishes a message and Alice watches for it.
// Usage: make build && node examples/library.mjs
import { EmbeddedNode } from 'peerster';

const alice = await EmbeddedNode.open({ name: 'alice' });
const bob = await EmbeddedNode.open({ name: 'bob', peers: [alice] });

const sent = await bob.send('hello from bob');
await alice.awaitMessage(sent, { timeout: 5_000 });

for await (const { offset, origin, id, text, receivedFrom } of alice.watch({ from: 'beginning' })) {
  console.log(`${offset}: ${origin} ${id} via ${receivedFrom}: ${text}`);
  break;
}
const addresses = alice.peers().map(({ address }) => address);
console.log('peers of alice:', addresses.join());

await alice.close();
await bob.close();
