// Runs one trial of the shrinker and classifies the failure, if there is one.
//
// The shrinker may accept a smaller scenario only if it fails for the same reason as the original. For a late or
// missing rumor, the classification therefore includes how long the node was reachable (see `ReachabilityHistory`).
// Otherwise, the shrinker would converge on a trivial network that fails only because its nodes are disconnected.

import { PeersterError } from '../../../core/protocol/errors.js';
import { Random } from '../../../core/protocol/random.js';
import { checkAssertion, type Pair, pairsOf, type RecordedRun } from '../../checker/result.js';
import { InvariantViolationError } from '../../engines/emulated/invariants.js';
import type { NetworkObserver, NodeStateChange, RunObserverFactory } from '../../engines/network-observer.js';
import type { ProgramStarter, StepObserver } from '../../engines/stdio-protocol.js';
import type { RumorRecord } from '../../recording/recorder.js';
import type { CheckedReport } from '../../report/results.js';
import {
  type Assertion,
  type DeliveryDeadline,
  deadlineOf,
  FULL_DELIVERY,
  isBounded,
} from '../../scenario/assertion.js';
import { type ActiveFault, ActiveFaults } from '../../scenario/faults/active-faults.js';
import { lossRateOf } from '../../scenario/faults/fault.js';
import { DROP } from '../../scenario/links/link-rule.js';
import { hasExternalNodes, type Scenario } from '../../scenario/scenario.js';
import type { Links } from '../../scenario/topology/links.js';
import type { Network } from '../network.js';
import { openNetwork } from '../open-network.js';

/** The classified failure of a trial. */
export interface Failure {
  /** The kind of failure, for example `late` or `out of order`. Failures are compared by this string. */
  readonly manner: string;
  /**
   * For a late or missing rumor, the time for which the network had a path to deliver it, in milliseconds. This
   * distinguishes nodes that fail to forward a rumor from a network without links or a run that ends too early.
   */
  readonly openTime: number;
  /** Human-readable description of the failure. */
  readonly description: string;
  /** Time at which the run ended, in milliseconds since the end of the warm-up. */
  readonly endedAt: number;
  /** The failed assertion. Undefined if an invariant was violated, or if a node threw an error or exited. */
  readonly assertion?: Assertion;
}

const NOTHING_PUBLISHED = 'no messages were published';
const BREAKS_ANYWAY = 'fails at any size';

/** The failure categories that cannot be shrunk usefully, each with an explanation for the user. */
export const UNSHRINKABLE: Readonly<Record<string, string>> = {
  [NOTHING_PUBLISHED]: 'no messages were published, and a smaller network would not publish any either',
  [BREAKS_ANYWAY]:
    'any smaller network would also violate this bound, so a minimal reproduction would not be informative',
};

/** Minimum fraction of the original failure's reachable time that a smaller scenario must retain. */
const LEAST_SHARE = 0.9;

/** Reports whether a trial failed in the same way as the original run. */
export function isSameFailure(failure: Failure, original: Failure): boolean {
  return isSameManner(failure, original) && failure.openTime >= LEAST_SHARE * original.openTime;
}

/**
 * Reports whether a modified run fails an assertion as the original did, possibly for a different reason. For example,
 * packet loss may delay a rumor after the link failure that originally delayed it is removed. Unshrinkable failures,
 * such as a run without messages, do not count.
 */
export function isLikeFailure(failure: Failure, original: Failure): boolean {
  if (original.assertion === undefined) return isSameManner(failure, original);
  return failure.assertion !== undefined && !(failure.manner in UNSHRINKABLE);
}

function isSameManner(a: Failure, b: Failure): boolean {
  return a.manner === b.manner && a.assertion?.kind === b.assertion?.kind;
}

type FailureOfRun = Omit<Failure, 'endedAt'>;

/** Checks an assertion and classifies its failure. Returns undefined if the assertion holds. */
function failureOf(assertion: Assertion, run: RecordedRun, paths: OpenPaths): FailureOfRun | undefined {
  const { passed, measured, assertion: text } = checkAssertion(assertion, run);
  if (passed) return undefined;
  return { ...mannerOf(assertion, run, paths), description: `${text} (${measured})`, assertion };
}

type Manner = Pick<Failure, 'manner' | 'openTime'>;

