// One memory budget for all calls in progress on a server, over gRPC and HTTP.
//
// Limits per call and per connection do not bound the sum. A thousand watches whose clients have stopped reading could
// still exhaust the heap. Each call therefore has an account, which is charged for a fixed overhead, the call's
// requests, its unsent responses and its queue of events. If a charge does not fit, `CallBudget.tryMakeRoom` takes
// these steps:
//
// 1. It evicts stalled calls, which means that it ends them with RESOURCE_EXHAUSTED. A call is stalled if it has waited
//    for `STALL_TIMEOUT_MS` for its client to read a response or to complete a request. A long poll counts too.
// 2. It evicts read-only calls of another connection whose read-only calls use more than `MAX_READER_FRACTION`.
// 3. It refuses the charge, which ends the call that needed the memory.
//
// Streams and large calls may fill only a part of the budget. The rest is a reserve, so that an operator's small calls
// still work while watches have taken all they can get.
//
// Read `CallAccount.tryResize` first. server/call-memory.ts connects the accounts to the transports.

import type { CallContext } from 'nice-grpc-common';
import { limitError, type PeersterError } from '../core/protocol/errors.js';
import type { LimitMonitor } from '../node/limit-monitor.js';

/**
 * Metadata key for the ID of a call's account, by which a handler finds the account that the transport has opened. The
 * server overwrites any value from the client.
 */
export const ACCOUNT_METADATA_KEY = 'peerster-account';

/** For each class, the fraction of the budget that all calls together may use after a charge of that class. */
const FRACTIONS = {
  /** A stream or a large call. */
  bulk: 3 / 4,
  /** A send. Many sends can be waiting for the backlog or for replicas, so they get only a part of the reserve. */
  publish: 7 / 8,
  /** A List or Await call. It may wait for a long time, and is safe to evict because it changes nothing. */
  poll: 1,
  /** Any other call with one request and one response. */
  brief: 1,
  /** A health check, which the budget never refuses, because a failed liveness probe would restart the server. */
  healthProbe: Number.POSITIVE_INFINITY,
};

export type CallClass = keyof typeof FRACTIONS;

/** Estimated memory of a call with tiny messages, in bytes. */
const OVERHEAD_BYTES = 16_384;
/**
 * Size up to which each part of an account is free, because `OVERHEAD_BYTES` includes it. Otherwise, a full budget
 * could refuse the small response of a send that has already published its message.
 */
const INCLUDED_BYTES = 2_048;
/** Size of an account above which the call is large, in bytes. */
const MAX_SMALL_CALL_BYTES = 65_536;
/** Size of an account that is enough for a stream with one full response of messages, in bytes. */
const MAX_BATCH_CALL_BYTES = 1_048_576;
/**
 * Maximum charge for one part of an account, as a fraction of the budget. Without this cap, a server with little memory
 * would refuse a large response even if it had no other calls.
 */
