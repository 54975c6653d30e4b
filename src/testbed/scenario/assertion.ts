import { formatPercent } from '../../core/format.js';
import type { KindDefinition, KindFields, KindValues } from './kinds.js';
import type { NodePatterns } from './node-patterns.js';

/**
 * Assertions: what every run of a network file is to keep. `ASSERTION_KINDS` defines each kind once; files, the checker, the references and
 * shrinking take it from there. All but `inOrder` are one of two things: a deadline by which rumors are to be at nodes, or bounds of a number.
 */

/** Rumors are to be at these nodes: such a share of all pairs of a rumor and a living node, so long after its publication, and at that time. */
export interface Deadline {
  readonly to: NodePatterns;
  readonly fraction: number;
  readonly within?: number | undefined;
  readonly by?: number | undefined;
}

interface AssertionDefinition<F = KindFields, V = object> extends KindDefinition<F, V> {
  /** By when which rumors must be where. Of a share: those whose absence breaks it. */
  deadline?(value: V): Deadline;
}

function define<const F extends KindFields>(
  definition: AssertionDefinition<F, KindValues<F>>,
): AssertionDefinition<F, KindValues<F>> {
  return definition;
}

/** Bounds of a number of the report. */
function bounded<const U extends 'share' | 'amount'>(unit: U, name: string, about: string) {
  return define({
    fields: {
      atLeast: { unit, about: 'no less than this', isOptional: true },
      atMost: { unit, about: 'no more than this', isOptional: true },
    },
    about,
    inWords: (bounds) => `${name} ${boundsInWords(bounds, unit === 'share' ? formatPercent : String)}`,
  });
}

const TO = { unit: 'nodes', about: 'which of the nodes that live at the end', default: ['*'] } as const;
export const EVERYTHING: Deadline = { to: ['*'], fraction: 1 };

/** Every kind, by its name in files. */
export const ASSERTION_KINDS = {
  delivered: define({
    fields: {
      to: TO,
      fraction: { unit: 'share', about: 'of all pairs of a rumor and a node', default: 1 },
      within: { unit: 'duration', about: 'so long after its publication', isOptional: true },
      by: { unit: 'time', about: 'at this time', isOptional: true },
    },
    about: 'rumors reach these nodes',
    mayStandAlone: true,
    deadline: (value) => value,
    inWords: ({ to, fraction, within, by }) => {
      const when = [
        within === undefined ? '' : ` within ${formatMs(within)}`,
        by === undefined ? '' : ` by ${formatMs(by)}`,
      ].join('');
      return `${fraction === 1 ? '' : `${formatPercent(fraction)} `}delivered to ${nodesInWords(to)}${when}`;
    },
  }),
  coverage: define({
    fields: {
      to: TO,
      at: { unit: 'time', about: 'at this time, of the rumors published by then' },
      atLeast: { unit: 'share', about: 'the share that must be there', isOptional: true },
      atMost: { unit: 'share', about: 'the share beyond which it is broken: what a cut keeps away', isOptional: true },
    },
    about: 'how far rumors are at a time',
    deadline: ({ to, at }) => ({ to, fraction: 1, by: at }),
    inWords: ({ to, at, ...bounds }) =>
      `coverage of ${nodesInWords(to)} at ${formatMs(at)} ${boundsInWords(bounds, formatPercent)}`,
  }),
  converged: define({
    fields: { by: { unit: 'time', about: 'at this time every living node holds everything published' } },
    about: 'every living node holds everything',
    deadline: ({ by }) => ({ ...EVERYTHING, by }),
    inWords: ({ by }) => `converged by ${formatMs(by)}`,
  }),
  inOrder: define({
    fields: {},
    about: 'every node accepts the texts of an origin in the order of their ids, each once and none left out',
    inWords: () => 'in order and once per origin',
  }),
  noneLost: define({
    fields: {},
    about: 'at the end no living node lacks a rumor',
    deadline: () => EVERYTHING,
    inWords: () => 'none lost',
  }),
  conforms: define({
    fields: { requirement: { unit: 'name', about: 'one of docs/protocol.md that traffic shows, as G5' } },
    about:
      'external nodes keep a requirement each time; without this they break most of them only by doing so again and again',
    inWords: ({ requirement }) => `every node keeps ${requirement}`,
  }),
  residue: define({
    ...bounded('share', 'residue', 'the share of pairs of a rumor and a living node that is missing at the end'),
    deadline: () => EVERYTHING,
  }),
  packetsPerDelivery: bounded('amount', 'packets per delivery', 'datagrams of all kinds over the deliveries'),
  bytesPerDelivery: bounded('amount', 'bytes per delivery', 'their bytes without headers'),
  redundancy: bounded(
    'amount',
    'redundant payloads per delivery',
    'arrived datagrams with rumors that brought nothing new, over the deliveries',
  ),
  maxHops: bounded('amount', 'last delivery hop', 'links that the longest way of a rumor has'),
  packetsLost: bounded('amount', 'lost datagrams', 'datagrams that links lost'),
} as const;

type Definitions = typeof ASSERTION_KINDS;
/** A demand on a run, as plain data: `{ kind: 'converged', by: 5_000 }`. */
export type Assertion = {
  readonly [K in keyof Definitions]: { readonly kind: K } & KindValues<Definitions[K]['fields']>;
}[keyof Definitions];

/** One about a number. */
export type BoundedAssertion = Extract<Assertion, { readonly kind: BoundedKind }>;
type BoundedKind = {
  [K in keyof Definitions]: Definitions[K]['fields'] extends { atLeast: object } ? K : never;
}[keyof Definitions];

interface Bounds {
  readonly atLeast?: number | undefined;
  readonly atMost?: number | undefined;
}

export interface AssertionResult {
  /** The assertion in words. */
  readonly assertion: string;
  readonly passed: boolean;
  /** What was measured, in a few words. */
  readonly measured: string;
  /** It is broken, and no slow machine can be the reason. */
  readonly isCertain?: boolean;
  /** Nothing shows whether it is broken. */
  readonly isInconclusive?: boolean;
}

export function assertionDefinition({ kind }: Assertion): AssertionDefinition {
  return ASSERTION_KINDS[kind];
}

export function isBounded(assertion: Assertion): assertion is BoundedAssertion {
  return 'atLeast' in assertionDefinition(assertion).fields;
}

/** When rumors are to be where; undefined for an assertion about something else. */
export function deadlineOf(assertion: Assertion): Deadline | undefined {
  return assertionDefinition(assertion).deadline?.(assertion);
}

/** The fields of an assertion that are times of the run, with the ms since the end of the warm-up. */
export function timesOfAssertion(assertion: Assertion): readonly (readonly [name: string, ms: number])[] {
  const { fields } = assertionDefinition(assertion);
  return Object.entries(assertion).filter(([name, value]) => fields[name]?.unit === 'time' && value !== undefined);
}

function nodesInWords(to: NodePatterns): string {
  return to.includes('*') ? 'all' : to.join(', ');
}

function boundsInWords({ atLeast, atMost }: Bounds, format: (value: number) => string): string {
  if (atLeast === undefined) return `at most ${format(atMost as number)}`;
  return atMost === undefined ? `at least ${format(atLeast)}` : `from ${format(atLeast)} to ${format(atMost)}`;
}

export function formatMs(value: number): string {
  return value < 10_000
    ? `${value < 100 ? Number(value.toPrecision(3)) : Math.round(value)} ms`
    : `${Number((value / 1_000).toFixed(1))} s`;
}
