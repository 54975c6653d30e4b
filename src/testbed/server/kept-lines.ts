// The printed lines of a network's nodes that are kept for ListOutputLines: the last ones, and all that are notable.
import { PeersterError } from '../../core/protocol/errors.js';
import type { NodeEvent } from '../../core/protocol/events.js';
import { LineFormatter, PRINTED_KINDS } from '../../node/logging/line-formatter.js';
import type { Engine } from '../engines/engine.js';

/** Most lines of all nodes of a network together. The longest text makes a line of 8 KiB. */
const MAX_LINES = 100_000;

interface NodeLines {
  readonly lines: LineFormatter;
  readonly all: RecentLines;
  /** Kept apart: a node that is quiet for a while would push them out. */
  readonly notable: RecentLines;
}

/** The last lines of many. */
class RecentLines {
  /** Up to twice as many as are returned, so that most additions move nothing. */
  private kept: string[] = [];

  constructor(private readonly count: number) {}

  get list(): readonly string[] {
    return this.kept.slice(-this.count);
  }

  add(line: string): void {
    this.kept.push(line);
    if (this.kept.length > 2 * this.count) this.kept = this.kept.slice(-this.count);
  }
}

/** The last lines of nodes in this process. They print nothing: the lines are made of their events, if the request for the network asks for them. */
export class KeptLines {
  private readonly byNode = new Map<number, NodeLines>();
  readonly stop: () => void;

  /** Lines kept of each node; 0: none. */
  private readonly count: number;

  /** `requested`: lines to keep of each node; fewer are kept if there are many nodes. */
  constructor(
    private readonly engine: Engine,
    requested: number,
    maxLines = MAX_LINES,
  ) {
    this.count = Math.min(requested, Math.floor(maxLines / Math.max(1, engine.names.length)));
    const isEnabled = this.count > 0 && engine.kind !== 'processes';
    this.stop = isEnabled
      ? engine.observe({ onEvent: (_at, ...event) => this.append(...event), wants: (kind) => PRINTED_KINDS.has(kind) })
      : () => {};
  }

  /** The lines of a node, or only the notable ones, oldest first. Throws INVALID_STATE where none are kept. */
  of(node: number, notable = false): readonly string[] {
    if (this.count === 0)
      throw new PeersterError(
        'INVALID_STATE',
        `this network does not store output lines; to store them, set max_output_lines when creating a network of at most ${MAX_LINES} nodes`,
      );
    return this.byNode.get(node)?.[notable ? 'notable' : 'all'].list ?? [];
  }

  private append(node: number, event: NodeEvent): void {
    const nodeLines = this.byNode.get(node) ?? this.startBuffer(node);
    for (const line of nodeLines.lines.format(event).split('\n')) {
      if (line === '') continue;
      nodeLines.all.add(line);
      if (isNotable(line)) nodeLines.notable.add(line);
    }
  }

  private startBuffer(node: number): NodeLines {
    const lines = new LineFormatter(() => this.engine.control(node)?.query(({ neighbors }) => neighbors) ?? []);
    const nodeLines = { lines, all: new RecentLines(this.count), notable: new RecentLines(this.count) };
    this.byNode.set(node, nodeLines);
    return nodeLines;
  }
}

/** What nodes print of every packet, also while nothing happens, and where a process is reached. */
const QUIET_LINE = /^(STATUS from|PEERS|MONGERING with|FLIPPED COIN sending|IN SYNC WITH|DSDV|\{"ready":true)\b/;

/** The line of a rumor up to the address of the neighbor that it came from. */
const RECEIVED_LINE = /^((?:RUMOR|SIMPLE MESSAGE) origin .*? from )(\S+):(\d+)(?= )/;

/** Whether a line says what happened: a rumor, a file, an error. */
export function isNotable(line: string): boolean {
  return !QUIET_LINE.test(line);
}

/** A line with the name of the neighbor in place of its address. */
export function nameNeighbor(line: string, engine: Engine): string {
  return line.replace(RECEIVED_LINE, (all, start: string, host: string, port: string) => {
    // An emulated address has the node's number.
    const node = host === 'virtual' ? Number(port) : engine.nodeOf({ host, port: Number(port) });
    return node === undefined ? all : `${start}${engine.names[node]}`;
  });
}
