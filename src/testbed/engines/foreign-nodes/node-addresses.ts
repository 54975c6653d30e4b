import type { Peer } from '../../../core/protocol/context.js';

const PORT = 5_000;

/** Maps emulated nodes to the synthetic IPv4 addresses that external programs see. Node 0 is `10.0.0.1:5000`. */
export class NodeAddresses {
  private readonly peers: Peer[] = [];

  /** Returns a node's address. Repeated calls return the same object. */
  of(node: number): Peer {
    return (this.peers[node] ??= {
      host: `10.${((node + 1) >> 16) & 255}.${((node + 1) >> 8) & 255}.${(node + 1) & 255}`,
      port: PORT,
    });
  }

  /** Returns a node's address as `host:port`. */
  format(node: number): string {
    return `${this.of(node).host}:${PORT}`;
  }

  /**
   * Returns the node index that an address encodes, without checking that the node exists. Returns undefined if the
   * address is not a synthetic address.
   */
  nodeOf(address: string): number | undefined {
    const [, high, middle, low] = /^10\.(\d{1,3})\.(\d{1,3})\.(\d{1,3}):5000$/.exec(address) ?? [];
    return low === undefined ? undefined : (Number(high) << 16) + (Number(middle) << 8) + Number(low) - 1;
  }
}
