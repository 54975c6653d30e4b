// Builds the responses of GetNode and GetVersionVector.

import { toDuration, toTimestamp } from '../../../clients/typescript/src/durations.js';
import { STALL_CAUSES } from '../../core/delivery/stall-detector.js';
import { formatAddress } from '../../core/protocol/address.js';
import { DROP_REASONS } from '../../core/protocol/events.js';
import { toModeOptions } from '../../core/protocol/node-mode.js';
import { SETTING_DEFINITIONS, SETTING_NAMES, type Settings, settingUnit } from '../../core/protocol/settings.js';
import {
  type Counters,
  type GetVersionVectorResponse,
  type MembershipSummary,
  type Node,
  type NodeStorage,
  type PacketCount,
  type ReplicationStall,
  type Setting,
  SyncMode,
  type UnconfirmedPrivateMessages,
} from '../../gen/peerster/v1/node.js';
import type { NodeControl, ReadonlyNodeControl, StorageControl } from '../../node/control/node-control.js';
import { listVersionVector } from '../../node/control/version-vector.js';
import { splitOrigin } from '../../text/origin.js';
import { COMMIT } from '../../version.js';
import { ALL_COUNTER_LABELS, type PacketCounters } from '../../wire/packet-counters.js';
import { stringToEnum } from '../messages/enums.js';
import { toVersionVectorEntry } from '../messages/event-messages.js';
import { encodeResumeToken } from '../messages/resume-token.js';
import type { ReadonlyServiceContext } from '../service-context.js';

export function describeNode(control: NodeControl, version: string): Node {
  const { log, strategyName, settings, mode, backlogCount, hasFullBacklog } = control.query((node) => node);
  return {
    ...getNodeIdentity(control),
    version,
    commit: COMMIT ?? '',
    cluster: toModeOptions(mode).cluster ?? '',
    course: mode.kind === 'course',
    strategy: strategyName,
    settings: describeSettings(settings),
    startTime: toTimestamp(control.info.startTime),
    counters: toCountersMessage(control.counters, control.sendErrorCount, control.receiveBufferErrorCount()),
    resumeToken: encodeResumeToken(log, control.info.incarnation, log.end),
    oldestOffset: BigInt(log.oldest + 1),
    newestOffset: BigInt(log.end),
    currentTime: toTimestamp(control.wallTime(control.clock.now())),
    storage: describeStorage(control.storage, log.durable?.isStalled === true),
    stalls: describeStalls(control),
    backlogCount,
    backlogFull: hasFullBacklog,
    unconfirmedPrivateMessages: describeUnconfirmedMessages(control),
    membership: describeMembership(control),
    encrypted: control.info.isEncrypted === true,
  };
}

function describeUnconfirmedMessages(control: NodeControl): UnconfirmedPrivateMessages | undefined {
  const { nextHops, destinations } = control.query((node) => node.unconfirmedPrivateMessages);
  if (nextHops.length + destinations.length === 0) return undefined;
  return { nextHops: nextHops.map((peer) => formatAddress(peer)), destinations: [...destinations] };
}

function describeMembership(control: NodeControl): MembershipSummary | undefined {
  const { membership, name } = control.query((node) => node);
  if (membership === undefined) return undefined;
  return {
    joined: membership.hasJoined,
    aliveCount: membership.count('alive'),
    failedCount: membership.count('failed'),
    leftCount: membership.count('left'),
    neighborCount: membership.find(name)?.neighbors.length ?? 0,
    tags: { ...membership.tags },
  };
}

function describeStalls(control: NodeControl): ReplicationStall[] {
  const now = control.clock.now();
  return control
    .query((node) => node.listStalls(now))
    .map(({ origin, peer, nextId, peerNextId, since, cause }) => ({
      ...splitOrigin(origin),
      peer: formatAddress(peer),
      lastId: nextId - 1,
      peerLastId: peerNextId - 1,
      duration: toDuration(Math.round(now - since)),
      cause,
      description: STALL_CAUSES[cause],
    }));
}

function describeStorage(storage: StorageControl | undefined, stalled: boolean): NodeStorage | undefined {
  if (storage === undefined) return undefined;
  const { directory, sync, full } = storage;
  return { dataDirectory: directory, syncMode: stringToEnum(SyncMode, sync), full: full !== undefined, stalled };
}

export function getVersionVector({ control }: ReadonlyServiceContext): GetVersionVectorResponse {
  return { versionVector: control.query(listVersionVector).map(toVersionVectorEntry) };
}

export function describeSettings(settings: Settings): Setting[] {
  return SETTING_NAMES.map((name) => ({
    name,
    value: Number(settings[name]),
    unit: settingUnit(SETTING_DEFINITIONS[name]),
  }));
}

/** Returns a node's name, incarnation and addresses. */
export function getNodeIdentity({
  info,
}: ReadonlyNodeControl): Pick<Node, 'name' | 'incarnation' | 'gossipAddress' | 'uiAddress'> {
  return {
    name: info.name,
    incarnation: info.incarnation,
    gossipAddress: info.gossipAddress,
    uiAddress: info.uiAddress,
  };
}

/**
 * Converts packet counters to the API's message. `receiveErrorCount` is the number of datagrams that the operating
 * system dropped because the receive buffer was full, or undefined if that number is unavailable.
 */
export function toCountersMessage(
  counters: PacketCounters,
  sendErrorCount: number,
  receiveErrorCount: number | undefined,
): Counters {
  return {
    packets: packetCounts(counters),
    drops: DROP_REASONS.map((reason) => ({ reason, count: BigInt(counters.drops[reason]) })).filter(
      ({ count }) => count > 0n,
    ),
    sendErrorCount: BigInt(sendErrorCount),
    receiveBufferErrorCount: receiveErrorCount === undefined ? undefined : BigInt(receiveErrorCount),
  };
}

function packetCounts(counters: PacketCounters): PacketCount[] {
  return ALL_COUNTER_LABELS.map((kind) => ({ kind, tally: counters.byKind[kind] }))
    .filter(({ tally }) => tally.packetsIn > 0 || tally.packetsOut > 0)
    .map(({ kind, tally }) => ({
      kind,
      packetsIn: BigInt(tally.packetsIn),
      bytesIn: BigInt(tally.bytesIn),
      packetsOut: BigInt(tally.packetsOut),
      bytesOut: BigInt(tally.bytesOut),
    }));
}
