// `peerster status`: a summary of one node's configuration, state and traffic, or one row for each of several nodes.

import { fromTimestamp } from '../../../clients/typescript/src/durations.js';
import type { Node } from '../../../clients/typescript/src/node.js';
import { enumToString } from '../../api/messages/enums.js';
import { decodePosition } from '../../api/messages/resume-token.js';
import { REACHABILITIES, type Reachability } from '../../core/peers/reachability.js';
import { joinOrigin } from '../../core/protocol/epoch.js';
import {
  GetVersionVectorResponse,
  Node as NodeInfo,
  PeerReachability,
  SyncMode,
  type VersionVectorEntry,
} from '../../gen/peerster/v1/node.js';
import { escapeName } from '../../text/escape.js';
import { formatBytes, formatCount, formatNumber } from '../../text/format.js';
import { OriginFormatter, originOf } from '../../text/origin.js';
import { type NodeClientFlags, nodeClientParser, withNodeConnection } from '../connection/node-connection.js';
import { parseUiAddress } from '../connection/options.js';
import { isUnanswered } from '../connection/unanswered-call.js';
import { ExitError, type Io, UsageError } from '../io.js';
import { formatMinutes, formatTags } from '../output/format-values.js';
import { formatTable } from '../output/table.js';
import { commanderCommand } from '../parser/commander-command.js';
import type { Parser } from '../parser/declarations.js';

/** Maximum number of version vector entries in the text output. The JSON output has all entries. */
const MAX_SHOWN_ORIGINS = 20;

/** Time after which a node in a table counts as not answering, so that one frozen node does not hide the others. */
const ROW_TIMEOUT_MS = 10_000;

const EXAMPLES = [
  'peerster status',
  'peerster status --address 10100 --node n3',
  'peerster status --json | jq .peerCount',
  'peerster status 10000 10001 host3:10000',
];

/** The `peerster status` command. */
export const statusCommand = commanderCommand((io) =>
  nodeClientParser(
    'status',
    "Shows a node's configuration, state and traffic counters. With addresses, prints one row per node, and fails if a node does not answer.",
    EXAMPLES,
  )
    .argument('[address...]', 'API addresses of the nodes to compare', (text, earlier?: readonly string[]) => [
      ...(earlier ?? []),
      ...text.split(',').map((address) => parseUiAddress(address.trim())),
    ])
    .option('--json', 'print the status as one JSON object per node')
    .action(async (addresses: readonly string[], flags: NodeClientFlags, parser: Parser) => {
      if (addresses.length > 0 && parser.getOptionValueSource('address') === 'cli')
        throw new UsageError('--address cannot be combined with a list of addresses; add it to the list');
      if (addresses.length > 0) return compareNodes(addresses, flags, io);
      const status = await withNodeConnection(flags, fetchStatus);
      io.out(flags.json ? `${JSON.stringify(toJson(status))}\n` : formatText(status));
    }),
);

interface NodeStatus {
  readonly info: NodeInfo;
  /**
   * Uptime of the node. Undefined if the node has no API address of its own, because such a node may run in virtual
   * time.
   */
  readonly uptimeSeconds: number | undefined;
  readonly peerCount: number;
  readonly peersByReachability: Readonly<Record<Reachability, number>>;
  readonly routeCount: number;
  /** Number of messages in the log, excluding messages that were deleted by the retention policy. */
  readonly messageCount: number;
  readonly versionVector: VersionVectorEntry[];
}

async function fetchStatus(node: Node, options: { readonly signal?: AbortSignal } = {}): Promise<NodeStatus> {
  // The first call runs alone so that a connection error is reported once, with no other calls in flight.
  const info = await node.info(options);
  const [peers, routes, { versionVector }] = await Promise.all([
    node.peers(options),
    node.routes(options),
    node.rpc.getVersionVector({}, options),
  ]);
  const count = (state: PeerReachability): number => peers.filter((peer) => peer.reachability === state).length;
  return {
    info,
    uptimeSeconds: uptimeOf(info),
    peerCount: peers.length,
    peersByReachability: {
      reachable: count(PeerReachability.PEER_REACHABILITY_REACHABLE),
      unreachable: count(PeerReachability.PEER_REACHABILITY_UNREACHABLE),
      unknown: count(PeerReachability.PEER_REACHABILITY_UNKNOWN),
    },
    routeCount: routes.length,
    // The API has no message count, but the node's resume token encodes the end of the log.
    messageCount: decodePosition(info.resumeToken) - Number(info.oldestOffset) + 1,
    versionVector,
  };
}

function uptimeOf({ startTime, uiAddress }: NodeInfo): number | undefined {
  if (startTime === undefined || uiAddress === '') return undefined;
  return Math.max(0, Math.round((Date.now() - fromTimestamp(startTime)) / 1_000));
}

