// The listeners, waits, joining and shutdown that the UDP node and the emulator's nodes have in common.

import type { DrainReport } from '../../core/broadcast/drain.js';
import type { Node, PeerInfo } from '../../core/node.js';
import { formatAddress } from '../../core/protocol/address.js';
import { typeOfFormat, VERSION_NOTICE_TYPE } from '../../core/protocol/cluster.js';
import type { Peer } from '../../core/protocol/context.js';
import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import type { EventKind, NodeEvent } from '../../core/protocol/events.js';
import type { NodeClock } from '../../system/system-clock.js';
import { escapeName } from '../../text/escape.js';
import { INPUT_LIMITS } from '../../text/input-limits.js';
import { hasOtherVersion } from '../../wire/cluster-header.js';
import { describeOtherVersion } from '../logging/cluster-warnings.js';
import { requireMembership } from './membership.js';
import type { JoinOptions } from './node-control.js';

/** Lower bound for the default timeout of `join`. */
const MIN_JOIN_TIMEOUT_MS = 10_000;
/** Maximum number of seed addresses that an error message lists. */
const MAX_LISTED_SEED_ADDRESSES = 5;
/** Maximum wait for a departure to be acknowledged. The protocol gives up sooner, unless the node is paused meanwhile. */
const MAX_LEAVE_MS = 2_000;

/**
 * Base class for implementations of `NodeControl`. Manages event listeners, change listeners, callers that are waiting
 * for a condition, and the `closing` signal.
 *
 * Events are delivered synchronously and are constructed only if they have a listener. Changes to the log or the
 * version vector are coalesced and reported when the host calls `notifyListeners`.
 */
export abstract class NodeControlBase {
  /** Event listeners by event kind. Kinds without listeners have no entry. */
  private readonly eventListeners = new Map<EventKind, Set<(event: NodeEvent) => void>>();
  private readonly changeListeners = new Set<() => void>();
  /** The conditions of the pending `until` calls, by the callback that settles the call. An error rejects the call. */
  private readonly waiters = new Map<(reason?: Error) => void, (node: Node) => boolean>();
  private readonly closeController = new AbortController();
  private lastVersion = -1;
  private wasDiskFull = false;
  private draining: Promise<DrainReport | undefined> | undefined;
  private leaving: Promise<DrainReport | undefined> | undefined;

  abstract readonly clock: NodeClock;
  abstract readonly info: { readonly name: string };
  protected abstract readonly node: Node;

  abstract command<T>(act: (node: Node) => T): T;

  abstract resolve(address: string): Promise<Peer>;

  /** Returns the member addresses that a seed address stands for, without this node's own. Throws INVALID_ADDRESS. */
  protected abstract resolveSeedAddress(address: string): Promise<readonly string[]>;

  abstract close(): void;

  commandBatch<T>(count: number, act: (node: Node, start: number, end: number) => T): T {
    return this.command((node) => act(node, 0, count));
  }

  async addPeer(address: string): Promise<PeerInfo | undefined> {
    const peer = await this.resolve(address);
    return this.command((node) => node.addPeer(peer));
  }

  async removePeer(address: string): Promise<boolean> {
    const peer = await this.resolve(address);
    return this.command((node) => node.removePeer(peer));
  }

  /** Signal that is aborted with a CLOSED error when the node closes. */
  get closing(): AbortSignal {
    return this.closeController.signal;
  }

  /**
   * Resolves when the node has determined its next rumor ID, or has started to drain and therefore refuses messages.
   * Rejects with CLOSED or the abort reason of `signal`.
   */
  ready(signal?: AbortSignal): Promise<void> {
    return this.until(({ isSettled, isDraining }) => isSettled || isDraining, signal);
  }

  /** Resolves when `condition` holds. Rejects with CLOSED or the abort reason of `signal`. */
  async until(condition: (node: Node) => boolean, signal?: AbortSignal): Promise<void> {
    this.closing.throwIfAborted();
    if (condition(this.node)) return;
    signal?.throwIfAborted();
    let end = (_reason?: Error): void => {};
    const settled = new Promise<void>(
      (resolve, reject) => (end = (reason) => (reason === undefined ? resolve() : reject(reason))),
    );
    const onAbort = (): void => end(signal?.reason as Error);
    this.waiters.set(end, condition);
    signal?.addEventListener('abort', onAbort);
    await settled.finally(() => {
      this.waiters.delete(end);
      signal?.removeEventListener('abort', onAbort);
    });
  }

