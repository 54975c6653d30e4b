// The member table.

import { epochOf } from '../protocol/epoch.js';
import type { Member, MemberRecord, MemberState, Tags } from '../protocol/member.js';
import type { Connections, Peer } from '../protocol/peer.js';
import type { LinkedMember, LinkState, LinkStateListener, MembershipContext } from './link-state.js';

/** The records of all members, and the states that follow from them. */
export class MemberTable implements LinkState {
  listener: LinkStateListener | undefined;
  self: MemberRecord;
  readonly hash = 0;
  readonly reachable: readonly MemberRecord[] = [];
  hasLeft = false;
  private changedAt: number;

  constructor(
    private readonly context: MembershipContext,
    readonly connections: Connections,
    tags: Tags,
  ) {
    this.changedAt = context.now;
    this.self = {
      name: context.name,
      epoch: epochOf(context.origin),
      startedAt: Math.floor(context.wallStartTime),
      sequence: 1,
      address: connections.address,
      tags,
      neighbors: [],
      choosesNeighbors: false,
      departure: undefined,
    };
  }

  list(): readonly Member[] {
    const { name, epoch, address, tags, departure } = this.self;
    const state = departure === undefined ? 'alive' : 'left';
    const reason = departure ?? 'joined';
    return [{ name, epoch, address, state, reason, tags, neighbors: [], changedAt: this.changedAt }];
  }

  find(name: string): Member | undefined {
    return this.list().find((member) => member.name === name);
  }

  count(state: MemberState): number {
    return this.list().filter((member) => member.state === state).length;
  }

  nextHopTo(_name: string): Peer | undefined {
    return undefined;
  }

  recordOf(epoch: string): MemberRecord | undefined {
    return epoch === this.self.epoch ? this.self : undefined;
  }

  isReachable(epoch: string): boolean {
    return epoch === this.self.epoch;
  }

  onLinkUp(_neighbor: LinkedMember): void {}

  onLinkDown(_neighbor: LinkedMember): void {}

  onNeighborHash(_peer: Peer, _hash: number): void {}

  onResumed(): void {}

  update(changes: Partial<Pick<MemberRecord, 'address' | 'choosesNeighbors' | 'tags'>>): void {
    this.self = { ...this.self, ...changes, sequence: this.self.sequence + 1 };
    if (changes.tags !== undefined)
      this.context.outbox.emit({ kind: 'member', member: this.list()[0] as Member, reason: 'updated' });
  }

  isNameInUse(name: string, epoch: string, _address: string): boolean {
    return name === this.self.name && epoch !== this.self.epoch;
  }

  onNameRefused(_address: string): void {}

  leave(): void {
    this.self = { ...this.self, departure: 'left' };
    this.changedAt = this.context.now;
    this.listener?.onLeaving();
    this.hasLeft = true;
    this.listener?.onLeft();
  }
}
