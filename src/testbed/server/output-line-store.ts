// Stores the recent output lines of a network's nodes for ListOutputLines.
import { PeersterError } from '../../core/protocol/errors.js';
import type { NodeEvent } from '../../core/protocol/events.js';
import { LineFormatter, PRINTED_EVENT_KINDS } from '../../node/logging/line-formatter.js';
import type { Engine } from '../engines/engine.js';

/** Maximum number of output lines across all nodes of a network. A line can be as long as 8 KiB. */
const MAX_LINES = 100_000;

interface NodeLines {
  readonly lines: LineFormatter;
  readonly all: RecentLines;
  /** Notable lines have their own buffer because routine status lines would soon displace them. */
  readonly notable: RecentLines;
}

/** A buffer of the most recent `count` lines. */
class RecentLines {
  /** The buffered lines. The array may grow to twice `count` lines so that it rarely needs to be trimmed. */
  private lines: string[] = [];

  constructor(private readonly count: number) {}

  get list(): readonly string[] {
    return this.lines.slice(-this.count);
  }

  add(line: string): void {
    this.lines.push(line);
    if (this.lines.length > 2 * this.count) this.lines = this.lines.slice(-this.count);
  }
}

/**
 * The recent output lines of in-process nodes. These nodes print nothing, so the lines are formatted from their events.
 * The store is enabled by `max_output_lines` in the network's request.
 */
export class OutputLineStore {
  private readonly byNode = new Map<number, NodeLines>();
  readonly stop: () => void;

  /** Number of lines to retain per node. 0 disables the store. */
  private readonly count: number;

  /** `requested` is the number of lines to retain per node. It is reduced if the total would exceed `maxLines`. */
  constructor(
    private readonly engine: Engine,
    requested: number,
    maxLines = MAX_LINES,
  ) {
    this.count = Math.min(requested, Math.floor(maxLines / Math.max(1, engine.names.length)));
    const isEnabled = this.count > 0 && engine.kind !== 'processes';
    this.stop = isEnabled
      ? engine.observe({
          onEvent: (_at, ...event) => this.append(...event),
          wants: (kind) => PRINTED_EVENT_KINDS.has(kind),
        })
      : () => {};
  }

  /** Returns a node's lines, or only its notable lines, oldest first. Throws INVALID_STATE if the store is disabled. */
  linesOf(node: number, notable = false): readonly string[] {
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
      if (isNotableLine(line)) nodeLines.notable.add(line);
    }
  }

  private startBuffer(node: number): NodeLines {
    const lines = new LineFormatter(() => this.engine.control(node)?.query(({ neighbors }) => neighbors) ?? []);
    const nodeLines = { lines, all: new RecentLines(this.count), notable: new RecentLines(this.count) };
    this.byNode.set(node, nodeLines);
    return nodeLines;
  }
}

/** Matches routine output: lines that nodes print for every packet even when idle, and the ready line. */
const ROUTINE_LINE = /^(STATUS from|PEERS|MONGERING with|FLIPPED COIN sending|IN SYNC WITH|DSDV|\{"ready":true)\b/;

/** Matches the start of a line for a received message, up to and including the sender's address. */
const RECEIVED_LINE = /^((?:RUMOR|SIMPLE MESSAGE) origin .*? from )(\S+):(\d+)(?= )/;

/** Reports whether a line describes a significant event, such as a rumor, a file transfer or an error. */
export function isNotableLine(line: string): boolean {
  return !ROUTINE_LINE.test(line);
}

/** Replaces the sender's address in a line for a received message with the sender's name. */
export function replaceSenderAddress(line: string, engine: Engine): string {
  return line.replace(RECEIVED_LINE, (all, start: string, host: string, port: string) => {
    // In an emulated address, the port is the node's index.
    const node = host === 'virtual' ? Number(port) : engine.nodeOf({ host, port: Number(port) });
    return node === undefined ? all : `${start}${engine.names[node]}`;
  });
}