  async join(addresses: readonly string[], { timeout, signal }: JoinOptions = {}): Promise<readonly string[]> {
    const { settings, name, mode } = this.node;
    const membership = requireMembership(this.node);
    if (addresses.length === 0 || addresses.length > INPUT_LIMITS.joinAddresses.max)
      throw invalidRequest(
        `invalid number of seed addresses ${addresses.length}: must be 1 to ${INPUT_LIMITS.joinAddresses.max}`,
      );
    const unresolved = new Set(addresses);
    const seedAddresses = new Set<string>();
    const refused = new Set<string>();
    /** The latest refusal, or else the first failed lookup. It fails the call only if no other seed node remains. */
    let failure: Error | undefined;
    const nameConflict = new AbortController();
    const refuse = (address: string, error: PeersterError): void => {
      if (!seedAddresses.has(address)) return;
      refused.add(address);
      failure = error;
    };
    const stopListening = this.onEvent(new Set(['join-refused', 'dropped']), (event) => {
      if (event.kind === 'dropped') {
        const { reason, header, from } = event;
        if (reason !== 'unknown-kind' || header === undefined || !hasOtherVersion(header, mode)) return;
        if (typeOfFormat(header.format) !== VERSION_NOTICE_TYPE) return;
        const address = formatAddress(from);
        const message = `cannot join through ${address} because that node ${describeOtherVersion(header)}`;
        refuse(address, new PeersterError('INVALID_STATE', message, { address }));
      }
      if (event.kind !== 'join-refused') return;
      if (event.reason === 'name-in-use') nameConflict.abort(joinRefusedError(name, event));
      else refuse(event.address, joinRefusedError(name, event));
    });
    // Each address is dialed as soon as it resolves, so a silent DNS server delays neither the other seed nodes nor the
    // timeout.
    const dial = async (address: string): Promise<void> => {
      try {
        const found = await this.resolveSeedAddress(address);
        if (found.length > 0) this.command(() => membership.join(found));
        for (const seedAddress of found) seedAddresses.add(seedAddress);
      } catch (error) {
        failure ??= error as Error;
      }
      unresolved.delete(address);
      this.settleWaiters();
    };
    for (const address of unresolved) void dial(address);
    const listReached = (): string[] => [...seedAddresses].filter((seedAddress) => membership.hasReached(seedAddress));
    const isOver = (): boolean =>
      listReached().length > 0 || (unresolved.size === 0 && refused.size === seedAddresses.size);
    // A seed node that still lists this node's previous epoch as alive needs one detection time to accept the new epoch.
    const ms = timeout ?? Math.max(MIN_JOIN_TIMEOUT_MS, 3 * (settings.linkTimeout + settings.failureDelay));
    const ended = AbortSignal.any(signal === undefined ? [nameConflict.signal] : [nameConflict.signal, signal]);
    if (!(await this.untilOrTimeout(isOver, ms, ended).finally(stopListening)))
      throw joinTimeoutError(ms, [...seedAddresses], [...unresolved]);
    const reached = listReached();
    if (reached.length === 0 && failure !== undefined) throw failure;
    return reached;
  }

  drain(isBrief = false): Promise<DrainReport | undefined> {
    return (this.draining ??= this.handOver(isBrief));
  }

  leave(): Promise<DrainReport | undefined> {
    return (this.leaving ??= this.leaveAndClose());
  }

  /** Stops waiting for the handover, or prevents one that has not started. Returns whether one was in progress. */
  skipDrain(): boolean {
    this.draining ??= Promise.resolve(undefined);
    const { isDraining, drainReport } = this.node;
    if (!isDraining || drainReport !== undefined || this.closing.aborted) return false;
    this.command((node) => node.endDrain());
    return true;
  }

  /** Runs the drain. Called at most once. */
  protected async handOver(isBrief: boolean): Promise<DrainReport | undefined> {
    const { node } = this;
    try {
      this.command(() => node.drain(isBrief));
      await this.untilOrTimeout(() => node.drainReport !== undefined, node.settings.drainTimeout);
      this.command(() => node.endDrain());
    } catch (error) {
      // A paused or closed node cannot hand over anything.
      if (!(error instanceof PeersterError)) throw error;
    }
    return node.drainReport;
  }

  private async leaveAndClose(): Promise<DrainReport | undefined> {
    const { membership } = this.node;
    const report = await this.drain();
    try {
      if (membership !== undefined) {
        this.command(() => membership.leave());
        await this.untilOrTimeout(() => membership.hasLeft, MAX_LEAVE_MS);
      }
    } catch (error) {
      // A paused or closed node cannot announce anything, so the other members report it as failed.
      if (!(error instanceof PeersterError)) throw error;
    }
    this.close();
    return report;
  }

