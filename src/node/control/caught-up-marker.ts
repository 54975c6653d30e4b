import type { CatchUpProgress } from '../../core/history/catch-up.js';
import type { ReadonlyNodeControl } from './node-control.js';

/** Decides when one reader of a node's log has caught up. See `CaughtUp` in node.proto. */
export class CaughtUpMarker {
  /** Undefined for an external node, whose reader catches up at `initialEnd`. */
  private readonly progress: CatchUpProgress | undefined;
  private readonly initialEnd: number;
  private cancelTimer: (() => void) | undefined;
  private isClosed = false;

  /** @param onEnd Called when the node has caught up. The reader may still have entries to read. */
  constructor(
    private readonly control: ReadonlyNodeControl,
    private readonly onEnd?: () => void,
  ) {
    this.initialEnd = control.query(({ log }) => log.next);
    this.progress = control.query((node) => node.observeCatchUp?.(control.clock.now()));
    if (this.progress === undefined || this.end !== undefined) return;
    this.progress.listeners.add(this.notify);
    this.awaitTimeout(this.progress);
  }

  /** Returns whether the marker is due for a reader that has read the entries before `position`. Has no side effects. */
  isDue(position: number): boolean {
    return !this.isClosed && position >= (this.end ?? Number.POSITIVE_INFINITY);
  }

  /** Makes `isDue` false permanently. Call this method when the marker is delivered or the reader stops. */
  close(): void {
    this.isClosed = true;
    this.cancelTimer?.();
    this.progress?.listeners.delete(this.notify);
  }

  private get end(): number | undefined {
    return this.progress === undefined ? this.initialEnd : this.progress.findEnd(this.control.clock.now());
  }

  private awaitTimeout(progress: CatchUpProgress): void {
    const { clock } = this.control;
    const now = clock.now();
    this.cancelTimer = clock.after(progress.findEarliestTimeout(now) - now, () =>
      this.end === undefined ? this.awaitTimeout(progress) : this.notify(),
    );
  }

  private readonly notify = (): void => {
    this.cancelTimer?.();
    this.control.clock.requestPause?.();
    this.onEnd?.();
  };
}