const MAX_PART_FRACTION = 1 / 2;
/** Fraction of the budget beyond which the read-only calls of one connection give way to other connections. */
const MAX_READER_FRACTION = 1 / 2;
/** Time for which a call must have waited before it is ended to make room, in milliseconds. */
const STALL_TIMEOUT_MS = 1_000;
/** Minimum interval between unsuccessful searches for stalled calls, in milliseconds. */
const SEARCH_INTERVAL_MS = 100;
/** Fraction of the budget that an eviction frees beyond the need, so that evictions are rare. */
const HEADROOM_FRACTION = 1 / 16;
/** Fraction of the budget up to which calls may take memory that only makes them faster. */
const SPARE_FRACTION = 1 / 16;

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
  /** Time before which `evictStalled` does nothing. A flood of refused calls would otherwise each scan all accounts. */
  private nextSearchAt = 0;

  constructor(
    readonly limitBytes: number,
    readonly limits?: LimitMonitor,
  ) {}

  /** Evicts calls if a charge of `bytes` for a call on `connection` does not fit. Returns whether it fits afterward. */
  tryMakeRoom(bytes: number, callClass: CallClass, connection: object): boolean {
    const maxUsed = FRACTIONS[callClass] * this.limitBytes - bytes;
    // A health check always fits, but it still evicts stalled calls once the budget is exceeded.
    const target = Math.min(maxUsed, this.limitBytes);
    if (this.usedBytes > target) this.evictStalled(target - HEADROOM_FRACTION * this.limitBytes, callClass);
    if (this.usedBytes > maxUsed) this.evictExcess(connection);
    return this.usedBytes <= maxUsed;
  }

  /** Negative `bytes` release a charge. */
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

  /** Evicts stalled calls for a charge of `callClass`, largest first, until at most `targetBytes` are in use. */
  private evictStalled(targetBytes: number, callClass: CallClass): void {
    const now = performance.now();
    if (now < this.nextSearchAt) return;
    // The client of a long poll is not at fault, so the poll does not give way to a stream or a large call.
    const mayEvictPolls = callClass !== 'bulk';
    const stalled = [...this.accounts].filter(
      ({ waitingSince, incompleteSince, isPolling }) =>
        (mayEvictPolls || !isPolling) && now - Math.min(waitingSince, incompleteSince) >= STALL_TIMEOUT_MS,
    );
    for (const account of stalled.toSorted((a, b) => b.bytes - a.bytes)) {
      account.evict();
      if (this.usedBytes <= targetBytes) return;
    }
    this.nextSearchAt = now + SEARCH_INTERVAL_MS;
  }
}

type Part = 'requests' | 'responses' | 'queue';

/** The memory that one call uses. An account is open from `tryOpen` until `close` or `evict`. */
export abstract class CallAccount {
  readonly id = String(++lastId);
  /** The current charge, which is 0 unless the account is open. */
  bytes = 0;
  /**
   * Time since which the call has been waiting for its client to send the request or to read a response, or has been
   * polling. Infinity while the handler of a call other than a poll is running and no response is unsent.
   */
  waitingSince = performance.now();
  /**
   * Time since which bytes of a request stream have been buffered without the handler taking a request, or Infinity.
   * The handler is already running, so `waitingSince` does not notice a client that stops in the middle of a request.
   * The time also runs if complete requests are waiting for a slow handler.
   */
  incompleteSince = Number.POSITIVE_INFINITY;
  /** Whether the call is a `poll` whose handler has started and has not responded yet. */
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
  tryOpen(): boolean {
    if (this.budget.tryMakeRoom(OVERHEAD_BYTES, this.profile.callClass, this.profile.connection)) {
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

  /**
   * Replaces the charge for the call's queue with `bytes` that the call could do without, and returns true. Unless the
   * budget is almost unused, releases the charge and returns false instead.
   */
  tryTakeSpare(bytes: number): boolean {
    this.resize('queue', 0);
    return this.budget.usedBytes + bytes <= SPARE_FRACTION * this.budget.limitBytes && this.tryResize('queue', bytes);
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
    if (growth > 0) {
      const callClass = this.classifyCharge(part, this.bytes + growth);
      // Making room can evict this very call if it is stalled. A charge to its closed account would never be released.
      if (!this.budget.tryMakeRoom(growth, callClass, this.profile.connection) || !this.isOpen) return false;
    }
    this.parts[part] = charge;
    this.add(growth);
    return true;
  }

  /** Returns the class whose fraction of the budget applies if a part grows and the account then has `totalBytes`. */
  private classifyCharge(part: Part, totalBytes: number): CallClass {
    const { callClass } = this.profile;
    // Once idle watches have filled the fraction for `bulk`, an open watch needs the reserve to deliver its next
    // message. The requests of a stream get no such help, because their client could fill the reserve with them.
    if (totalBytes <= MAX_SMALL_CALL_BYTES) return part === 'requests' ? callClass : 'brief';
    // After a burst of messages, one response of a healthy watch exceeds a small call. It may use as much of the
    // reserve as a send, or the burst would end the watch.
    const isStreamedBatch = callClass === 'bulk' && part === 'responses' && totalBytes <= MAX_BATCH_CALL_BYTES;
    return isStreamedBatch ? 'publish' : 'bulk';
  }

  private add(bytes: number): void {
    this.bytes += bytes;
    this.budget.charge(bytes, this.profile);
  }
}
