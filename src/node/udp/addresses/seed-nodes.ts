// Resolves a node's seed nodes (--join) and keeps them in line with DNS.
//
// A host name stands for all of its addresses. A node whose own address is among them is a seed node itself, so all
// nodes of a cluster can have the same list.
//
// Invariant: a failed lookup removes no seed node.

import { formatAddress } from '../../../core/protocol/address.js';
import type { Address } from '../../../system/address.js';
import type { DiagnosticReporter } from '../../logging/logger.js';
import type { UdpPeer } from './address-book.js';

/** Interval between lookups while the node has no other live member, or a name does not resolve. */
const RETRY_INTERVAL_MS = 2_000;
/** Interval between lookups otherwise. Current seed addresses let a partition heal after the seed nodes have moved. */
const REFRESH_INTERVAL_MS = 15_000;

/** An address as the user wrote it, with its peers or the error of a failed lookup. */
export interface ResolvedAddress {
  readonly address: Address;
  readonly resolved: readonly UdpPeer[] | Error;
}

interface SeedNodeWatchOptions {
  /** Returns all peers at an address, including this node. Throws INVALID_ADDRESS. */
  readonly resolve: (address: Address) => Promise<readonly UdpPeer[]>;
  /** Returns whether the node has no other live member. */
  readonly isAlone: () => boolean;
  /** Called after `addresses` or `includesSelf` has changed. */
  readonly onChange: () => void;
  readonly signal: AbortSignal;
}

interface SeedNodeEntry {
  readonly address: Address;
  /** The result of the last successful lookup. */
  peers: readonly UdpPeer[];
  /** The error message of the last lookup, or undefined if the lookup succeeded. */
  problem: string | undefined;
  /** Number of successful lookups. */
  lookupCount: number;
}

/** The addresses and host names that were passed to --join. */
export class SeedNodeList {
  private readonly entries: readonly SeedNodeEntry[];

  constructor(
    startup: readonly ResolvedAddress[],
    private readonly report: DiagnosticReporter,
  ) {
    this.entries = startup.map(({ address, resolved }) => {
      const entry = { address, peers: [], problem: undefined, lookupCount: 0 };
      this.update(entry, resolved);
      return entry;
    });
  }

  /** The seed nodes as the user wrote them. */
  get names(): readonly string[] {
    return this.entries.map(({ address }) => formatAddress(address));
  }

  /** The seed nodes other than this node. */
  get peers(): readonly UdpPeer[] {
    return this.entries.flatMap(({ peers }) => peers.filter(({ isSelf }) => !isSelf));
  }

  /** The distinct `ip:port` addresses of the seed nodes other than this node. */
  get addresses(): readonly string[] {
    return [...new Set(this.peers.map(formatAddress))];
  }

  /** The error message of a seed node whose last lookup failed, if any. */
  get problem(): string | undefined {
    return this.entries.find(({ problem }) => problem !== undefined)?.problem;
  }

  get includesSelf(): boolean {
    return this.entries.some(({ peers }) => peers.some(({ isSelf }) => isSelf));
  }

  /**
   * Whether the addresses of all seed nodes are known. A host name must have resolved twice, because the first result
   * may list only this node if DNS is still being updated.
   */
  get isComplete(): boolean {
    return this.entries.every(({ address, lookupCount }) => lookupCount >= (address.family === 0 ? 2 : 1));
  }

  /** Resolves the host names periodically until the signal is aborted. A slow name does not delay the other names. */
  watch({ resolve, isAlone, onChange, signal }: SeedNodeWatchOptions): void {
    const resolvedAt = new Map(
      this.entries.filter(({ address }) => address.family === 0).map((entry) => [entry, performance.now()]),
    );
    if (resolvedAt.size === 0) return;
    const refresh = async (entry: SeedNodeEntry): Promise<void> => {
      resolvedAt.delete(entry); // The entry is absent while its lookup is running.
      const resolved = await resolve(entry.address).catch((error: Error) => error);
      resolvedAt.set(entry, performance.now());
      if (!signal.aborted && this.update(entry, resolved)) onChange();
    };
    const timer = setInterval(() => {
      for (const [entry, at] of resolvedAt)
        if (entry.problem !== undefined || isAlone() || performance.now() - at >= REFRESH_INTERVAL_MS)
          void refresh(entry);
    }, RETRY_INTERVAL_MS).unref();
    signal.addEventListener('abort', () => clearInterval(timer), { once: true });
  }

  /** Records the result of a lookup, and returns whether the entry's addresses have changed. */
  private update(entry: SeedNodeEntry, resolved: ResolvedAddress['resolved']): boolean {
    const seedAddress = formatAddress(entry.address);
    const previousProblem = entry.problem;
    entry.problem = resolved instanceof Error ? resolved.message : undefined;
    if (resolved instanceof Error) {
      if (entry.problem !== previousProblem) this.report('warn', `${entry.problem}; retrying`, { seed: seedAddress });
      return false;
    }
    // DNS servers rotate the order of their records.
    const [before, after] = [entry.peers, resolved].map((peers) => peers.map(formatAddress).sort().join(','));
    entry.peers = resolved;
    entry.lookupCount++;
    if (entry.address.family === 0 && (before !== after || previousProblem !== undefined))
      this.report('info', 'resolved a seed', { seed: seedAddress, addresses: resolved.length });
    return before !== after;
  }
}
