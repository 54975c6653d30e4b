// Nodes of js-libp2p with gossipsub, in this process: TCP, noise and yamux, as its users run it, and the default options of gossipsub but for one.
// Messages are not signed: Peerster's are not either, and signatures cost gossipsub more than half of its time.
import { noise } from '@chainsafe/libp2p-noise';
import { yamux } from '@chainsafe/libp2p-yamux';
import { gossipsub } from '@libp2p/gossipsub';
import { identify } from '@libp2p/identify';
import { tcp } from '@libp2p/tcp';
import { createLibp2p } from 'libp2p';

const TOPIC = 'texts';

// libp2p is written for Node 22; this is all that Node 20 lacks.
Promise.withResolvers ??= () => {
  const resolvers = {};
  resolvers.promise = new Promise((resolve, reject) => Object.assign(resolvers, { resolve, reject }));
  return resolvers;
};

/** `links`: the neighbors of each node. Resolves once every neighbor is in every mesh, so that texts take the shortest ways. */
export async function openGossipsub(links) {
  const nodes = await Promise.all(links.map(openNode));
  for (const [index, peers] of links.entries())
    for (const peer of peers) if (peer > index) await nodes[index].dial(nodes[peer].getMultiaddrs());
  const meshes = nodes.map((node, index) => hasMesh(node.services.pubsub, links[index].length));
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

/** Neighbors join the mesh at a heartbeat, once a second. */
async function hasMesh(pubsub, size) {
  while (pubsub.getMeshPeers(TOPIC).length < size) {
    await new Promise((resolve) => pubsub.addEventListener('gossipsub:heartbeat', resolve, { once: true }));
  }
}
