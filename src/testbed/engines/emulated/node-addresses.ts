import type { Peer } from '../../../core/protocol/context.js';

const PORT = 5_000;

/** The addresses under which programs know the nodes of an emulated network: `10.0.0.1:5000` is the first one. */
export class NodeAddresses {
  private readonly peers: Peer[] = [];

  /** Always the same object for the same node. */
  of(node: number): Peer {
    return (this.peers[node] ??= {
      host: `10.${((node + 1) >> 16) & 255}.${((node + 1) >> 8) & 255}.${(node + 1) & 255}`,
      port: PORT,
    });
  }

  /** As text. */
  textOf(node: number): string {
    return `${this.of(node).host}:${PORT}`;
  }

  /** The number of an address, whether or not there is such a node; undefined for what is none of these addresses. */
  nodeOf(address: string): number | undefined {
    const [, high, middle, low] = /^10\.(\d{1,3})\.(\d{1,3})\.(\d{1,3}):5000$/.exec(address) ?? [];
    return low === undefined ? undefined : (Number(high) << 16) + (Number(middle) << 8) + Number(low) - 1;
  }
}
