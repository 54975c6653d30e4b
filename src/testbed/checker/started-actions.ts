// Tracks the actions of a timeline or a workload that have started but not finished.
//
// A program that drops a message or hangs normally fails when its client time limit expires. Two events can come first:
// the end of the run, which therefore waits (`canStillFail`), and a stop of the node, which cannot wait (`findStall`).
//
// A stop fails the run in two cases:
// - The node uses Peerster's protocol, accepted the message at least `MIN_STALL_MS` earlier, and has neither sent it nor
//   listed it in a Status.
// - Before the run's first fault, the message was pending for `MIN_STALL_MS`, and for `MIN_STALL_FACTOR` times as long as
//   any other message. After a fault, a correct program may be waiting for its peers.

import { PeersterError } from '../../core/protocol/errors.js';
import type { Engine } from '../engines/engine.js';
import { formatMs } from '../scenario/assertion.js';
import type { ActiveFaults } from '../scenario/faults/active-faults.js';

/** Minimum time for which a publication must be pending to count as stalled, in milliseconds. */
const MIN_STALL_MS = 2_000;
/** Minimum ratio of a stalled publication's age to the slowest finished one. Clients can take seconds to start. */
const MIN_STALL_FACTOR = 3;

interface StartedAction {
  /** Start time, in milliseconds of network time. */
  readonly at: number;
  /** Index of the publishing node, if the action publishes a message. */
  readonly publisher: number | undefined;
}

/** The actions of one run that are in progress. */
export class StartedActions {
  private readonly actions = new Set<StartedAction>();
  /** Start time of each node's oldest publication that its stop ended. A killed process is reported only afterward. */
  private readonly interruptedAt = new Map<number, number>();
  /** Duration of the slowest finished publication of an external node, in milliseconds. */
  private slowestMs: number | undefined;
  /** Time of the first fault, removed link or stopped node. From then on, a correct program may wait for its peers. */
  private impairedAt: number;

  constructor(
    private readonly engine: Engine,
    faults: ActiveFaults,
  ) {
    this.impairedAt = faults.list().some(({ fault }) => fault.kind !== 'delay') ? 0 : Infinity;
    const impair = (): void => void (this.impairedAt = Math.min(this.impairedAt, engine.time.now));
    faults.onChange(impair);
    engine.observe({
      onNodeChange: (_at, _node, change) => change === 'added' || impair(),
      onLinkChange: (_at, _a, _b, isUp) => isUp || impair(),
    });
  }

  /** Records the start of an action, and returns a function that records its end. */
  readonly start = (publisher: number | undefined): (() => void) => {
    const { engine } = this;
    const action = { at: engine.time.now, publisher };
    this.actions.add(action);
    return () => {
      this.actions.delete(action);
      if (publisher === undefined || engine.instance(publisher).external === undefined) return;
      if (engine.state(publisher) === 'up') this.slowestMs = Math.max(this.slowestMs ?? 0, engine.time.now - action.at);
      else if (!this.interruptedAt.has(publisher)) this.interruptedAt.set(publisher, action.at);
    };
  };

  /** Counts the actions in progress that started at the network time `since` or later. */
  countSince(since: number): number {
    return [...this.actions].filter(({ at }) => at >= since).length;
  }

  /**
   * Whether an action can still reveal a program that fails or hangs. That excludes a message that may be waiting for
   * the network, because the faults that are active at the end of a run are never healed.
   */
  get canStillFail(): boolean {
    const { engine } = this;
    return [...this.actions].some(({ publisher }) => {
      // In virtual time, the other actions take effect immediately.
      if (publisher === undefined) return !engine.time.isVirtual;
      const state = engine.instance(publisher).external?.inferredState;
      if (state === undefined || engine.state(publisher) === 'paused') return false;
      return !(this.impairedAt < Infinity && state.hasUnsent && state.mayHoldMessages);
    });
  }

  /**
   * Returns an error if an external node that stops running has dropped a message, or hangs on one.
   *
   * @param runningSince Network time at which the node last started or resumed, in milliseconds.
   */
  findStall(node: number, runningSince: number): PeersterError | undefined {
    const { name, inferredState: state } = this.engine.instance(node).external ?? {};
    if (state === undefined) return undefined;
    const { now } = this.engine.time;
    const fail = (problem: string, ms: number) =>
      new PeersterError('PROGRAM_FAILED', `${name} ${problem} after ${formatMs(ms)}, and was then stopped`, {
        timedOut: 'true',
      });
    // Peerster's protocol requires a node with a neighbor to send a new rumor at once, whatever the faults.
    const unsent = state.listUnsent().find((each) => each.instance === state && each.dueAt === each.acceptedAt);
    const unsentMs = now - Math.max(unsent?.acceptedAt ?? now, runningSince);
    if (unsentMs >= MIN_STALL_MS && !state.mayHoldMessages) return fail('had not sent an accepted message', unsentMs);
    const since = this.interruptedAt.get(node) ?? [...this.actions].find(({ publisher }) => publisher === node)?.at;
    const healthyMs = Math.min(now, this.impairedAt) - (since ?? now);
    const limitMs = Math.max(MIN_STALL_MS, MIN_STALL_FACTOR * (this.slowestMs ?? Infinity));
    return healthyMs >= limitMs ? fail('had not published a message', healthyMs) : undefined;
  }
}
