// Link faults: packet loss, size limits, delay, bandwidth limits, duplication, corruption and link failures.
//
// `FAULT_KINDS` is the single definition of each kind of fault: its parameters with their units, defaults and bounds,
// its effect on datagrams, and its description. Network files, the API, the command line, sweeps, the shrinker and the
// generated references all read this table. Only the messages in network.proto are written by hand, and a test compares
// them with the table.
//
// A fault is plain data, for example `{ kind: 'loss', probability: 0.2 }`. In network files and API messages, a fault
// with a single parameter is written as just that value, for example `loss: 20%`.

import { invalidRequest, invalidSetting, PeersterError } from '../../../core/protocol/errors.js';
import { IP_UDP_HEADER_BYTES } from '../../../core/protocol/limits.js';
import {
  type DefinedFieldValues,
  describeRangeIfViolated,
  type FieldDefinition,
  type MAX_VALUE_BY_UNIT,
} from '../kinds.js';
import type { RandomSource } from '../links/link-random.js';
import { type DatagramCorruptor, DROP, type LinkRule, PASS, roundToMicroseconds } from '../links/link-rule.js';
import { PairTable } from '../links/pair-table.js';
import { EXPONENTIAL_QUANTILES, NORMAL_QUANTILES, quantileAt } from '../links/quantiles.js';
import { bandwidth, RateLimitedQueue } from '../links/rate-limited-queue.js';
import { writeDuration, writeDurationRange, writeFraction } from '../write-values.js';
import { describeLinks, type LinkSelector } from './link-selector.js';

/** The definition of a numeric parameter of a fault. */
export type FaultField = FieldDefinition<keyof typeof MAX_VALUE_BY_UNIT>;
export type FaultFields = Readonly<Record<string, FaultField>>;
type Numbers<F extends FaultFields> = DefinedFieldValues<F>;

/** The probability distributions that a fault kind supports, keyed by name. */
type Distributions = Readonly<Record<string, { readonly description: string; readonly fields: FaultFields }>>;
type Distributed<D extends Distributions> = {
  readonly [N in keyof D]: { readonly distribution: N } & Numbers<D[N]['fields']>;
}[keyof D];

/**
 * The effect of a fault on datagrams. Exactly one function is set. The function runs for every datagram and must not
 * allocate.
 */
export interface FaultEffect {
  readonly rule?: LinkRule;
  /**
   * Returns the number of duplicates of a datagram that is sent at `now`, in milliseconds. Each duplicate gets its own
   * transit time.
   */
  readonly copies?: (from: number, to: number, now: number) => number;
  /** Returns the function that corrupts the current copy, or undefined if the copy arrives intact. */
  readonly changeOf?: () => DatagramCorruptor | undefined;
}

/** Predicates that report whether a link selector includes a node as a sender or as a receiver. */
interface SelectedEnds {
  readonly isSender: (node: number) => boolean;
  readonly isReceiver: (node: number) => boolean;
}

interface Behavior<V> {
  readonly description: string;
  effect(value: V, random: RandomSource, ends: SelectedEnds): FaultEffect;
  describe(value: V): string;
  /** Returns the long-run fraction of datagrams that the fault drops. If this method is absent, the fraction is 0. */
  lossRate?(value: V): number;
  /** Reports whether the parameters leave every datagram unchanged, for example a probability of 0. */
  isNeutral?(value: V): boolean;
  /** Whether the shrinker treats the fault as one that only slows down delivery and does not prevent it. */
  readonly isHarmless?: boolean;
  /** Returns the replacement faults that the shrinker can try, simplest first. */
  simpler?(value: V): readonly (V | 'linkFailure')[];
  /**
   * Returns an error message if parameters that are individually valid conflict with each other or with the selector.
   */
  problem?(value: V, on: LinkSelector): string | undefined;
}

/** The definition of a fault kind. Exactly one of `fields` and `distributions` is set. */
export interface FaultDefinition<V = object> extends Behavior<V> {
  readonly fields?: FaultFields;
  readonly distributions?: Distributions;
}

function withParameters<const F extends FaultFields>(
  definition: { fields: F } & Behavior<Numbers<F>>,
): FaultDefinition<Numbers<F>> {
  return definition;
}

function withDistributions<const D extends Distributions>(
  distributions: D,
  behavior: Behavior<Distributed<D>>,
): FaultDefinition<Distributed<D>> {
  return { distributions, ...behavior };
}

/** Size of the largest IPv4 packet (RFC 791). */
const MAX_IP_PACKET_BYTES = 65_535;

