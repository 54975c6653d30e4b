// Finds out whether any node of an emulated network has a message that a watch of all nodes has not read. The emulator
// asks after every event, so the scanner examines only the nodes that have changed, and only their new entries.

import { decodeResumeToken } from '../../../api/messages/resume-token.js';
import { type EntryFilter, isTruncated, peekEntry } from '../../../node/log-reader.js';
import type { Engine } from '../../engines/engine.js';
import type { ResumeTokens } from './combined-tokens.js';

/** Scans the logs of all nodes from the positions in `tokens`, which may advance. The caller must call `close`. */
export class UnreadScanner {
  /** The nodes that may have unread messages. */
  private readonly changed: Set<number>;
  /** For each node that has been read to its end, the function that stops listening for its next change. */
  private readonly listeners = new Map<number, () => void>();
  /** The scan position of each log. The key is the log instead of the node, because a node can restart. */
  private readonly scanned = new WeakMap<object, number>();
  private readonly stopObserving: () => void;

  constructor(
    private readonly engine: Engine,
    private readonly tokens: ResumeTokens,
    private readonly filter: EntryFilter,
  ) {
    this.changed = new Set(engine.names.keys());
    this.stopObserving = engine.observe({ onNodeChange: (_, node) => this.onChange(node) });
  }

  hasUnread(): boolean {
    for (const node of this.changed) if (this.scan(node)) return true;
    return false;
  }

  close(): void {
    this.stopObserving();
    for (const stop of this.listeners.values()) stop();
  }

  private onChange(node: number): void {
    this.changed.add(node);
    this.listeners.get(node)?.();
    this.listeners.delete(node);
  }

  private scan(node: number): boolean {
    const { engine, tokens, filter, scanned } = this;
    const external = engine.instance(node).external;
    const control = engine.state(node) === 'up' ? engine.control(node) : undefined;
    const log = external?.record.log ?? control?.query((core) => core.log);
    if (log === undefined) {
      this.changed.delete(node);
      return false;
    }
    const name = engine.names[node] as string;
    const token = tokens.get(name);
    const incarnation = control?.info.incarnation ?? external?.incarnationId ?? '';
    const start =
      token === undefined ? { position: log.oldest, logReset: false } : decodeResumeToken(token, log, incarnation);
    // The node's log was reset, so the client has something to read: messages from the previous log or a new resume
    // token.
    if (start.logReset || (token === undefined && isTruncated(log, filter))) return true;
    for (let from = Math.max(scanned.get(log) ?? 0, start.position, log.oldest); ;) {
      const { entry, position } = peekEntry(log, from, filter);
      scanned.set(log, position);
      if (entry === undefined) break;
      if (tokens.ageOf(name, engine.time.toWall(entry.at)) >= 0) return true;
      from = position + 1;
    }
    // A scan that stops early is waiting for the disk, and no listener reports the end of that wait.
    const source = external?.record ?? control;
    if (source !== undefined && scanned.get(log) === log.end) {
      this.changed.delete(node);
      this.listeners.set(
        node,
        source.onChange(() => this.onChange(node)),
      );
    }
    return false;
  }
}
