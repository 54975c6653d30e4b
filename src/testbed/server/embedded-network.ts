import type { Network } from '../../../clients/typescript/src/network.js';
import type { Until } from '../../../clients/typescript/src/node.js';
import type { CreateNetworkRequest, DeepPartial } from '../../gen/peerster/v1alpha/network.js';

/** An emulated network in this process, with the methods that the client of a server has. `close` ends it, as `await using` does. */
export type EmbeddedNetwork = Network;

export const EmbeddedNetwork = {
  /** Makes a network, as `Network.create` of `peerster/client` does on a server. Throws CallError if there can be no such network. */
  async create(request: DeepPartial<CreateNetworkRequest>, until: Until = {}): Promise<EmbeddedNetwork> {
    const [{ Network }, { connectLocally }] = await Promise.all([
      import('../../../clients/typescript/src/network.js'),
      import('./connect-locally.js'), // whoever opens a node only needs none of this
    ]);
    return Network.create(connectLocally(), request, until);
  },
};
