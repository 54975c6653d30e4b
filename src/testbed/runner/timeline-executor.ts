// Applies timeline actions such as faults, crashes and joins on the engine's clock, in virtual or real time.

import { fingerprint } from '../../core/hashing/fingerprint.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { Random } from '../../core/protocol/random.js';
import type { MessageRequest } from '../../node/control/node-control.js';
import type { Engine } from '../engines/engine.js';
import type { Time } from '../engines/time.js';
import { catchError } from '../scenario/catch-error.js';
import type { ActiveFaults } from '../scenario/faults/active-faults.js';
import { threefry } from '../scenario/links/link-random.js';
import { checkLinksCanChange } from '../scenario/membership.js';
import { type NodePatterns } from '../scenario/node-patterns.js';
import { type InitialState, planTimelineIncrementally } from '../scenario/timeline/plan-timeline.js';
import {
  changesLinks,
  describeAction,
  type TimelineAction,
  type TimelineEntry,
} from '../scenario/timeline/timeline-entry.js';
import { type Incremental, runToCompletion } from '../scenario/topology/incremental.js';

export interface TimedCommand {
  /** Delay from the current time, in milliseconds, with microsecond precision. */
  readonly at: number;
  /**
   * The action to execute. `settle` lets earlier commands at the same time take effect before the next command runs.
   * A function is a command that the caller implements and records itself.
   */
  readonly action: TimelineAction | 'settle' | (() => Promise<unknown>);
}

/** Called when an action starts, with the node's index and the text if it publishes. Returns the callback for its end. */
export type ActionTracker = (publisher?: number, text?: string) => () => void;

/** Schedules timeline actions and applies them to an engine. */
export class TimelineExecutor {
  /** Number of scheduled entries that have not finished. */
  pending = 0;
  /** Number of messages that have been submitted to nodes. */
  submittedCount = 0;
  /**
   * Whether an action does nothing if its node has stopped on request, like a workload. Set this field only if no harness
   * controls the network. A harness that stops a node is itself at fault for the actions that become impossible.
   */
  skipsStoppedNodes = false;
  /** Nodes that are down because of a `crash` action. */
  private readonly downByTimeline = new Set<number>();
  private readonly cancellations: (() => void)[] = [];

  /** @param onAction Called with a description of each action when the action starts. */
  constructor(
    private readonly engine: Engine,
    private readonly faults: ActiveFaults,
    private readonly onAction: (at: number, text: string) => void = () => {},
    /** Called with the error if an entry fails. */
    private readonly onFailure: (failure: Error) => void = () => {},
    private readonly track: ActionTracker = () => () => {},
  ) {}

  /**
   * Schedules a timeline whose times are relative to `startTime`. Entries that are already due run immediately. If
   * `plan` rejects the timeline, nothing is scheduled.
   *
   * @returns The network time of the last entry.
   */
  scheduleTimeline(
    entries: readonly TimelineEntry[],
    startTime = this.engine.time.now,
    initial?: InitialState,
  ): number {
    return runToCompletion(this.scheduleIncrementally(entries, startTime, initial));
  }

  private *scheduleIncrementally(
    entries: readonly TimelineEntry[],
    startTime: number,
    initial?: InitialState,
  ): Incremental<number> {
    const planned = yield* this.planIncrementally(entries, initial);
    const { now } = this.engine.time;
    for (const { at, action } of planned) {
      this.schedule(startTime + at, now, () => this.execute(action));
      yield { unit: 'commands', count: planned.length };
    }
    return startTime + (planned.at(-1)?.at ?? 0);
  }

  /**
   * Validates and resolves a timeline, and reserves the IDs of its faults. Throws INVALID_REQUEST if an entry conflicts
   * with the state that the network will have at that time.
   */
  plan(entries: readonly TimelineEntry[], initial?: InitialState): readonly TimelineEntry[] {
    return runToCompletion(this.planIncrementally(entries, initial));
  }

  /** Incremental version of `plan`. */
  *planIncrementally(
    entries: readonly TimelineEntry[],
    initial = currentNetworkState(this.engine, this.faults),
  ): Incremental<readonly TimelineEntry[]> {
    if (entries.some(({ action }) => changesLinks(action))) checkLinksCanChange(this.engine);
    const planned = yield* planTimelineIncrementally(entries, initial);
    const faults = planned.flatMap(({ action }) => (action.do === 'fault' ? [action.fault] : []));
    for (const fault of faults) this.engine.checkFault?.(fault);
    this.faults.reserve(faults.map(({ id }) => id as string));
    return planned;
  }

