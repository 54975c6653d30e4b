// Builds the entries of the Events panel by merging rumor publications, topology changes and member reports. Similar
// changes that occur close together are grouped, so that crashing 50 nodes produces one entry.

import { nodeNameOf } from '../../core/protocol/epoch.js';
import { MemberChangeReason } from '../../gen/web/peerster/v1/node_pb.js';
import { formatNames } from '../../testbed/scenario/node-patterns.js';
import { listNames, truncate } from '../ui/text.js';
import type { NodeChange, TopologyChange } from './model/changes.js';
import type { MemberReport } from './model/member-views.js';
import type { NetworkModel } from './model/network-model.js';
import type { TrackedRumor } from './model/rumors.js';

/** A publication, a group of similar changes or a member report. `at` is in milliseconds of network time. */
export type EventListEntry =
  | { readonly kind: 'publication'; readonly at: number; readonly rumor: TrackedRumor }
  | { readonly kind: 'member'; readonly at: number; readonly report: MemberReport }
  | { readonly kind: 'change'; readonly at: number; readonly changes: readonly [TopologyChange, ...TopologyChange[]] };

type EventSources = Pick<NetworkModel, 'changes' | 'rumors' | 'members'>;

/** Window within which consecutive changes of the same kind are grouped, in milliseconds of network time. */
const GROUPING_WINDOW_MS = 100;

/** Yields the publications, grouped changes and member reports of a network, newest first. */
export function* listEvents(sources: EventSources): Generator<EventListEntry> {
  const reports = sources.members.reports.map((report) => ({ kind: 'member', at: report.at, report }) as const);
  for (const entry of listPublicationsAndChanges(sources)) {
    yield* reports.splice(reports.findLastIndex(({ at }) => at < entry.at) + 1).reverse();
    yield entry;
  }
  yield* reports.reverse();
}

function* listPublicationsAndChanges({ changes: { changes }, rumors }: EventSources): Generator<EventListEntry> {
  const published = rumors.newest.values();
  let rumor = published.next().value;
  for (let index = changes.length - 1; index >= 0;) {
    const last = changes[index] as TopologyChange;
    for (; rumor !== undefined && !isBefore(rumor, last); rumor = published.next().value)
      if (rumor.publishedAt >= 0) yield toPublication(rumor);
    const group = groupEndingAt(changes, index, rumor);
    yield { kind: 'change', at: group[0].at, changes: group };
    index -= group.length;
  }
  for (; rumor !== undefined; rumor = published.next().value) if (rumor.publishedAt >= 0) yield toPublication(rumor);
}

/** Returns the times of the nearest events before and after `time`, defaulting to 0 and Infinity. */
export function adjacentEventTimes(past: EventSources, time: number): { before: number; after: number } {
  const times = [...listEvents(past)].map(endTimeOf).sort((a, b) => b - a);
  return { before: times.find((at) => at < time) ?? 0, after: times.findLast((at) => at > time) ?? Infinity };
}

/** Returns the time of the last change in an entry, at which the graph shows the effect of the whole entry. */
export function endTimeOf(entry: EventListEntry): number {
  if (entry.kind === 'member') return entry.report.lastAt;
  return (entry.kind === 'change' ? (entry.changes.at(-1) as TopologyChange) : entry).at;
}

/** Returns a key that identifies an entry across renders. */
export function keyOfEvent(entry: EventListEntry): string {
  if (entry.kind === 'member') return `${entry.at} ${entry.report.reason} ${entry.report.members[0]}`;
  return entry.kind === 'publication' ? entry.rumor.key : `${entry.changes[0].offset}`;
}

/** Reports whether a rumor was published before a change. While the clock is paused, only their offsets differ. */
function isBefore({ publishedAt, offset }: TrackedRumor, change: TopologyChange): boolean {
  return publishedAt === change.at ? offset <= (change.offset ?? 0) : !(publishedAt > change.at);
}

function toPublication(rumor: TrackedRumor): EventListEntry {
  return { kind: 'publication', at: rumor.publishedAt, rumor };
}

/** Returns the change at index `last` and the similar changes between `previous` and that change, oldest first. */
function groupEndingAt(
  changes: readonly TopologyChange[],
  last: number,
  previous: TrackedRumor | undefined,
): readonly [TopologyChange, ...TopologyChange[]] {
  const change = changes[last] as TopologyChange;
  let first = last;
  const belongs = (earlier: TopologyChange): boolean =>
    isSimilar(earlier, change) && (previous === undefined || isBefore(previous, earlier));
  while (first > 0 && belongs(changes[first - 1] as TopologyChange)) first--;
  return changes.slice(first, last + 1) as [TopologyChange, ...TopologyChange[]];
}

function isSimilar(earlier: TopologyChange, later: TopologyChange): boolean {
  if (later.at - earlier.at > GROUPING_WINDOW_MS) return false;
  if (earlier.kind === 'node') return later.kind === 'node' && earlier.change === later.change;
  if (earlier.kind === 'link') return later.kind === 'link' && earlier.isUp === later.isUp;
  return later.kind === 'fault' && earlier.isActive === later.isActive;
}

type NameSources = Pick<NetworkModel, 'nodes'>;

/** Maximum number of characters quoted from a message. */
const MAX_QUOTED_CHARACTERS = 80;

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
export function describeEvent(entry: EventListEntry, names: NameSources): string {
  if (entry.kind === 'change') return describeChanges(entry.changes, names);
  if (entry.kind === 'member') return describeReport(entry.report, names);
  const { origin, label, text } = entry.rumor;
  return text === ''
    ? `${nodeNameOf(origin)} published ${label}`
    : `${nodeNameOf(origin)} published ${label} “${truncate(text, MAX_QUOTED_CHARACTERS)}”`;
}

/** The state in which nodes list a member after each kind of change. */
const REPORTED_STATES: Readonly<Partial<Record<MemberChangeReason, string>>> = {
  [MemberChangeReason.RECOVERED]: 'alive again',
  [MemberChangeReason.RESTARTED]: 'alive after a restart',
  [MemberChangeReason.UNREACHABLE]: 'failed',
  [MemberChangeReason.LEFT]: 'left',
  [MemberChangeReason.NAME_CONFLICT]: 'left after a name conflict',
};

function describeReport({ reason, members, observers }: MemberReport, { nodes }: NameSources): string {
  const names = listNames(nodes.namesOf(members));
  if (reason === MemberChangeReason.JOINED) return `${names} joined the cluster`;
  const subject = observers.length > 2 ? `${observers.length} nodes` : listNames(nodes.namesOf(observers));
  return `${subject} marked ${names} as ${REPORTED_STATES[reason]}`;
}

/** Describes a group of changes of the same kind. */
function describeChanges(changes: readonly [TopologyChange, ...TopologyChange[]], { nodes }: NameSources): string {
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
  const descriptions = changes.flatMap((change) =>
    change.kind === 'fault' ? [`the ${change.fault.description}`] : [],
  );
  return `${formatNames(descriptions, 3)} ${first.isActive ? 'started' : 'ended'}`;
}
