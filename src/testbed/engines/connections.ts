import { formatAddress } from '../../core/protocol/address.js';
import type { Connections, Peer } from '../../core/protocol/context.js';
import type { Engine } from './engine.js';

/** Link operations that an engine provides for dissemination strategies that choose their own neighbors. */
interface LinkOperations {
  /**
   * Links the node to `other` if necessary and returns the peer for `other`. Returns undefined if `other` was removed
   * or cannot be linked.
   */
  readonly link: (other: number) => Peer | undefined;
  /** Called when the node's strategy closes its connection to `other`. */
  readonly unlink?: (other: number) => void;
}

/**
 * Creates the `Connections` that a node's strategy uses to choose neighbors. Node names serve as addresses because,
 * behind the proxy, each neighbor reaches a node at a different socket address.
 */
export function createConnections(
  network: Pick<Engine, 'names' | 'find' | 'nodeOf'>,
  node: number,
  { link, unlink }: LinkOperations,
): Connections {
  return {
    address: network.names[node] as string,
    addressOf: (peer) => network.names[network.nodeOf(peer) ?? -1] ?? formatAddress(peer),
    open: (address) => {
      const other = network.find(address);
      return other === undefined || other === node ? undefined : link(other);
    },
    close: (peer) => {
      const other = network.nodeOf(peer);
      if (other !== undefined) unlink?.(other);
    },
  };
}
