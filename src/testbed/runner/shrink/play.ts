// Plays a scenario once, and says in which manner it failed; of a missing rumor also whether it could have reached the node at all. A smaller network that
// fails only because nodes are cut off is none that anybody wants.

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

/** How a run failed. */
export interface Failure {
  /** How it was broken. */
  readonly manner: string;
  /**
   * Of a rumor that came late or never: the ms in which the network would have let it arrive. Without it, a network without links or a run that
   * ends at once would fail in the same way as one in which nodes forget a rumor.
   */
  readonly openTime: number;
  /** The failure in words. */
  readonly description: string;
  /** When the run was over, ms since the end of the warm-up. */
  readonly endedAt: number;
  /** Undefined: none was broken, but an invariant, or a node threw an error or failed. */
  readonly assertion?: Assertion;
}

const NOTHING_PUBLISHED = 'no messages were published';
const BREAKS_ANYWAY = 'fails at any size';

/** By manner, why a failure has no smaller case that shows anything. */
export const UNSHRINKABLE: Readonly<Record<string, string>> = {
  [NOTHING_PUBLISHED]: 'no messages were published, and a smaller network would not publish any either',
  [BREAKS_ANYWAY]:
    'any smaller network would also violate this bound, so a minimal reproduction would not be informative',
};

/** The share of the time of the original that nodes must have had at the least. */
const LEAST_SHARE = 0.9;

/** Whether a run failed in the same way as another one. */
export function isSameFailure(failure: Failure, original: Failure): boolean {
  return isSameManner(failure, original) && failure.openTime >= LEAST_SHARE * original.openTime;
}

/**
 * Whether a changed run breaks an assertion as another one did, be it for another reason: without the cut that made a rumor late, loss may do the same. Where nothing
 * was published it does not.
 */
export function isLikeFailure(failure: Failure, original: Failure): boolean {
  if (original.assertion === undefined) return isSameManner(failure, original);
  return failure.assertion !== undefined && !(failure.manner in UNSHRINKABLE);
}

function isSameManner(a: Failure, b: Failure): boolean {
  return a.manner === b.manner && a.assertion?.kind === b.assertion?.kind;
}

type FailureOfRun = Omit<Failure, 'endedAt'>;

/** The failure of a run that breaks an assertion; undefined: it keeps it. */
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
    // Of coverage too little is a fault of the network; of all other numbers, too much.
    if (isTooLittle !== (assertion.kind === 'coverage')) return { manner: BREAKS_ANYWAY, openTime: 0 };
  }
  const deadline = deadlineOf(assertion) ?? (deliveries === 0 ? FULL_DELIVERY : undefined);
  return deadline === undefined ? { manner: 'limit exceeded', openTime: 0 } : mannerOfLate(deadline, run, paths);
}

/** Late pairs of a rumor and a node that are looked at: the first ones. */
const MOST_PAIRS = 1_000;

/** Of the late rumor that had the longest time to arrive. */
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

/** Settings with which a node of this program does no more than the course asks for. */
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
  /** Invariants are checked after every step of every node. */
  readonly invariants: boolean;
  readonly signal?: AbortSignal | undefined;
  /** Called with the network before it runs. */
  readonly onOpen?: (network: Network) => void;
  /** Has the processes of external programs. */
  readonly programStarter?: ProgramStarter | undefined;
  /** Gets their turns. */
  readonly turns?: StepObserver | undefined;
  readonly observers?: readonly RunObserverFactory[];
  /** Ends with the first requirement that an external node breaks, whatever the scenario asserts. */
  readonly toFirstViolation?: boolean;
  /** Plays to the end, even where it is known before that the run fails: what is late by then is not missing. */
  readonly toEnd?: boolean;
}

/**
 * Plays a scenario in virtual time until it is known whether it fails. Returns how; undefined: it keeps everything. Throws PeersterError for a scenario
 * that cannot be played.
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

/** Plays a scenario as `playScenario` does. Returns the datagrams that links lost, by ms since the end of the warm-up, and the network, which is closed. */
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