/** Returns the node as in the proto3 JSON of GetNode, with the counts and the version vector added. */
function toJson({ info, versionVector, ...counts }: NodeStatus): object {
  const vector = GetVersionVectorResponse.toJSON({ versionVector }) as object;
  return { ...(NodeInfo.toJSON(info) as object), ...counts, versionVector: [], ...vector };
}

type Row = { readonly address: string } & ({ readonly status: NodeStatus } | { readonly error: Error });

/** Prints one row per node. If calls fail, prints the causes to standard error and fails. */
async function compareNodes(addresses: readonly string[], flags: NodeClientFlags, io: Io): Promise<void> {
  const fetchRow = (address: string): Promise<Row> =>
    withNodeConnection({ ...flags, address }, (node) =>
      fetchStatus(node, { signal: AbortSignal.timeout(ROW_TIMEOUT_MS) }),
    ).then(
      (status) => ({ address, status }),
      (error: Error) => ({ address, error }),
    );
  const rows = await Promise.all(addresses.map(fetchRow));
  const countBehind = createBehindCounter(rows.flatMap((row) => ('status' in row ? row.status : [])));
  const toCells = (row: Row): readonly string[] => {
    if ('error' in row) return [row.address, '-', '-', '-', '-', isUnanswered(row.error.cause) ? 'no answer' : 'error'];
    const { name, backlogCount, stalls } = row.status.info;
    const causes = [...new Set(stalls.map(({ cause }) => cause))].join(', ');
    const counts = [countBehind(row.status), backlogCount].map((count) => formatNumber(count));
    return [row.address, name, ...counts, formatPeers(row.status), causes || '-'];
  };
  const toObject = (row: Row): object =>
    'error' in row
      ? { ...row, error: row.error.message }
      : { address: row.address, behindCount: countBehind(row.status), ...toJson(row.status) };
  if (flags.json) for (const row of rows) io.out(`${JSON.stringify(toObject(row))}\n`);
  else io.out(formatTable(['ADDRESS', 'NAME', 'BEHIND', 'BACKLOG', 'PEERS', 'PROBLEM'], rows.map(toCells)));
  const failures = rows.filter((row) => 'error' in row);
  for (const { address, error } of failures)
    io.err(`peerster status: ${error.message.includes(address) ? '' : `${address}: `}${error.message}\n`);
  if (failures.length > 0) throw new ExitError(1);
}

/**
 * Returns a function that counts the rumor IDs that a node is missing and that another of the nodes has. Nodes in
 * different modes or clusters never exchange rumors, so they are not compared.
 */
function createBehindCounter(nodes: readonly NodeStatus[]): (node: NodeStatus) => number {
  const groupOf = ({ info }: NodeStatus): string => `${info.course} ${info.cluster}`;
  const lastIdsByGroup = new Map<string, Map<string, number>>();
  for (const node of nodes) {
    const lastIds = lastIdsByGroup.get(groupOf(node)) ?? new Map<string, number>();
    lastIdsByGroup.set(groupOf(node), lastIds);
    for (const entry of node.versionVector)
      lastIds.set(originOf(entry), Math.max(entry.lastId, lastIds.get(originOf(entry)) ?? 0));
  }
  return (node) => {
    const total = [...(lastIdsByGroup.get(groupOf(node))?.values() ?? [])].reduce((sum, lastId) => sum + lastId, 0);
    return node.versionVector.reduce((rest, { lastId }) => rest - lastId, total);
  };
}

function formatText(status: NodeStatus): string {
  const origins = new OriginFormatter([...status.versionVector, ...status.info.stalls].map(originOf));
  const sections = [
    formatSummary(status),
    formatStalls(status.info, origins),
    formatVersionVector(status.versionVector, origins),
    formatTraffic(status.info),
    formatDrops(status.info),
  ];
  return sections.filter((section) => section !== '').join('\n');
}

function formatSummary(status: NodeStatus): string {
  const { info, uptimeSeconds, routeCount, messageCount } = status;
  const { storage } = info;
  const rows: readonly (readonly [label: string, value: string])[] = [
    ['Name', info.name],
    info.cluster === '' ? ['Mode', info.course ? 'course' : 'default'] : ['Cluster', info.cluster],
    ...describeCluster(info),
    ['Version', info.version],
    ['Commit', info.commit],
    ['Gossip address', info.gossipAddress],
    ['API address', info.uiAddress],
    ['Strategy', info.strategy || 'custom'],
    ['Uptime', uptimeSeconds === undefined ? '' : formatMinutes(uptimeSeconds)],
    [
      'Storage',
      storage === undefined
        ? 'in memory'
        : `${storage.dataDirectory} (sync mode: ${enumToString(SyncMode, storage.syncMode)})${storage.full ? ', disk is full' : ''}${storage.stalled ? ', disk has stalled' : ''}`,
    ],
    ['Peers', formatPeers(status)],
    ['Routes', formatNumber(routeCount)],
    ['Messages', formatNumber(messageCount)],
    [
      'Replication',
      info.stalls.length === 0 ? 'no stalls' : `stalled for ${formatCount(info.stalls.length, 'origin')}`,
    ],
    ['Backlog', formatBacklog(info)],
  ];
  return rows.map(([label, value]) => `${`${label}:`.padEnd(17)}${value === '' ? '-' : escapeName(value)}\n`).join('');
}

