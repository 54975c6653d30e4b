// One memory budget for all calls in progress on a server, over gRPC and HTTP.
//
// Each call has an account for its fixed overhead, its requests, its unsent responses and its queue of events. If a
// charge does not fit, the budget first ends stalled calls, then the read-only calls of a connection that has more than its
// share, and otherwise refuses the charge. Streams and large calls may use only a part of the budget, so that they cannot
// lock out small calls. server/call-memory.ts connects the accounts to the transports.

import type { CallContext } from 'nice-grpc-common';
import { limitError, type PeersterError } from '../core/protocol/errors.js';
import type { LimitMonitor } from '../node/limit-monitor.js';

/** Metadata key for the ID of a call's account. The server overwrites any value from the client. */
export const ACCOUNT_METADATA_KEY = 'peerster-account';

/** The fraction of the budget up to which each class of call is admitted. A failed probe would restart the server. */
const FRACTIONS = { bulk: 3 / 4, publish: 7 / 8, poll: 1, brief: 1, healthProbe: Number.POSITIVE_INFINITY };

/** `bulk` is a stream or a large call. A `poll` may wait for a long time, and is safe to end because it changes nothing. */
export type CallClass = keyof typeof FRACTIONS;

/** Estimated memory of a call with tiny messages, in bytes. */
const OVERHEAD_BYTES = 16_384;
/** Size of the messages that `OVERHEAD_BYTES` includes, so that the confirmation of a change is never refused. */
const INCLUDED_BYTES = 2_048;
/** Size above which any call counts as `bulk`, in bytes. */
const MAX_SMALL_CALL_BYTES = 65_536;
/** Size up to which a stream with one full batch of messages may use half of the reserve, in bytes. */
const MAX_BATCH_CALL_BYTES = 1_048_576;
/** Maximum charge for one part of an account, as a fraction of the budget. An idle server can thus answer any call. */
const MAX_PART_FRACTION = 1 / 2;
/** Fraction of the budget beyond which the read-only calls of one connection give way to other connections. */
const MAX_READER_FRACTION = 1 / 2;
/** Time for which a call must have waited before it is ended to make room, in milliseconds. */
const STALL_TIMEOUT_MS = 1_000;
/** Minimum interval between unsuccessful searches for stalled calls, in milliseconds. */
const SEARCH_INTERVAL_MS = 100;
/** Fraction of the budget that an eviction frees beyond the need, so that evictions are rare. */
const HEADROOM_FRACTION = 1 / 16;

/** The open accounts of all servers in this process, by ID. */
const accountsById = new Map<string, CallAccount>();
let lastId = 0;

/** Returns the account of a call. Returns undefined if the call is in-process or has ended. */
export function findAccount({ metadata }: CallContext): CallAccount | undefined {
  return accountsById.get(metadata.get(ACCOUNT_METADATA_KEY) ?? '');
}

/** The properties of a call that decide when it is admitted and when it gives way. */
export interface CallProfile {
  readonly callClass: CallClass;
  readonly isReadOnly: boolean;
  /** Object that all calls on one connection share. */
  readonly connection: object;
}

export class CallBudget {
  usedBytes = 0;
  readonly accounts = new Set<CallAccount>();
  /** The total charge of the read-only calls of each connection that has any. */
  private readonly readerBytes = new Map<object, number>();
  private nextSearchAt = 0;

  constructor(
    readonly limitBytes: number,
    readonly limits?: LimitMonitor,
  ) {}

  /** Returns whether a class of call may use `bytes` more, after ending other calls if necessary. */
  makeRoom(bytes: number, callClass: CallClass, connection: object): boolean {
    const maxUsed = FRACTIONS[callClass] * this.limitBytes - bytes;
    const target = Math.min(maxUsed, this.limitBytes);
    if (this.usedBytes > target) this.evictStalled(target - HEADROOM_FRACTION * this.limitBytes, callClass !== 'bulk');
    if (this.usedBytes > maxUsed) this.evictExcess(connection);
    return this.usedBytes <= maxUsed;
  }

  /** Adds to the bytes in use, or subtracts from them. */
  charge(bytes: number, { isReadOnly, connection }: CallProfile): void {
    this.usedBytes += bytes;
    if (!isReadOnly) return;
    const total = (this.readerBytes.get(connection) ?? 0) + bytes;
    if (total > 0) this.readerBytes.set(connection, total);
    else this.readerBytes.delete(connection);
  }

  createError(): PeersterError {
    const message = `the calls in progress use all the memory that the server allows them (${this.limitBytes} bytes); retry later, make fewer calls at a time, or close unread watches`;
    return limitError('MEMORY_BUDGET_EXCEEDED', 'callBytes', message, this.limitBytes);
  }

