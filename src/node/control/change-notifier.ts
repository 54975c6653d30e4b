import { PeersterError } from '../../core/protocol/errors.js';
import { textSize } from '../../wire/protobuf.js';
import type { NodeControl, ReadonlyNodeControl } from './node-control.js';

/** A caller that waits for a change of the node, the end of its call or the end of the server, and then checks its condition again. */
export class Waiter {
  private resume: (() => void) | undefined;
  private hasPendingWake = false;

  /** If it is not waiting, its next wait ends at once: no wake-up is lost. */
  wake(): void {
    const resume = this.resume;
    this.hasPendingWake = resume === undefined;
    this.resume = undefined;
    resume?.();
  }

  wait(): Promise<void> {
    if (this.hasPendingWake) {
      this.hasPendingWake = false;
      return Promise.resolve();
    }
    return new Promise((resolve) => {
      this.resume = resolve;
    });
  }
}

/** Wakes the callers that wait for a change of a node's log or vector. They share one listener, which exists only while there are any. */
export class ChangeNotifier {
  /** Each with the way to take its listener off its signal. */
  private readonly waiters = new Map<Waiter, () => void>();
  private stopListening: (() => void) | undefined;

  constructor(
    private readonly control: Pick<NodeControl, 'onChange'>,
    private readonly ending: AbortSignal,
  ) {
    ending.addEventListener('abort', () => this.wakeAll(), { once: true });
  }

  /** Throws CLOSED once the node or its server is closing. */
  checkOpen(): void {
    this.ending.throwIfAborted();
  }

  /** `signal`: the call's. To be undone with `unregister`. */
  register(signal?: AbortSignal): Waiter {
    const waiter = new Waiter();
    const wake = (): void => waiter.wake();
    signal?.addEventListener('abort', wake, { once: true });
    this.waiters.set(waiter, () => signal?.removeEventListener('abort', wake));
    this.stopListening ??= this.control.onChange(() => this.wakeAll());
    if (signal?.aborted || this.ending.aborted) waiter.wake();
    return waiter;
  }

  unregister(waiter: Waiter): void {
    this.waiters.get(waiter)?.();
    this.waiters.delete(waiter);
    if (this.waiters.size > 0) return;
    this.stopListening?.();
    this.stopListening = undefined;
  }

  private wakeAll(): void {
    for (const waiter of this.waiters.keys()) waiter.wake();
  }
}

/** Ids of an origin that a node does not hold yet, both ends included. */
interface MissingRange {
  readonly origin: string;
  readonly firstId: number;
  readonly lastId: number;
}

/** UTF-8 bytes for the words and for the list: both travel in trailers, twice, of which clients accept about 8 KiB. */
const LIMITS = { words: 400, list: 1_000 };

/** How long to wait. */
export interface Wait {
  /** Ms of the node's time; Infinity: no limit. */
  readonly timeout: number;
  readonly signal: AbortSignal | undefined;
  /** Arms another end of the wait, which calls `expire`. Returns the way to disarm it. */
  readonly armDeadline?: (expire: () => void) => () => void;
}

/** Resolves once the node holds `vector`: pairs of an origin and its next id. Throws TIMED_OUT, CLOSED, or the signal's reason. */
export async function awaitVector(
  control: ReadonlyNodeControl,
  notifier: ChangeNotifier,
  vector: readonly (readonly [origin: string, nextId: number])[],
  wait: Wait,
): Promise<void> {
  let missing = vector;
  const isHeld = (): boolean => {
    missing = control.query((node) => missing.filter(([origin, nextId]) => node.nextId(origin) < nextId));
    return missing.length === 0;
  };
  if (!(await awaitChange(control, notifier, isHeld, wait)))
    throw missingError(
      control.query((node) =>
        missing.map(([origin, nextId]) => ({ origin, firstId: node.nextId(origin), lastId: nextId - 1 })),
      ),
    );
  await savedForReaders(control);
}

/** Resolves once readers can see all that the node has accepted: on a full disk at once, for what is saved can be read. Throws WRITE_FAILED. */
export async function savedForReaders({ storage }: Pick<ReadonlyNodeControl, 'storage'>): Promise<void> {
  await storage?.saved().catch((error: unknown) => {
    if (storage.full === undefined) throw error;
  });
}

/**
 * Resolves to true once `holds`, which is asked now and after each change of the node's log or vector; to false at the end of the wait. Virtual time
 * passes meanwhile. Throws CLOSED, or the signal's reason.
 */
export async function awaitChange(
  control: ReadonlyNodeControl,
  notifier: ChangeNotifier,
  holds: () => boolean,
  { timeout, signal, armDeadline }: Wait,
): Promise<boolean> {
  const waiter = notifier.register(signal);
  let hasExpired = timeout <= 0;
  const expire = (): void => {
    hasExpired = true;
    waiter.wake();
  };
  const cleanups = [control.clock.after(timeout, expire), armDeadline?.(expire), control.clock.beginWait()];
  try {
    for (; !holds(); await waiter.wait()) {
      notifier.checkOpen();
      signal?.throwIfAborted();
      if (hasExpired) return false;
    }
    return true;
  } finally {
    for (const cleanup of cleanups) cleanup?.();
    notifier.unregister(waiter);
  }
}

/** TIMED_OUT, naming what is missing: in words and, as metadata, `missing` (JSON: origin, firstId, lastId) and `missingOriginCount`. */
function missingError(missing: readonly MissingRange[]): PeersterError {
  const words = joinWithin(missing.map(formatRange), ', ', LIMITS.words);
  const ranges = missing.map((range) => JSON.stringify(range));
  const list = joinWithin(ranges, ',', LIMITS.list);
  const rest = missing.length - words.count;
  return new PeersterError(
    'TIMED_OUT',
    `timed out waiting for rumors: ${words.text}${rest > 0 ? `, and rumors from ${rest} more origins` : ''}`,
    {
      missing: `[${list.text}]`,
      missingOriginCount: String(missing.length),
    },
  );
}

function formatRange({ origin, firstId, lastId }: MissingRange): string {
  return `${firstId === lastId ? `ID ${firstId}` : `IDs ${firstId} to ${lastId}`} from ${origin}`;
}

/** The first one always fits: a name has at most 255 bytes. */
function joinWithin(parts: readonly string[], separator: string, limit: number): { text: string; count: number } {
  let used = 0;
  const fitting = parts.filter((part) => (used += textSize(part) + separator.length) <= limit);
  return { text: fitting.join(separator), count: fitting.length };
}
