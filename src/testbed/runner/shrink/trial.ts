// Runs one trial of the shrinker and classifies the failure, if there is one.
//
// The shrinker may accept a smaller scenario only if it fails for the same reason as the original. For a late or
// missing rumor, the classification therefore includes how long the node was reachable (see `ReachabilityTrace`).
// Otherwise, the shrinker would converge on a trivial network that fails only because its nodes are disconnected.

import { PeersterError } from '../../../core/protocol/errors.js';
import { Random } from '../../../core/protocol/random.js';
import { checkAssertion, hasOverdueMessages, isOnlySimple, type RecordedRun } from '../../checker/assertions.js';
import { type ExpectedDelivery, isInTime, listDeliveries } from '../../checker/expected-deliveries.js';
import { InvariantViolationError } from '../../engines/emulated/invariants.js';
import type { ProgramStarter, StepObserver } from '../../engines/foreign-nodes/stdio-protocol.js';
import type { NetworkObserver, NodeStateChange, RunObserverFactory } from '../../engines/network-observer.js';
import type { RumorRecord } from '../../recording/recorder.js';
import type { CheckedReport } from '../../report/results.js';
import {
  type Assertion,
  type DeliveryDeadline,
  deadlineOf,
  FULL_DELIVERY,
  isAboutMembership,
  isBounded,
} from '../../scenario/assertion.js';
import { type ActiveFault, ActiveFaults } from '../../scenario/faults/active-faults.js';
import { lossRateOf } from '../../scenario/faults/fault.js';
import { DROP } from '../../scenario/links/link-rule.js';
import { hasExternalNodes, type Scenario } from '../../scenario/scenario.js';
import type { Links } from '../../scenario/topology/links.js';
import { openNetwork } from '../open-network.js';
import type { ScenarioRunner } from '../scenario-runner.js';

/** The classified failure of a trial. */
export interface TrialFailure {
  /** The kind of failure, for example `late` or `out of order`. Failures are compared by this string. */
  readonly category: string;
  /**
   * For a late or missing rumor, how long there was a usable path over which it could have been delivered, in
   * milliseconds. This distinguishes nodes that fail to forward a rumor from a network that has no links or a run that
   * ends too early.
   */
  readonly reachableMs: number;
  /** Human-readable description of the failure. */
  readonly description: string;
  /** Time at which the run ended, in milliseconds since the end of the warm-up. */
  readonly endedAt: number;
  /** The failed assertion. Undefined if an invariant was violated, or if a node threw an error or exited. */
  readonly assertion?: Assertion;
}

const NOTHING_PUBLISHED = 'no messages were published';
const NOTHING_DETECTED = 'no failure was detected';
const NOTHING_EXAMINED = 'nothing was examined';
const NOTHING_TRACKED = 'nothing was tracked';
const FAILS_AT_ANY_SIZE = 'fails at any size';

/** The failure categories that cannot be shrunk usefully, each with an explanation for the user. */
export const UNSHRINKABLE_REASONS: Readonly<Record<string, string>> = {
  [NOTHING_PUBLISHED]:
    'the run failed because no messages were published; add a workload or check that its senders are running',
  [NOTHING_DETECTED]: 'no member was unreachable for long enough to be detected; add a fault or extend the run',
  [NOTHING_EXAMINED]:
    'the run is INVALID, because the assertion examined nothing; keep a sender and a recipient running',
  [NOTHING_TRACKED]: 'the run is INVALID, because simple messages have no IDs; use another strategy',
  [FAILS_AT_ANY_SIZE]: 'the assertion would fail for a network of any size; check the limit that it sets',
};

/**
 * A smaller scenario is accepted only if its `reachableMs` is at least this fraction of the original failure's value.
 */
const MIN_REACHABLE_FRACTION = 0.9;

/** Reports whether a trial failed in the same way as the original run. */
export function isSameFailure(failure: TrialFailure, original: TrialFailure): boolean {
  return isSameCategory(failure, original) && failure.reachableMs >= MIN_REACHABLE_FRACTION * original.reachableMs;
}

/**
 * Reports whether a modified run fails an assertion as the original did, possibly for a different reason. For example,
 * packet loss may delay a rumor after the link failure that originally delayed it is removed. Unshrinkable failures,
 * such as a run without messages, do not count.
 */
export function isSimilarFailure(failure: TrialFailure, original: TrialFailure): boolean {
  if (original.assertion === undefined) return isSameCategory(failure, original);
  return failure.assertion !== undefined && !(failure.category in UNSHRINKABLE_REASONS);
}

