// What a run is worth: each assertion is held against what was recorded, and with what the monitor observed that makes PASS, FAIL or INVALID, and the reasons.

import { formatPercent } from '../../core/format.js';
import { describeDatagram } from '../../wire/explain-text.js';
import type { PrintedLine } from '../engines/engine.js';
import type { NetworkReport } from '../recording/network-report.js';
import type { OrderViolation, Recorder, RumorRecord } from '../recording/recorder.js';
import {
  type Assertion,
  type AssertionResult,
  assertionDefinition,
  type BoundedAssertion,
  type DeliveryDeadline,
  deadlineOf,
  formatMs,
  isBounded,
} from '../scenario/assertion.js';
import { matchesPatterns, type NodePatterns } from '../scenario/node-patterns.js';
import { TRAFFIC_REQUIREMENTS, type TrafficRequirement } from '../scenario/traffic-requirements.js';
import { formatHex, formatSeconds } from './format.js';
import type { MachineReport } from './machine/machine-monitor.js';
import type { DetectedViolation } from './traffic/checker-state.js';

/**
 * PASS: nothing is broken. FAIL: something is. INVALID: something is, and the machine was too slow to blame a node; or an assertion is about what is not known.
 * That excuses no program that ended by itself, or processed a text twice.
 */
export type Outcome = 'PASS' | 'FAIL' | 'INVALID';

/** A datagram of the evidence for a violation. */
interface EvidenceDatagram {
  /** ms of the network's time. */
  readonly at: number;
  readonly from: string;
  readonly to: string;
  /** Its content in one line. */
  readonly summary: string;
  /** Hex; of a long datagram the first bytes. */
  readonly payloadHex: string;
}

/** A numbered requirement of docs/protocol.md that a node has broken. */
export interface Violation {
  readonly requirement: TrafficRequirement;
  /** The requirement in short. */
  readonly statement: string;
  readonly node: string;
  /** ms of the network's time. */
  readonly at: number;
  readonly description: string;
  /** How often it was seen. */
  readonly count: number;
  /** Oldest first. */
  readonly evidence: readonly EvidenceDatagram[];
  /** What the node printed around the last datagram of the evidence, oldest first. */
  readonly outputLines: readonly PrintedLine[];
}

/** The outcome of a run, with its reasons. */
export interface Result {
  readonly outcome: Outcome;
  /** How the outcome was found, in words, if that is unusual. */
  readonly remark?: string | undefined;
  /** Why the outcome is not PASS, a line each: `failures`, then `violations`, then the others; for INVALID also why the machine was not fit. */
  readonly reasons: readonly string[];
  /** Those of the reasons that are programs that failed, which come first, or were reported from outside. */
  readonly failures: readonly string[];
  /** The system has ended a program, which may have done nothing wrong: another run decides. */
  readonly wasKilled?: boolean | undefined;
  readonly violations: readonly Violation[];
  /** By requirement, how often it could have been broken and was not. Empty in virtual time without external programs, where no traffic is checked. */
  readonly checkCounts: Readonly<Partial<Record<TrafficRequirement, number>>>;
  /** undefined in virtual time, for which no machine is too slow. */
  readonly machine: MachineReport | undefined;
}

/** What the monitor of a run observed. */
export interface Observations {
  readonly violations: readonly Violation[];
  readonly checked: Iterable<readonly [TrafficRequirement, number]>;
  /** undefined in virtual time. */
  readonly machine: MachineReport | undefined;
  readonly remark?: string | undefined;
  /** What overloaded the machine from within the network, in words: nodes that sent far more than they had to say, or never slept. */
  readonly overloads: readonly string[];
}

/** Most bytes shown of a datagram. */
const SHOWN_BYTES = 256;

/** The result of a run. `failures`: further ones, a line each. `crashes`: programs that failed by themselves. */
export function resultOf(
  assertionResults: readonly AssertionResult[],
  observations: Observations | undefined,
  failures: readonly string[] = [],
  crashes: readonly string[] = [],
): Result {
  const violations = observations?.violations ?? [];
  const reasons = [
    ...crashes,
    ...failures,
    ...violations.map(
      ({ requirement, node, description, at }) => `${requirement}: ${node} ${description} (${formatSeconds(at)})`,
    ),
    ...assertionResults.filter(({ passed }) => !passed).map(({ assertion, measured }) => `${assertion}: ${measured}`),
  ];
  const unfit = observations?.machine?.overloadReasons ?? [];
  const isCertain = crashes.length > 0 || assertionResults.some((result) => result.isCertain);
  const isKnown = reasons.length > assertionResults.filter((result) => result.isInconclusive).length;
  const outcome: Outcome =
    reasons.length === 0 ? 'PASS' : isCertain || (isKnown && unfit.length === 0) ? 'FAIL' : 'INVALID';
  const remarks =
    outcome === 'INVALID' ? unfit.map((why) => `the machine was overloaded: ${why}`) : (observations?.overloads ?? []);
  return {
    outcome,
    remark: observations?.remark,
    reasons: outcome === 'PASS' ? [] : [...reasons, ...remarks],
    failures: [...crashes, ...failures],
    violations,
    checkCounts: Object.fromEntries(observations?.checked ?? []),
    machine: observations?.machine,
  };
}

