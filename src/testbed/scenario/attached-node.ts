/** The addresses and credentials of a node that is already running. */
export interface AttachedNode {
  /** Name of the node, as set when the node was started. */
  readonly name: string;
  /** Address of the node's API, as host:port. */
  readonly api: string;
  /** Gossip address at which the other nodes reach this node, as host:port. */
  readonly gossip: string;
  /** Path to the directory of client certificates, if the API uses TLS. */
  readonly tls?: string | undefined;
  /** Path to a file that contains a bearer token for the API. */
  readonly tokenFile?: string | undefined;
}

export function hasCredentialPath({ tls, tokenFile }: AttachedNode): boolean {
  return Boolean(tls || tokenFile);
}

/** Returns copies of the nodes with `map` applied to their credential paths. */
export function mapCredentialPaths(
  nodes: readonly AttachedNode[],
  map: (path: string) => string,
): readonly AttachedNode[] {
  return nodes.map((node) => ({
    ...node,
    tls: node.tls && map(node.tls),
    tokenFile: node.tokenFile && map(node.tokenFile),
  }));
}