const DELAYS = {
  constant: {
    description: 'Fixed delay, for example 20 ms.',
    fields: { ms: { unit: 'ms', description: 'Delay of every packet.' } },
  },
  uniform: {
    description: 'Uniformly distributed delay, for example 20-50 ms.',
    fields: { min: { unit: 'ms', description: 'Minimum delay.' }, max: { unit: 'ms', description: 'Maximum delay.' } },
  },
  normal: {
    description: 'Normally distributed delay, clamped at 0, for example { mean: 50 ms, jitter: 9 ms }.',
    fields: {
      mean: { unit: 'ms', description: 'Mean delay.' },
      jitter: { unit: 'ms', description: 'Standard deviation of the delay.' },
    },
  },
  exponential: {
    description:
      'Fixed minimum delay plus an exponentially distributed extra delay, for example { min: 20 ms, scale: 10 ms }.',
    fields: {
      min: { unit: 'ms', description: 'Minimum delay of every packet.' },
      scale: { unit: 'ms', description: 'Mean of the extra delay that is added to the minimum delay.' },
    },
  },
} as const satisfies Distributions;

/** The probability distribution of the delay of a datagram. */
type DelayDistribution = Distributed<typeof DELAYS>;

/**
 * The definition of each fault kind, keyed by its name in network files, API messages and commands.
 *
 * Faults are evaluated in the order of this table, regardless of the order in which they were added. Losses come first
 * so that a dropped datagram does not occupy a queue. Queues come before delays so that each queue receives datagrams
 * in time order.
 */
