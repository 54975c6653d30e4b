// What happens by itself while a network runs: the steps of its timeline, and the texts of its workload.
import { fingerprint } from '../../core/hashing/fingerprint.js';
import { PeersterError } from '../../core/protocol/errors.js';
import { Random } from '../../core/protocol/random.js';
import type { Engine } from '../engines/engine.js';
import type { Time } from '../engines/time.js';
import type { ActiveFaults } from '../scenario/faults/active-faults.js';
import { threefry } from '../scenario/links/link-random.js';
import { matchesPatterns, type NodePatterns } from '../scenario/node-patterns.js';
import { type InitialState, planTimeline } from '../scenario/timeline/plan-timeline.js';
import { describeAction, type TimelineAction, type TimelineEntry } from '../scenario/timeline/timeline-entry.js';
import { createMessageText, publicationTimes, type Workload } from '../scenario/workload.js';

export interface TimedCommand {
  /** ms from now, to the µs. */
  readonly at: number;
  /** `settle`: what was done before at the same time has its effects in it before the next one. */
  readonly action: TimelineAction | 'settle';
}

/** Executes timelines on a network. */
export class TimelinePlayer {
  /** Entries that are not done yet. */
  pending = 0;
  /** Texts given to nodes. */
  given = 0;
  /** Nodes that a timeline crashed. */
  private readonly downByTimeline = new Set<number>();
  private readonly cancellations: (() => void)[] = [];

  /** `onAction`: called with each action as text, when it begins. */
  constructor(
    private readonly engine: Engine,
    private readonly faults: ActiveFaults,
    private readonly onAction: (at: number, text: string) => void = () => {},
    /** Called with the error of an entry that failed. */
    private readonly onFailure: (failure: Error) => void = () => {},
  ) {}

  /**
   * Schedules a timeline whose times count from `startTime`; what is due now is done at once. Returns when its last entry is due, in the network's time. Throws as
   * `plan`; nothing is scheduled then.
   */
  play(entries: readonly TimelineEntry[], startTime = this.engine.time.now, initial?: InitialState): number {
    const planned = this.plan(entries, initial);
    for (const { at, action } of planned) this.schedule(startTime + at, () => this.execute(action));
    return startTime + (planned.at(-1)?.at ?? 0);
  }

  /** A timeline as it will be played, with the ids of its faults reserved. Throws INVALID_REQUEST if an entry contradicts the network as it will be by then. */
  plan(entries: readonly TimelineEntry[], initial = currentState(this.engine, this.faults)): readonly TimelineEntry[] {
    const planned = planTimeline(entries, initial);
    const faults = planned.flatMap(({ action }) => (action.do === 'fault' ? [action.fault] : []));
    for (const fault of faults) this.engine.checkFault?.(fault);
    this.faults.reserve(faults.map(({ id }) => id as string));
    return planned;
  }

  /**
   * Schedules commands, as those of a replay. They are checked when they are due, because others may have changed the network by then: those that contradict it
   * are failures then. `onDue`: called with each before it is done.
   */
  playCommands(commands: readonly TimedCommand[], onDue: (action: TimelineAction) => void): number {
    const { now } = this.engine.time;
    let hasSettled = false;
    for (const { at, action: given } of commands) {
      // A replay has the faults in another order than they were given, and would number them otherwise.
      const action =
        given !== 'settle' && given.do === 'fault'
          ? { ...given, fault: this.faults.withReservedId(given.fault) }
          : given;
      const act = (): void => {
        if (action !== 'settle' && !this.isOutdated(action)) onDue(action);
        this.checkAndExecute(action);
      };
      if (at > 0 || hasSettled) this.scheduleExactly(now + at, act, 'as command');
      else if (action !== 'settle') this.schedule(now, act);
      else hasSettled = true; // before what is scheduled for now, events are played anyway
    }
    return commands.reduce((latest, { at }) => Math.max(latest, now + at), now);
  }

  /** Plays the timeline of a scenario. Whoever wrote it could not know which nodes end by themselves before: they count as up. */
  begin(entries: readonly TimelineEntry[], startTime: number): void {
    const initial = currentState(this.engine, this.faults);
    const state = (name: string) =>
      initial.state(name) === 'down' && this.hasEnded(this.find(name)) ? 'up' : initial.state(name);
    this.play(entries, startTime, { ...initial, state });
  }

