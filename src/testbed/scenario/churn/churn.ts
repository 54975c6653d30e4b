// Churn models: nodes that crash, restart, join and leave at random times or according to a trace, and random faults.
//
// `planChurn` expands a churn model into timeline entries before the run starts. The result is deterministic for a
// given seed. Each node or event draws from its own fork of the random generator, so changing one part of a scenario
// does not change the others.

import { invalidRequest, invalidSetting } from '../../../core/protocol/errors.js';
import type { Random } from '../../../core/protocol/random.js';
import { quoteInput } from '../../../text/format.js';
import { INPUT_LIMITS, isFarBeyondLimit } from '../../../text/input-limits.js';
import type { DefinedFieldValues, DurationDistribution, FieldDefinitions, KindDefinition } from '../kinds.js';
import { exp, ln } from '../links/quantiles.js';
import { matchesPatterns, unmatchedPatterns } from '../node-patterns.js';
import type { TimelineEntry } from '../timeline/timeline-entry.js';
import type { Incremental } from '../topology/incremental.js';
import { drawRandomFaults, stopsNodes } from './random-faults.js';

/** Fields that all churn models share. `memory` does not apply to `joins`, because those nodes never restart. */
export const CHURN_FIELDS = {
  from: { unit: 'time', description: 'Time at which churn starts.', default: 0 },
  until: { unit: 'time', description: 'Time at which churn ends. Nodes that are still down restart at this time.' },
  nodes: {
    unit: 'nodes',
    description:
      'Nodes that churn applies to. In the `joins` model, this field instead selects the existing nodes that a new node can link to.',
    default: ['*'],
  },
  memory: {
    unit: 'memory',
    description: 'Whether a node keeps or loses its in-memory state when it restarts. A process cannot keep it.',
    default: 'lost',
  },
} as const satisfies FieldDefinitions;

const EVERY = {
  unit: 'duration',
  description: 'Mean interval between churn events. The events follow a Poisson process.',
} as const;

/** The definition of each random churn model, keyed by its name in network files. */
export const CHURN_KINDS = {
  sessions: {
    description: 'Each node independently alternates between running and being down.',
    fields: {
      uptime: { unit: 'length', description: 'Time that a node runs before it crashes.' },
      downtime: { unit: 'length', description: 'Time that a node stays down before it restarts.' },
    },
  },
  crashes: {
    description: 'A randomly chosen running node crashes at random intervals.',
    fields: {
      every: EVERY,
      downtime: { unit: 'length', description: 'Time that a node stays down before it restarts.' },
    },
  },
  faults: {
    description:
      'Injects random faults of the listed kinds, or of `all` kinds: `partition`, `crash`, `pause`, `loss`, `duplication` and `delay`. Each seed uses a random subset of these kinds. The faults can overlap, and end by `until`. Each lasts from a millisecond to 8 s or half of the time between `from` and `until`, whichever is longer.',
    fields: { kinds: { unit: 'faultKinds', description: 'Allowed kinds of faults.' } },
  },
  joins: {
    description: 'New nodes join the network and later leave it.',
    fields: {
      every: EVERY,
      uptime: { unit: 'length', description: 'Time that a new node runs before it leaves permanently.' },
      links: {
        unit: 'count',
        description:
          'Number of neighbors that each new node links to. The neighbors are chosen at random from `nodes` and from the nodes that joined earlier. In a self-organizing cluster, new nodes join through the seed nodes instead.',
        default: 2,
        min: 1,
      },
      prefix: { unit: 'text', description: 'Name prefix for new nodes.', default: 'guest' },
    },
  },
} as const satisfies Readonly<Record<string, Pick<KindDefinition, 'description' | 'fields'>>>;

type Kinds = typeof CHURN_KINDS;

/**
 * A churn model that is active between `from` and `until`. Nodes that are still down at `until` restart at that time.
 */
