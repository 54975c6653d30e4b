// Times a typical harness test for the `minute` benchmark.

import { createChannel, createClientFactory, Metadata } from 'nice-grpc';
import { NodeServiceDefinition } from '../../src/gen/peerster/v1/node.js';
import { NetworkServiceDefinition } from '../../src/gen/peerster/v1alpha/network.js';
import { serveNetworks } from '../../src/testbed/server/serve-networks.js';
import { handleRequests } from '../harness/handle-requests.js';

/** Uses the API to create an emulated ring, publish one message per node, and advance virtual time by `minutes`. */
async function runTest({
  nodes,
  minutes,
}: {
  readonly nodes: number;
  readonly minutes: number;
}): Promise<{ seconds: number; missing: number }> {
  const server = await serveNetworks({ host: '127.0.0.1', port: 0, insecure: false });
  const channel = createChannel(server.address);
  const factory = createClientFactory();
  const networks = factory.create(NetworkServiceDefinition, channel);
  const node = factory.create(NodeServiceDefinition, channel);
  const startedAt = performance.now();
  await networks.createNetwork({
    shape: { $case: 'topology', value: { name: 'ring', nodes } },
    seed: 1n,
    maxOutputLines: 30,
  });
  const names = Array.from({ length: nodes }, (_, at) => `n${at + 1}`);
  for (const name of names)
    await node.sendMessage({ text: `from ${name}` }, { metadata: Metadata({ 'peerster-node': name }) });
  await networks.advance({ duration: { seconds: BigInt(60 * minutes), nanos: 0 } });
  const { missingCount } = await networks.explain({});
  const seconds = (performance.now() - startedAt) / 1_000;
  channel.close();
  await server.close();
  return { seconds, missing: Number(missingCount) };
}

handleRequests({ run: runTest });