export const FAULT_KINDS = {
  linkFailure: withParameters({
    fields: {},
    description: 'Drops all packets. Applying this fault to the links between groups of nodes creates a partition.',
    effect: () => ({ rule: () => DROP }),
    describe: () => 'link failure',
    lossRate: () => 1,
  }),
  loss: withParameters({
    fields: { probability: { unit: 'fraction', description: 'Probability that a packet is dropped.' } },
    description: 'Drops each packet independently with the given probability.',
    effect: ({ probability }, random) => ({ rule: loss(probability, random) }),
    describe: ({ probability }) => `${writeFraction(probability)} packet loss`,
    isNeutral: ({ probability }) => probability === 0,
    lossRate: ({ probability }) => probability,
    simpler: () => ['linkFailure'],
  }),
  burstLoss: withParameters({
    fields: {
      goodToBad: {
        unit: 'fraction',
        description: 'Per-packet probability that a link changes from the good state to the bad state.',
      },
      badToGood: {
        unit: 'fraction',
        description: 'Per-packet probability that a link changes from the bad state to the good state.',
      },
      lossWhenGood: { unit: 'fraction', description: 'Probability of packet loss in the good state.', default: 0 },
      lossWhenBad: { unit: 'fraction', description: 'Probability of packet loss in the bad state.', default: 1 },
    },
    description:
      'Drops packets in bursts (Gilbert-Elliott model). Each direction of a link is in a good or a bad state, and the state can change with every packet.',
    effect: ({ goodToBad, badToGood, lossWhenGood, lossWhenBad }, random) => {
      const isBad = gilbertElliott(goodToBad, badToGood, random.fork('changes'));
      const losses = random.fork('losses');
      return { rule: (from, to) => (losses.chance(isBad(from, to) ? lossWhenBad : lossWhenGood) ? DROP : PASS) };
    },
    describe: () => 'burst loss',
    isNeutral: ({ goodToBad, lossWhenGood, lossWhenBad }) =>
      lossWhenGood === 0 && (goodToBad === 0 || lossWhenBad === 0),
    lossRate: ({ goodToBad, badToGood, lossWhenGood, lossWhenBad }) => {
      const bad = badStateFraction(goodToBad, badToGood);
      return bad * lossWhenBad + (1 - bad) * lossWhenGood;
    },
    simpler: () => ['linkFailure'],
  }),
  mtu: withParameters({
    fields: {
      bytes: {
        unit: 'bytes',
        description: 'Size of the largest IP packet that a link carries, including 28 bytes of IP and UDP headers.',
        // Every IPv4 link must carry packets of this size (RFC 791).
        min: 68,
      },
    },
    description:
      'Drops packets that exceed the given size, including 28 bytes of IP and UDP headers, like a path that drops IP fragments.',
    effect: ({ bytes }) => ({ rule: (_from, _to, size) => (size + IP_UDP_HEADER_BYTES > bytes ? DROP : PASS) }),
    describe: ({ bytes }) => `MTU of ${bytes} bytes`,
    isNeutral: ({ bytes }) => bytes >= MAX_IP_PACKET_BYTES,
  }),
  slow: withParameters({
    fields: {
      delay: { unit: 'ms', description: 'Delay added to every packet that the node sends or receives.', default: 0 },
      packetsPerSecond: {
        unit: 'packets',
        description: 'Maximum number of incoming packets that the node processes per second, or 0 for no limit.',
        default: 0,
      },
      queuePackets: {
        unit: 'packets',
        description:
          'Maximum number of packets waiting to be processed. New packets are dropped while the queue is full.',
        default: 1_000,
        min: 1,
      },
    },
    description: 'Slows down the nodes selected by the `on` key.',
    effect: ({ delay, packetsPerSecond, queuePackets }, _random, { isSender, isReceiver }) => {
      const added = (from: number, to: number): number =>
        (isSender(from) ? delay : PASS) + (isReceiver(to) ? delay : PASS);
      if (packetsPerSecond === 0) return { rule: added };
      const queue = new RateLimitedQueue(packetsPerSecond, queuePackets);
      return {
        rule: (from, to, _bytes, now) => added(from, to) + (isReceiver(to) ? queue.enqueue(to, to, 1, now) : PASS),
      };
    },
    describe: ({ delay, packetsPerSecond }) =>
      `slowdown${delay === 0 ? '' : ` of ${writeDuration(delay)}`}${packetsPerSecond === 0 ? '' : ` (${packetsPerSecond} packets per second)`}`,
    isNeutral: ({ delay, packetsPerSecond }) => delay === 0 && packetsPerSecond === 0,
    problem: ({ packetsPerSecond }, on) => {
      if (on.links === 'all') return undefined;
      if (on.groups.length > 1)
        return `a "slow" fault applies to nodes and does not support the "${on.links}" selector; use "of" or "all"`;
      if (on.links !== 'outOf' || packetsPerSecond === 0) return undefined;
      return 'packetsPerSecond limits incoming packets and requires the "into" or "of" selector';
    },
  }),
  bandwidth: withParameters({
    fields: {
      bytesPerSecond: {
        unit: 'bytes',
        description: 'Bandwidth of each direction of a link, in bytes per second, including IP and UDP headers.',
        min: 1,
      },
      queueBytes: {
        unit: 'bytes',
        description: 'Queue size, in bytes. New packets are dropped while the queue is full.',
        default: 65_536,
        min: 1,
      },
    },
    description: 'Limits the bandwidth of links.',
    isHarmless: true,
    effect: ({ bytesPerSecond, queueBytes }) => ({ rule: bandwidth(bytesPerSecond, queueBytes) }),
    describe: ({ bytesPerSecond }) => `bandwidth limit of ${bytesPerSecond} bytes per second`,
  }),
  delay: withDistributions(DELAYS, {
    description:
      'Delays packets. Delays are rounded to milliseconds, or to microseconds if any parameter is not a whole number of milliseconds. Variable delays can reorder packets.',
    isHarmless: true,
    effect: (delay, random) => ({ rule: delayRule(delay, random) }),
    describe: (delay) => `delay of ${describeDelay(delay)}`,
    isNeutral: (delay) => Object.values(delay).every((value) => typeof value !== 'number' || value === 0),
    simpler: (delay) =>
      delay.distribution === 'constant'
        ? []
        : [10, minimumOf(delay)].map((ms) => ({ distribution: 'constant', ms }) as const),
    problem: (delay) =>
      delay.distribution === 'uniform' && delay.min > delay.max
        ? `invalid delay range ${delay.min}-${delay.max} ms: the minimum must come first (${delay.max}-${delay.min} ms)`
        : undefined,
  }),
  duplication: withParameters({
    fields: { probability: { unit: 'fraction', description: 'Probability that a packet is duplicated.' } },
    description: 'Delivers an extra copy of a packet with the given probability.',
    effect: ({ probability }, random) => ({ copies: duplication(probability, random) }),
    describe: ({ probability }) => `${writeFraction(probability)} packet duplication`,
    isNeutral: ({ probability }) => probability === 0,
    simpler: withProbabilityOne,
  }),
  corruption: withParameters({
    fields: { probability: { unit: 'fraction', description: 'Probability that a packet is corrupted.' } },
    description: 'Flips one random bit in a packet with the given probability.',
    effect: ({ probability }, random) => {
      const bits = random.fork('bits');
      const flip: DatagramCorruptor = (bytes) => withFlippedBit(bytes, bits);
      return { changeOf: () => (random.chance(probability) ? flip : undefined) };
    },
    describe: ({ probability }) => `${writeFraction(probability)} packet corruption`,
    isNeutral: ({ probability }) => probability === 0,
    lossRate: ({ probability }) => probability,
    simpler: withProbabilityOne,
  }),
} as const;

