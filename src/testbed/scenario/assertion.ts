// Assertions: conditions that every run of a scenario must satisfy.
//
// `ASSERTION_KINDS` is the single definition of each kind of assertion. The network file parser, the checker, the
// generated reference and the shrinker all read it. Except for `inOrder`, `conforms` and `detected`, an assertion specifies a
// delivery deadline, bounds on a metric, or both.

import type { DefinedFieldValues, FieldDefinitions, KindDefinition } from './kinds.js';
import type { NodePatterns } from './node-patterns.js';

/**
 * Requires a `fraction` of all (rumor, running node) pairs to be delivered. Only nodes that match `to` count. `within`
 * is the maximum delay after publication and `by` is the latest time in the run, both in milliseconds. A node must have
 * the rumor at the deadline, and counts only if it is running then.
 */
export interface DeliveryDeadline {
  readonly to: NodePatterns;
  readonly fraction: number;
  readonly within?: number | undefined;
  readonly by?: number | undefined;
  /** Whether a rumor also counts as delivered if the node has reported it as part of a gap. */
  readonly acceptsGaps?: boolean;
}

interface AssertionDefinition<F = FieldDefinitions, V = object> extends KindDefinition<F, V> {
  /**
   * Returns the deliveries that the assertion requires. If the assertion sets bounds on a fraction, returns the
   * deliveries that count toward that fraction.
   */
  deadline?(value: V): DeliveryDeadline;
}

function define<const F extends FieldDefinitions>(
  definition: AssertionDefinition<F, DefinedFieldValues<F>>,
): AssertionDefinition<F, DefinedFieldValues<F>> {
  return definition;
}

/** Defines an assertion that sets lower and upper bounds on a metric of the report. */
function defineBounded<const U extends 'fraction' | 'amount'>(unit: U, name: string, description: string) {
  return define({
    fields: {
      atLeast: { unit, description: 'Minimum allowed value, inclusive.', isOptional: true },
      atMost: { unit, description: 'Maximum allowed value, inclusive.', isOptional: true },
    },
    description,
    describe: (bounds) => `${name} ${describeBounds(bounds, unit === 'fraction' ? formatThreshold : String)}`,
  });
}

const TARGET_NODES_FIELD = {
  unit: 'nodes',
  description:
    'Nodes to check. A node counts only if it is running at the deadline, or at the end of the run if there is no deadline.',
  default: ['*'],
} as const;
/** Requires every rumor to reach every node by the end of the run. */
export const FULL_DELIVERY: DeliveryDeadline = { to: ['*'], fraction: 1 };

