// The overlay: this node's links to its neighbors.

import type { LinkState, LinkStateListener } from './link-state.js';

/** Maintains this node's links. */
export class Overlay implements LinkStateListener {
  hasJoined = false;

  constructor(private readonly table: LinkState) {}

  setSeeds(addresses: readonly string[], isSeed: boolean): void {
    this.hasJoined ||= isSeed || addresses.length === 0;
    if (addresses.length > 0) this.join(addresses);
  }

  join(_addresses: readonly string[]): void {
    this.table.update({ choosesNeighbors: true });
  }

  hasReached(_address: string): boolean {
    return false;
  }

  onMemberChanged(): void {}

  onLeaving(): void {}

  onLeft(): void {}
}