  /**
   * Schedules commands, for example from a replay. Each command is validated only when it is due, because other clients
   * may change the network in the meantime. Invalid commands are reported to `onFailure`.
   *
   * @param onDue Called with each action before it is executed.
   * @returns The network time of the last command.
   */
  scheduleCommands(commands: readonly TimedCommand[], onDue: (action: TimelineAction) => void): number {
    const { now } = this.engine.time;
    let hasSettled = false;
    for (const { at, action: given } of commands) {
      // Reserve fault IDs now instead of when each fault starts. A replay does not list faults in the order in which
      // they were submitted, so assigning the IDs later would give different IDs than in the original run.
      const action =
        typeof given === 'object' && given.do === 'fault'
          ? { ...given, fault: this.faults.withReservedId(given.fault) }
          : given;
      const act = (): void => {
        if (typeof action === 'object' && !this.isOutdated(action)) onDue(action);
        this.checkAndExecute(action);
      };
      if (at > 0 || hasSettled) this.scheduleExactly(now + at, act, 'as command');
      else if (action !== 'settle') this.schedule(now, now, act);
      else hasSettled = true; // Pending events run before anything that is scheduled for the current time.
    }
    return commands.reduce((latest, { at }) => Math.max(latest, now + at), now);
  }

  /**
   * Executes an action without validating it first, and calls `onStart` unless the action is outdated. Errors are passed
   * to `onFailure`, so the promise never rejects.
   */
  runNow(action: TimelineAction, onStart?: () => void): Promise<void> {
    if (!this.isOutdated(action)) onStart?.();
    this.pending++;
    return this.execute(action);
  }

  /**
   * Schedules a scenario's timeline. Nodes that are down without a `crash` action are treated as up during validation,
   * because the scenario's author could not have anticipated their exits.
   */
  *scheduleScenario(entries: readonly TimelineEntry[], startTime: number): Incremental<void> {
    const initial = currentNetworkState(this.engine, this.faults);
    const state = (name: string) =>
      initial.state(name) === 'down' && this.hasExited(this.find(name)) ? 'up' : initial.state(name);
    yield* this.scheduleIncrementally(entries, startTime, { ...initial, state });
  }

  private hasExited(node: number): boolean {
    return this.engine.state(node) === 'down' && !this.downByTimeline.has(node);
  }

  /** Cancels all scheduled entries. */
  stop(): void {
    for (const cancel of this.cancellations.splice(0)) cancel();
  }

  /**
   * Schedules `act`, which must call `execute` to decrement `pending`, or runs it if it was due at `now`. All entries of
   * a timeline use the same `now`, because an entry that became due meanwhile would overtake the entries before it.
   */
  private schedule(time: number, now: number, act: () => unknown): void {
    this.pending++;
    if (time <= now) void act();
    else this.cancellations.push(this.engine.time.at(time, () => void act()));
  }

  /** Schedules an action with microsecond precision. See `Time.at`. */
  private scheduleExactly(...when: Required<Parameters<Time['at']>>): void {
    this.pending++;
    this.cancellations.push(this.engine.time.at(...when));
  }

  private checkAndExecute(action: TimedCommand['action']): void {
    const { now } = this.engine.time;
    if (action === 'settle') {
      this.pending--;
      return this.engine.time.settle();
    }
    if (typeof action === 'function') {
      this.pending--;
      return void action().catch((error: unknown) => this.reportInvalid(now, error));
    }
    // Skip planning for actions that heal specific faults. `ActiveFaults` validates them anyway, and planning would
    // copy every active fault.
    const isHealOfSome = action.do === 'heal' && action.ids.length > 0;
    if (isHealOfSome || (action.do === 'fault' && action.duration === undefined)) return void this.execute(action);
    try {
      const [first, end] = this.plan([{ at: 0, action }], currentNetworkState(this.engine, this.faults, now));
      void this.execute((first as TimelineEntry).action);
      if (end !== undefined) this.scheduleExactly(now + end.at, () => void this.execute(end.action), 'before commands');
    } catch (error) {
      this.pending--;
      this.reportInvalid(now, error);
    }
  }