function mannerOf(assertion: Assertion, run: RecordedRun, paths: OpenPaths): Manner {
  if (assertion.kind === 'conforms') return { manner: 'violates a requirement', openTime: 0 };
  const { rumors, deliveries } = run.report();
  if (rumors === 0) return { manner: NOTHING_PUBLISHED, openTime: 0 };
  if (assertion.kind === 'inOrder') return { manner: 'out of order', openTime: 0 };
  if (isBounded(assertion)) {
    const isTooLittle = checkAssertion({ ...assertion, atLeast: undefined }, run).passed;
    // A real problem shows as coverage that is too low, or as any other metric that is too high.
    if (isTooLittle !== (assertion.kind === 'coverage')) return { manner: BREAKS_ANYWAY, openTime: 0 };
  }
  const deadline = deadlineOf(assertion) ?? (deliveries === 0 ? FULL_DELIVERY : undefined);
  return deadline === undefined ? { manner: 'limit exceeded', openTime: 0 } : mannerOfLate(deadline, run, paths);
}

/** Maximum number of late (rumor, node) pairs to analyze. */
const MOST_PAIRS = 1_000;

/** Classifies missed deadlines by the late delivery whose node was reachable for the longest time. */
function mannerOfLate(deadline: DeliveryDeadline, run: RecordedRun, paths: OpenPaths): Manner {
  const pairs = [...pairsOf(run, deadline.to)];
  const dueAt = ({ published }: Pair): number =>
    Math.min(published + (deadline.within ?? Number.POSITIVE_INFINITY), deadline.by ?? Number.POSITIVE_INFINITY);
  const end = paths.end - run.began;
  const late = pairs
    .filter((pair) => pair.age === undefined || pair.published + pair.age > dueAt(pair))
    .slice(0, MOST_PAIRS);
  if (late.every((pair) => dueAt(pair) > end && Number.isFinite(dueAt(pair))))
    return { manner: 'run ended before the deadline', openTime: 0 };
  const longest = (ignored?: PathObstacle): number =>
    late.reduce(
      (most, pair) => Math.max(most, paths.openTime(pair.rumor, pair.node, run.began + dueAt(pair), ignored)),
      0,
    );
  const openTime = longest();
  if (openTime > 0) return { manner: 'late', openTime };
  return { manner: `late because of ${PATH_OBSTACLES.find((each) => longest(each) > 0) ?? 'missing links'}`, openTime };
}

/** Settings that restrict a built-in node to the behavior that the EPFL course requires. */
export const PLAIN = {
  extensions: 0,
  idRecoveryTimeout: 0,
  minStatusReplyInterval: 0,
  earlyStatusDelay: 0,
  initialRetransmitTimeout: 1_000,
  minRetransmitTimeout: 1_000,
};

export interface PlayOptions {
  readonly seed: number;
  /** Whether to check invariants after every step of every node. */
  readonly invariants: boolean;
  readonly signal?: AbortSignal | undefined;
  /** Called after the network is opened and before the run starts. */
  readonly onOpen?: (network: Network) => void;
  /** Provides the processes of external programs. */
  readonly programStarter?: ProgramStarter | undefined;
  /** Observes each step of the external programs. */
  readonly turns?: StepObserver | undefined;
  readonly observers?: readonly RunObserverFactory[];
  /** Whether to stop at the first protocol violation by an external node, regardless of the scenario's assertions. */
  readonly toFirstViolation?: boolean;
  /** Whether to continue after the failure is certain, so that late rumors are reported as late instead of missing. */
  readonly toEnd?: boolean;
}

/**
 * Runs a scenario in virtual time until its outcome is certain.
 *
 * @returns The failure, or undefined if the run passes.
 * @throws PeersterError if the scenario is invalid.
 */
