import { apiError } from '../../api/api-error.js';
import type { Engine } from '../engines/engine.js';
import type { ActiveFault, ActiveFaults } from '../scenario/faults/active-faults.js';
import { checkFault, describeLinkFault, type LinkFault } from '../scenario/faults/fault.js';
import { groupNumbers } from '../scenario/faults/link-selector.js';

/** A fault and its duration in milliseconds. Without a duration, the fault is active until it is healed. */
export interface TimedFault {
  readonly fault: LinkFault;
  readonly duration: number | undefined;
}

/** The faults that are added and healed while a network runs. Base faults from the link settings are excluded. */
export class TimedFaults {
  /** Expiration time, in milliseconds of network time, and cancel function for each fault that has a duration. */
  private readonly descriptions = new WeakMap<ActiveFault, string>();
  private readonly expiries = new Map<string, { readonly at: number; readonly cancel: () => void }>();

  constructor(
    private readonly engine: Engine,
    private readonly faults: ActiveFaults,
    /** Heals a fault that has expired. */
    private readonly onExpiry: (id: string) => void,
  ) {
    // Cancel the expiration timer whenever a fault starts or ends. A timeline may heal a fault early and then reuse its
    // ID, and the old timer must not heal the new fault.
    faults.onChange(({ id }) => this.cancelExpiry(id));
  }

  list(): readonly ActiveFault[] {
    return this.faults.list().filter(({ isBase }) => !isBase);
  }

  /** Returns the faults that belong to the network's initial link configuration. */
  listBaseline(): readonly ActiveFault[] {
    return this.faults.list().filter(({ isBase }) => isBase);
  }

  /** Returns the time until a fault expires, in milliseconds, or undefined if the fault has no duration. */
  remainingMs(id: string): number | undefined {
    const expiry = this.expiries.get(id);
    return expiry && Math.max(0, expiry.at - this.engine.time.now);
  }

  /**
   * Describes a fault as it was at the first call, which the event log makes when the fault starts. A partition often has
   * a last group `*` for nodes that are added later. The description leaves that group out if it has no nodes.
   */
  describe(active: ActiveFault): string {
    const description = this.descriptions.get(active) ?? describeLinkFault(this.withoutEmptyRemainder(active));
    this.descriptions.set(active, description);
    return description;
  }

  private withoutEmptyRemainder({ on, fault }: LinkFault): LinkFault {
    if (on.links === 'all' || on.groups.length < 3 || on.groups.at(-1)?.join() !== '*') return { on, fault };
    const { engine } = this;
    const groups = on.groups.slice(0, -1);
    const groupOf = groupNumbers(groups);
    const isEmpty = engine.names.every((name, node) => groupOf(name) > 0 || engine.state(node) === 'removed');
    return { on: isEmpty ? { ...on, groups } : on, fault };
  }

  /** Adds either all faults or none, and returns their IDs. Throws the errors of `ActiveFaults.add`. */
  add(faults: readonly TimedFault[]): string[] {
    // Validate all faults first, so that a rejected request does not consume generated IDs.
    for (const { fault } of faults) checkFault(fault);
    const ids: string[] = [];
    try {
      for (const { fault } of faults) ids.push(this.faults.add(fault));
    } catch (error) {
      for (const id of ids) this.faults.remove(id);
      throw error;
    }
    faults.forEach(({ duration }, at) => this.scheduleExpiry(ids[at] as string, duration));
    return ids;
  }

  /**
   * Returns the IDs of the requested faults that are still active, or of all active faults if the list is empty. Throws
   * UNKNOWN_FAULT if an ID is neither active nor ended.
   */
  selectActive(requested: readonly string[]): string[] {
    const [active, wanted] = [new Set(this.list().map(({ id }) => id)), new Set(requested)];
    const unknown = requested.find((id) => !active.has(id) && !this.faults.hasEnded(id));
    if (unknown !== undefined)
      throw apiError(
        'UNKNOWN_FAULT',
        (term) => `unknown fault "${unknown}"; use ${term('ListFaults')} to list the active faults`,
      );
    return [...active].filter((id) => wanted.size === 0 || wanted.has(id));
  }

  close(): void {
    for (const expiry of this.expiries.values()) expiry.cancel();
    this.expiries.clear();
  }

  private scheduleExpiry(id: string, duration: number | undefined): void {
    if (duration === undefined) return;
    const { time } = this.engine;
    const at = time.now + duration;
    this.expiries.set(id, { at, cancel: time.at(at, () => this.onExpiry(id), 'as command') });
  }

  private cancelExpiry(id: string): void {
    this.expiries.get(id)?.cancel();
    this.expiries.delete(id);
  }
}
