// Two nodes in one process: one publishes, the other watches. After `make build`: node examples/library.mjs
import { Node } from 'peerster';

const alice = await Node.open({ name: 'alice' });
const bob = await Node.open({ name: 'bob', peers: [alice.gossipAddress] });

await bob.send('hello from bob');
await alice.awaitRumors({ bob: 1 }, { timeout: 5_000 });

for await (const { offset, origin, id, text, receivedFrom } of alice.watch({ from: 'beginning' })) {
  console.log(`${offset}: ${origin} ${id} by way of ${receivedFrom}: ${text}`);
  break;
}
console.log('peers of alice:', alice.peers.map(({ address }) => address).join());

await alice.close();
await bob.close();