function isSameCategory(a: TrialFailure, b: TrialFailure): boolean {
  return a.category === b.category && a.assertion?.kind === b.assertion?.kind;
}

type UntimedFailure = Omit<TrialFailure, 'endedAt'>;

/** Checks an assertion and classifies its failure. Returns undefined if the assertion holds. */
function failureOf(assertion: Assertion, run: RecordedRun, paths: ReachabilityTrace): UntimedFailure | undefined {
  const { passed, measured, assertion: text } = checkAssertion(assertion, run);
  if (passed) return undefined;
  return { ...classifyFailure(assertion, run, paths), description: `${text} (${measured})`, assertion };
}

type Classification = Pick<TrialFailure, 'category' | 'reachableMs'>;

function classifyFailure(assertion: Assertion, run: RecordedRun, paths: ReachabilityTrace): Classification {
  const { isInconclusive } = checkAssertion(assertion, run);
  if (assertion.kind === 'conforms') {
    const isViolated = run.violations.some(({ requirement }) => requirement === assertion.requirement);
    return { category: isViolated ? 'violates a requirement' : NOTHING_EXAMINED, reachableMs: 0 };
  }
  if (isAboutMembership(assertion))
    return { category: isInconclusive ? NOTHING_DETECTED : 'limit exceeded', reachableMs: 0 };
  const { rumors, deliveries } = run.report();
  if (hasOverdueMessages(run) && deadlineOf(assertion) !== undefined) return { category: 'never sent', reachableMs: 0 };
  if (rumors === 0) return { category: isOnlySimple(run) ? NOTHING_TRACKED : NOTHING_PUBLISHED, reachableMs: 0 };
  if (isInconclusive) return { category: NOTHING_EXAMINED, reachableMs: 0 };
  if (assertion.kind === 'inOrder') return { category: 'out of order', reachableMs: 0 };
  if (isBounded(assertion)) {
    const isTooLow = checkAssertion({ ...assertion, atLeast: undefined }, run).passed;
    // A failure is worth shrinking only if coverage is too low or another metric is too high. In the opposite cases,
    // for example too few packets, even a trivial network would fail, so the result would explain nothing.
    if (isTooLow !== (assertion.kind === 'coverage')) return { category: FAILS_AT_ANY_SIZE, reachableMs: 0 };
  }
  const deadline = deadlineOf(assertion) ?? (deliveries === 0 ? FULL_DELIVERY : undefined);
  return deadline === undefined
    ? { category: 'limit exceeded', reachableMs: 0 }
    : classifyLateDelivery(deadline, run, paths);
}

/** Maximum number of late (rumor, node) pairs to analyze. */
const MAX_LATE_PAIRS = 1_000;

/**
 * Classifies a missed delivery deadline. If several deliveries were late, the one whose node was reachable for the
 * longest time determines the result.
 */
function classifyLateDelivery(deadline: DeliveryDeadline, run: RecordedRun, paths: ReachabilityTrace): Classification {
  const late: ExpectedDelivery[] = [];
  for (const pair of listDeliveries(deadline, run)) if (!isInTime(pair) && late.push(pair) === MAX_LATE_PAIRS) break;
  if (late.every(({ dueAt }) => dueAt > paths.end && Number.isFinite(dueAt)))
    return { category: 'run ended before the deadline', reachableMs: 0 };
  const longest = (ignored?: PathObstacle): number =>
    late.reduce((max, { rumor, node, dueAt }) => Math.max(max, paths.reachableTime(rumor, node, dueAt, ignored)), 0);
  const reachableMs = longest();
  if (reachableMs > 0) return { category: 'late', reachableMs };
  return {
    category: `late because of ${PATH_OBSTACLES.find((each) => longest(each) > 0) ?? 'missing links'}`,
    reachableMs,
  };
}

/** Settings that restrict a built-in node to the behavior that the EPFL course requires. */
export const BASELINE_SETTINGS = {
  extensions: false,
  idRecoveryTimeout: 0,
  minStatusReplyInterval: 0,
  earlyStatusDelay: 0,
  initialRetransmitTimeout: 1_000,
  minRetransmitTimeout: 1_000,
};

