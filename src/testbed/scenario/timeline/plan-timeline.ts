import { invalidRequest, PeersterError } from '../../../core/protocol/errors.js';
import { validateTestbedNodeName } from '../../../core/protocol/node-name.js';
import type { Random } from '../../../core/protocol/random.js';
import { settings } from '../../../core/protocol/settings.js';
import { validateMessageText } from '../../../core/protocol/validation.js';
import { type ActiveFault, ActiveFaults } from '../faults/active-faults.js';
import { drawShares, hasShares, isGlob, matchesGlob, type NodePatterns } from '../node-patterns.js';
import type { NodeState } from '../scenario-node.js';
import type { TimelineAction, TimelineEntry } from './timeline-entry.js';

/** A network as it is when a timeline begins. */
export interface InitialState {
  /** Of nodes that are not gone. Most commands do not ask for them, and there may be a million. */
  names(): readonly string[];
  /** Of those that are gone: faults in force may be on them. */
  goneNames?(): readonly string[];
  /** Of a node that is or was there. */
  state(name: string): NodeState | undefined;
  areLinked(a: string, b: string): boolean;
  /** Those in force. */
  readonly faults: readonly ActiveFault[];
  /** What no fault without an id will be called. */
  takenIds?(): readonly string[];
  /** Draws shares of the nodes: the same ones each time, for it is only forked. */
  readonly random: Random;
}

/** An entry or what it brings about, and its place in the list that was given. */
interface Step extends TimelineEntry {
  readonly place: number;
  /** The fault that ends here by itself, by its place; undefined for what was given. */
  readonly ends?: number;
}

const NOTHING: readonly TimelineEntry[] = [];

/**
 * A timeline as it will be played: by time, equal times in the order given; names in place of patterns; every fault with an id and a
 * random sequence, and a heal where its duration is over. Throws INVALID_REQUEST for the first entry that contradicts the network as it will be by then, and
 * names what to do instead; its metadata key `entryIndex` is the place in the list given, from 0, and `description` the contradiction alone.
 */
export function planTimeline(entries: readonly TimelineEntry[], initial: InitialState): TimelineEntry[] {
  const dryRun = new DryRun(initial);
  return stepsInOrder(entries).flatMap((step) => withLocation(step, () => dryRun.run(step)));
}

/** The entries without those that contradict the network as it will be by then. */
export function playableEntries(entries: readonly TimelineEntry[], initial: InitialState): readonly TimelineEntry[] {
  const dryRun = new DryRun(initial);
  const contradicting = new Set<number>();
  for (const step of stepsInOrder(entries)) {
    try {
      dryRun.run(step);
    } catch (error) {
      if (!(error instanceof PeersterError)) throw error;
      contradicting.add(step.place);
    }
  }
  if (contradicting.size === 0) return entries;
  const others = entries.filter((_, place) => !contradicting.has(place));
  return playableEntries(others, initial); // an entry about several nodes may have changed some of them before it failed
}

function stepsInOrder(entries: readonly TimelineEntry[]): readonly Step[] {
  const steps = entries.flatMap((entry, place) => stepsOf(entry, place));
  return steps.toSorted(
    (a, b) => a.at - b.at || Number(a.ends === undefined) - Number(b.ends === undefined) || a.place - b.place,
  );
}

function stepsOf({ at, action }: TimelineEntry, place: number): Step[] {
  const step = { at, action, place };
  withLocation(step, () => checkTime(at, 'time'));
  if (action.do !== 'fault' || action.duration === undefined) return [step];
  const { duration } = action;
  withLocation(step, () => checkTime(duration, 'duration'));
  return [step, { at: at + duration, action: { do: 'heal', ids: [] }, place, ends: place }];
}

/** A network of names only, on which a timeline is played to see whether it can be. */
class DryRun {
  private readonly nodes: NodeStates;
  private readonly links: LinkStates;
  private madeFaults: ActiveFaults | undefined;
  /** The id that a fault was given, by the place of its entry; and of each id in force, the place that gave it. */
  private readonly idsByPlace = new Map<number, string>();
  private readonly placesById = new Map<string, number>();

  constructor(private readonly initial: InitialState) {
    this.nodes = new NodeStates(initial);
    this.links = new LinkStates((a, b) => initial.areLinked(a, b));
  }