/** The definition of each kind of assertion, keyed by its name in network files. */
export const ASSERTION_KINDS = {
  delivered: define({
    fields: {
      to: TARGET_NODES_FIELD,
      fraction: {
        unit: 'fraction',
        description: 'Minimum fraction of (rumor, node) pairs that must be delivered.',
        default: 1,
      },
      within: {
        unit: 'duration',
        description:
          'Maximum delay between the publication of a rumor and its delivery. For a node that joins later, or restarts without the rumor, the time starts again.',
        isOptional: true,
      },
      by: {
        unit: 'time',
        description: 'Time at which the running nodes must have the rumors that were published by then.',
        isOptional: true,
      },
    },
    description: 'Asserts that rumors are delivered to the given nodes.',
    allowsBareName: true,
    deadline: (value) => value,
    describe: ({ to, fraction, within, by }) => {
      const when = [
        within === undefined ? '' : ` within ${formatTimeLimit(within)}`,
        by === undefined ? '' : ` by ${formatTimeLimit(by)}`,
      ].join('');
      return `${fraction === 1 ? '' : `${formatThreshold(fraction)} `}delivered to ${describeNodes(to)}${when}`;
    },
  }),
  coverage: define({
    fields: {
      to: TARGET_NODES_FIELD,
      at: {
        unit: 'time',
        description: 'Time at which coverage is measured. Only rumors published by then are counted.',
      },
      atLeast: {
        unit: 'fraction',
        description: 'Minimum fraction of (rumor, node) pairs that must be delivered.',
        isOptional: true,
      },
      atMost: {
        unit: 'fraction',
        description:
          'Maximum fraction of (rumor, node) pairs that may be delivered. Use this to check that a partition blocks rumors.',
        isOptional: true,
      },
    },
    description:
      'Asserts that the fraction of (rumor, running node) pairs in which the node has the rumor at a given time is within the given bounds.',
    deadline: ({ to, at }) => ({ to, fraction: 1, by: at }),
    describe: ({ to, at, ...bounds }) =>
      `coverage of ${describeNodes(to)} at ${formatTimeLimit(at)} ${describeBounds(bounds, formatThreshold)}`,
  }),
  converged: define({
    fields: {
      by: {
        unit: 'time',
        description: 'Time at which every running node must have the rumors that were published by then.',
      },
    },
    description: 'Asserts that every running node has every rumor, or has reported a gap for it, at a given time.',
    deadline: ({ by }) => ({ ...FULL_DELIVERY, by, acceptsGaps: true }),
    describe: ({ by }) => `converged by ${formatTimeLimit(by)}`,
  }),
  inOrder: define({
    fields: {},
    description:
      'Asserts that every node delivers the messages of each origin in ID order, without duplicates or unreported gaps.',
    describe: () => 'delivered in order without duplicates',
  }),
  noneLost: define({
    fields: {},
    description: 'Asserts that no running node is missing a rumor at the end of the run without having reported a gap.',
    deadline: () => ({ ...FULL_DELIVERY, acceptsGaps: true }),
    describe: () => 'no messages lost',
  }),
  conforms: define({
    fields: {
      requirement: {
        unit: 'name',
        description:
          'ID of a requirement in docs/reference/protocol.md that can be checked from traffic, for example G5.',
      },
    },
    description:
      'Asserts that external nodes never violate the given requirement. Without this assertion, most violations fail the run only if they occur repeatedly.',
    describe: ({ requirement }) => `every node conforms to ${requirement}`,
  }),
  residue: define({
    ...defineBounded(
      'fraction',
      'residue',
      'Asserts that the fraction of (rumor, running node) pairs in which the node does not have the rumor at the end of the run is within the given bounds.',
    ),
    deadline: () => FULL_DELIVERY,
  }),
  packetsPerDelivery: defineBounded(
    'amount',
    'packets per delivery',
    'Asserts that the number of packets per delivery is within the given bounds. Packets of all kinds are counted.',
  ),
  bytesPerDelivery: defineBounded(
    'amount',
    'bytes per delivery',
    'Asserts that the number of bytes sent per delivery is within the given bounds. Headers are not counted.',
  ),
  redundancy: defineBounded(
    'amount',
    'redundancy',
    'Asserts that the redundancy is within the given bounds. The redundancy is the number of copies of messages sent per delivery, minus 1.',
  ),
  maxHops: defineBounded(
    'amount',
    'max hops',
    'Asserts that the largest number of hops that any rumor traveled is within the given bounds.',
  ),
  packetsLost: defineBounded(
    'amount',
    'packets lost',
    'Asserts that the number of packets dropped by links is within the given bounds.',
  ),
  detected: define({
    fields: {
      within: {
        unit: 'duration',
        description: 'Maximum time for which a node may list a member as alive after it has become unreachable.',
      },
    },
    description:
      'Asserts that every running node reports each crashed, paused, removed or cut-off member in time. Requires membership.',
    describe: ({ within }) => `failures detected within ${formatTimeLimit(within)}`,
  }),
  detections: defineBounded(
    'amount',
    'detections',
    'Asserts that the number of times that a node reported a crashed, paused, removed or cut-off member is within the given bounds. Use this to check that a short pause goes unreported. Requires membership.',
  ),
  falseFailures: defineBounded(
    'amount',
    'false failures',
    'Asserts that the number of times that a node reported a running, reachable member as failed is within the given bounds. Requires membership.',
  ),
} as const;

