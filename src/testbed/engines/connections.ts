import { formatAddress } from '../../core/protocol/address.js';
import type { Connections, Peer } from '../../core/protocol/context.js';
import type { Engine } from './engine.js';

/** What an engine does for a node whose dissemination strategy chooses its neighbors. */
interface Linking {
  /** Links the node with another one where it is not, and returns the peer by which it knows that. Undefined: the other one is gone. */
  readonly link: (other: number) => Peer | undefined;
  /** The node has let another one go. */
  readonly unlink?: (other: number) => void;
}

/** The connections of a node in a network, where the names of nodes are their addresses: links between real sockets have others at each end. */
export function connectionsIn(
  network: Pick<Engine, 'names' | 'find' | 'nodeOf'>,
  node: number,
  { link, unlink }: Linking,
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