  /** Nodes in processes or on sockets that are down although no timeline crashed them. Emulated ones end only with their disks, as the scenario asks. */
  endedByThemselves(): readonly number[] {
    const { engine } = this;
    const mayFail = (node: number): boolean => engine.kind !== 'emulated' || engine.externalNode?.(node) !== undefined;
    return [...engine.names.keys()].filter((node) => this.hasEnded(node) && mayFail(node));
  }

  private hasEnded(node: number): boolean {
    return this.engine.state(node) === 'down' && !this.downByTimeline.has(node);
  }

  /** Cancels all entries. */
  stop(): void {
    for (const cancel of this.cancellations.splice(0)) cancel();
  }

  /** `act` is to call `execute`, which counts down. */
  private schedule(time: number, act: () => unknown): void {
    this.pending++;
    if (time <= this.engine.time.now) void act();
    else this.cancellations.push(this.engine.time.at(time, () => void act()));
  }

  /** The same to the µs: see `Time.at`. */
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
    // Faults check themselves, and a dry run would have to copy all of them.
    const isHealOfSome = action.do === 'heal' && action.ids.length > 0;
    if (isHealOfSome || (action.do === 'fault' && action.duration === undefined)) return void this.execute(action);
    try {
      const [first, end] = this.plan([{ at: 0, action }], currentState(this.engine, this.faults, now));
      void this.execute((first as TimelineEntry).action);
      if (end !== undefined) this.scheduleExactly(now + end.at, () => void this.execute(end.action), 'before commands');
    } catch (error) {
      this.pending--;
      const why = (error instanceof PeersterError && error.metadata['description']) || messageOf(error);
      this.onFailure(new Error(`at ${Math.round(now)} ms: ${why}`, { cause: error }));
    }
  }

  /** Whether it is the end of a fault that was healed before, or never began. */
  private isOutdated(action: TimelineAction): boolean {
    return (
      'endOf' in action &&
      !this.faults.list().some(({ id, fault }) => fault === action.endOf && action.ids.includes(id))
    );
  }

  /** Reports errors, and never rejects. */
  private async execute(action: TimelineAction): Promise<void> {
    if (this.isOutdated(action)) return void this.pending--;
    const id = action.do === 'fault' ? ` (${action.fault.id})` : '';
    this.onAction(this.engine.time.now, `${describeAction(action)}${id}`);
    try {
      await this.apply(action);
    } catch (error) {
      this.onFailure(
        new Error(`at ${Math.round(this.engine.time.now)} ms, when ${describeAction(action)}: ${messageOf(error)}`, {
          cause: error,
        }),
      );
    } finally {
      this.pending--;
    }
  }

  private apply(action: TimelineAction): unknown {
    const { engine, faults } = this;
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
          this.downByTimeline.delete(node);
          return engine.restart(node, action.memory);
        });
      case 'crash':
        return this.forEachNode(action.nodes, (node) => {
          this.downByTimeline.add(node);
          return engine.crash(node);
        });
      case 'remove':
      case 'pause':
      case 'resume':
        return this.forEachNode(action.nodes, (node) => engine[action.do](node));
      case 'link':
      case 'unlink':
        return engine[action.do](this.find(action.ends[0]), this.find(action.ends[1]));
      case 'publish':
        this.given++;
        return engine.publish(this.find(action.from), action.text, true);
    }
  }

  /** `ids`: as they were planned, so none are none. A caller may have healed some before. Throws UNKNOWN_FAULT before any is healed. */
  private heal(ids: readonly string[]): void {
    const { faults } = this;
    for (const id of ids) if (!faults.hasEnded(id)) faults.checkActive(id);
    for (const id of ids) if (faults.isActive(id)) faults.remove(id);
  }

  /** Adds and links at the same time: virtual time does not wait for promises. The node has its number at once. */
  private add(action: TimelineAction & { do: 'add' }): Promise<unknown> {
    const { do: _, neighbors, ...node } = action;
    const added = this.engine.add(node);
    if (this.engine.find(node.name) === undefined) return added; // which rejects, and says why
    return Promise.all([
      added,
      ...neighbors.map((neighbor) => this.engine.link(this.find(node.name), this.find(neighbor))),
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

/** The network as it is now: where a timeline begins. `start`: commands that are planned one by one draw other nodes each time. */
export function currentState(engine: Engine, faults: ActiveFaults, start = 0): InitialState {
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

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

const NO_FILES =
  'publishing files requires nodes for the EPFL course (2021 or later); remove "files" from the workload';

/** Publishes the messages of workloads when they are due. Each message has its own random numbers, and so have the times of each sender. */
export class WorkloadGenerator {
  /** Senders with messages due later, and messages that wait for their ids. */
  pending = 0;
  /** Messages given to nodes, with those that were due at one that had ended by itself. */
  given = 0;
  private readonly cancellations = new Set<() => void>();
  private readonly nodes: NodeDraw;

  constructor(
    private readonly engine: Engine,
    private readonly random: Random,
    /** Called when a node that is up refuses a message. */
    private readonly onFailure: (failure: Error) => void,
  ) {
    this.nodes = new NodeDraw(engine);
  }

  /** Starts a workload whose times count from `startTime`. `name`: of its random numbers. Throws UNKNOWN_NODE if no sender has such a name. */
  start(workload: Workload, startTime: number, name: string): void {
    if (workload.from === 'any') return this.startSender(workload, startTime, this.random.fork(name), undefined);
    for (const node of this.sendersNamed(workload.from)) {
      this.startSender(workload, startTime, this.random.fork(`${name} ${this.engine.names[node]}`), node);
    }
  }

  /** Cancels all workloads. */
  stop(): void {
    for (const cancel of this.cancellations) cancel();
    this.cancellations.clear();
  }

  private sendersNamed(patterns: readonly string[]): number[] {
    const senders = this.engine.names.flatMap((name, node) => (matchesPatterns(patterns, name) ? [node] : []));
    if (senders.length > 0) return senders;
    throw new PeersterError('UNKNOWN_NODE', `no node matches the workload's senders: ${patterns.join(', ')}`);
  }

  private startSender(workload: Workload, startTime: number, random: Random, node: number | undefined): void {
    const times = publicationTimes(workload, random.fork('times'));
    const first = times.next();
    if (first.done === true) return;
    this.pending++;
    this.scheduleNext({ workload, startTime, random: random.fork('texts'), node, times, number: 0 }, first.value);
  }

  private scheduleNext(sender: SenderState, due: number): void {
    const cancel = this.engine.time.at(sender.startTime + due, () => {
      this.cancellations.delete(cancel);
      void this.send(sender);
      const next = sender.times.next();
      if (next.done === true) this.pending--;
      else this.scheduleNext(sender, next.value);
    });
    this.cancellations.add(cancel);
  }

  /** Never rejects. */
  private async send(sender: SenderState): Promise<void> {
    const { engine } = this;
    const number = ++sender.number;
    const random = sender.random.fork(`${number}`);
    const node = sender.node ?? this.nodes.draw(random.fork('sender'));
    const text = createMessageText(sender.workload, number, random);
    if (node === undefined || (engine.state(node) !== 'up' && engine.failureOf?.(node) === undefined)) return;
    this.given++;
    this.pending++;
    try {
      if (sender.workload.files !== true) await engine.publish(node, text, true);
      else if (engine.publishFile === undefined) throw new PeersterError('UNSUPPORTED', NO_FILES);
      else await engine.publishFile(node, text);
    } catch (error) {
      const isDown = error instanceof PeersterError && (error.code === 'INVALID_STATE' || error.code === 'CLOSED');
      if (!isDown) this.onFailure(error instanceof Error ? error : new Error(String(error)));
    } finally {
      this.pending--;
    }
  }
}

/** The messages of one sender. */
interface SenderState {
  readonly workload: Workload;
  readonly startTime: number;
  readonly random: Random;
  readonly node: number | undefined;
  readonly times: Generator<number>;
  number: number;
}

/**
 * A random choice among the running nodes of a network by their names: each draw ranks all nodes, and takes the first that is up (rendezvous hashing, Thaler
 * and Ravishankar 1998). So a node that is missing or down changes only the draws that fall on it. It looks at every node, as the message will.
 */
export class NodeDraw {
  /** Of the names, by node. */
  private readonly hashes: number[] = [];

  constructor(private readonly engine: Pick<Engine, 'names' | 'state'>) {}

  /** Undefined: no node is up. */
  draw(random: Random): number | undefined {
    const { engine, hashes } = this;
    for (let node = hashes.length; node < engine.names.length; node++)
      hashes.push(fingerprint(engine.names[node] as string));
    const [key0, key1] = [random.next(), random.next()];
    let drawn: number | undefined;
    let lowest = Number.POSITIVE_INFINITY;
    for (let node = 0; node < hashes.length; node++) {
      const hash = hashes[node] as number;
      const rank = threefry(key0, key1, hash, hash / 4_294_967_296);
      if (rank >= lowest || engine.state(node) !== 'up') continue;
      drawn = node;
      lowest = rank;
    }
    return drawn;
  }
}
