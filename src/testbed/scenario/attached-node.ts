/** Where a node is that runs already. Directories and files are paths. */
export interface AttachedNode {
  /** The name with which it was started. */
  readonly name: string;
  /** Where its API is reached, host:port. */
  readonly api: string;
  /** Where the other nodes reach it, host:port. */
  readonly gossip: string;
  /** The directory of certificates for an API that speaks TLS. */
  readonly tls?: string | undefined;
  /** The file with a token for the API. */
  readonly tokenFile?: string | undefined;
}

/** The same nodes with other paths to their credentials. */
export function mapCredentials(nodes: readonly AttachedNode[], map: (path: string) => string): readonly AttachedNode[] {
  return nodes.map((node) => ({
    ...node,
    tls: node.tls && map(node.tls),
    tokenFile: node.tokenFile && map(node.tokenFile),
  }));
}
