// Two nodes in one process: one shares a file, the other searches for it and gets it. After `make build`: node examples/files.mjs
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Node } from 'peerster';

const directory = await mkdtemp(join(tmpdir(), 'peerster-example-'));
const alice = await Node.open({ name: 'alice' });
const bob = await Node.open({
  name: 'bob',
  peers: [alice.gossipAddress],
  directories: { downloads: join(directory, '_Downloads') },
});

// Each needs a route to the other, and learns it from the other's messages.
await Promise.all([alice.send('hello from alice'), bob.send('hello from bob')]);
await Promise.all([alice.awaitRumors({ bob: 1 }), bob.awaitRumors({ alice: 1 })]);

await alice.files.shareBytes('song.txt', Buffer.from('la '.repeat(100_000)));
for await (const { fileName, metahash, node } of bob.search(['song'], { budget: 2 })) {
  console.log(`${node} has ${fileName}`);
  for await (const { storedChunkCount, chunkCount } of bob.files.download(metahash, { as: fileName, from: node }))
    if (storedChunkCount === chunkCount) console.log(`bob has ${storedChunkCount} chunks`);
  break;
}
for (const { name, size } of bob.files.list()) console.log(`${name}: ${size} bytes`);

await Promise.all([alice.close(), bob.close()]);
await rm(directory, { recursive: true });