/** A violation with names and texts in place of numbers and packets. */
export function describeViolation(
  { evidence, ...violation }: DetectedViolation,
  nameOf: (node: number) => string,
  printed: readonly PrintedLine[],
): Violation {
  const datagrams = evidence.map(({ at, from, to, bytes }) => {
    return {
      at,
      from: nameOf(from),
      to: nameOf(to),
      summary: describeDatagram(bytes),
      payloadHex: formatHex(bytes, SHOWN_BYTES),
    };
  });
  const statement = TRAFFIC_REQUIREMENTS[violation.requirement];
  return { ...violation, statement, node: nameOf(violation.node), evidence: datagrams, outputLines: printed };
}

/** A datagram or a printed line that shows how a requirement was broken. */
export interface EvidenceItem {
  /** ms of the network's time. */
  readonly at: number;
  /** As `n1 -> n2` or `n2 printed`. */
  readonly who: string;
  readonly says: string;
  /** Of a datagram, in hex. */
  readonly bytes?: string;
}

/** The evidence for a violation and what its node printed, in order of time. `most`: number of datagrams, the last ones. */
export function evidenceItems(
  { node, evidence, outputLines }: Violation,
  most = Number.POSITIVE_INFINITY,
): readonly EvidenceItem[] {
  const datagrams = evidence.slice(Math.max(0, evidence.length - most)).map(
    ({ at, from, to, summary: says, payloadHex }): EvidenceItem => ({
      at,
      who: `${from} -> ${to}`,
      says,
      bytes: payloadHex,
    }),
  );
  const lines = outputLines.map(({ at, text }): EvidenceItem => ({ at, who: `${node} printed`, says: text }));
  return [...datagrams, ...lines].toSorted((a, b) => a.at - b.at);
}

/** The data of a finished run, against which assertions are checked. */
export interface RecordedRun {
  /** Takes longer than everything else here. */
  readonly report: () => NetworkReport;
  readonly recorder: Recorder;
  /** The running nodes, by number. */
  readonly living: readonly number[];
  readonly names: readonly string[];
  /** The end of the warm-up, ms of the network's time. */
  readonly began: number;
  /** False: the nodes hold sets, as by Maelstrom's protocol. */
  readonly isOrdered: boolean;
  /** Requirements that external nodes have broken so far, by time. */
  readonly violations: readonly DetectedViolation[];
}

/** A rumor at a node: when it was published, and the ms until the node held it; undefined: never. */
export interface Pair {
  readonly rumor: RumorRecord;
  readonly node: number;
  readonly published: number;
  readonly age: number | undefined;
}

/** Most rumors, and most nodes of each, that are named as missing. */
const MOST_LISTED = 3;

export function checkAssertion(assertion: Assertion, run: RecordedRun): AssertionResult {
  return { assertion: assertionDefinition(assertion).describe(assertion), ...measure(assertion, run) };
}

type Measurement = Omit<AssertionResult, 'assertion'>;

function measure(assertion: Assertion, run: RecordedRun): Measurement {
  if (isBounded(assertion)) return measureNumber(assertion, run);
  if (assertion.kind === 'conforms') {
    const broken = run.violations.find(({ requirement }) => requirement === assertion.requirement);
    return {
      passed: broken === undefined,
      measured: broken === undefined ? 'no violations' : `${run.names[broken.node]} ${broken.description}`,
    };
  }
  const deadline = deadlineOf(assertion);
  if (deadline !== undefined) return measureDelivered(deadline, run);
  if (!run.isOrdered) return { passed: true, measured: 'not tested: these nodes store messages as unordered sets' };
  const { count, examples } = run.report().outOfOrder;
  const skips = (early: OrderViolation, { origin, id }: OrderViolation) =>
    early.origin === origin && early.expected <= id && id < early.id;
  const twice = examples.find(
    (each, at) => each.id < each.expected && !examples.slice(0, at).some((early) => skips(early, each)),
  );
  if (twice === undefined)
    return {
      passed: count === 0,
      measured: count === 0 ? 'all delivered in order' : `${count} delivered out of order`,
    };
  const measured = `${run.names[twice.node]} processed message ${twice.id} from ${twice.origin} twice`;
  return { passed: false, measured, isCertain: true };
}