  private reportInvalid(at: number, error: unknown): void {
    const reason = (error instanceof PeersterError && error.metadata['description']) || messageOf(error);
    this.onFailure(new Error(`at ${Math.round(at)} ms: ${reason}`, { cause: error }));
  }

  /** Reports whether the action ends a fault that was already healed or never started. */
  private isOutdated(action: TimelineAction): boolean {
    return (
      'endOf' in action &&
      !this.faults.list().some(({ id, fault }) => fault === action.endOf && action.ids.includes(id))
    );
  }

  /** Executes an action. Errors are passed to `onFailure`, so the promise never rejects. */
  private async execute(action: TimelineAction): Promise<void> {
    if (this.isOutdated(action)) return void this.pending--;
    const id = action.do === 'fault' ? ` (${action.fault.id})` : '';
    this.onAction(this.engine.time.now, `${describeAction(action)}${id}`);
    const onEnd = action.do === 'publish' ? this.track(this.engine.find(action.from), action.text) : this.track();
    try {
      await this.apply(action);
    } catch (error) {
      this.onFailure(
        new Error(`at ${Math.round(this.engine.time.now)} ms, when ${describeAction(action)}: ${messageOf(error)}`, {
          cause: error,
        }),
      );
    } finally {
      onEnd();
      this.pending--;
    }
  }

  /**
   * Applies an action, and returns a promise if the action does not end at once.
   *
   * @param isCommand Whether a client has requested the action and waits for its result. A timeline's author cannot know
   *   which nodes will have stopped, so only a timeline tolerates such nodes.
   */
  apply(action: TimelineAction, isCommand = false): unknown {
    const { engine, faults } = this;
    const tolerate = (done: Promise<void>, node?: number) => (isCommand ? done : this.unlessStopped(done, node));
    switch (action.do) {
      case 'fault':
        engine.checkFault?.(action.fault);
        return faults.add(action.fault);
      case 'heal':
        return this.heal(action.ids);
      case 'add':
        return this.add(action);
      case 'restart':
        return this.forEachNode(action.nodes, (node) => {
          if (isCommand) return engine.restart(node, action.memory);
          this.downByTimeline.delete(node);
          return engine.restart(node, this.hasLostMemory(node) ? 'lost' : action.memory);
        });
      case 'crash':
        return this.forEachNode(action.nodes, (node) => {
          if (!isCommand) this.downByTimeline.add(node);
          return tolerate(engine.crash(node), node);
        });
      case 'remove':
        return this.forEachNode(action.nodes, (node) => tolerate(engine.remove(node)));
      case 'pause':
      case 'resume':
        return this.forEachNode(action.nodes, (node) => tolerate(engine[action.do](node), node));
      case 'link':
      case 'unlink':
        return tolerate(engine[action.do](this.find(action.ends[0]), this.find(action.ends[1])));
      case 'publish':
        return this.publish(this.find(action.from), action.text, 'request' in action ? action.request : undefined);
    }
  }

  /**
   * Applies `skipsStoppedNodes` to a command. A node that is stopping but not down yet fails a command with CLOSED. If it
   * turns out to have crashed, its exit fails the run.
   *
   * @param node The node that the command needs to be running, if any.
   */
  private unlessStopped<T>(command: Promise<T>, node?: number): Promise<T | undefined> {
    if (!this.skipsStoppedNodes) return command;
    const { engine } = this;
    return command.catch((error: unknown) => {
      const isStopping = error instanceof PeersterError && error.code === 'CLOSED';
      const hasStopped =
        node !== undefined && engine.state(node) === 'down' && engine.instance(node).failure === undefined;
      if (isStopping || (hasStopped && isNodeDown(error))) return undefined;
      throw error;
    });
  }

  /** Reports whether a stop on request has taken the memory that the timeline's own crash would have left to the node. */
  private hasLostMemory(node: number): boolean {
    const { engine } = this;
    const wasStopped = this.skipsStoppedNodes && engine.stoppedOnRequest?.has(node) === true;
    return wasStopped && catchError(() => engine.checkCanKeepState(node)) !== undefined;
  }

