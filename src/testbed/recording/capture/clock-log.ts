// The events of a network with vector clocks, as ShiViz reads them: which event could have caused which.
import type { EventKind, NodeEvent } from '../../../core/protocol/events.js';
import { printable } from '../../../node/logging/line-formatter.js';
import { describeDatagram } from '../../../wire/explain-text.js';
import type {
  NodeStateChange,
  ObservedNodeInfo,
  RunObserver,
  RunObserverFactory,
} from '../../engines/network-observer.js';
import { GrowingFile } from './growing-file.js';

/** The regular expressions for events, and for the line before each run. ShiViz takes them from the first two lines of a file. */
const EXPRESSIONS = ['(?<time>\\S+ s) (?<event>.*)\\n(?<host>\\S*) (?<clock>{.*})', '^=== (?<trace>.*) ===$'];

const encoder = new TextEncoder();

/**
 * A log of runs that ShiViz reads (https://bestchai.bitbucket.io/shiviz/): each event of a node with its vector clock, which says what it follows
 * from. Without the first two lines its default expression reads the log of a single run, too.
 */
export class ClockLog {
  private readonly file: GrowingFile;

  /** Throws INVALID_REQUEST where the file cannot be made. */
  constructor(path: string) {
    this.file = new GrowingFile(path, encoder.encode(`${EXPRESSIONS.join('\n')}\n`));
  }

  /** Returns what logs the next run. No two runs of a log may have the same title. */
  observerOf(title: string): RunObserverFactory {
    return (nodes) => {
      this.write(`=== ${printable(title)} ===\n`);
      return new LoggedRun(nodes, (text) => this.write(text));
    };
  }

  close(): void {
    this.file.close();
  }

  private write(text: string): void {
    this.file.add(encoder.encode(text));
  }
}

/** Logs the events of one run. */
class LoggedRun implements RunObserver {
  private readonly clocks = new VectorClocks();
  /** By the datagrams that may still arrive: the events that sent them. */
  private readonly causes = new WeakMap<Uint8Array, VectorClock>();
  /** As they stand in clocks. */
  private readonly names: string[] = [];

  constructor(
    private readonly nodes: Pick<ObservedNodeInfo, 'nameOf'>,
    private readonly write: (text: string) => void,
  ) {}

  sent(at: number, from: number, to: number, bytes: Uint8Array): void {
    this.causes.set(bytes, this.add(at, from, describeSending(bytes, this.nodes.nameOf(to))));
  }

  arrived(at: number, from: number, to: number, bytes: Uint8Array, sent: Uint8Array): void {
    this.add(at, to, describeArrival(bytes, this.nodes.nameOf(from)), this.causes.get(sent));
  }

  wants(kind: EventKind): boolean {
    return isDescribed(kind);
  }

  onEvent(at: number, node: number, event: NodeEvent): void {
    this.add(at, node, describeEvent(event));
  }

  onNodeChange(at: number, node: number, change: NodeStateChange): void {
    this.add(at, node, describeChange(change));
  }

  private add(at: number, node: number, what: string, cause?: VectorClock): VectorClock {
    const clock = this.clocks.count(node, cause);
    this.write(`${(at / 1_000).toFixed(3)} s ${printable(what)}\n${this.hostOf(node)} ${this.format(clock)}\n`);
    return clock;
  }

  private format(clock: VectorClock): string {
    const entries: string[] = [];
    for (let node = 0; node < clock.length; node++)
      if (clock[node] !== 0) entries.push(`${JSON.stringify(this.hostOf(node))}:${clock[node]}`);
    return `{${entries.join()}}`;
  }

  /** The name of a node without blanks, which end it in the log. */
  private hostOf(node: number): string {
    return (this.names[node] ??= this.nodes.nameOf(node).replace(/[\s%]/gu, encodeURIComponent));
  }
}

/** By node, how many of its events an event follows from, itself included. Zeros may be missing at the end. */
type VectorClock = Uint32Array;

/** The vector clocks of a network's nodes: one event happened before another exactly if its clock is nowhere higher, and they differ. */
class VectorClocks {
  private readonly clocks: VectorClock[] = [];

  /** Counts an event of a node. `cause`: the clock of an event of another node that it follows from. Returns its own, which never changes. */
  count(node: number, cause: VectorClock = NOTHING): VectorClock {
    const before = this.clocks[node] ?? NOTHING;
    const clock = new Uint32Array(Math.max(before.length, cause.length, node + 1));
    clock.set(before);
    for (let other = 0; other < cause.length; other++) {
      const events = cause[other] as number;
      if (events > (clock[other] as number)) clock[other] = events;
    }
    clock[node] = (clock[node] as number) + 1;
    this.clocks[node] = clock;
    return clock;
  }
}

const NOTHING: VectorClock = new Uint32Array();

/** A datagram that a node sends, as words that follow its name. */
export function describeSending(bytes: Uint8Array, to: string): string {
  return `sends ${describeDatagram(bytes)} to ${to}`;
}

/** The same for one that came to it. */
export function describeArrival(bytes: Uint8Array, from: string): string {
  return `receives ${describeDatagram(bytes)} from ${from}`;
}

type Describe<Kind extends EventKind> = (event: Extract<NodeEvent, { kind: Kind }>) => string;

/** In words, the events that no datagram shows. Others say again what the datagrams say that cause them or follow from them. */
const DESCRIPTIONS: { readonly [Kind in EventKind]?: Describe<Kind> } = {
  client: ({ text, destination }) =>
    destination === undefined
      ? `publishes ${JSON.stringify(text)}`
      : `sends private message ${JSON.stringify(text)} to ${destination}`,
  coin: ({ heads, rumor: { origin, id } }) => `flips ${heads ? 'heads' : 'tails'} for rumor ${origin}:${id}`,
  collision: ({ rumor: { origin, id } }) => `detects conflicting text for rumor ${origin}:${id}`,
  forked: ({ rumor: { origin, id } }) => `detects that origin ${origin} forked at ID ${id}`,
  'name-conflict': ({ rumor: { id } }) => `detects another node with the same name (rumor ID ${id})`,
  dropped: ({ reason }) => `drops the packet: ${reason}`,
};

export function isDescribed(kind: EventKind): boolean {
  return kind in DESCRIPTIONS;
}

/** The same for an event. Only for kinds that are described. */
export function describeEvent(event: NodeEvent): string {
  return (DESCRIPTIONS[event.kind] as (event: NodeEvent) => string)(event);
}

const CHANGES: Readonly<Record<NodeStateChange, string>> = {
  added: 'joins',
  crashed: 'crashes',
  restarted: 'restarts with its state',
  'restarted-without-state': 'restarts without its state',
  paused: 'is paused',
  resumed: 'is resumed',
  removed: 'leaves',
};

/** The same for a change of a node from outside. */
export function describeChange(change: NodeStateChange): string {
  return CHANGES[change];
}