export type FaultKind = keyof typeof FAULT_KINDS;
type ValueOf<K extends FaultKind> = (typeof FAULT_KINDS)[K] extends FaultDefinition<infer V> ? V : never;
/** A fault kind with its parameters, for example `{ kind: 'loss', probability: 0.2 }`. */
export type Fault = { readonly [K in FaultKind]: { readonly kind: K } & ValueOf<K> }[FaultKind];

export const FAULT_NAMES = Object.keys(FAULT_KINDS) as readonly FaultKind[];

/** A fault together with the links that it applies to. */
export interface LinkFault {
  /** ID that is used to heal the fault. The default is the kind followed by a number, for example `loss-1`. */
  readonly id?: string;
  /**
   * Name of the fault's random sequence. Defaults to the user-chosen ID, or to a hash of the fault and its selector.
   */
  readonly sequence?: string;
  readonly on: LinkSelector;
  readonly fault: Fault;
}

export function faultDefinition({ kind }: Pick<Fault, 'kind'>): FaultDefinition {
  return FAULT_KINDS[kind];
}

/** Returns the definitions of a fault's numeric parameters. */
export function faultFields(fault: Fault): FaultFields {
  const { fields, distributions } = faultDefinition(fault);
  return fields ?? ('distribution' in fault ? distributions?.[fault.distribution]?.fields : undefined) ?? {};
}

/** Returns an error message if `ms` is not a valid fault duration, or undefined otherwise. */
export function validateFaultDuration(ms: number): string | undefined {
  return ms > 0
    ? undefined
    : 'fault duration must be greater than 0; omit the duration to keep the fault active until it is healed';
}

/**
 * Validates the parameters of a fault.
 *
 * @throws INVALID_SETTING if a parameter is out of range.
 * @throws INVALID_REQUEST if the parameters conflict with each other or with the selector.
 */
export function checkFault({ on, fault }: LinkFault): void {
  for (const [name, field] of Object.entries(faultFields(fault))) {
    const value = (fault as unknown as Numbers<FaultFields>)[name] as number;
    const range = describeRangeIfViolated(field, value);
    if (range !== undefined) throw invalidSetting(`invalid ${fault.kind} ${name} value ${value}: must be ${range}`);
  }
  const problem = faultDefinition(fault).problem?.(fault, on);
  if (problem !== undefined) throw invalidRequest(problem);
}

/**
 * Throws UNSUPPORTED for a `slow` fault with a packet rate limit. Attached nodes apply faults to their own outgoing
 * packets, so they cannot share a receiver's queue.
 */
export function checkAttachedFault({ id, fault }: LinkFault): void {
  if (fault.kind !== 'slow' || fault.packetsPerSecond === 0) return;
  throw new PeersterError(
    'UNSUPPORTED',
    `attached nodes do not support "slow" faults with packetsPerSecond${id === undefined ? '' : ` (${id})`}; use a delay or a bandwidth limit, or switch to another engine`,
  );
}

/** Returns a human-readable description of a fault, for example `20% packet loss`. */
export function describeFault(fault: Fault): string {
  return faultDefinition(fault).describe(fault);
}

/** Returns a human-readable description of a fault and of the links that it affects. */
export function describeLinkFault({ fault, on }: LinkFault): string {
  return `${describeFault(fault)} ${describeLinks(on)}`;
}

/** Returns the long-run fraction of datagrams that a fault drops, from 0 to 1. */
export function lossRateOf(fault: Fault): number {
  return faultDefinition(fault).lossRate?.(fault) ?? 0;
}

/**
 * Returns the minimum delay of any datagram, in milliseconds, counting only the delay faults that apply to all links.
 */
export function minimumDelay(links: readonly LinkFault[]): number {
  return links.reduce(
    (sum, { on, fault }) => sum + (on.links === 'all' && fault.kind === 'delay' ? minimumOf(fault) : 0),
    0,
  );
}

/** Returns a rule that drops each datagram independently with the given probability. */
export function loss(probability: number, random: RandomSource): LinkRule {
  return () => (random.chance(probability) ? DROP : PASS);
}

/** Returns a function that adds one duplicate of a datagram with the given probability. */
export function duplication(probability: number, random: RandomSource): NonNullable<FaultEffect['copies']> {
  return () => (random.chance(probability) ? 1 : 0);
}