function measureDelivered({ to, fraction, within, by }: DeliveryDeadline, run: RecordedRun): Measurement {
  const pairs = [...pairsOf(run, to)];
  const { published } = run.recorder.deliveryTable;
  if (pairs.length === 0)
    return {
      passed: false,
      measured: published.length === 0 ? 'no messages were published' : 'no matching node is running',
    };
  const inTime = pairs.filter(
    ({ age, published }) => age !== undefined && age <= (within ?? age) && published + age <= (by ?? published + age),
  );
  const deliveredShare = inTime.length / pairs.length;
  const last = pairs.reduce(
    (most, { published, age }) => Math.max(most, age === undefined ? 0 : within === undefined ? published + age : age),
    0,
  );
  const missing = pairs.filter(({ age }) => age === undefined);
  // After its publication, or at a time of the run: as the assertion counts.
  const late =
    missing.length === 0
      ? `last delivery ${within === undefined ? 'at' : 'after'} ${formatMs(last)}`
      : `${missing.length} of ${pairs.length} deliveries missing: ${formatMissing(missing, run.names)}`;
  return { passed: deliveredShare >= fraction, measured: `${formatPercent(deliveredShare)}, ${late}` };
}

/** As `message 7 from n1 never reached n3, n5; message 8 from n1 never reached n3; and 2 more messages`. */
function formatMissing(missing: readonly Pair[], names: readonly string[]): string {
  const rumors = [...new Set(missing.map(({ rumor }) => rumor))];
  const listed = rumors.slice(0, MOST_LISTED).map((rumor) => {
    const nodes = missing.filter((pair) => pair.rumor === rumor).map(({ node }) => names[node]);
    const more = nodes.length > MOST_LISTED ? ` and ${nodes.length - MOST_LISTED} more` : '';
    return `message ${rumor.id} from ${rumor.origin} never reached ${nodes.slice(0, MOST_LISTED).join(', ')}${more}`;
  });
  return [...listed, ...(rumors.length > MOST_LISTED ? [`and ${rumors.length - MOST_LISTED} more messages`] : [])].join(
    '; ',
  );
}

function measureNumber(assertion: BoundedAssertion, run: RecordedRun): Measurement {
  const value = numberOf(assertion, run);
  const { atLeast = value, atMost = value } = assertion;
  if (Number.isNaN(value)) return { passed: false, measured: 'not measured', isInconclusive: true };
  const isShare = assertionDefinition(assertion).fields['atLeast']?.unit === 'fraction';
  const measured = isShare ? formatPercent(value) : Number.isInteger(value) ? String(value) : value.toFixed(2);
  return {
    passed: value >= atLeast && value <= atMost,
    measured: Number.isFinite(value) ? measured : 'no messages were delivered',
  };
}

/** The number that an assertion is about. */
function numberOf(assertion: BoundedAssertion, run: RecordedRun): number {
  if (assertion.kind === 'coverage') {
    const pairs = [...pairsOf(run, assertion.to)].filter(({ published }) => published <= assertion.at);
    const delivered = pairs.filter(({ published, age }) => age !== undefined && published + age <= assertion.at);
    return pairs.length === 0 ? 0 : delivered.length / pairs.length;
  }
  const { perDelivery, ...numbers } = run.report();
  return {
    ...numbers,
    packetsPerDelivery: perDelivery.packets,
    bytesPerDelivery: perDelivery.bytes,
  }[assertion.kind];
}

/** All pairs of a published rumor and a living node that `to` names. */
export function* pairsOf({ recorder, living, names, began }: RecordedRun, to: NodePatterns): Generator<Pair> {
  const selected = living.filter((node) => matchesPatterns(to, names[node] as string));
  for (const rumor of recorder.deliveryTable.published) {
    for (const node of selected) {
      const published = Math.max(rumor.publishedAt, recorder.startedAt(node)) - began;
      yield {
        rumor,
        node,
        published,
        age: rumor.isStoredAt(node) ? Math.max(0, rumor.acceptedAt(node) - began - published) : undefined,
      };
    }
  }
}