  /** Made for the first step that needs them: that takes time for each node. */
  private get faults(): ActiveFaults {
    if (this.madeFaults !== undefined) return this.madeFaults;
    const { initial } = this;
    this.madeFaults = new ActiveFaults(initial.random, [
      ...initial.names(),
      ...(initial.goneNames?.() ?? []),
      ...this.nodes.added,
    ]);
    for (const fault of initial.faults) this.madeFaults.add(fault, fault.isBase);
    this.madeFaults.reserve(initial.takenIds?.() ?? []);
    return this.madeFaults;
  }

  /** What is to be done for a step: one entry or nothing. */
  run({ at, action, place, ends }: Step): readonly TimelineEntry[] {
    if (ends !== undefined) return this.endFault(at, ends);
    return [{ at, action: this.apply(at, action, place) }];
  }

  private apply(at: number, action: TimelineAction, place: number): TimelineAction {
    switch (action.do) {
      case 'fault':
        return this.beginFault(action, place);
      case 'heal':
        return this.heal(action.ids);
      case 'add':
        return this.addNode(at, action);
      case 'link':
      case 'unlink':
        for (const name of action.ends) this.nodes.checkPresent(name);
        this.links[action.do](...action.ends);
        return action;
      case 'publish':
        this.nodes.apply('send', action.from, at);
        validateMessageText(action.text);
        return action;
      case 'crash':
      case 'restart':
      case 'pause':
      case 'resume':
      case 'remove': {
        const nodes = this.nodes.resolve(action.nodes, action.do, at);
        for (const name of nodes) this.nodes.apply(action.do, name, at);
        return { ...action, nodes };
      }
    }
  }

  private beginFault(action: TimelineAction & { do: 'fault' }, place: number): TimelineAction {
    const id = this.faults.add(action.fault);
    const { sequence, on } = this.faults.list().at(-1) as ActiveFault;
    this.idsByPlace.set(place, id);
    this.placesById.set(id, place);
    return { ...action, fault: { ...action.fault, on, id, sequence } };
  }

  /** A fault whose duration is over, unless it was healed before. */
  private endFault(at: number, place: number): readonly TimelineEntry[] {
    const id = this.idsByPlace.get(place) as string;
    if (this.placesById.get(id) !== place) return NOTHING;
    const { fault } = this.faults.list().find((each) => each.id === id) as ActiveFault;
    return [{ at, action: { ...this.heal([id]), endOf: fault } }];
  }

  private heal(named: readonly string[]): TimelineAction & { do: 'heal' } {
    const ids = named.length === 0 ? this.faults.healAll() : named;
    if (named.length > 0) for (const id of named) this.faults.remove(id);
    for (const id of ids) this.placesById.delete(id);
    return { do: 'heal', ids };
  }

  private addNode(at: number, action: TimelineAction & { do: 'add' }): TimelineAction {
    const { name } = action;
    validateTestbedNodeName(name);
    if (action.settings !== undefined) settings(action.settings);
    const neighbors = action.neighbors.length === 0 ? [] : this.nodes.resolve(action.neighbors, 'remove', at);
    for (const neighbor of neighbors) this.nodes.checkPresent(neighbor);
    this.nodes.add(name, at);
    this.madeFaults?.addNode(name);
    for (const neighbor of neighbors) this.links.link(name, neighbor);
    return { ...action, neighbors };
  }
}

function checkTime(ms: number, name: string): void {
  if (Number.isSafeInteger(ms) && ms >= 0) return;
  throw invalidRequest(`invalid ${name} ${ms} ms: must be a non-negative integer`);
}

/** Adds to an error where it comes from. */
function withLocation<T>({ at, place }: Step, run: () => T): T {
  try {
    return run();
  } catch (error) {
    if (!(error instanceof PeersterError)) throw error;
    throw new PeersterError('INVALID_REQUEST', `timeline entry ${place + 1} (at ${at} ms): ${error.message}`, {
      entryIndex: String(place),
      description: error.message,
    });
  }
}

/** The state transition of each command. */
const TRANSITIONS = {
  crash: { from: ['up', 'paused'], to: 'down', instead: 'only a running or paused node can crash' },
  restart: { from: ['down'], to: 'up', instead: 'only a crashed node can be restarted' },
  pause: { from: ['up'], to: 'paused', instead: 'only a running node can be paused' },
  resume: { from: ['paused'], to: 'up', instead: 'only a paused node can be resumed' },
  remove: { from: ['up', 'paused', 'down'], to: 'removed', instead: 'a node can be removed only once' },
  send: { from: ['up'], to: 'up', instead: 'only a running node can publish' },
} as const satisfies Record<string, { from: readonly NodeState[]; to: NodeState; instead: string }>;

type NodeCommand = keyof typeof TRANSITIONS;

