// One run of a scenario: time passes on the engine while the timeline and the workload act on its nodes, until there is nothing more to wait for;
// then the records are held against the assertions.

import { PeersterError } from '../../core/protocol/errors.js';
import type { Random } from '../../core/protocol/random.js';
import { checkAssertion, type RecordedRun, resultOf } from '../checker/result.js';
import type { RunMonitor } from '../checker/run-monitor.js';
import type { DetectedViolation } from '../checker/traffic/checker-state.js';
import { type ConvergenceTarget, makeConvergenceCheck } from '../engines/convergence.js';
import { InvariantViolationError } from '../engines/emulated/invariants.js';
import type { Engine } from '../engines/engine.js';
import type { CustomMetricCollector } from '../recording/custom-metrics.js';
import { LinkHistory } from '../recording/link-history.js';
import { buildReport, type NetworkReport } from '../recording/network-report.js';
import { NO_NODE, Recorder, type RumorRecord } from '../recording/recorder.js';
import type { CheckedReport } from '../report/results.js';
import type { ActiveFaults } from '../scenario/faults/active-faults.js';
import { minimumDelay } from '../scenario/faults/fault.js';
import { minimumPerLinkDelay } from '../scenario/links/per-link-behavior.js';
import { formatNames } from '../scenario/node-patterns.js';
import { courseOfNetwork } from '../scenario/programs/external-program.js';
import { latestEnd, type Scenario } from '../scenario/scenario.js';
import type { NamedStrategy } from '../scenario/scenario-node.js';
import { stableNames } from '../scenario/stable-names.js';
import type { Links } from '../scenario/topology/links.js';
import { type GraphMeasures, measureGraph } from '../scenario/topology/measures.js';
import type { Workload } from '../scenario/workload.js';
import { TimelinePlayer, WorkloadGenerator } from './timeline-player.js';

export interface RunProgress {
  /** ms since the end of the warm-up; negative: it lasts so much longer. */
  readonly ms: number;
  readonly limit: number;
  readonly rumors: number;
  readonly deliveries: number;
}

/** The first failure of a run, shared by all parts that can fail. */
export interface FirstFailure {
  error: Error | undefined;
}

interface NetworkParts {
  readonly engine: Engine;
  readonly faults: ActiveFaults;
  /** Of the beginning. */
  readonly links: Links;
  readonly random: Random;
  readonly texts: ConvergenceTarget;
  readonly firstFailure: FirstFailure;
  readonly strategies: ReadonlyMap<string, NamedStrategy>;
  readonly measures: CustomMetricCollector;
  readonly observers?: RunMonitor | undefined;
}

/** A running scenario: its engine, faults, timeline, workload and records. */
export class Network {
  readonly engine: Engine;
  readonly faults: ActiveFaults;
  readonly player: TimelinePlayer;
  /** The texts that all nodes are to hold, with those that were there before a network came back. */
  readonly texts: ConvergenceTarget;
  /** Records from the end of the warm-up. */
  recorder: Recorder;
  /** Whether it records who held a rumor before losing its memory. To be set before the network runs. */
  keepsFormerHolders = false;
  private startedAt: number;
  /** Nodes that are down, in the order in which they went. */
  private readonly down: Set<number>;
  private readonly generator: WorkloadGenerator;
  private readonly linkHistory: LinkHistory;
  private graphMeasures: GraphMeasures | undefined;
  private stopRecording: () => void = () => {};
  /** A run does not wait for paused nodes. */
  private readonly isConverged: () => boolean;

  constructor(
    readonly scenario: Scenario,
    private readonly parts: NetworkParts,
  ) {
    const { engine, faults, firstFailure } = parts;
    this.engine = engine;
    this.faults = faults;
    this.texts = parts.texts;
    this.isConverged = makeConvergenceCheck(engine, this.texts, (_, node) => engine.state(node) === 'up');
    const fail = (failure: Error) => {
      if (!isOfEmulatedDisk(failure, engine, scenario)) firstFailure.error ??= failure;
    };
    this.player = new TimelinePlayer(
      engine,
      faults,
      (at, text) => this.recorder.recordAction(at - this.startedAt, text),
      fail,
    );
    this.generator = new WorkloadGenerator(engine, parts.random.fork('workload'), fail);
    this.linkHistory = new LinkHistory(parts.links);
    engine.observe(this.linkHistory);
    this.down = new Set([...engine.names.keys()].filter((node) => engine.state(node) === 'down'));
    engine.observe({
      onNodeChange: (_at, node, change) => {
        parts.measures.onNodeChange(engine.names[node] as string, change);
        this.down.delete(node);
        if (change === 'crashed') this.down.add(node);
      },
    });
    this.recorder = this.createRecorder();
    this.startedAt = engine.time.now;
    this.restartRecording();
  }

