import type { Node } from '../../core/node.js';
import { PeersterError } from '../../core/protocol/errors.js';
import type { EventKind, NodeEvent } from '../../core/protocol/events.js';

/**
 * A `NodeControl` in what it holds beside its node: the callers that listen to the node or wait for it, until it closes. Events are passed on as they happen,
 * and are built only if they have a listener; a change of the log or the vector is reported once, at the end of the turn.
 */
export abstract class ListenedNode {
  /** Only the kinds that have listeners. */
  private readonly byKind = new Map<EventKind, Set<(event: NodeEvent) => void>>();
  private readonly changeListeners = new Set<() => void>();
  /** End the waits of callers until the node may issue its first own id, with an error or without. */
  private readonly waiting = new Set<(reason?: Error) => void>();
  private readonly closeController = new AbortController();
  private lastVersion = -1;

  protected abstract readonly node: Node;

  /** Aborted with CLOSED when the node closes. */
  get closing(): AbortSignal {
    return this.closeController.signal;
  }

  /** Resolves once the node may issue its first own id. Rejects with CLOSED, or the signal's reason. */
  async ready(signal?: AbortSignal): Promise<void> {
    this.closing.throwIfAborted();
    if (this.node.isSettled) return;
    signal?.throwIfAborted();
    let end = (_reason?: Error): void => {};
    const settled = new Promise<void>(
      (resolve, reject) => (end = (reason) => (reason === undefined ? resolve() : reject(reason))),
    );
    const onAbort = (): void => end(signal?.reason as Error);
    this.waiting.add(end);
    signal?.addEventListener('abort', onAbort);
    await settled.finally(() => {
      this.waiting.delete(end);
      signal?.removeEventListener('abort', onAbort);
    });
  }

  /** Calls `listener` after each turn in which the log, the vector or the copies at neighbors have changed. Returns the way to stop it. */
  onChange(listener: () => void): () => void {
    const registered = (): void => listener(); // the same function may be added twice
    this.changeListeners.add(registered);
    return () => void this.changeListeners.delete(registered);
  }

  /** Calls `listener` with every event of these kinds. Returns the way to stop it. */
  onEvent(kinds: ReadonlySet<EventKind>, listener: (event: NodeEvent) => void): () => void {
    const registered = (event: NodeEvent): void => listener(event);
    for (const kind of kinds) this.byKind.set(kind, (this.byKind.get(kind) ?? new Set()).add(registered));
    return () => {
      for (const [kind, listeners] of this.byKind)
        if (listeners.delete(registered) && listeners.size === 0) this.byKind.delete(kind);
    };
  }

  wants(kind: EventKind): boolean {
    return this.byKind.has(kind);
  }

  emit(event: NodeEvent): void {
    for (const listener of this.byKind.get(event.kind) ?? []) listener(event);
  }

  /** To be called after each turn of the node. Returns whether a caller of `ready` need not wait any longer. */
  onTurnEnd(): boolean {
    const { log, vectorVersion, replicationVersion } = this.node;
    const version = log.end + vectorVersion + replicationVersion; // all only grow
    if (version !== this.lastVersion) {
      this.lastVersion = version;
      for (const listener of this.changeListeners) listener();
    }
    if (this.waiting.size === 0 || !this.node.isSettled) return false;
    for (const end of this.waiting) end();
    this.waiting.clear();
    return true;
  }

  /** Ends all waits: the node closes, or has crashed. */
  end(): void {
    this.closeController.abort(new PeersterError('CLOSED', 'the node is closing'));
    for (const end of this.waiting) end(this.closing.reason as Error);
  }
}
