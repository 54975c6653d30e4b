// Movement in a running network that has a radio range. MoveNode in network.proto describes the rules for users.
//
// The engine and reports see only the resulting `link` and `unlink` actions. A replay records the moves, and derives the
// links again. The links of a node are updated when the node is placed, at each step of the mobility model while it
// travels, and when it arrives.

import { toDuration } from '../../../clients/typescript/src/durations.js';
import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import { formatSeconds } from '../checker/format.js';
import type { Engine } from '../engines/engine.js';
import type { TimelineExecutor } from '../runner/timeline-executor.js';
import { roundToMicroseconds } from '../scenario/links/link-rule.js';
import { distance, isWithin, PathPosition, type Point, RangeGrid } from '../scenario/mobility/geometry.js';
import { MOBILITY_FIELDS } from '../scenario/mobility/plan-mobility.js';
import { formatNames } from '../scenario/node-patterns.js';
import type { CommandLog } from './command-log.js';
import type { NetworkEventLog } from './network-event-log.js';

const STEP_MS = MOBILITY_FIELDS.step.default;
/** Limit of the range and the coordinates, far below the values whose squares overflow. */
const MAX_DISTANCE = 1e12;
/** Limit of the travel time, 100 years, which the duration types of all clients can represent. */
const MAX_TRAVEL_MS = 100 * 365 * 86_400_000;

/** The part of `HostedNetwork` that a radio uses. */
interface RadioHost {
  readonly engine: Engine;
  readonly eventLog: NetworkEventLog;
  readonly closing: AbortSignal;
  readonly commands: CommandLog;
  readonly network: { readonly timeline: TimelineExecutor };
  runInTurn(change: () => Promise<void>): void;
}

interface PlacedNode {
  path: PathPosition;
  /** The placed nodes that were within range at the last update. The relation is symmetric. */
  readonly contacts: Set<number>;
}

interface Journey {
  /** Network time of the arrival, in milliseconds. */
  readonly arrival: number;
  readonly cancelTimer: () => void;
}

/** Throws INVALID_REQUEST unless the value is a valid radio range. */
export function checkRadioRange(range: number): void {
  if (!(range > 0 && range <= MAX_DISTANCE))
    throw invalidRequest(`invalid radio range ${range}: must be greater than 0 and at most 10^12`);
}

/** Links two placed nodes when they come within range of each other, and unlinks them when they leave the range. */
export class Radio {
  private readonly placed = new Map<number, PlacedNode>();
  private readonly journeys = new Map<number, Journey>();
  /** The position of each node at its last update. */
  private readonly grid: RangeGrid;
  private hasStepTimer = false;

  constructor(
    private readonly hosted: RadioHost,
    readonly range: number,
  ) {
    this.grid = new RangeGrid(range);
  }

  /**
   * Places a node, or starts its journey if `speed` is positive. Returns the travel time in milliseconds. Throws
   * INVALID_REQUEST or INVALID_STATE before changing anything.
   */
  async move(node: number, { x, y }: Point, speed: number): Promise<number> {
    const { now } = this.hosted.engine.time;
    const previous = this.positionOf(node);
    const start = previous ?? { x, y };
    const travelMs = this.measureTravel(node, start, { x, y }, speed);
    this.hosted.commands.add({ $case: 'move', value: { node: this.hosted.engine.names[node] as string, x, y, speed } });
    const arrival = roundToMicroseconds(now + travelMs);
    const end = [arrival, x, y];
    this.setPath(node, new PathPosition(travelMs === 0 ? end : [now, start.x, start.y, ...end]));
    this.hosted.eventLog.recordMove(now, node, { start: previous, end: { x, y }, duration: toDuration(travelMs) });
    this.endJourney(node);
    if (travelMs > 0) {
      this.journeys.set(node, { arrival, cancelTimer: this.runAt(arrival, () => this.update([node])) });
      this.scheduleStep();
    }
    await this.update([node]);
    return travelMs;
  }

  /** Returns the current position of a node, or undefined if the node has not been placed or has been removed. */
  positionOf(node: number): Point | undefined {
    const { engine } = this.hosted;
    const path = this.placed.get(node)?.path;
    if (path === undefined || engine.state(node) === 'removed') return undefined;
    path.advanceTo(engine.time.now);
    return { x: path.x, y: path.y };
  }

  /** Updates the links of the traveling nodes. */
  updateTravelers(): Promise<void> {
    return this.update([...this.journeys.keys()]);
  }

