import type { Engine, PrintedLine } from '../engines/engine.js';
import type {
  ObservedNodeInfo,
  RunObserver,
  RunObserverFactory,
  TrafficObservers,
} from '../engines/network-observer.js';
import type { Time } from '../engines/time.js';
import type { Course } from '../scenario/courses/course.js';
import { type Links, toTopology } from '../scenario/topology/links.js';
import { BEAT, FloodWatch, MachineMonitor } from './machine/machine-monitor.js';
import { describeViolation, type Observations } from './result.js';
import type { DetectedViolation } from './traffic/checker-state.js';
import { LastLines, TrafficChecker } from './traffic/traffic-checker.js';

interface RunMonitorOptions {
  /** Where it has another protocol than ours, there are no requirements: only assertions and the machine are judged. */
  readonly course: Course;
  /** As for `TrafficChecker`. */
  readonly mongers: boolean;
  readonly repairs: boolean;
  /** Of the network, ms. */
  readonly ackTimeout: number;
  readonly links: Links;
  /** In virtual time no machine is too slow. */
  readonly isVirtual: boolean;
  /** As for `TrafficChecker`. */
  readonly strict?: ReadonlySet<string>;
}

/**
 * Everything that observes a run, from the first datagram on: what was asked for, and, where nodes send datagrams, the checker of their traffic and
 * the monitor of the machine.
 */
export class RunMonitor {
  private readonly machine: MachineMonitor | undefined;
  private readonly floodWatch = new FloodWatch();
  private checker: TrafficChecker | undefined;
  private nodes: ObservedNodeInfo | undefined;
  private readonly others: RunObserver[] = [];
  private cancelTick: () => void = () => {};
  /** For each violation, what its node printed around the last datagram of the evidence. */
  private readonly printed = new Map<DetectedViolation, Promise<readonly PrintedLine[]>>();
  private resolveLines: (lines: LastLines) => void = () => {};
  /** Resolves once the network is up: a violation may come before. */
  private readonly lines = new Promise<LastLines>((resolve) => (this.resolveLines = resolve));

  /** Without `options` nothing is judged. */
  constructor(
    private readonly options: RunMonitorOptions | undefined,
    private readonly factories: readonly RunObserverFactory[] = [],
  ) {
    this.machine = options === undefined || options.isVirtual ? undefined : new MachineMonitor(options.ackTimeout);
  }

  /** The observers that the engine calls for all traffic. Throws INVALID_REQUEST where one of them cannot write its files. */
  readonly attach = (nodes: ObservedNodeInfo): TrafficObservers => {
    this.nodes = nodes;
    for (const create of this.factories) this.others.push(create(nodes));
    const { options } = this;
    if (options?.course.usesPeersterProtocol !== true) return { datagramObservers: this.others };
    const checker = new TrafficChecker({
      ...options,
      nameOf: (node) => nodes.nameOf(node),
      settingsOf: (node) => ({ ...nodes.settingsOf(node), gossips: !nodes.isSimple(node) }),
      onViolation: (violation) => void this.printed.set(violation, this.printedAround(violation)),
    });
    for (const [a, b] of toTopology(options.links).edges) checker.onLinkChange(0, a, b, true);
    this.checker = checker;
    return { packetObservers: [checker, this.floodWatch], datagramObservers: this.others };
  };

  /** To be called when the network is up. */
  start(engine: Engine): void {
    const { checker, machine } = this;
    if (checker !== undefined) engine.observe(checker);
    for (const observer of this.others) engine.observe(observer);
    if (this.options === undefined) return;
    this.resolveLines(new LastLines(engine));
    if (machine === undefined) this.tickIn(engine.time);
    else machine.start(engine, (isLate) => (isLate ? checker?.stalled() : checker?.tick(engine.time.now)));
  }

  /** Those found so far, by time. */
  get violations(): readonly DetectedViolation[] {
    return this.checker?.violations.all ?? [];
  }

  /** Everything observed so far; undefined: nothing is judged. */
  async observations(): Promise<Observations | undefined> {
    if (this.options === undefined) return undefined;
    const nameOf = (node: number): string => (this.nodes as ObservedNodeInfo).nameOf(node);
    const { floods } = this.floodWatch;
    const machine = this.machine?.report(floods.size > 0);
    return {
      violations: await Promise.all(
        this.violations.map(async (each) => describeViolation(each, nameOf, (await this.printed.get(each)) ?? [])),
      ),
      checked: this.checker?.violations.checked ?? [],
      machine,
      remark: this.options.course.remark,
      overloads: [
        ...[...floods].map(([node, count]) => `${nameOf(node)} sent ${count} packets in one second`),
        ...describeRestless(machine?.busyProcesses ?? []),
      ],
    };
  }

  /** To be called when the engine is closed. */
  close(): void {
    this.machine?.stop();
    this.cancelTick();
    for (const observer of this.others) observer.close?.();
  }

  /** Checks every BEAT ms of virtual time what is overdue. */
  private tickIn(time: Time): void {
    this.cancelTick = time.at(time.now + BEAT, () => {
      this.checker?.tick(time.now);
      this.tickIn(time);
    });
  }

  private async printedAround({ node, at, evidence }: DetectedViolation): Promise<readonly PrintedLine[]> {
    return (await this.lines).around(node, evidence.at(-1)?.at ?? at);
  }
}

function describeRestless([first, ...others]: readonly string[]): string[] {
  if (first === undefined) return [];
  const more = others.length === 0 ? '' : `, and ${others.length} more`;
  return [`the network's own processes used most of the CPU by busy-waiting: ${first}${more}`];
}
