import { onTestFinished } from 'vitest';
import type { Network } from '../../clients/typescript/src/network.js';
import { EmbeddedNetwork } from '../../src/testbed/server/embedded-network.js';
// The library loads these late; a test has no time for their translation.
import '../../src/testbed/server/connect-locally.js';
import '../../src/testbed/engines/emulated/emulated-engine.js';

/** Opens an emulated network that ends with its test. */
export async function openNetwork(request: Parameters<typeof EmbeddedNetwork.create>[0]): Promise<Network> {
  const network = await EmbeddedNetwork.create(request);
  onTestFinished(() => network.close());
  return network;
}
