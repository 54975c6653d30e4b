// The listener and shutdown handling that the UDP node and the emulator's nodes have in common.

import type { Node, PeerInfo } from '../../core/node.js';
import type { Peer } from '../../core/protocol/context.js';
import { PeersterError } from '../../core/protocol/errors.js';
import type { EventKind, NodeEvent } from '../../core/protocol/events.js';

/**
 * Base class for implementations of `NodeControl`. Manages event listeners, change listeners, callers that are waiting
 * for the node to become ready, and the `closing` signal.
 *
 * Events are delivered synchronously and are constructed only if they have a listener. Changes to the log or the
 * version vector are coalesced and reported when the host calls `notifyListeners`.
 */
export abstract class NodeControlBase {
  /** Event listeners by event kind. Kinds without listeners have no entry. */
  private readonly eventListeners = new Map<EventKind, Set<(event: NodeEvent) => void>>();
  private readonly changeListeners = new Set<() => void>();
  /** Callbacks that settle the pending `ready` calls. Passing an error rejects the call. */
  private readonly readyWaiters = new Set<(reason?: Error) => void>();
  private readonly closeController = new AbortController();
  private lastVersion = -1;

  protected abstract readonly node: Node;

  abstract command<T>(act: (node: Node) => T): T;

  abstract resolve(address: string): Promise<Peer>;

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

  /** Resolves when the node has determined its next rumor ID. Rejects with CLOSED or the abort reason of `signal`. */
  async ready(signal?: AbortSignal): Promise<void> {
    this.closing.throwIfAborted();
    if (this.node.isSettled) return;
    signal?.throwIfAborted();
    let end = (_reason?: Error): void => {};
    const settled = new Promise<void>(
      (resolve, reject) => (end = (reason) => (reason === undefined ? resolve() : reject(reason))),
    );
    const onAbort = (): void => end(signal?.reason as Error);
    this.readyWaiters.add(end);
    signal?.addEventListener('abort', onAbort);
    await settled.finally(() => {
      this.readyWaiters.delete(end);
      signal?.removeEventListener('abort', onAbort);
    });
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
   * Calls the change listeners if the node has changed, and resolves pending `ready` calls if the node is ready. The
   * host must call this method after each batch of steps.
   *
   * @returns Whether any `ready` call was resolved.
   */
  notifyListeners(): boolean {
    const { log, vectorVersion, replicationVersion } = this.node;
    // All three counters only increase, so the sum changes whenever one of them does.
    const version = log.end + vectorVersion + replicationVersion;
    if (version !== this.lastVersion) {
      this.lastVersion = version;
      for (const listener of this.changeListeners) listener();
    }
    if (this.readyWaiters.size === 0 || !this.node.isSettled) return false;
    for (const end of this.readyWaiters) end();
    this.readyWaiters.clear();
    return true;
  }

  /** Aborts the `closing` signal and rejects pending `ready` calls. Called when the node closes or crashes. */
  markClosed(): void {
    this.closeController.abort(new PeersterError('CLOSED', 'the node is closing'));
    for (const end of this.readyWaiters) end(this.closing.reason as Error);
  }
}