type Definitions = typeof ASSERTION_KINDS;
/** A condition that a run must satisfy, for example `{ kind: 'converged', by: 5_000 }`. */
export type Assertion = {
  readonly [K in keyof Definitions]: { readonly kind: K } & DefinedFieldValues<Definitions[K]['fields']>;
}[keyof Definitions];

/** An assertion that sets bounds on a metric. */
export type BoundedAssertion = Extract<Assertion, { readonly kind: BoundedKind }>;
type BoundedKind = {
  [K in keyof Definitions]: Definitions[K]['fields'] extends { atLeast: object } ? K : never;
}[keyof Definitions];

interface Bounds {
  readonly atLeast?: number | undefined;
  readonly atMost?: number | undefined;
}

/** The result of evaluating one assertion against a run. */
export interface AssertionResult {
  /** Human-readable description of the assertion. */
  readonly assertion: string;
  readonly passed: boolean;
  /** Short description of the measured value. */
  readonly measured: string;
  /** Whether the failure is certain, meaning that it could not have been caused by an overloaded machine. */
  readonly isCertain?: boolean;
  /** Whether the run produced no data from which the assertion could be evaluated. */
  readonly isInconclusive?: boolean;
}

export function assertionDefinition({ kind }: Assertion): AssertionDefinition {
  return ASSERTION_KINDS[kind];
}

export function isBounded(assertion: Assertion): assertion is BoundedAssertion {
  return 'atLeast' in assertionDefinition(assertion).fields;
}

/** Reports whether an assertion checks the members' views instead of messages or traffic. */
export function isAboutMembership({ kind }: Assertion): boolean {
  return kind === 'detected' || kind === 'detections' || kind === 'falseFailures';
}

/** Returns the delivery deadline of an assertion, or undefined if the assertion is not about delivery. */
export function deadlineOf(assertion: Assertion): DeliveryDeadline | undefined {
  return assertionDefinition(assertion).deadline?.(assertion);
}

/**
 * Reports whether an assertion fails if any delivery is missing at the time `endMs`, in milliseconds since the end of the
 * warm-up. An assertion with an earlier time does not, because it ignores the messages that are published later.
 */
export function requiresEveryDelivery(assertion: Assertion, endMs: number): boolean {
  const deadline = deadlineOf(assertion);
  if (deadline === undefined || (deadline.by ?? endMs) < endMs) return false;
  if (!isBounded(assertion)) return deadline.fraction === 1;
  return assertion.kind === 'residue' ? assertion.atMost === 0 : assertion.atLeast === 1;
}

/**
 * Returns the name and value of each time field of an assertion. Times are in milliseconds since the end of the
 * warm-up.
 */
export function assertionTimes(assertion: Assertion): readonly (readonly [name: string, ms: number])[] {
  const { fields } = assertionDefinition(assertion);
  return Object.entries(assertion).filter(([name, value]) => fields[name]?.unit === 'time' && value !== undefined);
}

function describeNodes(to: NodePatterns): string {
  return to.includes('*') ? 'all' : to.join(', ');
}

/** Formats a fraction as a percentage without rounding it, so that 99.99% and 99.999% remain different assertions. */
function formatThreshold(fraction: number): string {
  return `${Number((fraction * 100).toPrecision(12))}%`;
}

/** Formats a time in milliseconds without rounding it, for example `250 ms` or `12.25 s`. */
export function formatTimeLimit(ms: number): string {
  return ms < 10_000 ? `${ms} ms` : `${ms / 1_000} s`;
}

function describeBounds({ atLeast, atMost }: Bounds, format: (value: number) => string): string {
  if (atLeast === undefined) return `at most ${format(atMost as number)}`;
  return atMost === undefined ? `at least ${format(atLeast)}` : `between ${format(atLeast)} and ${format(atMost)}`;
}

/** Formats a duration in milliseconds for display, for example `250 ms` or `12.5 s`. */
export function formatMs(value: number): string {
  return value < 10_000
    ? `${value < 100 ? Number(value.toPrecision(3)) : Math.round(value)} ms`
    : `${Number((value / 1_000).toFixed(1))} s`;
}