export async function playScenario(
  scenario: Scenario,
  {
    seed,
    invariants,
    signal,
    onOpen,
    programStarter,
    turns,
    observers,
    toFirstViolation = false,
    toEnd = false,
  }: PlayOptions,
): Promise<Failure | undefined> {
  const audit = invariants || turns !== undefined ? { invariants, digest: undefined, stepObserver: turns } : undefined;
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
    network.keepsFormerHolders = true;
    const paths = new OpenPaths(network);
    const isDecided = makeDecisionCheck(network);
    const isBroken = (): boolean => toFirstViolation && network.violations.length > 0;
    await network.play(({ ms }) => !toEnd && (isBroken() || isDecided(ms)), signal);
    const crashes = hasExternalNodes(scenario) ? failuresOfPrograms(await network.conclude()) : [];
    if (network.failure !== undefined && crashes.length === 0) throw network.failure;
    const run = network.recordedRun();
    const assertions = [...(isBroken() ? brokenRequirements(run) : []), ...scenario.assertions];
    const broken = assertions.flatMap((assertion) => failureOf(assertion, run, paths) ?? []);
    const failures = toFirstViolation ? [...crashes, ...broken] : [...broken, ...crashes];
    const failure = failures.find(({ manner }) => !(manner in UNSHRINKABLE)) ?? failures[0];
    return failure && { ...failure, endedAt: paths.end - run.began };
  } catch (error) {
    const { cause = error } = error as Error;
    if (signal?.aborted === true || cause instanceof PeersterError) throw signal?.aborted === true ? error : cause;
    return { ...failureOfError(error as Error), endedAt: network.engine.time.now - scenario.warmUp };
  } finally {
    await network.close();
  }
}

/**
 * Runs a trial and returns the datagrams that the links dropped, along with the closed network. Times are in
 * milliseconds since the end of the warm-up.
 */
export async function playForLosses(scenario: Scenario, options: PlayOptions) {
  const losses: { readonly at: number; readonly from: string; readonly to: string }[] = [];
  let network: Network | undefined;
  const onOpen = (opened: Network): void => {
    network = opened;
    const nameOf = (node: number): string => opened.engine.names[node] as string;
    const add = (at: number, from: number, to: number): unknown =>
      at >= 0 && losses.push({ at, from: nameOf(from), to: nameOf(to) });
    const { warmUp } = scenario;
    opened.engine.observe({
      onPacket: (at, from, to, _kind, _bytes, delay) => void (delay === DROP && add(at - warmUp, from, to)),
    });
  };
  await playScenario(scenario, { ...options, onOpen });
  return { losses, network: network as Network };
}

/**
 * Classifies the failures of external programs. The category is the phrase after the node's name, for example `exited`
 * in `n1 exited: killed`.
 */
