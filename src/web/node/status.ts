// The state behind the dashboard: snapshots of a node, the traffic rates between them, and the warnings that they imply.
//
// All times come from the node's own clock. Rates and ages are therefore correct in virtual time, and do not depend on
// the browser's clock. None of the calls waits, so polling does not advance virtual time.

import { type Timestamp, timestampMs } from '@bufbuild/protobuf/wkt';
import type { Client } from '@connectrpc/connect';
import { readAll } from '../../../clients/typescript/src/values.js';
import {
  type Member,
  MemberState,
  type Node,
  type NodeService,
  type Peer,
  PeerReachability,
  type Route,
  type VersionVectorEntry,
} from '../../gen/web/peerster/v1/node_pb.js';
import { formatCount } from '../../text/format.js';
import { OriginFormatter, originOf } from '../../text/origin.js';
import { asSentence, formatAge, formatDuration, formatMessageId, listNames } from '../ui/text.js';

/** A snapshot of a node. */
export interface NodeStatus {
  readonly info: Node;
  /** The scope of the user's credentials, or an empty string if the node has no access control. */
  readonly scope: string;
  readonly peers: readonly Peer[];
  readonly routes: readonly Route[];
  readonly vector: readonly VersionVectorEntry[];
  /** Failed members, then departed members, then live members. Empty if the node runs without membership. */
  readonly members: readonly Member[];
  /** The node's recent counters, oldest first. The last sample belongs to this snapshot. */
  readonly samples: readonly Sample[];
}

/** A node's cumulative counters at one point in time. */
export interface Sample {
  /** Time since the node started, in milliseconds. */
  readonly uptime: number;
  readonly messages: number;
  readonly packetsIn: number;
  readonly packetsOut: number;
  /** Number of dropped packets by reason. */
  readonly drops: ReadonlyMap<string, number>;
}

/** Compares names so that `n2` precedes `n10`. */
export const compareNames = new Intl.Collator(undefined, { numeric: true }).compare;

const STATE_ORDER = [MemberState.FAILED, MemberState.LEFT, MemberState.ALIVE];

/**
 * Takes a snapshot of a node. The calls are sequential so that they occupy only one of the browser's six connections.
 *
 * @param previous The previous snapshot, whose samples are carried over unless the node has restarted.
 */
export async function readStatus(
  client: Client<typeof NodeService>,
  previous: NodeStatus | undefined,
  signal: AbortSignal,
): Promise<NodeStatus> {
  const { node, scope } = await client.getNode({}, { signal });
  const info = node as Node;
  const peers = await readAll((page) => client.listPeers(page, { signal }), 'peers');
  const routes = await readAll((page) => client.listRoutes(page, { signal }), 'routes');
  const { versionVector: vector } = await client.getVersionVector({}, { signal });
  const members = info.membership ? await readAll((page) => client.listMembers(page, { signal }), 'members') : [];
  members.sort((a, b) => STATE_ORDER.indexOf(a.state) - STATE_ORDER.indexOf(b.state) || compareNames(a.name, b.name));
  return { info, scope, peers, routes, vector, members, samples: addSample(info, previous) };
}

/** Maximum number of samples to keep. */
const MAX_SAMPLES = 61;

/** Returns the previous samples followed by the node's current counters. */
export function addSample(info: Node, previous: Pick<NodeStatus, 'info' | 'samples'> | undefined): readonly Sample[] {
  const { packets = [], drops = [] } = info.counters ?? {};
  const sample: Sample = {
    uptime: ageOf(info.startTime, info),
    messages: Number(info.newestOffset),
    packetsIn: packets.reduce((sum, { packetsIn }) => sum + Number(packetsIn), 0),
    packetsOut: packets.reduce((sum, { packetsOut }) => sum + Number(packetsOut), 0),
    drops: new Map(drops.map(({ reason, count }) => [reason, Number(count)])),
  };
  const isSameRun = previous !== undefined && runOf(previous.info) === runOf(info);
  // While virtual time is paused, each sample replaces the last one, because a rate needs a nonzero interval.
  const earlier = isSameRun ? previous.samples.filter(({ uptime }) => uptime < sample.uptime) : [];
  return [...earlier, sample].slice(-MAX_SAMPLES);
}

