// Runs two nodes in one process. Alice shares a file, and Bob searches for it and downloads it.
// Usage: make build && node examples/files.mjs
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { EmbeddedNode } from 'peerster';

const directory = await mkdtemp(join(tmpdir(), 'peerster-example-'));
const alice = await EmbeddedNode.open({ name: 'alice' });
const bob = await EmbeddedNode.open({
  name: 'bob',
  peers: [alice],
  directories: { downloads: join(directory, '_Downloads') },
});

// Downloads need routes in both directions. A node learns a route from the other node's messages.
await bob.awaitMessage(await alice.send('hello from alice'));
await alice.awaitMessage(await bob.send('hello from bob'));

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
