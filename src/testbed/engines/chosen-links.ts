/**
 * Derives the links of a self-organizing cluster from the peers of its nodes. Two nodes are linked while each has the
 * other as a peer. These links only describe the cluster to observers. They do not decide which datagrams pass.
 */
export class ChosenLinks {
  private readonly peers: (readonly number[] | undefined)[] = [];

  constructor(private readonly onChange: (a: number, b: number, isUp: boolean) => void) {}

  /** Records the current peers of a node, by node index. A node that is down has none. */
  update(node: number, peers: readonly number[]): void {
    const before = this.peers[node] ?? [];
    if (before.length === peers.length && before.every((other, at) => other === peers[at])) return;
    this.peers[node] = peers;
    const isListedBy = (other: number): boolean => this.peers[other]?.includes(node) === true;
    for (const other of before) if (!peers.includes(other) && isListedBy(other)) this.onChange(node, other, false);
    for (const other of peers) if (!before.includes(other) && isListedBy(other)) this.onChange(node, other, true);
  }
}
