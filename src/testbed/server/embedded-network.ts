import { Network } from '../../../clients/typescript/src/network.js';
import { type NetworkOptions, toCreateRequest } from '../../../clients/typescript/src/network-options.js';
import type { CallOptions } from '../../../clients/typescript/src/options.js';

/**
 * Creates an emulated network in this process, without a server and without gRPC. `close` or `await using` stops it.
 *
 * @param network - The network to create, for example `{ topology: 'ring', nodes: 5 }`.
 * @throws {PeersterError} `UNSUPPORTED` for any engine other than `emulated`, or the errors of `Network.open`.
 * @example
 * ```ts
 * await using network = await createEmbeddedNetwork({ topology: 'ring', nodes: 5, seed: 7 });
 * await network.node('n1').send('hello');
 * await network.awaitConverged();
 * ```
 */
export async function createEmbeddedNetwork(network: NetworkOptions = {}, options: CallOptions = {}): Promise<Network> {
  // Loaded on demand, so that programs that only use `EmbeddedNode` do not load the testbed.
  const { connectInProcess } = await import('./in-process-connection.js');
  return Network.create(connectInProcess(), toCreateRequest(network), options);
}