export interface TrialOptions {
  readonly seed: number;
  /** Whether to check invariants after every step of every node. */
  readonly invariants: boolean;
  readonly signal?: AbortSignal | undefined;
  /** Called after the network is opened and before the run starts. */
  readonly onOpen?: (network: ScenarioRunner) => void;
  /** Provides the processes of external programs. */
  readonly programStarter?: ProgramStarter | undefined;
  /** Observes each step of the external programs. */
  readonly stepObserver?: StepObserver | undefined;
  readonly observers?: readonly RunObserverFactory[];
  /** Whether to stop at the first protocol violation by an external node, regardless of the scenario's assertions. */
  readonly stopAtFirstViolation?: boolean;
  /** Whether to continue after the failure is certain, so that late rumors are reported as late instead of missing. */
  readonly runToEnd?: boolean;
}

/**
 * Runs a scenario in virtual time until its outcome is certain.
 *
 * @returns The failure, or undefined if the run passes.
 * @throws PeersterError if the scenario is invalid.
 */
export async function runTrial(
  scenario: Scenario,
  {
    seed,
    invariants,
    signal,
    onOpen,
    programStarter,
    stepObserver,
    observers,
    stopAtFirstViolation = false,
    runToEnd = false,
  }: TrialOptions,
): Promise<TrialFailure | undefined> {
  const audit = invariants || stepObserver !== undefined ? { invariants, digest: undefined, stepObserver } : undefined;
  const network = await openNetwork(scenario, {
    engine: 'emulated',
    seed,
    audit,
    programStarter,
    observers,
    setUp: { signal },
  });
  try {
    onOpen?.(network);
    const paths = new ReachabilityTrace(network);
    const isDecided = makeDecisionCheck(network);
    const hasViolation = (): boolean => stopAtFirstViolation && network.violations.length > 0;
    await network.execute(({ ms }) => !runToEnd && (hasViolation() || isDecided(ms)), signal);
    const run = network.recordedRun();
    const assertions = [...(hasViolation() ? violationsToAssertions(run) : []), ...scenario.assertions];
    const failedAssertions = assertions.flatMap((assertion) => failureOf(assertion, run, paths) ?? []);
    const endedAt = paths.end - run.warmUpEnd;
    if (network.strategyError !== undefined) return { ...classifyError(network.strategyError), endedAt };
    const crashes = hasExternalNodes(scenario) ? classifyProgramFailures(await network.finish(signal)) : [];
    if (network.failure !== undefined && crashes.length === 0) throw network.failure;
    const failures = stopAtFirstViolation ? [...crashes, ...failedAssertions] : [...failedAssertions, ...crashes];
    const failure = failures.find(({ category }) => !(category in UNSHRINKABLE_REASONS)) ?? failures[0];
    return failure && { ...failure, endedAt };
  } catch (error) {
    const { cause = error } = error as Error;
    if (signal?.aborted === true || cause instanceof PeersterError) throw signal?.aborted === true ? error : cause;
    return { ...classifyError(error as Error), endedAt: network.engine.time.now - scenario.warmUp };
  } finally {
    await network.close();
  }
}

/**
 * Runs a trial and returns the datagrams that the links dropped, along with the closed network. Times are in
 * milliseconds since the end of the warm-up.
 */
export async function recordPacketLosses(scenario: Scenario, options: TrialOptions) {
  const losses: { readonly at: number; readonly from: string; readonly to: string }[] = [];
  let network: ScenarioRunner | undefined;
  const onOpen = (opened: ScenarioRunner): void => {
    network = opened;
    const nameOf = (node: number): string => opened.engine.names[node] as string;
    const add = (at: number, from: number, to: number): unknown =>
      at >= 0 && losses.push({ at, from: nameOf(from), to: nameOf(to) });
    const { warmUp } = scenario;
    opened.engine.observe({
      onPacket: (at, from, to, _kind, _bytes, delay) => void (delay === DROP && add(at - warmUp, from, to)),
    });
  };
  await runTrial(scenario, { ...options, onOpen });
  return { losses, network: network as ScenarioRunner };
}

/**
 * Classifies the failures of external programs. The category is the phrase after the node's name, for example `exited`
 * in `n1 exited: killed`.
 */