  /** Publishes a message. The action fails if the node is already down, but not if the node stops during the call. */
  private async publish(node: number, text: string, request: MessageRequest | undefined): Promise<void> {
    const { engine, downByTimeline } = this;
    // On real sockets, the node may still be down because its restart is in progress.
    const [wasUp, wasCrashed] = [engine.state(node) === 'up', downByTimeline.has(node)];
    this.submittedCount++;
    try {
      await this.unlessStopped(engine.publish(node, text, true, request), node);
    } catch (error) {
      const hasStopped = wasUp || (!wasCrashed && downByTimeline.has(node));
      if (!hasStopped || !isNodeDown(error)) throw error;
    }
  }

  /**
   * Heals the given faults, skipping those that have already ended. An empty list heals nothing. If an ID is unknown,
   * throws UNKNOWN_FAULT before healing any fault.
   */
  private heal(ids: readonly string[]): void {
    const { faults } = this;
    for (const id of ids) if (!faults.hasEnded(id)) faults.checkActive(id);
    for (const id of ids) if (faults.isActive(id)) faults.remove(id);
  }

  /**
   * Adds a node and links it without awaiting in between, because virtual time does not wait for promises. The engine
   * assigns the node's index synchronously.
   */
  private add(action: TimelineAction & { do: 'add' }): Promise<unknown> {
    const { do: _, neighbors, ...node } = action;
    const added = this.engine.add(node);
    // The node was not added, so `added` rejects with the reason.
    if (this.engine.find(node.name) === undefined) return added;
    return Promise.all([
      added,
      ...neighbors.map((neighbor) => this.unlessStopped(this.engine.link(this.find(node.name), this.find(neighbor)))),
    ]);
  }

  private forEachNode(names: NodePatterns, command: (node: number) => Promise<void>): Promise<unknown> {
    return Promise.all(names.map((name) => command(this.find(name))));
  }

  private find(name: string): number {
    const node = this.engine.find(name);
    if (node === undefined) throw new PeersterError('UNKNOWN_NODE', `unknown node "${name}"`);
    return node;
  }
}

/**
 * Returns the current state of the network, for planning a timeline.
 *
 * @param start Selects the random sequence, so that separately planned commands choose different random nodes.
 */
export function currentNetworkState(engine: Engine, faults: ActiveFaults, start = 0): InitialState {
  const numberOf = (name: string) => engine.find(name);
  return {
    random: new Random(engine.seed).fork(`timeline from ${start}`),
    names: () => engine.names.filter((_, node) => engine.state(node) !== 'removed'),
    removedNames: () => engine.names.filter((_, node) => engine.state(node) === 'removed'),
    takenIds: () => faults.takenIds,
    state: (name) => {
      const node = numberOf(name);
      return node === undefined ? undefined : engine.state(node);
    },
    areLinked: (a, b) => {
      const [first, second] = [numberOf(a), numberOf(b)];
      return first !== undefined && second !== undefined && engine.areLinked(first, second);
    },
    faults: faults.list(),
  };
}

/** Reports whether a publication has failed because its node is not running. */
export function isNodeDown(error: unknown): boolean {
  return error instanceof PeersterError && (error.code === 'INVALID_STATE' || error.code === 'CLOSED');
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/**
 * Picks a random running node by rendezvous hashing (Thaler and Ravishankar 1998). Each pick ranks the nodes by a keyed
 * hash of their names and takes the first node that is up. Removing or crashing a node therefore changes only the picks
 * that would have selected it. The linear cost is acceptable because each message visits every node anyway.
 */
export class NodePicker {
  /** Hash of each node's name, indexed by node. */
  private readonly hashes: number[] = [];

  constructor(private readonly engine: Pick<Engine, 'names' | 'state'>) {}

  /** Returns a random running node that is eligible, or undefined if there is none. */
  pick(random: Random, isEligible = (_node: number): boolean => true): number | undefined {
    const { engine, hashes } = this;
    for (let node = hashes.length; node < engine.names.length; node++)
      hashes.push(fingerprint(engine.names[node] as string));
    const [key0, key1] = [random.next(), random.next()];
    let picked: number | undefined;
    let lowest = Number.POSITIVE_INFINITY;
    for (let node = 0; node < hashes.length; node++) {
      const hash = hashes[node] as number;
      const rank = threefry(key0, key1, hash, hash / 4_294_967_296);
      if (rank >= lowest || engine.state(node) !== 'up' || !isEligible(node)) continue;
      picked = node;
      lowest = rank;
    }
    return picked;
  }
}