function failuresOfPrograms({ result }: CheckedReport): readonly FailureOfRun[] {
  return result.failures.map((description) => {
    const [, manner = ''] = /^\S+ ([^:(\d]*)/.exec(description) ?? [];
    return { manner, openTime: 0, description };
  });
}

/** Converts the run's protocol violations to `conforms` assertions, in chronological order. */
function brokenRequirements({ violations }: RecordedRun): readonly Assertion[] {
  return violations.map(({ requirement }) => ({ kind: 'conforms', requirement }));
}

/**
 * Classifies an invariant violation or an error from a custom strategy. Only the message identifies a strategy's error,
 * so messages that differ only in their numbers have the same category.
 */
function failureOfError(error: Error): FailureOfRun {
  const { message } = error;
  const manner =
    error instanceof InvariantViolationError
      ? `invariant ${error.invariant}`
      : `error: ${message.replaceAll(/\d+/g, '')}`;
  return { manner, openTime: 0, description: message };
}

/**
 * Returns a predicate that reports whether the outcome of the run can no longer change. Its argument is the time since
 * the end of the warm-up, in milliseconds.
 */
function makeDecisionCheck(network: Network): (ms: number) => boolean {
  const { assertions } = network.scenario;
  const isAboutOrder = assertions.length > 0 && assertions.every(({ kind }) => kind === 'inOrder');
  const requirements = assertions.flatMap((each) => (each.kind === 'conforms' ? [each.requirement] : []));
  let decidedAt: number | undefined;
  return (ms) => {
    if (requirements.length > 0 && network.violations.some(({ requirement }) => requirements.includes(requirement)))
      return true;
    if (isAboutOrder && network.recorder.order.report().count > 0) return true;
    if (!network.isPlanDone) return false;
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
function decisionTime(assertion: Assertion, network: Network): number {
  const deadline = deadlineOf(assertion);
  if (deadline === undefined) return Number.POSITIVE_INFINITY;
  const { within = Number.POSITIVE_INFINITY, by = Number.POSITIVE_INFINITY } = deadline;
  return Math.min(lastStart(network) + within, by);
}

/** Returns the time of the last publication or node start, in milliseconds since the end of the warm-up. */
function lastStart(network: Network): number {
  const { recorder, began, living } = network.recordedRun();
  const published = recorder.deliveryTable.rumors.map(({ publishedAt }) => publishedAt);
  return Math.max(began, ...published, ...living.map((node) => recorder.startedAt(node))) - began;
}

/** The conditions, other than missing links, that can make a node unreachable. */
const PATH_OBSTACLES = ['cut', 'downtime'] as const;
type PathObstacle = (typeof PATH_OBSTACLES)[number];

/** Maximum number of periods in the analysis of a run. Changes that are too close together are merged. */
const MOST_PERIODS = 500;
/** Maximum number of periods times the number of nodes. This limits the memory for adjacency lists. */
const MOST_LISTS = 1_000_000;

/**
 * Records which nodes could reach each other at each point of a run. The history shows whether the network or the nodes
 * are responsible for a missing rumor.
 */
class OpenPaths implements NetworkObserver {
  private readonly changes: PathChange[] = [];
  private readonly periods = new Map<PathObstacle | undefined, readonly Period[]>();

  /** Starts observing the network. Must be called before the run starts. */
  constructor(private readonly network: Network) {
    const { engine, faults } = network;
    const known = new Map(faults.list().map((fault) => [fault.id, fault]));
    for (const fault of known.values()) this.onFaultChange(fault, true);
    faults.onChange((id, isInForce) => {
      const fault = isInForce ? faults.list().find((each) => each.id === id) : known.get(id);
      if (fault === undefined) return;
      known.set(id, fault);
      this.onFaultChange(fault, isInForce);
    });
    engine.observe(this);
  }

  onLinkChange(at: number, a: number, b: number, isUp: boolean): void {
    const change = isUp ? 'add' : 'delete';
    this.changes.push({ at, apply: ({ neighbors }) => void (neighbors[a]?.[change](b), neighbors[b]?.[change](a)) });
  }

  onNodeChange(at: number, node: number, change: NodeStateChange): void {
    const isUp = !['crashed', 'paused', 'removed'].includes(change);
    this.changes.push({ at, about: 'downtime', apply: (links) => void (links.isUp[node] = isUp) });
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
  openTime(rumor: RumorRecord, node: number, until: number, ignored?: PathObstacle): number {
    let sum = 0;
    for (const period of this.periodsWithout(ignored)) {
      if (period.start >= until) break;
      let heldFrom = Number.POSITIVE_INFINITY;
      for (const other of period.nodesThatReach(node))
        heldFrom = Math.min(heldFrom, rumor.storedSince(other, period.end));
      sum += Math.max(0, Math.min(period.end, until) - Math.max(period.start, heldFrom));
    }
    return sum;
  }

  private onFaultChange(fault: ActiveFault, isInForce: boolean): void {
    const apply = ({ cuts }: OpenLinks): unknown => (isInForce ? cuts.add(fault) : cuts.remove(fault.id));
    if (lossRateOf(fault.fault) >= 1) this.changes.push({ at: this.network.engine.time.now, about: 'cut', apply });
  }

  private periodsWithout(ignored: PathObstacle | undefined): readonly Period[] {
    const known = this.periods.get(ignored);
    if (known !== undefined) return known;
    const made = this.makePeriods(ignored);
    this.periods.set(ignored, made);
    return made;
  }

  /** Splits the run into periods. Ignored changes also end a period, because a node may have lost its state then. */
  private makePeriods(ignored: PathObstacle | undefined): readonly Period[] {
    const { engine } = this.network;
    const states = new OpenLinks(engine.names, this.network.initialLinks);
    const { now } = engine.time;
    const shortest = now / Math.min(MOST_PERIODS, MOST_LISTS / engine.names.length);
    const periods: Period[] = [];
    let start = 0;
    for (const change of this.changes) {
      if (change.at > start + shortest) {
        periods.push(new Period(start, change.at, states.senders()));
        start = change.at;
      }
      if (change.about === undefined || change.about !== ignored) change.apply(states);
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
  readonly about?: PathObstacle;
  readonly apply: (links: OpenLinks) => unknown;
}

/** The state of all links at one point of a run. A link is usable if both of its nodes are up and it has not failed. */
class OpenLinks {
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
