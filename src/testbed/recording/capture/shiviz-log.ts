// Logs the events of a network with vector clocks (Fidge 1988, Mattern 1989), in the format that ShiViz visualizes. The
// clocks capture the happened-before relation between events. This file also provides the human-readable descriptions
// of events.
import { formatPayload, toPublicContent } from '../../../core/protocol/content.js';
import { formatOrigin } from '../../../core/protocol/epoch.js';
import type { EventKind, NodeEvent } from '../../../core/protocol/events.js';
import { escapeUnprintable } from '../../../node/logging/line-formatter.js';
import { describeDatagram } from '../../../wire/explain-text.js';
import type {
  NodeStateChange,
  ObservedNodeInfo,
  RunObserver,
  RunObserverFactory,
} from '../../engines/network-observer.js';
import { BufferedFileWriter } from './buffered-file-writer.js';

/**
 * Regular expressions that match an event and the delimiter between runs. ShiViz reads them from the first two lines of
 * the file.
 */
const EXPRESSIONS = ['(?<time>\\S+ s) (?<event>.*)\\n(?<host>\\S*) (?<clock>{.*})', '^=== (?<trace>.*) ===$'];

const encoder = new TextEncoder();

/**
 * Writes one or more runs to a log file for ShiViz (https://bestchai.bitbucket.io/shiviz/). If the first two lines are
 * removed, the default expression of ShiViz can also parse the log of a single run.
 */
export class ShiVizLog {
  private readonly file: BufferedFileWriter;

  /** Creates the log file. Throws INVALID_REQUEST if the file cannot be created. */
  constructor(path: string) {
    this.file = new BufferedFileWriter(path, encoder.encode(`${EXPRESSIONS.join('\n')}\n`));
  }

  /** Returns an observer factory that logs the next run. The title must be unique within the log. */
  observerOf(title: string): RunObserverFactory {
    return (nodes) => {
      this.write(`=== ${escapeUnprintable(title)} ===\n`);
      return new LoggedRun(nodes, (text) => this.write(text));
    };
  }

  close(): void {
    this.file.close();
  }

  private write(text: string): void {
    this.file.append(encoder.encode(text));
  }
}

/** Logs the events of one run. */
class LoggedRun implements RunObserver {
  private readonly clocks = new VectorClocks();
  /** Maps each datagram in flight to the vector clock of its send event. */
  private readonly causes = new WeakMap<Uint8Array, VectorClock>();
  /** Cache of escaped node names, by node index. */
  private readonly names: string[] = [];

  constructor(
    private readonly nodes: Pick<ObservedNodeInfo, 'nameOf'>,
    private readonly write: (text: string) => void,
  ) {}

  sent(at: number, from: number, to: number, bytes: Uint8Array): void {
    this.causes.set(bytes, this.add(at, from, describeSend(bytes, this.nodes.nameOf(to))));
  }

  arrived(at: number, from: number, to: number, bytes: Uint8Array, sent: Uint8Array): void {
    this.add(at, to, describeArrival(bytes, this.nodes.nameOf(from)), this.causes.get(sent));
  }

  wants(kind: EventKind): boolean {
    return isShiVizEventKind(kind);
  }

  onEvent(at: number, node: number, event: NodeEvent): void {
    this.add(at, node, describeEvent(event));
  }

  onNodeChange(at: number, node: number, change: NodeStateChange): void {
    this.add(at, node, describeChange(change));
  }

  private add(at: number, node: number, description: string, cause?: VectorClock): VectorClock {
    const clock = this.clocks.tick(node, cause);
    this.write(
      `${(at / 1_000).toFixed(3)} s ${escapeUnprintable(description)}\n${this.hostOf(node)} ${this.format(clock)}\n`,
    );
    return clock;
  }

  private format(clock: VectorClock): string {
    const entries: string[] = [];
    for (let node = 0; node < clock.length; node++)
      if (clock[node] !== 0) entries.push(`${JSON.stringify(this.hostOf(node))}:${clock[node]}`);
    return `{${entries.join()}}`;
  }

  /** Returns the node's name with whitespace percent-encoded, because whitespace ends a host name in the log format. */
  private hostOf(node: number): string {
    return (this.names[node] ??= this.nodes.nameOf(node).replace(/[\s%]/gu, encodeURIComponent));
  }
}

/**
 * A vector clock for an event. Entry i counts the events at node i that happened before this event, including the event
 * itself. Trailing zeros may be omitted.
 */
type VectorClock = Uint32Array;

/**
 * Maintains a vector clock for each node. Event A happened before event B if and only if the clocks differ and no entry
 * of A's clock is greater than B's.
 */
class VectorClocks {
  private readonly clocks: VectorClock[] = [];

  /**
   * Advances a node's clock for a new event and returns an immutable copy of the clock.
   *
   * @param cause For a receive event, the clock of the corresponding send event.
   */
  tick(node: number, cause: VectorClock = EMPTY_CLOCK): VectorClock {
    const before = this.clocks[node] ?? EMPTY_CLOCK;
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

const EMPTY_CLOCK: VectorClock = new Uint32Array();

/** Describes sending a datagram, as a phrase that follows the sender's name. */
export function describeSend(bytes: Uint8Array, to: string): string {
  return `sends ${describeDatagram(bytes)} to ${to}`;
}

/** Describes receiving a datagram, as a phrase that follows the receiver's name. */
export function describeArrival(bytes: Uint8Array, from: string): string {
  return `receives ${describeDatagram(bytes)} from ${from}`;
}

type Describe<Kind extends EventKind> = (event: Extract<NodeEvent, { kind: Kind }>) => string;

/**
 * Descriptions of the node events that cannot be seen in datagrams. Other events are not logged, because they would
 * duplicate the entries for sent and received datagrams.
 */
const DESCRIPTIONS: { readonly [Kind in EventKind]?: Describe<Kind> } = {
  client: ({ destination, ...content }) =>
    destination === undefined
      ? `publishes ${JSON.stringify(formatPayload(toPublicContent(content)))}`
      : `sends private message ${JSON.stringify(content.text)} to ${destination}`,
  coin: ({ heads, rumor: { origin, id } }) =>
    `flips ${heads ? 'heads' : 'tails'} for rumor ${formatOrigin(origin)}:${id}`,
  collision: ({ rumor: { origin, id } }) => `detects conflicting text for rumor ${formatOrigin(origin)}:${id}`,
  'name-conflict': ({ rumor: { id } }) => `detects another node with the same name (rumor ID ${id})`,
  dropped: ({ reason }) => `drops the packet: ${reason}`,
};

export function isShiVizEventKind(kind: EventKind): boolean {
  return kind in DESCRIPTIONS;
}

/**
 * Describes a node event, as a phrase that follows the node's name. `isShiVizEventKind` must be true for the event's
 * kind.
 */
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

/** Describes a lifecycle change, such as a crash, as a phrase that follows the node's name. */
export function describeChange(change: NodeStateChange): string {
  return CHANGES[change];
}