/** Identifies the current run of a node. A testbed node that restarts with its memory continues its run. */
export function runOf({ startTime }: Node): number {
  return toMs(startTime);
}

export type Counter = 'messages' | 'packetsIn' | 'packetsOut';

/** Returns a counter's increase per second in each interval between two samples. */
export function ratesOf(samples: readonly Sample[], counter: Counter): number[] {
  return samples.slice(1).map((sample, index) => {
    const before = samples[index] as Sample;
    return (1_000 * Math.max(0, sample[counter] - before[counter])) / (sample.uptime - before.uptime);
  });
}

/** Returns the time that has passed on the node's clock since `time`, in milliseconds. */
export function ageOf(time: Timestamp | undefined, { currentTime }: Node): number {
  return Math.max(0, toMs(currentTime) - toMs(time));
}

/** Time after which a missing response causes a warning, in milliseconds. It covers several retransmissions. */
const OVERDUE_AFTER_MS = 10_000;

/** Reports whether a response that the node has awaited since `time` should have arrived. */
export function isOverdue(time: Timestamp | undefined, info: Node): boolean {
  return ageOf(time, info) >= OVERDUE_AFTER_MS;
}

/** Age up to which a peer's last packet shows that the peer is running, in milliseconds. */
const RECENT_PACKET_MS = 3_000;

/** Reports whether a node is known to be running, because it is a live member or has just sent a packet. */
export function isRunning(node: string, { info, members, peers }: NodeStatus): boolean {
  return (
    members.some(({ name, state }) => name === node && state === MemberState.ALIVE) ||
    peers.some(
      ({ name, stopped, lastHeardTime }) => name === node && !stopped && ageOf(lastHeardTime, info) < RECENT_PACKET_MS,
    )
  );
}

function toMs(time: Timestamp | undefined): number {
  return time === undefined ? 0 : timestampMs(time);
}

/** A problem of a node, with advice on how to fix it. */
export interface Warning {
  /** `bad` if the node cannot do its job, and `warn` otherwise. */
  readonly tone: 'warn' | 'bad';
  readonly title: string;
  readonly advice: string;
  /** The tab that has the details. */
  readonly tab?: 'members' | 'peers';
}

/** Number of names to which a long list in a warning is abbreviated. */
const MAX_LISTED_NAMES = 3;

/** Title and advice for each drop reason that indicates a configuration error. */
const MISMATCHES = [
  ['wrong-key', 'Wrong cluster key.', 'has a different key. Give both nodes the same --cluster-key.'],
  ['unencrypted', 'A node has no cluster key.', 'does not encrypt its traffic. Start the sender with --cluster-key.'],
  ['no-key', 'This node has no cluster key.', 'encrypts its traffic. Start this node with --cluster-key.'],
  [
    'wrong-cluster',
    'Different mode or cluster.',
    "runs in another mode or cluster. Use --course on both nodes or on neither. This node's log has the details.",
  ],
] as const;

/**
 * Returns the node's current problems, most severe first.
 *
 * @param nameOf Returns the name of the peer at an address.
 * @param overduePartners The nodes whose acknowledgment of a private message is overdue.
 */