/** Returns the summary rows about encryption and membership, which exist only in a cluster. */
function describeCluster({ cluster, encrypted, membership }: NodeInfo): (readonly [label: string, value: string])[] {
  if (cluster === '') return [];
  const encryption = ['Encryption', encrypted ? 'enabled' : 'disabled (no --cluster-key)'] as const;
  if (membership === undefined) return [encryption, ['Membership', 'disabled (no --join or --membership)']];
  const { joined, aliveCount, failedCount, leftCount, neighborCount, tags } = membership;
  return [
    encryption,
    ['Membership', `${joined ? 'joined' : 'waiting for a seed'}, ${formatCount(neighborCount, 'neighbor')}`],
    [
      'Members',
      `${formatNumber(aliveCount)} alive, ${formatNumber(failedCount)} failed, ${formatNumber(leftCount)} left`,
    ],
    ['Tags', formatTags(tags)],
  ];
}

function formatBacklog({ backlogCount, backlogFull }: NodeInfo): string {
  if (backlogCount === 0) return 'none';
  return `${formatCount(backlogCount, 'message')} that no reachable peer has${backlogFull ? ' (full; publishers wait)' : ''}`;
}

function formatPeers({ peerCount, peersByReachability: counts }: NodeStatus): string {
  const parts = REACHABILITIES.filter((state) => counts[state] > 0).map(
    (state) => `${formatNumber(counts[state])} ${state}`,
  );
  return peerCount === 0 ? '0' : `${formatNumber(peerCount)} (${parts.join(', ')})`;
}

function formatVersionVector(entries: readonly VersionVectorEntry[], origins: OriginFormatter): string {
  // A name has one entry per epoch. The latest epoch comes last and replaces the others here.
  const latest = new Map(entries.map((entry) => [entry.origin, entry]));
  const rows = [...latest.values()]
    .slice(0, MAX_SHOWN_ORIGINS)
    .map((entry) => [origins.format(originOf(entry)), String(entry.lastId)]);
  const omitted = latest.size - rows.length;
  const note = omitted > 0 ? `... and ${formatNumber(omitted)} more; use --json to list all origins\n` : '';
  return formatSection(['ORIGIN', 'LAST ID'], rows) + note;
}

/** Formats the stalled origins as a table, followed by an explanation of each cause. */
function formatStalls({ stalls }: NodeInfo, origins: OriginFormatter): string {
  const shown = stalls.slice(0, MAX_SHOWN_ORIGINS);
  const rows = shown.map(({ origin, epoch = '', peer, lastId, peerLastId, duration, cause }) => [
    origins.format(joinOrigin(origin, epoch)),
    peer,
    String(lastId),
    String(peerLastId),
    formatMinutes(Number(duration?.seconds ?? 0)),
    cause,
  ]);
  const notes = new Set(shown.map(({ cause, description }) => `${cause}: ${description}\n`));
  const omitted = stalls.length - shown.length;
  return [
    formatSection(['STALLED ORIGIN', 'PEER', 'LAST ID', 'PEER LAST ID', 'FOR', 'LIKELY CAUSE'], rows),
    omitted > 0 ? `... and ${formatNumber(omitted)} more; use --json to list all stalls\n` : '',
    ...notes,
  ].join('');
}

function formatTraffic({ counters }: NodeInfo): string {
  const rows = (counters?.packets ?? []).map(({ kind, packetsIn, bytesIn, packetsOut, bytesOut }) => [
    kind,
    formatNumber(Number(packetsIn)),
    formatBytes(Number(bytesIn)),
    formatNumber(Number(packetsOut)),
    formatBytes(Number(bytesOut)),
  ]);
  return formatSection(['PACKET KIND', 'PACKETS IN', 'BYTES IN', 'PACKETS OUT', 'BYTES OUT'], rows);
}

function formatDrops({ counters }: NodeInfo): string {
  const rows = (counters?.drops ?? []).map(({ reason, count }) => [reason, formatNumber(Number(count))]);
  return formatSection(['DROP REASON', 'PACKETS'], rows);
}

/** Formats a table, or returns an empty string if there are no rows. */
function formatSection(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  return rows.length === 0 ? '' : formatTable(headings, rows);
}