export type Churn = DefinedFieldValues<typeof CHURN_FIELDS> &
  (
    | { readonly [K in keyof Kinds]: { readonly kind: K } & DefinedFieldValues<Kinds[K]['fields']> }[keyof Kinds]
    /**
     * Recorded crashes and restarts, with times relative to `from`. `nodes` lists the nodes that appear in the trace.
     */
    | { readonly kind: 'trace'; readonly entries: readonly TimelineEntry[] }
  );

type ChurnOf<Kind extends Churn['kind']> = Extract<Churn, { kind: Kind }>;

/** Reports whether a churn model can crash or pause its `nodes`. Nothing else may then change their states. */
export function controlsNodes(churn: Churn): boolean {
  if (churn.kind === 'faults') return churn.kinds.length === 0 || churn.kinds.some(stopsNodes);
  return churn.kind !== 'joins';
}

/** Samples a duration and rounds it to a whole number of milliseconds, with a minimum of 1. */
export function sampleDurationMs(durations: DurationDistribution, random: Random): number {
  return Math.max(1, Math.round(sampleDuration(durations, random)));
}

/**
 * Samples the time until the next event of a Poisson process with the given mean interval. Both values are in
 * milliseconds, and the result is not rounded.
 */
export function samplePoissonInterval(mean: number, random: Random): number {
  return -mean * ln(samplePositiveFraction(random));
}

/** Throws INVALID_SETTING unless all parameters of the distribution are positive. */
function checkDurations(name: string, durations: DurationDistribution): void {
  if (durations.distribution === 'constant') return checkPositive(name, durations.ms, 'ms');
  if (durations.distribution === 'exponential') return checkPositive(`mean ${name}`, durations.mean, 'ms');
  checkPositive(`minimum ${name}`, durations.min, 'ms');
  checkPositive(`${name} shape`, durations.shape, '');
}

/** Throws INVALID_SETTING unless the value is finite and greater than 0. */
function checkPositive(name: string, value: number, unit: string): void {
  if (Number.isFinite(value) && value > 0) return;
  throw invalidSetting(`invalid ${name} ${value}${unit === '' ? '' : ` ${unit}`}: must be greater than 0`);
}

function sampleDuration(durations: DurationDistribution, random: Random): number {
  if (durations.distribution === 'constant') return durations.ms;
  if (durations.distribution === 'exponential') return samplePoissonInterval(durations.mean, random);
  // The time that `exp` takes grows with its argument, and e^700 ms already outlasts any run.
  return durations.min * exp(Math.min(700, -ln(samplePositiveFraction(random)) / durations.shape));
}

/** Returns a uniform random number in the interval (0, 1]. */
function samplePositiveFraction(random: Random): number {
  return 1 - random.fraction();
}

/** Number of entries to plan between yields. The value is small because planning one entry may scan every node. */
const ENTRIES_PER_STEP = 16;

/**
 * Expands a churn model into unsorted timeline entries, which `planTimeline` then sorts and validates. The result is
 * deterministic for a given state of `random`.
 *
 * @param names Names of all initial nodes.
 * @throws INVALID_SETTING if a duration or an interval is not positive.
 * @throws INVALID_REQUEST if the time range is empty, a node is unknown, or there are too many entries.
 */
export function* planChurn(churn: Churn, names: readonly string[], random: Random): Incremental<TimelineEntry[]> {
  checkChurn(churn);
  const [unknown] = churn.kind === 'trace' ? unmatchedPatterns(churn.nodes, names) : [];
  if (unknown !== undefined) throw invalidRequest(`the churn trace refers to unknown node ${quoteInput(unknown)}`);
  const nodes = names.filter((name) => matchesPatterns(churn.nodes, name));
  if (nodes.length === 0)
    throw invalidRequest(`churn selects no nodes: no node matches ${churn.nodes.join(', ') || 'an empty list'}`);
  if (isFarBeyondLimit('churnEvents', estimateEvents(churn, nodes.length))) throw tooManyEventsError();
  const entries: TimelineEntry[] = [];
  for (const entry of entriesOf(churn, nodes, names, random)) {
    if (entries.push(entry) > INPUT_LIMITS.churnEvents.max) throw tooManyEventsError();
    if (entries.length % ENTRIES_PER_STEP === 0) yield { unit: 'commands', count: entries.length };
  }
  return entries;
}