function withProbabilityOne({
  probability,
}: {
  readonly probability: number;
}): readonly { readonly probability: number }[] {
  return probability === 1 ? [] : [{ probability: 1 }];
}

/**
 * Returns a copy of a datagram with one random bit flipped, unless the datagram is empty. The input is not modified
 * because it may be in flight on other links.
 */
function withFlippedBit(bytes: Uint8Array, random: RandomSource): Uint8Array {
  const copy = new Uint8Array(bytes); // `Buffer.slice` would return a view instead of a copy.
  if (copy.length === 0) return copy;
  const bit = random.below(8 * copy.length);
  copy[bit >>> 3]! ^= 1 << (bit & 7);
  return copy;
}

/** States of a directed link in the Gilbert-Elliott burst loss model. */
const UNKNOWN = 0;
const GOOD = 1;
const BAD = 2;

/**
 * Returns a function that advances the Gilbert-Elliott state of a link and reports whether the link is in the bad
 * state. The initial state is drawn from the stationary distribution, so the expected loss rate is the same from the
 * first datagram on.
 */
function gilbertElliott(
  goodToBad: number,
  badToGood: number,
  changes: RandomSource,
): (from: number, to: number) => boolean {
  const badFraction = badStateFraction(goodToBad, badToGood);
  const states = new PairTable(1);
  return (from, to) => {
    const at = states.offsetOf(from, to);
    const before = states.values[at];
    const isBad =
      before === UNKNOWN
        ? changes.chance(badFraction)
        : before === BAD
          ? !changes.chance(badToGood)
          : changes.chance(goodToBad);
    states.values[at] = isBad ? BAD : GOOD;
    return isBad;
  };
}

function badStateFraction(goodToBad: number, badToGood: number): number {
  return goodToBad === 0 ? 0 : goodToBad / (goodToBad + badToGood);
}

function delayRule(delay: DelayDistribution, random: RandomSource): LinkRule {
  if (delay.distribution === 'constant') return () => delay.ms;
  if (delay.distribution === 'uniform') return uniformDelay(delay, random);
  if (delay.distribution === 'normal')
    return roundedDelayRule([delay.mean, delay.jitter], () =>
      Math.max(0, delay.mean + (delay.jitter * quantileAt(NORMAL_QUANTILES, random.next())) / 1_000),
    );
  return roundedDelayRule(
    [delay.min, delay.scale],
    () => delay.min + (delay.scale * quantileAt(EXPONENTIAL_QUANTILES, random.next())) / 1_000,
  );
}

/**
 * Returns a rule that samples a delay. If all parameters are integers, the delay is rounded to whole milliseconds so
 * that many datagrams in a large network share an arrival time.
 */
function roundedDelayRule(numbers: readonly number[], draw: () => number): LinkRule {
  return numbers.every(Number.isInteger) ? () => Math.round(draw()) : () => roundToMicroseconds(draw());
}

/** An inclusive range of delays, in milliseconds. */
export interface DelayRange {
  readonly min: number;
  readonly max: number;
}

/**
 * Returns a rule that delays each datagram by a time drawn uniformly from an inclusive range. Variable delays can
 * reorder datagrams.
 */
export function uniformDelay({ min, max }: DelayRange, random: RandomSource): LinkRule {
  if (min === max) return () => min;
  if (Number.isInteger(min) && Number.isInteger(max)) return () => min + random.below(max - min + 1);
  const spread = Math.round(1_000 * (max - min)) + 1;
  return () => roundToMicroseconds(min + random.below(spread) / 1_000);
}

/** Returns the smallest delay that a distribution can produce, in milliseconds. */
function minimumOf(delay: DelayDistribution): number {
  if (delay.distribution === 'constant') return delay.ms;
  if (delay.distribution === 'uniform') return delay.min;
  return delay.distribution === 'normal' ? 0 : delay.min;
}

function describeDelay(delay: DelayDistribution): string {
  if (delay.distribution === 'constant') return describeDuration(delay.ms);
  if (delay.distribution === 'uniform') return writeDurationRange(delay) || '0 ms';
  if (delay.distribution === 'normal')
    return `${describeDuration(delay.mean)} on average (standard deviation ${describeDuration(delay.jitter)})`;
  return `${describeDuration(delay.min)} plus an average of ${describeDuration(delay.scale)}`;
}

/** Formats a duration with its unit. Unlike `writeDuration`, this function also adds a unit to 0. */
function describeDuration(ms: number): string {
  return writeDuration(ms) || '0 ms';
}