  /** Waits like `until` and lets virtual time advance meanwhile. Returns false if `ms` milliseconds pass first. */
  private async untilOrTimeout(condition: () => boolean, ms: number, signal?: AbortSignal): Promise<boolean> {
    const expired = new AbortController();
    const expire = (): void => {
      this.clock.requestPause?.();
      expired.abort();
    };
    const cleanups = [this.clock.after(ms, expire), this.clock.beginWait()];
    try {
      await this.until(condition, signal === undefined ? expired.signal : AbortSignal.any([expired.signal, signal]));
      return true;
    } catch (error) {
      if (error !== expired.signal.reason) throw error;
      return false;
    } finally {
      for (const cleanup of cleanups) cleanup();
    }
  }

  /**
   * Registers a listener for changes to the log, the version vector or the replication state of neighbors. Returns a
   * function that unregisters the listener.
   */
  onChange(listener: () => void): () => void {
    const registered = (): void => listener(); // Wrap the listener so that the same function can be registered twice.
    this.changeListeners.add(registered);
    return () => void this.changeListeners.delete(registered);
  }

  /** Registers a listener for events of the given kinds. Returns a function that unregisters the listener. */
  onEvent(kinds: ReadonlySet<EventKind>, listener: (event: NodeEvent) => void): () => void {
    const registered = (event: NodeEvent): void => listener(event);
    for (const kind of kinds)
      this.eventListeners.set(kind, (this.eventListeners.get(kind) ?? new Set()).add(registered));
    return () => {
      for (const [kind, listeners] of this.eventListeners)
        if (listeners.delete(registered) && listeners.size === 0) this.eventListeners.delete(kind);
    };
  }

  wants(kind: EventKind): boolean {
    return this.eventListeners.has(kind);
  }

  emit(event: NodeEvent): void {
    for (const listener of this.eventListeners.get(event.kind) ?? []) listener(event);
  }

  /**
   * Calls the change listeners if the node has changed, and resolves the `until` calls whose condition holds.
   * The host must call this method after each batch of steps.
   *
   * @returns Whether any `until` call was resolved.
   */
  notifyListeners(): boolean {
    const { log, vectorVersion, replicationVersion } = this.node;
    // All three counters only increase, so the sum changes whenever one of them does.
    const version = log.end + vectorVersion + replicationVersion;
    const isDiskFull = log.durable?.full !== undefined;
    if (version !== this.lastVersion || isDiskFull !== this.wasDiskFull) {
      this.wasDiskFull = isDiskFull;
      this.lastVersion = version;
      for (const listener of this.changeListeners) listener();
    }
    return this.settleWaiters();
  }

  /** Resolves the `until` calls whose condition holds, and returns whether there were any. */
  private settleWaiters(): boolean {
    const { size } = this.waiters;
    if (size === 0) return false;
    for (const [end, condition] of this.waiters) if (condition(this.node) && this.waiters.delete(end)) end();
    return this.waiters.size < size;
  }

  /** Aborts the `closing` signal and rejects pending `until` calls. Called when the node closes or crashes. */
  markClosed(message = `${this.info.name} has stopped`): void {
    this.closeController.abort(new PeersterError('CLOSED', message));
    for (const end of this.waiters.keys()) end(this.closing.reason as Error);
  }
}

function joinTimeoutError(ms: number, seedAddresses: readonly string[], unresolved: readonly string[]): PeersterError {
  const tried = [...seedAddresses, ...unresolved];
  const listed = `${tried.slice(0, MAX_LISTED_SEED_ADDRESSES).join(', ')}${tried.length > MAX_LISTED_SEED_ADDRESSES ? ', …' : ''}`;
  const advice =
    unresolved.length > 0
      ? `the lookup of ${unresolved[0]} has not finished, so check the DNS server`
      : 'check that a seed is running, that firewalls allow UDP in both directions, and that the seed was itself started with --join and has the same --cluster and --cluster-key';
  return new PeersterError(
    'TIMED_OUT',
    `no seed accepted this node within ${ms / 1_000} s (tried ${listed}); ${advice}`,
  );
}

/** Creates the error for a join that another node has refused. */
export function joinRefusedError(
  name: string,
  { reason, address }: NodeEvent & { kind: 'join-refused' },
): PeersterError {
  const other = escapeName(address);
  if (reason === 'name-in-use')
    return new PeersterError(
      'NAME_IN_USE',
      `the name "${escapeName(name)}" is already in use by a running member of the cluster (reported by ${other}); give this node a unique --name, or stop the other node first`,
      { address },
    );
  return new PeersterError(
    'INVALID_STATE',
    `cannot join through ${other} because that node runs without membership; restart that node with --membership, or choose another seed`,
    { address },
  );
}