  /** Returns lines about the nodes that are traveling or have no position, which may explain a missing message. */
  describe(): string[] {
    const { engine } = this.hosted;
    const traveling = [...this.journeys.keys()].map((node) => engine.names[node] as string);
    const end = [...this.journeys.values()].reduce((latest, { arrival }) => Math.max(latest, arrival), 0);
    const remaining = formatSeconds(Math.max(0, end - engine.time.now));
    const isStranded = (node: number): boolean =>
      !this.placed.has(node) && engine.state(node) !== 'removed' && engine.neighbors(node).size === 0;
    const stranded = engine.names.filter((_, node) => isStranded(node));
    return [
      ...(traveling.length === 0 ? [] : [`still traveling: ${formatNames(traveling)}, for another ${remaining}`]),
      ...(stranded.length === 0 ? [] : [`not placed yet, and therefore without links: ${formatNames(stranded)}`]),
    ];
  }

  /** Validates a move, and returns its duration in milliseconds. */
  private measureTravel(node: number, from: Point, to: Point, speed: number): number {
    if (!(Math.abs(to.x) <= MAX_DISTANCE && Math.abs(to.y) <= MAX_DISTANCE))
      throw invalidRequest(`invalid position (${to.x}, ${to.y}): the coordinates must be between -10^12 and 10^12`);
    if (!(speed >= 0 && Number.isFinite(speed)))
      throw invalidRequest(
        `invalid speed ${speed}: must be finite and not negative; omit it to place the node at once`,
      );
    if (speed === 0) return 0;
    if (!this.placed.has(node))
      throw new PeersterError(
        'INVALID_STATE',
        `${this.hosted.engine.names[node]} has no position to start from; first move it without a speed`,
      );
    const travelMs = roundToMicroseconds((1_000 * distance(from, to)) / speed);
    if (travelMs <= MAX_TRAVEL_MS) return travelMs;
    throw invalidRequest(`invalid speed ${speed}: the node would travel for more than 100 years; increase the speed`);
  }

  private setPath(node: number, path: PathPosition): void {
    // The links that a node has before its first placement count as contacts, so the update removes those out of range.
    const contacts =
      this.placed.get(node)?.contacts ??
      new Set([...this.hosted.engine.neighbors(node)].filter((other) => this.placed.has(other)));
    for (const other of contacts) this.placed.get(other)?.contacts.add(node);
    this.placed.set(node, { path, contacts });
  }

  private endJourney(node: number): void {
    this.journeys.get(node)?.cancelTimer();
    this.journeys.delete(node);
  }

  private scheduleStep(): void {
    if (this.hasStepTimer || this.journeys.size === 0) return;
    this.hasStepTimer = true;
    this.runAt((Math.floor(this.hosted.engine.time.now / STEP_MS) + 1) * STEP_MS, () => {
      const updated = this.updateTravelers();
      this.hasStepTimer = false;
      this.scheduleStep();
      return updated;
    });
  }

  /** Schedules an update. It precedes the commands of the same instant, whether they come from a client or a replay. */
  private runAt(at: number, change: () => Promise<void>): () => void {
    const { hosted } = this;
    return hosted.engine.time.at(
      at,
      () => void (hosted.closing.aborted || hosted.runInTurn(change)),
      'before commands',
    );
  }

  /** Updates the links of the given nodes. Virtual time does not wait for promises, so all changes start at once. */
  private async update(nodes: readonly number[]): Promise<void> {
    const { now } = this.hosted.engine.time;
    const changes = nodes.flatMap((node) => {
      const position = this.positionOf(node);
      if (position === undefined || (this.journeys.get(node)?.arrival ?? now) <= now) this.endJourney(node);
      if (position === undefined) return [];
      this.grid.set(node, position);
      const { contacts } = this.placed.get(node) as PlacedNode;
      const others = [...new Set([...contacts, ...this.grid.around(position)])];
      return others.flatMap((other) => (other === node ? [] : (this.updateContact(node, position, other) ?? [])));
    });
    await Promise.all(changes);
  }

  /**
   * Changes the link between two nodes if they have come within range or left the range. In between, the link is left
   * alone, so that the next step does not undo an AddLinks or RemoveLinks call.
   */
  private updateContact(node: number, position: Point, other: number): Promise<void> | undefined {
    const { engine } = this.hosted;
    const [own, others] = [this.placed.get(node) as PlacedNode, this.placed.get(other) as PlacedNode];
    const otherPosition = this.positionOf(other);
    if (otherPosition === undefined) return undefined;
    const isNear = isWithin(position, otherPosition, this.range);
    if (isNear === own.contacts.has(other)) return undefined;
    own.contacts[isNear ? 'add' : 'delete'](other);
    others.contacts[isNear ? 'add' : 'delete'](node);
    if (isNear === engine.areLinked(node, other)) return undefined;
    const ends = [engine.names[node] as string, engine.names[other] as string] as const;
    return this.hosted.network.timeline.runNow({ do: isNear ? 'link' : 'unlink', ends });
  }
}