/** The state of a node and the ms at which it began; −1: from the beginning. */
interface StateSince {
  readonly state: NodeState;
  readonly since: number;
}

/** The nodes of a network and their states, as a timeline changes them. Throws INVALID_REQUEST for what contradicts them. */
class NodeStates {
  private readonly changes = new Map<string, StateSince>();
  readonly added: string[] = [];

  constructor(private readonly initial: InitialState) {}

  add(name: string, now: number): void {
    if (this.find(name) !== undefined)
      throw invalidRequest(`node name "${name}" has already been used; choose a different name`);
    this.added.push(name);
    this.changes.set(name, { state: 'up', since: now });
  }

  apply(command: NodeCommand, name: string, now: number): void {
    const { from, to, instead } = TRANSITIONS[command];
    const { state, since } = this.get(name);
    if (!(from as readonly NodeState[]).includes(state)) {
      const when = since >= 0 ? ` (since ${since} ms)` : now === 0 ? '' : ' (since the start)';
      throw invalidRequest(
        `cannot ${command === 'send' ? 'publish from' : command} ${name}: its state is "${state}"${when}; ${instead}`,
      );
    }
    if (to !== state) this.changes.set(name, { state: to, since: now });
  }

  /** Throws for an unknown name, and for a node that is gone. */
  checkPresent(name: string): void {
    const { state, since } = this.get(name);
    if (state === 'removed')
      throw invalidRequest(
        `node "${name}" was removed${since < 0 ? '' : ` at ${since} ms`}; specify a node that is still in the network`,
      );
  }

  /** The names that the patterns stand for: a share is one of the nodes to which the command can be done now. */
  resolve(nodes: NodePatterns, command: NodeCommand, now: number): string[] {
    if (nodes.length === 0)
      throw invalidRequest('the node list is empty; specify at least one node, or "*" for all nodes');
    const states: readonly NodeState[] = TRANSITIONS[command].from;
    const able = hasShares([nodes]) ? this.present().filter((name) => states.includes(this.get(name).state)) : [];
    const [drawn = []] = drawShares([nodes], able, this.initial.random.fork(`${command} at ${now}`));
    return drawn.flatMap((pattern) => this.matching(pattern));
  }

  /** Those that are not gone. */
  present(): string[] {
    return [...this.initial.names(), ...this.added].filter((name) => this.find(name)?.state !== 'removed');
  }

  private matching(pattern: string): string[] {
    if (this.find(pattern) !== undefined) return [pattern];
    if (!isGlob(pattern)) throw unknownNode(pattern);
    const found = this.present().filter((name) => matchesGlob(pattern, name));
    if (found.length === 0) throw invalidRequest(`no node matches "${pattern}" at this point in the timeline`);
    return found;
  }

  private get(name: string): StateSince {
    const state = this.find(name);
    if (state === undefined) throw unknownNode(name);
    return state;
  }

  private find(name: string): StateSince | undefined {
    const changed = this.changes.get(name);
    if (changed !== undefined) return changed;
    const state = this.initial.state(name);
    return state === undefined ? undefined : { state, since: -1 };
  }
}

function unknownNode(name: string): PeersterError {
  const advice = /^0?\.\d+$|%$/.test(name)
    ? 'to select a fraction of the nodes, use a percentage up to 100%, for example 30%'
    : 'add the node first';
  return invalidRequest(`node "${name}" does not exist at this point in the timeline; ${advice}`);
}

/** The links of a network, as a timeline changes them. Throws INVALID_REQUEST for what contradicts it. */
class LinkStates {
  private readonly changes = new Map<string, boolean>();

  constructor(private readonly areLinkedInitially: (a: string, b: string) => boolean) {}

  link(a: string, b: string): void {
    if (a === b) throw invalidRequest(`cannot link ${a} to itself; specify two different nodes`);
    if (this.areLinked(a, b)) throw invalidRequest(`cannot link ${a} and ${b}: they are already linked`);
    this.changes.set(pairKey(a, b), true);
  }

  unlink(a: string, b: string): void {
    if (!this.areLinked(a, b)) throw invalidRequest(`cannot unlink ${a} and ${b}: they are not linked`);
    this.changes.set(pairKey(a, b), false);
  }

  private areLinked(a: string, b: string): boolean {
    return this.changes.get(pairKey(a, b)) ?? this.areLinkedInitially(a, b);
  }
}

/** The two ends of a link in either order, as a key. */
export function pairKey(a: string, b: string): string {
  return a < b ? `${a}\n${b}` : `${b}\n${a}`;
}