  /**
   * Runs the scenario to its end: the warm-up, then timeline and workload. Throws the first action that failed, and an AbortError when `signal`
   * is aborted.
   */
  async run(signal?: AbortSignal, onProgress: (progress: RunProgress) => void = () => {}): Promise<CheckedReport> {
    try {
      await this.play((progress) => {
        onProgress(progress);
        return false;
      }, signal);
    } catch (error) {
      if (error instanceof InvariantViolationError) return this.evaluate([error.message]);
      throw error;
    }
    return this.conclude();
  }

  /** The report and result of a run that was played. Throws the first action that failed, unless an external program is to blame. */
  async conclude(): Promise<CheckedReport> {
    const failure = await externalFailure(this.engine, this.player.endedByThemselves(), this.parts.firstFailure.error);
    if (failure === undefined) return this.evaluate();
    return failure.metadata['timedOut'] === undefined
      ? this.evaluate([], [failure.message])
      : this.evaluate([failure.message]);
  }

  /** Plays warm-up, timeline and workload to the end, or until `isEnough` returns true. Throws as `run` does when `signal` is aborted. */
  async play(isEnough: (progress: RunProgress) => boolean, signal?: AbortSignal): Promise<void> {
    const { scenario, engine } = this;
    await engine.time.until(() => false, scenario.warmUp, signal);
    // The plan needs all nodes.
    if (this.player.endedByThemselves().length === 0) {
      this.restartRecording(); // what programs have published by themselves does not count yet
      this.begin();
      const limit = latestEnd(scenario);
      await engine.time.until(() => this.isOver(isEnough, limit), limit, signal);
      signal?.throwIfAborted();
    }
    this.stop();
  }

  /**
   * Starts timeline and workload after so many ms of warm-up. The timeline is checked now, before callers change the network. Throws INVALID_REQUEST for one
   * that cannot be played.
   */
  begin(warmUp = 0): void {
    const { timeline, workload: workloads } = this.scenario;
    const { time } = this.engine;
    const start = time.now + warmUp;
    const atStart = (act: () => void): unknown => (warmUp === 0 ? act() : time.at(start, act));
    atStart(() => {
      if (this.recorder.deliveryTable.published.length === 0) this.restartRecording(); // what users of a server have sent already is not forgotten
    });
    this.player.begin(timeline, start); // its first entries are recorded, and may add the senders of a workload
    atStart(() =>
      stableNames(workloads).forEach((name, at) => this.generator.start(workloads[at] as Workload, start, name)),
    );
  }

  /** Broken requirements of external nodes, by time. */
  get violations(): readonly DetectedViolation[] {
    return this.parts.observers?.violations ?? [];
  }

  /** The first planned action that failed. */
  get failure(): Error | undefined {
    return this.parts.firstFailure.error;
  }

  /** The numbers since the end of the warm-up. */
  report(): NetworkReport {
    const { engine, recorder, linkHistory } = this;
    return buildReport(recorder, {
      engine: engine.kind,
      clockError: engine.clockError,
      seed: engine.seed,
      ms: Math.round(engine.time.now - this.startedAt),
      upNodes: this.living(),
      linkHistory,
      minDelay: this.leastDelay,
      graph: this.measures,
    });
  }

  /** The report and result so far. `failures`: found outside, a line each. `crashes`: programs that failed, other than nodes that ended. */
  async evaluate(failures: readonly string[] = [], crashes: readonly string[] = []): Promise<CheckedReport> {
    const report = this.report();
    const ended = describeEndedNodes(this.engine, this.down);
    const wasKilled =
      [...this.engine.names.keys()].some((node) => this.engine.externalNode?.(node)?.wasKilled) || undefined;
    const recordedRun = this.recordedRun(() => report);
    const assertionResults = this.scenario.assertions.map((assertion) => checkAssertion(assertion, recordedRun));
    return {
      report,
      assertionResults,
      result: {
        ...resultOf(assertionResults, await this.parts.observers?.observations(), failures, [...crashes, ...ended]),
        wasKilled,
      },
    };
  }

  /** The data of the run so far, against which assertions are checked. */
  recordedRun(report = () => this.report()): RecordedRun {
    const { recorder, engine, startedAt, scenario } = this;
    return {
      report,
      recorder,
      living: this.living(),
      names: engine.names,
      began: startedAt,
      isOrdered: courseOfNetwork(scenario.programs).isOrdered,
      violations: this.violations,
    };
  }

  /** The share of all texts given to nodes that is at those that should hold them: the ones that run, and the ones that have ended by themselves. */
  get deliveredFraction(): number {
    const { published } = this.recorder.deliveryTable;
    const nodes = [...this.living(), ...this.player.endedByThemselves()];
    const held = published.reduce((sum, rumor) => sum + nodes.filter((node) => rumor.isStoredAt(node)).length, 0);
    return held / Math.max(1, nodes.length * Math.max(published.length, this.player.given + this.generator.given));
  }

  /** Those with which it began. */
  get initialLinks(): Links {
    return this.parts.links;
  }

