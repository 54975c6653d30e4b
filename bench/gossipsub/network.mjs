// Runs a network of js-libp2p gossipsub nodes in this process, for comparison in the latency benchmark.
//
// The nodes use the usual stack (TCP, Noise and Yamux) and the default gossipsub options, except that messages are not
// signed. Peerster does not sign messages either, and signatures take more than half of gossipsub's time.
import { noise } from '@chainsafe/libp2p-noise';
import { yamux } from '@chainsafe/libp2p-yamux';
import { gossipsub } from '@libp2p/gossipsub';
import { identify } from '@libp2p/identify';
import { tcp } from '@libp2p/tcp';
import { createLibp2p } from 'libp2p';

const TOPIC = 'texts';

/**
 * Starts and connects the nodes. Resolves when each node's mesh contains all of its neighbors, so that messages take
 * the shortest paths.
 *
 * @param links The indexes of each node's neighbors.
 */
export async function openGossipsub(links) {
  const nodes = await Promise.all(links.map(openNode));
  for (const [index, peers] of links.entries())
    for (const peer of peers) if (peer > index) await nodes[index].dial(nodes[peer].getMultiaddrs());
  const meshes = nodes.map((node, index) => waitForMesh(node.services.pubsub, links[index].length));
  await Promise.all(meshes);
  return {
    publish: (index, text) => nodes[index].services.pubsub.publish(TOPIC, new TextEncoder().encode(text)),
    onArrival: (listener) =>
      nodes.forEach(({ services }) =>
        services.pubsub.addEventListener('message', ({ detail }) => listener(new TextDecoder().decode(detail.data))),
      ),
  };
}

async function openNode() {
  const node = await createLibp2p({
    addresses: { listen: ['/ip4/127.0.0.1/tcp/0'] },
    transports: [tcp()],
    connectionEncrypters: [noise()],
    streamMuxers: [yamux()],
    services: { identify: identify(), pubsub: gossipsub({ globalSignaturePolicy: 'StrictNoSign' }) },
  });
  node.services.pubsub.subscribe(TOPIC);
  return node;
}

/** Waits until the node's mesh has `size` peers. Peers join the mesh during the heartbeat, once per second. */
async function waitForMesh(pubsub, size) {
  while (pubsub.getMeshPeers(TOPIC).length < size) {
    await new Promise((resolve) => pubsub.addEventListener('gossipsub:heartbeat', resolve, { once: true }));
  }
}
