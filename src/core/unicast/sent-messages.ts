// The send status of the private messages that this node has logged (docs/reference/extensions.md, M14).
//
// Almost all messages are acknowledged, so only the positions of the others are kept, in memory and on the disk.

import { lowerBound } from '../collections.js';
import { LIMITS } from '../protocol/limits.js';
import type { MessageLog } from '../rumors/log.js';

/** The status of a private message at its sender. A message that was given up may still arrive. */
export type SendOutcome = 'pending' | 'acknowledged' | 'given-up';

/** Follows one private message of this node. */
export class Receipt {
  outcome: SendOutcome = 'pending';

  constructor(
    private readonly owner: SentMessages,
    readonly position: number,
  ) {}

  /** Whether the message is on the disk, so that the node would send it again after a restart. */
  get isStored(): boolean {
    const { durable, oldest, end } = this.owner.log;
    return durable !== undefined && oldest <= this.position && this.position < end;
  }

  settle(outcome: Exclude<SendOutcome, 'pending'>): void {
    this.outcome = outcome;
    this.owner.onSettled(this);
  }
}

export class SentMessages {
  private readonly pending = new Map<number, Receipt>();
  /** The log positions of the messages that were given up, in ascending order. */
  private readonly givenUp: number[] = [];

  constructor(readonly log: MessageLog) {}

  add(position: number): Receipt {
    const receipt = new Receipt(this, position);
    this.pending.set(position, receipt);
    return receipt;
  }

  onSettled({ position, outcome }: Receipt): void {
    const { givenUp, log } = this;
    this.pending.delete(position);
    if (outcome === 'acknowledged') return log.durable?.forgetSent?.(position);
    log.durable?.persistGivenUp?.(position);
    givenUp.splice(this.rankOf(position), 0, position);
    const excess = Math.max(this.rankOf(log.oldest), givenUp.length - LIMITS.givenUpMessages);
    for (const old of givenUp.splice(0, excess)) log.durable?.forgetSent?.(old);
  }

  /** Returns the status of the message at a position, which stays up to date, or undefined if it has been forgotten. */
  find(position: number): Readonly<Pick<Receipt, 'outcome'>> | undefined {
    const { givenUp, log } = this;
    const receipt = this.pending.get(position);
    if (receipt !== undefined || position < log.oldest) return receipt;
    const rank = this.rankOf(position);
    if (givenUp[rank] === position) return { outcome: 'given-up' };
    return rank === 0 && givenUp.length === LIMITS.givenUpMessages ? undefined : { outcome: 'acknowledged' };
  }

  private rankOf(position: number): number {
    return lowerBound(0, this.givenUp.length, (rank) => (this.givenUp[rank] as number) < position);
  }
}
