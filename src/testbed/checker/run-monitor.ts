// Connects the observers of a run to its engine, and collects their findings as `RunObservations` for result.ts.
//
// The lifecycle is `attach` (before the first datagram), `start` (after the network has started), any number of calls
// to `observations`, and `close`.

import type { Engine, PrintedLine } from '../engines/engine.js';
import type {
  ObservedNodeInfo,
  RunObserver,
  RunObserverFactory,
  TrafficObservers,
} from '../engines/network-observer.js';
import type { Time } from '../engines/time.js';
import type { Course } from '../scenario/programs/courses/course.js';
import { type Links, toTopology } from '../scenario/topology/links.js';
import { FloodDetector, MachineMonitor, SAMPLE_INTERVAL_MS } from './machine/machine-monitor.js';
import { describeViolation, type RunObservations } from './result.js';
import type { DetectedViolation } from './traffic/checker-state.js';
import { RecentOutput, TrafficChecker } from './traffic/traffic-checker.js';

interface RunMonitorOptions {
  /**
   * The edition of the EPFL course that the nodes implement. If that edition uses a different protocol from Peerster,
   * the traffic is not checked, but assertions and machine load still are.
   */
  readonly course: Course;
  /**
   * Whether to leave the traffic unchecked. The checker cannot read encrypted datagrams, and its requirements assume
   * that a node's peers do not fail or change on their own, as they do with membership.
   */
  readonly skipsTraffic?: boolean;
  /** Whether the nodes use rumor mongering. Passed to `TrafficChecker`, as is `usesStatusExchange`. */
  readonly usesMongering: boolean;
  readonly usesStatusExchange: boolean;
  /** The network's acknowledgment timeout, in milliseconds. */
  readonly ackTimeout: number;
  readonly links: Links;
  /** Whether the run uses virtual time. If so, machine load cannot affect the result and is not monitored. */
  readonly isVirtual: boolean;
  /** Whether nodes restore their rumors from disk when they restart. */
  readonly hasStorage?: boolean;
  /** Requirements for which `TrafficChecker` reports a violation at the first occurrence. */
  readonly strict?: ReadonlySet<string>;
}

/**
 * Manages all observers of a run, starting with the first datagram: the observers that the caller requested and, if
 * checking is enabled, the traffic checker and the machine monitor.
 */
export class RunMonitor {
  private readonly machine: MachineMonitor | undefined;
  private readonly floodDetector = new FloodDetector();
  private checker: TrafficChecker | undefined;
  private nodes: ObservedNodeInfo | undefined;
  private readonly extraObservers: RunObserver[] = [];
  private cancelTick: () => void = () => {};
  /** For each violation, the lines that the node printed around the time of the last evidence datagram. */
  private readonly printed = new Map<DetectedViolation, Promise<readonly PrintedLine[]>>();
  private resolveLines: (lines: RecentOutput) => void = () => {};
  /**
   * Resolves to the source of the nodes' recent output once the network has started. A promise is needed because a
   * violation can be detected before startup has finished.
   */
  private readonly lines = new Promise<RecentOutput>((resolve) => (this.resolveLines = resolve));

  /** @param options If undefined, no checks are performed and only the observers from `factories` run. */
  constructor(
    private readonly options: RunMonitorOptions | undefined,
    private readonly factories: readonly RunObserverFactory[] = [],
  ) {
    this.machine = options === undefined || options.isVirtual ? undefined : new MachineMonitor(options.ackTimeout);
  }