/** What external programs did that ended them, or a command. In the same manner is what begins with the same words: `has ended`, of `n1 has ended: killed`. */
function failuresOfPrograms({ result }: CheckedReport): readonly FailureOfRun[] {
  return result.failures.map((description) => {
    const [, manner = ''] = /^\S+ ([^:(\d]*)/.exec(description) ?? [];
    return { manner, openTime: 0, description };
  });
}

/** As assertions, by the time at which they were broken. */
function brokenRequirements({ violations }: RecordedRun): readonly Assertion[] {
  return violations.map(({ requirement }) => ({ kind: 'conforms', requirement }));
}

/** An error of a node: a broken invariant, or what a user's dissemination strategy throws. Of that there is only the text: it is the same but for its numbers. */
function failureOfError(error: Error): FailureOfRun {
  const { message } = error;
  const manner =
    error instanceof InvariantViolationError
      ? `invariant ${error.invariant}`
      : `error: ${message.replaceAll(/\d+/g, '')}`;
  return { manner, openTime: 0, description: message };
}

/** Returns a check of whether nothing that is still to come can change the outcome of a run. It takes the ms since the end of the warm-up. */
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

/** When an assertion is decided, once everything planned has happened: ms since the end of the warm-up. */
function decisionTime(assertion: Assertion, network: Network): number {
  const deadline = deadlineOf(assertion);
  if (deadline === undefined) return Number.POSITIVE_INFINITY;
  const { within = Number.POSITIVE_INFINITY, by = Number.POSITIVE_INFINITY } = deadline;
  return Math.min(lastStart(network) + within, by);
}

/** When the last rumor was published, or the last node started. */
function lastStart(network: Network): number {
  const { recorder, began, living } = network.recordedRun();
  const published = recorder.deliveryTable.rumors.map(({ publishedAt }) => publishedAt);
  return Math.max(began, ...published, ...living.map((node) => recorder.startedAt(node))) - began;
}

/** What can close every path to a node. */
const PATH_OBSTACLES = ['cut', 'downtime'] as const;
type PathObstacle = (typeof PATH_OBSTACLES)[number];

/** In a network that changes more often, several changes count as one. */
const MOST_PERIODS = 500;
/** Periods × nodes. */
const MOST_LISTS = 1_000_000;

/**
 * The history of the paths between the nodes of a run: when the network would have let a rumor get from one to another. It shows whether the network or
 * its nodes are to blame for a missing rumor.
 */
class OpenPaths implements NetworkObserver {
  private readonly changes: PathChange[] = [];
  private readonly periods = new Map<PathObstacle | undefined, readonly Period[]>();

  /** To be created before the network runs. */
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

  /** ms of the network's time. */
  get end(): number {
    return this.network.engine.time.now;
  }

  /**
   * The ms until `until` in which there was an open path to a node from another one that held the rumor. `ignored`: as if there were none of these. To be
   * called when the run is over.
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

  /** Every change ends a period, also one that is ignored: a node may have lost its memory then. */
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

/** A time of a run in which the same links were open, ms of the network's time. */
class Period {
  private readonly reaching = new Map<number, ReadonlySet<number>>();

  /** `senders`: by node, the neighbors whose datagrams get there. */
  constructor(
    readonly start: number,
    readonly end: number,
    private readonly senders: readonly (readonly number[])[],
  ) {}

  /** The other nodes from which there is an open path to this one. */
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

/** Something that changed which nodes can reach which, at a ms of the network's time. */
interface PathChange {
  readonly at: number;
  readonly about?: PathObstacle;
  readonly apply: (links: OpenLinks) => unknown;
}

/** The links of a network at a moment of its run, and whether they are open: between nodes that are up, where nothing is cut. */
class OpenLinks {
  readonly neighbors: Set<number>[];
  readonly isUp: boolean[];
  readonly cuts: ActiveFaults;

  /** `names`: of all nodes, also of those that join later. `links`: of the beginning. */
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

  /** By node, the neighbors whose datagrams get there. */
  senders(): readonly (readonly number[])[] {
    const hasCuts = this.cuts.list().length > 0;
    const isOpen = (from: number, to: number): boolean =>
      this.isUp[from] === true && (!hasCuts || this.cuts.affecting(from, to).length === 0);
    return this.neighbors.map((neighbors, node) =>
      this.isUp[node] === true ? [...neighbors].filter((from) => isOpen(from, node)) : [],
    );
  }
}