function tooManyEventsError(): Error {
  return invalidRequest(
    `churn generates more than ${INPUT_LIMITS.churnEvents.max} events; reduce its rate or duration`,
  );
}

/** Returns a low estimate of the number of entries, or 0 if the model has no steady rate. */
function estimateEvents(churn: Churn, nodes: number): number {
  const span = churn.until - churn.from;
  if (churn.kind === 'joins') return span / churn.every;
  if (churn.kind === 'crashes') return (2 * span) / (churn.every + estimateMeanMs(churn.downtime) / nodes);
  if (churn.kind !== 'sessions') return 0;
  return 2 * nodes * Math.floor(span / (estimateMeanMs(churn.uptime) + estimateMeanMs(churn.downtime)));
}

/** Returns a high estimate of the mean of `sampleDurationMs`, or Infinity if a single sample can dominate a sum. */
function estimateMeanMs(durations: DurationDistribution): number {
  if (durations.distribution === 'constant') return durations.ms + 1;
  if (durations.distribution === 'exponential') return durations.mean + 1;
  const { min, shape } = durations;
  return shape > 2 ? (min * shape) / (shape - 1) + 1 : Number.POSITIVE_INFINITY;
}

function entriesOf(
  churn: Churn,
  nodes: readonly string[],
  names: readonly string[],
  random: Random,
): Iterable<TimelineEntry> {
  if (churn.kind === 'faults') return planFaults(churn, nodes, names, random);
  if (churn.kind === 'sessions') return planSessions(churn, nodes, random);
  if (churn.kind === 'crashes') return planCrashes(churn, nodes, random);
  return churn.kind === 'joins' ? planJoins(churn, nodes, random) : planTrace(churn);
}

/**
 * Plans alternating periods of uptime and downtime. Each node has its own random sequence, so other nodes do not affect
 * its sessions.
 */
function* planSessions(churn: ChurnOf<'sessions'>, names: readonly string[], random: Random): Iterable<TimelineEntry> {
  for (const name of names) {
    const nodeRandom = random.fork(name);
    const nodes = [name];
    for (let time = churn.from; ;) {
      time += sampleDurationMs(churn.uptime, nodeRandom);
      if (time >= churn.until) break;
      yield { at: time, action: { do: 'crash', nodes } };
      time = Math.min(churn.until, time + sampleDurationMs(churn.downtime, nodeRandom));
      yield { at: time, action: { do: 'restart', nodes, memory: churn.memory } };
    }
  }
}

function* planFaults(
  churn: ChurnOf<'faults'>,
  targets: readonly string[],
  names: readonly string[],
  random: Random,
): Iterable<TimelineEntry> {
  for (const { at, end, action } of drawRandomFaults({ ...churn, targets, names }, random)) {
    if (action.do === 'fault') {
      yield { at, action: { ...action, duration: end - at } };
      continue;
    }
    const { nodes } = action;
    yield { at, action: { do: action.do, nodes } };
    yield {
      at: end,
      action: action.do === 'crash' ? { do: 'restart', nodes, memory: churn.memory } : { do: 'resume', nodes },
    };
  }
}

function* planTrace({ from, until, entries, memory }: ChurnOf<'trace'>): Iterable<TimelineEntry> {
  const down = new Set<string>();
  for (const { at, action } of entries) {
    if (from + at >= until || !('nodes' in action)) continue;
    for (const name of action.nodes) {
      if (action.do === 'crash') down.add(name);
      else down.delete(name);
    }
    yield { at: from + at, action: action.do === 'restart' ? { ...action, memory } : action };
  }
  for (const name of down) yield { at: until, action: { do: 'restart', nodes: [name], memory } };
}