function classifyProgramFailures({ result }: CheckedReport): readonly UntimedFailure[] {
  return result.failures.map((description) => {
    const [, category = ''] = /^\S+ ([^:(\d]*)/.exec(description) ?? [];
    return { category, reachableMs: 0, description };
  });
}

/** Converts the run's protocol violations to `conforms` assertions, in chronological order. */
function violationsToAssertions({ violations }: RecordedRun): readonly Assertion[] {
  return violations.map(({ requirement }) => ({ kind: 'conforms', requirement }));
}

/**
 * Classifies an invariant violation or an error from a custom strategy. Strategy errors have no code, so they are
 * classified by their message, ignoring any numbers in it.
 */
function classifyError(error: Error): UntimedFailure {
  const { message } = error;
  const category =
    error instanceof InvariantViolationError
      ? `invariant ${error.invariant}`
      : `error: ${message.replaceAll(/\d+/g, '')}`;
  return { category, reachableMs: 0, description: message };
}

/**
 * Returns a predicate that reports whether the outcome of the run can no longer change. Its argument is the time since
 * the end of the warm-up, in milliseconds.
 */
function makeDecisionCheck(network: ScenarioRunner): (ms: number) => boolean {
  const { assertions } = network.scenario;
  const isOrderViolation = assertions.length > 0 && assertions.every(({ kind }) => kind === 'inOrder');
  const requirements = assertions.flatMap((each) => (each.kind === 'conforms' ? [each.requirement] : []));
  let decidedAt: number | undefined;
  return (ms) => {
    if (requirements.length > 0 && network.violations.some(({ requirement }) => requirements.includes(requirement)))
      return true;
    if (isOrderViolation && network.recorder.order.report().count > 0) return true;
    if (!network.isScheduleComplete) return false;
    decidedAt ??=
      assertions.length === 0
        ? Number.POSITIVE_INFINITY
        : Math.max(...assertions.map((each) => decisionTime(each, network)));
    return ms > decidedAt;
  };
}

/**
 * Returns the time after which an assertion's result is final, in milliseconds since the end of the warm-up. All
 * scheduled actions must have been executed.
 */
function decisionTime(assertion: Assertion, network: ScenarioRunner): number {
  const deadline = deadlineOf(assertion);
  if (deadline === undefined) return Number.POSITIVE_INFINITY;
  const { within = Number.POSITIVE_INFINITY, by = Number.POSITIVE_INFINITY } = deadline;
  return Math.min(lastStart(network) + within, by);
}

/** Returns the time of the last publication, start or resume, in milliseconds since the end of the warm-up. */
function lastStart(network: ScenarioRunner): number {
  const { recorder, warmUpEnd, runningNodes, uptimesOf } = network.recordedRun();
  const published = recorder.deliveryTable.rumors.map(({ publishedAt }) => publishedAt);
  const started = runningNodes.map((node) => uptimesOf(node).at(-1)?.since ?? 0);
  return [...published, ...started].reduce((latest, at) => Math.max(latest, at - warmUpEnd), 0);
}

/** The conditions, other than missing links, that can make a node unreachable. */
const PATH_OBSTACLES = ['cut', 'downtime'] as const;
type PathObstacle = (typeof PATH_OBSTACLES)[number];

/** Maximum number of periods in the analysis of a run. Changes that are too close together are merged. */
const MAX_PERIODS = 500;
/**
 * Upper limit for the number of periods multiplied by the number of nodes. It bounds the memory that adjacency lists
 * use.
 */
const MAX_ADJACENCY_LISTS = 1_000_000;

/**
 * Records which nodes could reach each other at each point of a run. The trace shows whether the network or the nodes
 * are responsible for a missing rumor.
 */
class ReachabilityTrace implements NetworkObserver {
  private readonly changes: PathChange[] = [];
  private readonly periods = new Map<PathObstacle | undefined, readonly Period[]>();

  /** Starts observing the network. Must be called before the run starts. */
  constructor(private readonly network: ScenarioRunner) {
    const { engine, faults } = network;
    for (const fault of faults.list()) this.onFaultChange(fault, true);
    faults.onChange((fault, isActive) => this.onFaultChange(fault, isActive));
    engine.observe(this);
  }

  onLinkChange(at: number, a: number, b: number, isUp: boolean): void {
    const change = isUp ? 'add' : 'delete';
    this.changes.push({ at, apply: ({ neighbors }) => void (neighbors[a]?.[change](b), neighbors[b]?.[change](a)) });
  }

  onNodeChange(at: number, node: number, change: NodeStateChange): void {
    const isUp = !['crashed', 'paused', 'removed'].includes(change);
    this.changes.push({ at, obstacle: 'downtime', apply: (links) => void (links.isUp[node] = isUp) });
  }

  /** Current network time, in milliseconds. */
  get end(): number {
    return this.network.engine.time.now;
  }

  /**
   * Returns how long `node` was reachable from another node that had the rumor, in milliseconds, up to the time
   * `until`. Call this method only after the run has ended.
   *
   * @param ignored A kind of obstacle to treat as if it had never occurred.
   */
  reachableTime(rumor: RumorRecord, node: number, until: number, ignored?: PathObstacle): number {
    let sum = 0;
    for (const period of this.periodsWithout(ignored)) {
      if (period.start >= until) break;
      let availableFrom = Number.POSITIVE_INFINITY;
      for (const other of period.nodesThatReach(node))
        availableFrom = Math.min(availableFrom, rumor.storedSince(other, period.end));
      sum += Math.max(0, Math.min(period.end, until) - Math.max(period.start, availableFrom));
    }
    return sum;
  }

  private onFaultChange(fault: ActiveFault, isActive: boolean): void {
    const apply = ({ cuts }: LinkState): unknown => (isActive ? cuts.add(fault) : cuts.remove(fault.id));
    if (lossRateOf(fault.fault) >= 1) this.changes.push({ at: this.network.engine.time.now, obstacle: 'cut', apply });
  }

  private periodsWithout(ignored: PathObstacle | undefined): readonly Period[] {
    const known = this.periods.get(ignored);
    if (known !== undefined) return known;
    const made = this.makePeriods(ignored);
    this.periods.set(ignored, made);
    return made;
  }

  /**
   * Splits the run into periods of constant connectivity. A change of the `ignored` kind still starts a new period,
   * because a node may have lost its state at that time.
   */
  private makePeriods(ignored: PathObstacle | undefined): readonly Period[] {
    const { engine } = this.network;
    const states = new LinkState(engine.names, this.network.initialLinks);
    const { now } = engine.time;
    const shortest = now / Math.min(MAX_PERIODS, MAX_ADJACENCY_LISTS / engine.names.length);
    const periods: Period[] = [];
    let start = 0;
    for (const change of this.changes) {
      if (change.at > start + shortest) {
        periods.push(new Period(start, change.at, states.senders()));
        start = change.at;
      }
      if (change.obstacle === undefined || change.obstacle !== ignored) change.apply(states);
    }
    return [...periods, new Period(start, now, states.senders())];
  }
}

/** An interval of network time, in milliseconds, during which the set of usable links did not change. */
class Period {
  private readonly reaching = new Map<number, ReadonlySet<number>>();

  /** @param senders For each node, the neighbors from which it can receive datagrams. */
  constructor(
    readonly start: number,
    readonly end: number,
    private readonly senders: readonly (readonly number[])[],
  ) {}

  /** Returns all other nodes that have a usable path to `node`. */
  nodesThatReach(node: number): ReadonlySet<number> {
    const known = this.reaching.get(node);
    if (known !== undefined) return known;
    const found = new Set([node]);
    for (const next of found) for (const sender of this.senders[next] ?? []) found.add(sender);
    found.delete(node);
    this.reaching.set(node, found);
    return found;
  }
}

/** A change in connectivity at a given network time, in milliseconds. */
interface PathChange {
  readonly at: number;
  readonly obstacle?: PathObstacle;
  readonly apply: (links: LinkState) => unknown;
}

/** The state of all links at one point of a run. A link is usable if both of its nodes are up and it has not failed. */
class LinkState {
  readonly neighbors: Set<number>[];
  readonly isUp: boolean[];
  readonly cuts: ActiveFaults;

  /**
   * @param names Names of all nodes, including nodes that join later.
   * @param links The links at the start of the run.
   */
  constructor(names: readonly string[], links: Links) {
    this.neighbors = names.map(
      (_, node) =>
        new Set(
          Array.from({ length: node < links.nodes ? links.degree(node) : 0 }, (__, at) => links.neighbor(node, at)),
        ),
    );
    this.isUp = names.map(() => true);
    this.cuts = new ActiveFaults(new Random(0), names);
  }

  /** Returns, for each node, the neighbors from which it can receive datagrams. */
  senders(): readonly (readonly number[])[] {
    const hasCuts = this.cuts.list().length > 0;
    const isOpen = (from: number, to: number): boolean =>
      this.isUp[from] === true && (!hasCuts || this.cuts.affecting(from, to).length === 0);
    return this.neighbors.map((neighbors, node) =>
      this.isUp[node] === true ? [...neighbors].filter((from) => isOpen(from, node)) : [],
    );
  }
}