  /** Whether everything planned has happened. */
  get isPlanDone(): boolean {
    return this.player.pending === 0 && this.generator.pending === 0;
  }

  /** Ends everything, within 2 s. */
  async close(): Promise<void> {
    this.stop();
    await this.engine.close();
    this.parts.observers?.close();
  }

  /** By node the lower bound of the time at which a rumor can arrive, ms; Infinity: never. Empty where its publication was not seen. */
  earliestArrivals({ source, publishedAt }: RumorRecord): Float64Array {
    if (source === NO_NODE) return new Float64Array();
    return this.linkHistory.arrivalsFrom(source, publishedAt, this.leastDelay);
  }

  /** Of a link, ms. */
  private get leastDelay(): number {
    return minimumDelay(this.scenario.links) + minimumPerLinkDelay(this.scenario.describedLinks, this.measures.links);
  }

  /** Measured for the first report only: it takes a walk from many nodes. */
  private get measures(): GraphMeasures {
    return (this.graphMeasures ??= measureGraph(this.parts.links));
  }

  /** Starts a new recording. */
  private restartRecording(): void {
    this.stopRecording();
    this.startedAt = this.engine.time.now;
    this.recorder = this.createRecorder();
    this.parts.measures.restart(this.engine.time);
    this.stopRecording = this.engine.observe(this.recorder);
  }

  private createRecorder(): Recorder {
    const { engine, measures, strategies } = this.parts;
    const takesAnyOrder = [...strategies.values()].some((strategy) => strategy.takesAnyOrder);
    return new Recorder(engine.names.length, measures, takesAnyOrder ? engine : undefined, this.keepsFormerHolders);
  }

  private isOver(isEnough: (progress: RunProgress) => boolean, limit: number): boolean {
    const { recorder, scenario } = this;
    const progress = {
      ms: this.engine.time.now - this.startedAt,
      limit,
      rumors: recorder.deliveryTable.rumors.length,
      deliveries: recorder.deliveries,
    };
    if (isEnough(progress) || this.parts.firstFailure.error !== undefined) return true;
    if (scenario.end.kind !== 'converged' || !this.isPlanDone || !this.isConverged()) return false;
    return recorder.deliveryTable.isEqualAt(this.living()); // what processes accept may be reported after their vectors
  }

  /** Stops recording and all planned actions. */
  private stop(): void {
    this.player.stop();
    this.generator.stop();
    this.stopRecording();
  }

  private living(): number[] {
    return this.engine.names.map((_, node) => node).filter((node) => this.engine.state(node) === 'up');
  }
}

/** Describes the nodes that ended by themselves and are still down: the first with its last lines. */
function describeEndedNodes(engine: Engine, down: Iterable<number>): readonly string[] {
  const [first, ...others] = [...down].filter((node) => engine.failureOf?.(node) !== undefined);
  if (first === undefined) return [];
  const byName = others.toSorted((a, b) => a - b);
  return [engine.failureOf?.(first) ?? '', ...(others.length > 0 ? [`${namesOf(engine, byName)} also exited`] : [])];
}

/** Whether an action failed because a disk does what the scenario asks: it is full, or has stopped its node. The others go on. */
function isOfEmulatedDisk(failure: Error, { kind }: Engine, { storage }: Scenario): boolean {
  const cause = failure.cause ?? failure;
  if (kind !== 'emulated' || storage === undefined || !(cause instanceof PeersterError)) return false;
  const isDown = cause.code === 'CLOSED' || (cause.code === 'INVALID_STATE' && cause.metadata['state'] === 'down');
  return (isDown && storage.syncErrors > 0) || cause.code === 'DISK_FAILED' || cause.code === 'WRITE_FAILED';
}

/**
 * The failure of an external program in a run, if it is none of a node that ended. `ended`: all nodes that did. `first`: the first action
 * that failed, mostly because of them. Throws where a program of ours is to blame, with its last line: the error of a user's strategy, for instance.
 */
async function externalFailure(
  engine: Engine,
  ended: readonly number[],
  first: Error | undefined,
): Promise<PeersterError | undefined> {
  const ownNodes = ended.filter((node) => engine.externalNode?.(node) === undefined);
  const [firstNode] = ownNodes;
  if (firstNode !== undefined) {
    const lastLine = (await engine.printed(firstNode))?.at(-1)?.text ?? engine.failureOf?.(firstNode);
    throw (
      first ??
      new Error(
        `${namesOf(engine, ownNodes)} exited unexpectedly (${lastLine ?? 'no output; check the machine that it runs on'})`,
      )
    );
  }
  if (ended.length > 0 || first === undefined) return undefined;
  const cause = first.cause ?? first;
  if (cause instanceof PeersterError && cause.code === 'PROGRAM_FAILED')
    return new PeersterError(cause.code, first.message, cause.metadata);
  throw first;
}

function namesOf({ names }: Engine, nodes: readonly number[]): string {
  return formatNames(nodes.map((node) => names[node] as string));
}