/** Validates the constraints that the parser does not check for individual fields. */
function checkChurn(churn: Churn): void {
  if (churn.until <= churn.from)
    throw invalidRequest(
      `churn must end after it starts, but "until" is ${churn.until} ms and "from" is ${churn.from} ms`,
    );
  if (churn.kind === 'trace' || churn.kind === 'faults') return;
  if (churn.kind !== 'sessions') checkPositive('churn interval', churn.every, 'ms');
  if (churn.kind !== 'crashes') checkDurations('uptime', churn.uptime);
  if (churn.kind !== 'joins') checkDurations('downtime', churn.downtime);
}

/** Maximum number of random attempts to find a running node before falling back to a scan of all nodes. */
const MAX_RANDOM_PICKS = 16;

/**
 * Plans crashes as a Poisson process. A crash is skipped if no node is running. Each crash has its own random sequence.
 */
function* planCrashes(churn: ChurnOf<'crashes'>, names: readonly string[], random: Random): Iterable<TimelineEntry> {
  const downUntil = new Float64Array(names.length);
  const intervals = random.fork('gaps');
  for (let time = churn.from, number = 1; ; number++) {
    time += samplePoissonInterval(churn.every, intervals);
    const at = Math.ceil(time);
    if (at >= churn.until) return;
    const crashRandom = random.fork(`${number}`);
    const node = pickRunningNode(downUntil, at, crashRandom);
    if (node === undefined) {
      // Skip ahead to the next restart. A Poisson process is memoryless, so it can resume from that time.
      time = downUntil.reduce((first, each) => Math.min(first, each), Number.POSITIVE_INFINITY);
      continue;
    }
    const restartAt = Math.min(churn.until, at + sampleDurationMs(churn.downtime, crashRandom));
    downUntil[node] = restartAt;
    const nodes = [names[node] as string];
    yield { at, action: { do: 'crash', nodes } };
    yield { at: restartAt, action: { do: 'restart', nodes, memory: churn.memory } };
  }
}

function pickRunningNode(downUntil: Float64Array, at: number, random: Random): number | undefined {
  for (let draws = 0; draws < MAX_RANDOM_PICKS; draws++) {
    const node = random.below(downUntil.length);
    if ((downUntil[node] as number) <= at) return node;
  }
  const up = [...downUntil.keys()].filter((node) => (downUntil[node] as number) <= at);
  return up.length === 0 ? undefined : up[random.below(up.length)];
}

interface JoinedNode {
  readonly name: string;
  readonly leavesAt: number;
}

/**
 * Plans nodes that join and later leave. A new node is never linked to a node that leaves in the same millisecond. Each
 * new node has its own random sequence.
 */
function* planJoins(churn: ChurnOf<'joins'>, names: readonly string[], random: Random): Iterable<TimelineEntry> {
  let joined: JoinedNode[] = [];
  let number = 0;
  const intervals = random.fork('gaps');
  for (let time = churn.from; ;) {
    time += samplePoissonInterval(churn.every, intervals);
    const at = Math.ceil(time);
    if (at >= churn.until) return;
    joined = joined.filter(({ leavesAt }) => leavesAt > at);
    const name = `${churn.prefix}${++number}`;
    const nodeRandom = random.fork(name);
    const neighbors = sampleDistinct([...names, ...joined.map((node) => node.name)], churn.links, nodeRandom);
    const leavesAt = at + sampleDurationMs(churn.uptime, nodeRandom);
    joined.push({ name, leavesAt });
    yield { at, action: { do: 'add', name, neighbors } };
    if (leavesAt < churn.until) yield { at: leavesAt, action: { do: 'remove', nodes: [name] } };
  }
}

/** Returns `count` distinct random names, or all names if there are fewer than `count`. */
function sampleDistinct(names: readonly string[], count: number, random: Random): string[] {
  const chosen = new Set<string>();
  while (chosen.size < Math.min(count, names.length)) chosen.add(names[random.below(names.length)] as string);
  return [...chosen];
}