  /**
   * Creates the observers that the engine calls for all traffic.
   *
   * @throws INVALID_REQUEST if an observer cannot write its output files.
   */
  readonly attach = (nodes: ObservedNodeInfo): TrafficObservers => {
    this.nodes = nodes;
    for (const create of this.factories) this.extraObservers.push(create(nodes));
    const { options } = this;
    if (options?.course.usesPeersterProtocol !== true || options.skipsTraffic === true)
      return { datagramObservers: this.extraObservers };
    const checker = new TrafficChecker({
      ...options,
      nameOf: (node) => nodes.nameOf(node),
      settingsOf: (node) => ({ ...nodes.settingsOf(node), gossips: !nodes.isSimple(node) }),
      onViolation: (violation) => void this.printed.set(violation, this.printedAround(violation)),
    });
    for (const [a, b] of toTopology(options.links).edges) checker.onLinkChange(0, a, b, true);
    this.checker = checker;
    return { packetObservers: [checker, this.floodDetector], datagramObservers: this.extraObservers };
  };

  /** Starts monitoring. Call this method after the network has started. */
  start(engine: Engine): void {
    const { checker, machine } = this;
    if (checker !== undefined) engine.observe(checker);
    for (const observer of this.extraObservers) engine.observe(observer);
    if (this.options === undefined) return;
    this.resolveLines(new RecentOutput(engine));
    if (machine === undefined) this.scheduleTick(engine.time);
    else machine.start(engine, (isStalled) => (isStalled ? checker?.stalled() : checker?.tick(engine.time.now)));
  }

  /** The violations detected so far, in chronological order. */
  get violations(): readonly DetectedViolation[] {
    return this.checker?.violations.all ?? [];
  }

  /**
   * Whether the traffic checker has examined a datagram. It checks requirement W2 (exactly one message per datagram)
   * for each datagram that it can read.
   */
  get hasCheckedTraffic(): boolean {
    return this.checker?.violations.checked.has('W2') === true;
  }

  /** Explains that the traffic has exceeded a limit of the checker. Undefined if it has not. */
  get trackingProblem(): string | undefined {
    const limit = this.checker?.violations.exceededLimit;
    return limit && `some traffic was not checked, because the checker tracks at most ${limit}`;
  }

  /** Returns the observations so far with the first `violationCount` violations, or undefined if checking is disabled. */
  async observations(violationCount = Infinity): Promise<RunObservations | undefined> {
    if (this.options === undefined) return undefined;
    const nameOf = (node: number): string => (this.nodes as ObservedNodeInfo).nameOf(node);
    const { floods } = this.floodDetector;
    const machine = this.machine?.report(floods.size > 0);
    return {
      violations: await Promise.all(
        this.violations
          .slice(0, violationCount)
          .map(async (each) => describeViolation(each, nameOf, (await this.printed.get(each)) ?? [])),
      ),
      checked: this.checker?.violations.checked ?? [],
      machine,
      stalledMs: machine && this.machine?.measureStalls(machine, floods.size > 0),
      remark: this.trackingProblem ?? this.options.course.remark,
      overloads: [
        ...[...floods].map(([node, count]) => `${nameOf(node)} sent ${count} packets in one second`),
        ...(machine?.unreadNodes ?? []).map((node) => `${node} stopped reading its gossip socket`),
        ...describeBusyProcesses(machine?.busyProcesses ?? []),
      ],
    };
  }

  /** Stops monitoring and closes the observers. Call this method when the engine is closed. */
  close(): void {
    this.machine?.stop();
    this.cancelTick();
    for (const observer of this.extraObservers) observer.close?.();
  }

  /** Checks for missed deadlines every `SAMPLE_INTERVAL_MS` of virtual time. */
  private scheduleTick(time: Time): void {
    this.cancelTick = time.at(time.now + SAMPLE_INTERVAL_MS, () => {
      this.checker?.tick(time.now);
      this.scheduleTick(time);
    });
  }

  private async printedAround({ node, at, evidence }: DetectedViolation): Promise<readonly PrintedLine[]> {
    return (await this.lines).around(node, evidence.at(-1)?.at ?? at);
  }
}

function describeBusyProcesses([first, ...others]: readonly string[]): string[] {
  if (first === undefined) return [];
  const more = others.length === 0 ? '' : `, and ${others.length} more`;
  return [`processes in the test network used most of the CPU time by busy-waiting: ${first}${more}`];
}
