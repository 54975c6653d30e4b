// Holds the traffic of a network against the protocol: every datagram, in the order in which it was seen, goes to all checks. They are lenient, since
// they see only the wire.
import type { DropReason, NodeEvent } from '../../../core/protocol/events.js';
import { hasVersionVector, type Packet } from '../../../core/protocol/packet.js';
import { validatePacket } from '../../../core/protocol/validation.js';
import { escapeInvisible, LineFormatter, PRINTED_KINDS } from '../../../node/logging/line-formatter.js';
import type { Engine, PrintedLine } from '../../engines/engine.js';
import type {
  NetworkObserver,
  NodeStateChange,
  ObservedDatagram,
  PacketObserver,
} from '../../engines/network-observer.js';
import {
  CheckerState,
  type DetectedViolation,
  type NodeDirectory,
  type TrafficCheck,
  Violations,
} from './checker-state.js';
import { DatagramCheck, HopLimitCheck, SearchBudgetCheck } from './datagram-checks.js';
import {
  AcceptanceCheck,
  ForwardedRumorCheck,
  MissingRumorCheck,
  MongeringCheck,
  OwnRumorCheck,
  VectorCheck,
} from './rumor-checks.js';
import { AcknowledgmentCheck, AntiEntropyCheck, CoinCheck, IdleStatusCheck, StatusLoopCheck } from './status-checks.js';

interface TrafficCheckerOptions extends NodeDirectory {
  /** Rumors spread by mongering, not by another strategy. */
  readonly mongers: boolean;
  /** Nodes answer Statuses as under mongering, whatever brings rumors to them first. */
  readonly repairs: boolean;
  /** Called with each violation as it is found. */
  readonly onViolation?: (violation: DetectedViolation) => void;
}

/**
 * Checks every node of a network against the requirements that its traffic can show to be broken. It is lenient: links lose, machines are slow,
 * and where a requirement has two readings both are allowed.
 */
export class TrafficChecker implements PacketObserver, NetworkObserver {
  readonly violations: Violations;
  private readonly state: CheckerState;
  /** Of every node. */
  private readonly datagramCheck: DatagramCheck;
  /** Of nodes that gossip. */
  private readonly checks: readonly TrafficCheck[];

  constructor(options: TrafficCheckerOptions) {
    this.violations = new Violations(options.onViolation);
    const state = new CheckerState(options, this.violations);
    this.state = state;
    this.datagramCheck = new DatagramCheck(state);
    const ofRepairs = [AcknowledgmentCheck, MissingRumorCheck, StatusLoopCheck, IdleStatusCheck, AntiEntropyCheck];
    this.checks = [
      ...[OwnRumorCheck, VectorCheck, ForwardedRumorCheck, AcceptanceCheck, HopLimitCheck, SearchBudgetCheck],
      ...(options.repairs ? ofRepairs : []),
      ...(options.mongers ? [MongeringCheck, CoinCheck] : []),
    ].map((CheckClass) => new CheckClass(state));
  }

  sent(packet: Packet, datagram: ObservedDatagram): void {
    const seen = { ...datagram, packet };
    this.datagramCheck.sent(seen);
    const { name, settings, history } = this.state.node(datagram.from);
    if (!settings.gossips) return;
    if (hasVersionVector(packet)) history.addOwnStatus(packet);
    if (packet.kind === 'rumor' && packet.origin === name) history.addOwnRumor(packet);
    for (const check of this.checks) check.sent?.(seen);
  }

  arrived(packet: Packet, datagram: ObservedDatagram, isAltered: boolean): void {
    const seen = { ...datagram, packet };
    const { settings, history } = this.state.node(datagram.to);
    if (!settings.gossips) return;
    // What a node makes of a damaged datagram cannot be known.
    if (isAltered) history.isIncomplete = true;
    if (packet.kind === 'rumor') history.addReceived(packet, seen);
    if (hasVersionVector(packet)) history.addNeighborStatus(packet, seen);
    // Nodes drop invalid packets.
    if (!isAltered && validatePacket(packet) === undefined) for (const check of this.checks) check.arrived?.(seen);
  }

  unreadableSent(reason: DropReason, datagram: ObservedDatagram): void {
    this.datagramCheck.unreadableSent(reason, datagram);
  }

  unreadableArrived(_reason: DropReason, { to }: ObservedDatagram, isAltered: boolean): void {
    if (isAltered) this.state.node(to).history.isIncomplete = true;
  }

  onNodeChange(at: number, node: number, change: NodeStateChange): void {
    const isDown = change === 'crashed' || change === 'paused' || change === 'removed';
    this.state.node(node).upSince = isDown ? undefined : at;
    if (change === 'restarted-without-state') this.state.forget(node);
    for (const { records } of this.checks) records?.reset(node, change === 'restarted-without-state');
  }

  onLinkChange(_at: number, a: number, b: number, isUp: boolean): void {
    this.state.setLink(a, b, isUp);
    for (const { records } of this.checks) for (const node of [a, b]) records?.reset(node);
  }

  /** The time is `now`, and everything that was sent before has been seen. */
  tick(now: number): void {
    for (const check of this.checks) check.tick?.(now);
  }

  /** The machine stood still: what was due in the meantime may be in flight. */
  stalled(): void {
    for (const check of this.checks) check.records?.reset();
  }
}

/** Lines shown around a moment, those of them before it, and characters of each line. */
const SHOWN = { lines: 8, before: 3, characters: 300 };

/** Events kept of a node in this process. */
const MOST_EVENTS = 50;

interface TimedEvent {
  readonly at: number;
  readonly event: NodeEvent;
}

/** The last lines of the nodes of a network. Nodes in this process print nothing: their lines are made of their last events. */
export class LastLines {
  private readonly events = new Map<number, TimedEvent[]>();

  constructor(private readonly engine: Engine) {
    if (engine.kind === 'processes') return;
    engine.observe({
      onEvent: (at, node, event) => this.note(node, { at, event }),
      wants: (kind) => PRINTED_KINDS.has(kind),
    });
  }

  /** The lines that a node printed around a moment, as far as they are kept, oldest first. */
  async around(node: number, at: number): Promise<readonly PrintedLine[]> {
    const lines = (await this.engine.printed(node)) ?? this.linesOf(node);
    const next = lines.findIndex((line) => line.at >= at);
    const last = Math.max(0, lines.length - SHOWN.lines);
    const from = next < 0 ? last : Math.min(last, Math.max(0, next - SHOWN.before));
    return lines.slice(from, from + SHOWN.lines).map((line) => ({ at: line.at, text: shorten(line.text) }));
  }

  /** Events are kept, not lines: only nodes with violations need lines. */
  private note(node: number, event: TimedEvent): void {
    const kept = this.events.get(node);
    if (kept === undefined) this.events.set(node, [event]);
    else if (kept.push(event) > MOST_EVENTS) kept.shift();
  }

  private linesOf(node: number): readonly PrintedLine[] {
    const lines = new LineFormatter(() => this.engine.control(node)?.query(({ neighbors }) => neighbors) ?? []);
    const toLines = ({ at, event }: TimedEvent): PrintedLine[] => {
      const ended = lines.format(event).split('\n').slice(0, -1);
      return ended.map((text) => ({ at, text }));
    };
    return (this.events.get(node) ?? []).flatMap(toLines);
  }
}

/** A line cut to its maximum, with what cannot be seen escaped. */
function shorten(text: string): string {
  return escapeInvisible(text.length > SHOWN.characters ? `${text.slice(0, SHOWN.characters)}…` : text);
}