export function findWarnings(
  status: NodeStatus,
  nameOf: (address: string) => string,
  overduePartners: readonly string[] = [],
): Warning[] {
  const { storage, membership, stalls, backlogFull, backlogCount } = status.info;
  const warnings: Warning[] = [];
  if (storage?.full === true)
    warnings.push({
      tone: 'bad',
      title: 'The disk is full.',
      advice: `Free up space for ${storage.dataDirectory}. The node accepts no messages until then, and resumes by itself.`,
    });
  if (storage?.stalled === true)
    warnings.push({
      tone: 'bad',
      title: 'The disk has stalled.',
      advice: `Check the disk of ${storage.dataDirectory}. The node delivers no new messages until the pending write completes.`,
    });
  if (membership?.joined === false)
    warnings.push({
      tone: 'bad',
      title: 'This node has not reached a seed.',
      advice:
        'Check that a seed in --join is running, that firewalls allow UDP in both directions, and that the seed was itself started with --join and has the same --cluster and --cluster-key.',
    });
  warnings.push(...findUnreachable(status));
  if (overduePartners.length > 0)
    warnings.push({
      tone: 'warn',
      title: `Private messages to ${listNames(overduePartners, MAX_LISTED_NAMES)} are not acknowledged.`,
      advice: 'If a node will not return, open its conversation and give the messages up.',
    });
  for (const [reason, title, advice] of MISMATCHES)
    if (hasRecentDrops(status.samples, reason))
      warnings.push({
        tone: 'warn',
        title,
        advice: `This node drops packets because their sender ${advice} The log has the sender's address.`,
      });
  if (backlogFull)
    warnings.push({
      tone: 'warn',
      title: 'The backlog is full.',
      advice: `No reachable peer has this node's last ${formatCount(backlogCount, 'message')}, so publishers wait until a peer catches up. Publish more slowly, or check the peers and the network.`,
      tab: 'peers',
    });
  const [stall] = stalls;
  if (stall !== undefined) {
    const others = stalls.length > 1 ? ` Also stalled: ${formatCount(stalls.length - 1, 'other origin')}.` : '';
    const id = formatMessageId(originOf(stall), stall.lastId + 1, new OriginFormatter(status.vector.map(originOf)));
    const time = 1_000 * Number(stall.duration?.seconds ?? 0);
    warnings.push({
      tone: 'warn',
      title: `Stuck behind ${nameOf(stall.peer)}.`,
      advice: `Message ${id} has been missing for ${formatDuration(time)}. ${asSentence(stall.description)}${others}`,
    });
  }
  return warnings;
}

function findUnreachable({ info, members, peers }: NodeStatus): Warning[] {
  if (info.membership === undefined) {
    // After a restart, the reachability of a dead peer can stay unknown although messages are waiting for it.
    const isWaiting =
      (info.backlogCount > 0 || info.unconfirmedPrivateMessages !== undefined) && isOverdue(info.startTime, info);
    const isSilent = ({ reachability, lastHeardTime }: Peer): boolean =>
      reachability === PeerReachability.UNREACHABLE || (isWaiting && lastHeardTime === undefined);
    if (peers.length === 0 || !peers.every(isSilent)) return [];
    if (peers.every(({ stopped }) => stopped))
      return [
        {
          tone: 'warn',
          title: 'Every peer has stopped.',
          advice: 'Messages stay on this node until a peer starts again.',
          tab: 'peers',
        },
      ];
    const advice = 'Check that the peers are running and that firewalls allow UDP in both directions.';
    return [{ tone: 'bad', title: 'No peer is responding.', advice, tab: 'peers' }];
  }
  const failed = members.filter(({ state }) => state === MemberState.FAILED);
  const [first] = failed;
  if (first === undefined) return [];
  if (failed.length > 1 && info.membership.aliveCount === 1) {
    const advice = "This node is probably cut off from the cluster. Check this machine's network and firewall.";
    return [{ tone: 'bad', title: 'No other member is reachable.', advice, tab: 'members' }];
  }
  const names = listNames(
    failed.map(({ name }) => name),
    MAX_LISTED_NAMES,
  );
  const [title, advice] =
    failed.length === 1
      ? [
          `${names} failed ${formatAge(ageOf(first.changeTime, info))}.`,
          'No live member can reach it, so it has crashed or is cut off. Check its process and its network.',
        ]
      : [
          `${names} have failed.`,
          'No live member can reach them, so they have crashed or are cut off. Check their processes and their network.',
        ];
  return [{ tone: 'warn', title, advice, tab: 'members' }];
}

/** Time for which a dropped packet causes a warning, in milliseconds. */
const RECENT_DROP_MS = 60_000;

/** Reports whether the node is known to have dropped a packet recently. The counters alone never decrease. */
function hasRecentDrops(samples: readonly Sample[], reason: string): boolean {
  const newest = samples.at(-1);
  if (newest === undefined) return false;
  const start = newest.uptime - RECENT_DROP_MS;
  const baseline = start < 0 ? undefined : (samples.findLast(({ uptime }) => uptime <= start) ?? samples[0]);
  return (newest.drops.get(reason) ?? 0) > (baseline?.drops.get(reason) ?? 0);
}