  /** Reduces a connection other than `requester` to `MAX_READER_FRACTION`, starting with its newest read-only calls. */
  private evictExcess(requester: object): void {
    const hasExcess = (connection: object): boolean =>
      connection !== requester && (this.readerBytes.get(connection) ?? 0) > MAX_READER_FRACTION * this.limitBytes;
    if (![...this.readerBytes.keys()].some(hasExcess)) return;
    for (const account of [...this.accounts].reverse())
      if (account.profile.isReadOnly && hasExcess(account.profile.connection)) account.evict();
  }

  /** Ends stalled calls, largest first, until at most `targetBytes` are in use. */
  private evictStalled(targetBytes: number, includesPolls: boolean): void {
    const now = performance.now();
    if (now < this.nextSearchAt) return;
    const stalled = [...this.accounts].filter(
      ({ waitingSince, incompleteSince, isPolling }) =>
        (includesPolls || !isPolling) && now - Math.min(waitingSince, incompleteSince) >= STALL_TIMEOUT_MS,
    );
    for (const account of stalled.toSorted((a, b) => b.bytes - a.bytes)) {
      account.evict();
      if (this.usedBytes <= targetBytes) return;
    }
    this.nextSearchAt = now + SEARCH_INTERVAL_MS;
  }
}

type Part = 'requests' | 'responses' | 'queue';

/** The memory that one call uses. */
export abstract class CallAccount {
  readonly id = String(++lastId);
  /** The current charge, which is 0 unless the account is open. */
  bytes = 0;
  /** Time since which the call has been waiting in a state in which it may be ended, or Infinity. */
  waitingSince = performance.now();
  /** Time since which a part of the next streamed request has been buffered, or Infinity. */
  incompleteSince = Number.POSITIVE_INFINITY;
  /** Whether the call is waiting for the node instead of its client. Such a call gives way only to small calls. */
  isPolling = false;
  private readonly parts: Record<Part, number> = { requests: 0, responses: 0, queue: 0 };

  constructor(
    protected readonly budget: CallBudget,
    readonly profile: CallProfile,
  ) {}

  get isOpen(): boolean {
    return this.bytes > 0;
  }

  /** Admits the call and returns true, or refuses it and returns false. */
  open(): boolean {
    if (this.budget.makeRoom(OVERHEAD_BYTES, this.profile.callClass, this.profile.connection)) {
      this.add(OVERHEAD_BYTES);
      this.budget.accounts.add(this);
      accountsById.set(this.id, this);
    } else this.evict();
    return this.isOpen;
  }

  /** Sets the size of a part of the account, and ends the call if it does not fit. */
  resize(part: Part, bytes: number): void {
    if (!this.tryResize(part, bytes) && this.isOpen) this.evict();
  }

  /** Ends the call with RESOURCE_EXHAUSTED. */
  evict(error = this.budget.createError()): void {
    this.budget.limits?.recordError(error);
    this.close();
    this.abort(error);
  }

  close(): void {
    this.add(-this.bytes);
    this.budget.accounts.delete(this);
    accountsById.delete(this.id);
  }

  /** Ends the call and frees its buffers, even if the client does not read. */
  protected abstract abort(error: PeersterError): void;

  /** Sets the size of a part of the account. Returns false if it does not fit or the account is closed. */
  protected tryResize(part: Part, bytes: number): boolean {
    if (!this.isOpen) return false;
    const charge = Math.min(Math.max(0, bytes - INCLUDED_BYTES), MAX_PART_FRACTION * this.budget.limitBytes);
    const growth = charge - this.parts[part];
    const { callClass: ownClass, connection } = this.profile;
    // The reserve keeps open watches alive, but the requests of a stream must not fill it.
    const smallClass = part === 'requests' ? ownClass : 'brief';
    const isBatch = ownClass === 'bulk' && part === 'responses' && this.bytes + growth <= MAX_BATCH_CALL_BYTES;
    const largeClass = isBatch ? 'publish' : 'bulk';
    const callClass = this.bytes + growth > MAX_SMALL_CALL_BYTES ? largeClass : smallClass;
    // Making room can end this very call.
    if (growth > 0 && !(this.budget.makeRoom(growth, callClass, connection) && this.isOpen)) return false;
    this.parts[part] = charge;
    this.add(growth);
    return true;
  }

  private add(bytes: number): void {
    this.bytes += bytes;
    this.budget.charge(bytes, this.profile);
  }
}
