// Builds the entries of the Events panel by merging rumor publications with topology changes. Similar changes that
// occur close together are grouped, so that crashing 50 nodes produces one entry.

import { formatNames } from '../../testbed/scenario/node-patterns.js';
import { shorten } from '../ui/text.js';
import type { Change, NodeChange } from './model/changes.js';
import type { NetworkModel } from './model/network-model.js';
import type { RumorRecord } from './model/rumors.js';

/** An entry in the event list: a publication or a group of similar changes. `at` is in milliseconds of network time. */
export type Happening =
  | { readonly kind: 'publication'; readonly at: number; readonly rumor: RumorRecord }
  | { readonly kind: 'change'; readonly at: number; readonly changes: readonly [Change, ...Change[]] };

type KnownPast = Pick<NetworkModel, 'changes' | 'rumors'>;

/** Window within which consecutive changes of the same kind are grouped, in milliseconds of network time. */
const TOGETHER = 100;

/** Yields the publications and grouped changes of a network, newest first. */
export function* happeningsOf({ changes: { changes }, rumors }: KnownPast): Generator<Happening> {
  const published = rumors.newest.values();
  let rumor = published.next().value;
  for (let index = changes.length - 1; index >= 0; ) {
    const together = togetherUntil(changes, index);
    const { at } = together[0];
    for (; rumor !== undefined && rumor.publishedAt > at; rumor = published.next().value) yield toPublication(rumor);
    yield { kind: 'change', at, changes: together };
    index -= together.length;
  }
  for (; rumor !== undefined; rumor = published.next().value) if (rumor.publishedAt >= 0) yield toPublication(rumor);
}

/** Returns the times of the nearest events before and after `time`, defaulting to 0 and Infinity. */
export function happeningsAround(past: KnownPast, time: number): { before: number; after: number } {
  const times = [...happeningsOf(past)].map(
    (happening) => (happening.kind === 'change' ? (happening.changes.at(-1) as Change) : happening).at,
  );
  return { before: times.find((at) => at < time) ?? 0, after: times.findLast((at) => at > time) ?? Infinity };
}

function toPublication(rumor: RumorRecord): Happening {
  return { kind: 'publication', at: rumor.publishedAt, rumor };
}

/** Returns the change at index `last` and the similar changes that immediately precede it, oldest first. */
function togetherUntil(changes: readonly Change[], last: number): readonly [Change, ...Change[]] {
  const change = changes[last] as Change;
  let first = last;
  while (first > 0 && isAlike(changes[first - 1] as Change, change)) first--;
  return changes.slice(first, last + 1) as [Change, ...Change[]];
}

function isAlike(earlier: Change, later: Change): boolean {
  if (later.at - earlier.at > TOGETHER) return false;
  if (earlier.kind === 'node') return later.kind === 'node' && earlier.change === later.change;
  if (earlier.kind === 'link') return later.kind === 'link' && earlier.isUp === later.isUp;
  return later.kind === 'fault' && earlier.isInForce === later.isInForce;
}

type KnownNames = Pick<NetworkModel, 'nodes' | 'faultsById'>;

/** Maximum number of characters quoted from a message. */
const MOST_QUOTED = 80;

/** Singular and plural verb phrases for each kind of node change. */
const NODE_CHANGES: Readonly<Record<NodeChange, readonly [string, string]>> = {
  added: ['was added', 'were added'],
  crashed: ['crashed', 'crashed'],
  restarted: ['restarted with saved state', 'restarted with saved state'],
  'restarted-without-state': ['restarted without state', 'restarted without state'],
  paused: ['was paused', 'were paused'],
  resumed: ['was resumed', 'were resumed'],
  removed: ['was removed', 'were removed'],
};

/** Describes an event in one sentence, without a final period. */
export function describeHappening(happening: Happening, names: KnownNames): string {
  if (happening.kind === 'change') return describeChanges(happening.changes, names);
  const { origin, id, text } = happening.rumor;
  return text === '' ? `${origin} published message ${id}` : `${origin} published “${shorten(text, MOST_QUOTED)}”`;
}

/** Describes a group of changes of the same kind. */
function describeChanges(changes: readonly [Change, ...Change[]], { nodes, faultsById }: KnownNames): string {
  const [first] = changes;
  const name = (node: number): string => nodes.nameOf(node);
  if (first.kind === 'node') {
    const names = changes.flatMap((change) => (change.kind === 'node' ? [name(change.node)] : []));
    return `${listNames(names)} ${NODE_CHANGES[first.change][names.length === 1 ? 0 : 1]}`;
  }
  if (first.kind === 'link') {
    const pairs = changes.flatMap((change) =>
      change.kind === 'link' ? [`${name(change.a)} and ${name(change.b)}`] : [],
    );
    return `${formatNames(pairs, 3)} ${first.isUp ? 'were linked' : 'were unlinked'}`;
  }
  const faults = changes.flatMap((change) => (change.kind === 'fault' ? [faultsById.get(change.id)] : []));
  const words = faults.map((fault) => (fault === undefined ? 'a fault' : `the ${fault.description}`));
  return `${formatNames(words, 3)} ${first.isInForce ? 'started' : 'ended'}`;
}

/** Formats names for use in a sentence, for example `n1, n2 and n3` or `n1, n2, n3 and 4 more`. */
export function listNames(names: readonly string[], most = 5): string {
  const [last, ...before] = names.toReversed();
  if (last === undefined) return 'no nodes';
  if (names.length > most + 1) return formatNames(names, most);
  return before.length === 0 ? last : `${before.toReversed().join(', ')} and ${last}`;
}
