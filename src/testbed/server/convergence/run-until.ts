// NetworkService handlers that wait for a duration, a condition or convergence, and the part of Explain that
// diagnoses missing rumors. In an emulated network, waiting advances virtual time.

import { toDuration } from '../../../../clients/typescript/src/durations.js';
import { scheduleBeforeDeadline } from '../../../api/call-context.js';
import { toMilliseconds } from '../../../api/messages/durations.js';
import { stringToEnum } from '../../../api/messages/enums.js';
import { invalidRequest, PeersterError } from '../../../core/protocol/errors.js';
import type { VersionVectorEntry } from '../../../gen/peerster/v1/node.js';
import * as api from '../../../gen/peerster/v1alpha/network.js';
import { hasUnsavedRumors } from '../../../node/control/version-vector.js';
import { timeoutSignal } from '../../../system/system-clock.js';
import { checkInputLimit } from '../../../text/input-limits.js';
import { type OriginFormatter, originOf, splitOrigin, validateEpoch } from '../../../text/origin.js';
import {
  type DeliveryObstacle,
  DeliveryObstacleFinder,
  findMissingRumors,
  formatObstacle,
  formatRumors,
  hasRumor,
  highestStoredId,
  type MissingRumor,
  type NodeNameLookup,
} from '../../checker/missing-rumors.js';
import { type ConflictScope, describeConflicts } from '../../checker/reused-ids.js';
import { createTrueForAllIndexesCheck, isRunning, makeConvergenceCheck } from '../../engines/convergence.js';
import { type Engine, listRemoteNodes } from '../../engines/engine.js';
import { formatNames } from '../../scenario/node-patterns.js';
import type { HostedNetwork, NetworkHandler } from '../hosted-network.js';
import { resolveNodeIndex, selectNodes } from '../select-nodes.js';
import { readEventFilter } from '../watch-network.js';
import { Settlement } from './settlement.js';

/** Default timeout of a wait, in milliseconds of network time. */
const DEFAULT_TIMEOUT_MS = 3_600_000;

interface WaitCondition {
  readonly holds: () => boolean;
  /** The rumors on which the nodes must agree once the condition holds. */
  readonly scope?: ConflictScope;
  close?(): void;
}

const NEVER: WaitCondition = { holds: () => false };

/** Waits until the requested amount of network time has passed. Throws INVALID_REQUEST or CLOSED. */
export const advance: NetworkHandler<'advance'> = async (hosted, { duration }, { signal }) => {
  if (duration === undefined) throw invalidRequest('duration is required');
  const ms = toMilliseconds(duration, 'duration');
  await wait(hosted, NEVER, hosted.end?.limit(ms) ?? ms, signal);
  const { engine, radio } = hosted;
  // Real nodes take time to change their links. After advancing by a travel time, the caller expects the final links.
  if (radio !== undefined && !engine.time.isVirtual) await hosted.runExclusively(() => radio.updateTravelers());
  return { time: toDuration(engine.time.now) };
};

/** Waits until a condition is met or the timeout expires. Throws like `wait`, or INVALID_REQUEST or UNKNOWN_NODE. */
export const runUntil: NetworkHandler<'runUntil'> = async (hosted, request, { signal }) => {
  const timeoutMs = request.timeout === undefined ? DEFAULT_TIMEOUT_MS : toMilliseconds(request.timeout, 'timeout');
  const { condition } = request;
  const isMet = await (condition?.$case === 'converged'
    ? waitUntilConverged(hosted, new Settlement(hosted), timeoutMs, signal)
    : condition?.$case === 'delivered'
      ? waitUntilDelivered(hosted, condition.value, timeoutMs, signal)
      : wait(hosted, condition === undefined ? NEVER : eventCondition(hosted, condition.value), timeoutMs, signal));
  return { conditionMet: isMet, time: toDuration(hosted.engine.time.now) };
};

/**
 * Waits until the network has converged. After the timeout, or shortly before the call's deadline, throws TIMED_OUT
 * with an explanation of what has not settled. Can also throw like `wait`, or INVALID_REQUEST.
 */
export const awaitConverged: NetworkHandler<'awaitConverged'> = async (hosted, { timeout }, call) => {
  const { engine, network } = hosted;
  const timeoutMs =
    timeout === undefined
      ? engine.time.isVirtual
        ? DEFAULT_TIMEOUT_MS
        : Number.POSITIVE_INFINITY
      : toMilliseconds(timeout, 'timeout');
  const settlement = new Settlement(hosted);
  let hasConverged = false;
  const deadline = new AbortController();
  const cancelDeadline = scheduleBeforeDeadline(call, () => deadline.abort());
  try {
    const signal = AbortSignal.any([call.signal, deadline.signal]);
    hasConverged = await waitUntilConverged(hosted, settlement, timeoutMs, signal);
  } catch (error) {
    if (!deadline.signal.aborted) throw error;
  } finally {
    cancelDeadline();
  }
  // A short deadline can abort the wait before its first check.
  hasConverged ||=
    deadline.signal.aborted &&
    makeConvergenceCheck(engine, network.convergenceTarget)() &&
    settlement.isSettled &&
    network.reusedIds.find().length === 0;
  if (!hasConverged)
    throw new PeersterError(
      'TIMED_OUT',
      `the network has not converged: ${explainNetwork(hosted, settlement).description}`,
    );
  const versionVector = [...network.convergenceTarget.nextIds()].map(([origin, nextId]) => ({
    ...splitOrigin(origin),
    lastId: nextId - 1,
  }));
  return { time: toDuration(engine.time.now), versionVector: hosted.latestOrigins.disambiguate(versionVector) };
};

/**
 * Waits for a condition and reports whether it was met. Throws INVALID_STATE if nodes have different messages under an
 * ID in the condition's scope, PROGRAM_FAILED if the scope covers all nodes and a node is down after a failure, CLOSED
 * if the network closes, and the signal's reason if the call is canceled.
 */
export async function wait(
  hosted: HostedNetwork,
  condition: WaitCondition,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  const { closing, engine, network } = hosted;
  const { scope } = condition;
  const isDecided = scope === undefined ? () => true : network.reusedIds.makeDecisionCheck(scope);
  try {
    hosted.checkOpen();
    const holds = (): boolean => {
      // A wait for all nodes would otherwise succeed without the nodes that have failed.
      if (scope !== undefined && scope.nodes === undefined) checkNoNodeHasFailed(hosted);
      return condition.holds() && isDecided();
    };
    const isMet = await engine.time.until(holds, timeoutMs, AbortSignal.any([signal, closing]));
    if (isMet && scope !== undefined) network.reusedIds.checkAgreement(scope);
    return isMet;
  } catch (error) {
    hosted.checkOpen();
    throw error;
  } finally {
    condition.close?.();
  }
}

function checkNoNodeHasFailed({ network }: HostedNetwork): void {
  const [failure] = network.evidence.failedNodes.values();
  if (failure !== undefined) throw new PeersterError('PROGRAM_FAILED', failure);
}

/** Waits until the selected nodes have the rumors of a version vector. Returns false on a timeout. */
async function waitUntilDelivered(
  hosted: HostedNetwork,
  delivered: api.DeliveredCondition,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  const { engine } = hosted;
  if (engine.time.isVirtual) return wait(hosted, vectorCondition(hosted, delivered), timeoutMs, signal);
  await waitForPublications(hosted, delivered.versionVector, signal);
  const condition = vectorCondition(hosted, delivered);
  if (await wait(hosted, condition, timeoutMs, signal)) return true;
  // A short wait can end before the engine has refreshed the version vectors.
  await engine.refreshVectors();
  return wait(hosted, condition, 0, signal);
}

/** Interval between checks of whether a network on real sockets has settled, in milliseconds. */
const SETTLEMENT_POLL_MS = 25;

/** Waits until all running nodes have the same rumors and everything else has settled. Returns false on a timeout. */
async function waitUntilConverged(
  hosted: HostedNetwork,
  settlement: Settlement,
  timeoutMs: number,
  signal: AbortSignal,
): Promise<boolean> {
  const { engine, network } = hosted;
  const { time } = engine;
  const haveSameRumors = makeConvergenceCheck(engine, network.convergenceTarget);
  const holds = (): boolean => haveSameRumors() && settlement.isSettled;
  if (time.isVirtual) return wait(hosted, { holds, scope: {} }, timeoutMs, signal);
  await waitForReportedVectors(engine, timeoutMs, signal);
  const end = time.now + timeoutMs;
  const mayHold = (): boolean => haveSameRumors() && network.members?.isAccurate !== false;
  while (await wait(hosted, { holds: mayHold, scope: {} }, Math.max(0, end - time.now), signal)) {
    await settlement.refresh(signal);
    signal.throwIfAborted();
    if (holds()) return true;
    if (time.now >= end) break;
    await wait(hosted, NEVER, SETTLEMENT_POLL_MS, signal);
  }
  return false;
}

/** Creates a condition that is met when the selected nodes, or by default all nodes that are up, have saved the rumors. */
function vectorCondition(
  { engine, random, latestOrigins }: HostedNetwork,
  { nodes, versionVector }: api.DeliveredCondition,
): WaitCondition {
  checkInputLimit('versionVector', versionVector.length, 'delivered.version_vector');
  const invalid = versionVector.find(({ origin, lastId }) => origin === '' || lastId === 0);
  if (versionVector.length === 0 || invalid !== undefined)
    throw invalidRequest(
      'delivered.version_vector must have at least one entry, and each entry requires an origin and a last_id of at least 1',
    );
  for (const { epoch = '' } of versionVector) validateEpoch(epoch);
  const selected = nodes === undefined ? undefined : selectNodes(engine, nodes, random);
  const holdsAt = (index: number): boolean => {
    const node = selected?.[index] ?? index;
    if (selected === undefined && engine.state(node) !== 'up') return true;
    if (versionVector.some((each) => engine.nextId(node, latestOrigins.resolve(each)) <= each.lastId)) return false;
    const { core, isSavingLog } = engine.instance(node);
    if (!isSavingLog || core === undefined || engine.state(node) !== 'up') return true;
    const resolved = versionVector.map((each) => ({ ...each, ...splitOrigin(latestOrigins.resolve(each)) }));
    return !hasUnsavedRumors(core, resolved);
  };
  const holdsAtAll = createTrueForAllIndexesCheck(() => selected?.length ?? engine.names.length, holdsAt);
  return {
    // If no node is up, the default selection is empty, and even a rumor that was never published would count.
    holds: () =>
      holdsAtAll() && (selected !== undefined || engine.names.some((_, node) => engine.state(node) === 'up')),
    scope: { nodes: selected, versionVector },
  };
}

/** Creates a condition that is met after `count` more events have matched the filter. */
function eventCondition({ engine, eventLog }: HostedNetwork, { filter, count }: api.EventCondition): WaitCondition {
  const eventFilter = readEventFilter(engine, filter);
  eventLog.start([...eventFilter.tracedKinds]);
  let remaining = Math.max(1, count);
  const stop = eventLog.listen((entry) => {
    if (eventFilter.matches(entry)) remaining--;
  });
  return { holds: () => remaining <= 0, close: stop };
}

/** Bounds on the time to wait for remote nodes to report their version vectors, in milliseconds. */
const [MIN_REPORT_TIMEOUT_MS, MAX_REPORT_TIMEOUT_MS] = [1_000, 5_000];

/** Time within which a node's log normally reports a message to the engine, in milliseconds. */
const LOG_REPORT_DELAY_MS = 25;

/**
 * Waits until the engine has caught up with the current version vectors of nodes in other processes, so that a
 * convergence check does not miss a message that was just published. Nodes that do not respond in time are skipped,
 * because their processes may hang.
 */
async function waitForReportedVectors(
  engine: Engine,
  timeoutMs: number,
  signal: AbortSignal,
  nodes?: readonly number[],
): Promise<void> {
  const remoteNodes = listRemoteNodes(engine, nodes);
  if (remoteNodes.length === 0) return;
  const until = AbortSignal.any([
    signal,
    timeoutSignal(Math.min(Math.max(timeoutMs, MIN_REPORT_TIMEOUT_MS), MAX_REPORT_TIMEOUT_MS)),
  ]);
  const vectors = await Promise.all(
    remoteNodes.map(async ([node, remote]) => ({ node, origins: await remote.fetchVector(until).catch(() => []) })),
  );
  const isReported = (): boolean =>
    vectors.every(
      ({ node, origins }) =>
        engine.state(node) !== 'up' || origins.every((each) => engine.nextId(node, originOf(each)) > each.lastId),
    );
  if (await engine.time.until(isReported, LOG_REPORT_DELAY_MS, signal)) return;
  // The engine learns of rumors from the nodes' logs. The rumors that it is still missing probably appear in no log, as
  // is the case for route rumors, so make it fetch the version vectors.
  void engine.refreshVectors();
  await engine.time.until(isReported, MAX_REPORT_TIMEOUT_MS, signal);
}

/**
 * Waits until the engine has reported the publications of the restarted nodes that a request names without an epoch. In
 * real time, the response to a send can arrive before that report.
 */
export function waitForPublications(
  { engine, crashTimes }: HostedNetwork,
  entries: readonly Pick<VersionVectorEntry, 'origin' | 'epoch'>[],
  signal: AbortSignal,
): Promise<void> {
  const named = new Set(entries.flatMap(({ origin, epoch }) => (epoch ? [] : (engine.find(origin) ?? []))));
  const restarted = [...named].filter((node) => crashTimes.has(node));
  // A node in this process reports its new messages when its version vector is read.
  for (const node of restarted) engine.vector(node);
  return waitForReportedVectors(engine, MIN_REPORT_TIMEOUT_MS, signal, restarted);
}

/** Maximum number of missing-rumor entries in an explanation. */
const MAX_LISTED = 100;
/** Maximum number of replicas to name in each entry. */
const MAX_REPLICAS = 10;

/** Explains why the network has not converged. */
export function explainNetwork(hosted: HostedNetwork, settlement: Settlement): api.ExplainResponse {
  const { missing, total, totalAtLiveNodes } = findMissingRumors(hosted.network, MAX_LISTED);
  const messages = toMessages(hosted, missing);
  const conflicts = describeConflicts(hosted.network.reusedIds.find());
  const problems = [conflicts ?? [], total === 0 ? [] : formatMissing(hosted, messages, total)].flat();
  const rumors = problems.join('\n') || 'every node has every rumor';
  const unsettled = settlement.describe();
  return {
    converged: totalAtLiveNodes === 0 && conflicts === undefined && unsettled === undefined,
    description: unsettled === undefined ? rumors : `${rumors}${problems.length === 0 ? ', but ' : '\n'}${unsettled}`,
    missing: messages,
    missingRangeCount: BigInt(total),
    deliveries: [],
  };
}

/** Describes a rumor that no running node has. */
export function describeUnavailableRumor({ engine, network }: HostedNetwork, origin: string, id: number): string {
  const lastKnown = highestStoredId(engine, origin);
  return `no running node has rumor ${id} from ${network.recorder.origins.format(origin)}; ${lastKnown === 0 ? 'no rumors from that origin are known' : `the highest known ID is ${lastKnown}`}`;
}

/** Explains why a node is missing a rumor. Throws UNKNOWN_NODE or INVALID_REQUEST. */
export function explainRumor(hosted: HostedNetwork, rumor: api.RumorAtNode): api.ExplainResponse {
  const { id, node: name } = rumor;
  const origin = hosted.latestOrigins.resolve(rumor);
  const { engine, network } = hosted;
  const node = resolveNodeIndex(engine, name);
  if (origin === '' || id === 0)
    throw invalidRequest('the "rumor" condition requires an origin and an ID of at least 1');
  const scope = { nodes: [node], versionVector: [{ origin, lastId: id }] };
  const conflict = describeConflicts(network.reusedIds.find(scope).filter((each) => each.id === id));
  if (hasRumor(network, node, origin, id))
    return {
      converged: conflict === undefined,
      description: conflict ?? `${name} has rumor ${id} from ${network.recorder.origins.format(origin)}`,
      missing: [],
      missingRangeCount: 0n,
      deliveries: [],
    };
  const isStored = engine.names.some((_, other) => isRunning(engine, other) && hasRumor(network, other, origin, id));
  const noReplica = describeUnavailableRumor(hosted, origin, id);
  const first = network.recorder.countsArrivals ? id : engine.nextId(node, origin);
  const messages = toMessages(hosted, [{ node, origin, first, last: id }]);
  return {
    converged: false,
    description: isStored ? formatMissing(hosted, messages, 1) : noReplica,
    missing: messages,
    missingRangeCount: 1n,
    deliveries: [],
  };
}

function toMessages(
  { engine, network, rumorTransits }: HostedNetwork,
  missing: readonly MissingRumor[],
): api.MissingRumors[] {
  const nameOf: NodeNameLookup = (node) => engine.names[node] as string;
  const obstacles = new DeliveryObstacleFinder(
    network,
    (from, to) => network.faults.affecting(from, to),
    rumorTransits,
  );
  return missing.map((entry) => {
    const replicas = obstacles.replicas(entry);
    return {
      node: nameOf(entry.node),
      ...splitOrigin(entry.origin),
      firstId: entry.first,
      lastId: entry.last,
      replicas: replicas.slice(0, MAX_REPLICAS).map(nameOf),
      replicaCount: replicas.length,
      obstacles: obstacles.find(entry).map((obstacle) => toObstacleMessage(obstacle, nameOf)),
    };
  });
}

function toObstacleMessage(obstacle: DeliveryObstacle, nameOf: NodeNameLookup): api.Obstacle {
  const { kind } = obstacle;
  const dueInMs = kind === 'waiting' && obstacle.dueInMs !== Number.POSITIVE_INFINITY ? obstacle.dueInMs : undefined;
  return {
    kind: stringToEnum(api.ObstacleKind, kind),
    description: formatObstacle(obstacle, nameOf),
    link: 'from' in obstacle ? { a: nameOf(obstacle.from), b: nameOf(obstacle.to) } : undefined,
    faultId: ('faults' in obstacle ? obstacle.faults[0] : undefined) ?? '',
    loss: kind === 'packet-loss' ? obstacle.lossRate : 0,
    nextAntiEntropy: dueInMs === undefined ? undefined : toDuration(dueInMs),
  };
}

/** Maximum number of node groups, one per line, that are listed when explaining missing rumors. */
const MAX_LINES = 20;
/**
 * Maximum number of similar delivery obstacles to describe individually. Obstacles are similar if they have the same
 * kind and fault. If there are more, only the first is described.
 */
const MAX_SIMILAR_OBSTACLES = 2;

/** Nodes that are missing the same rumors for the same kinds of reasons. */
interface Group {
  readonly nodes: readonly string[];
  readonly rumors: readonly string[];
  /** Descriptions of the obstacles, keyed by obstacle kind, fault ID and whether they involve a link. */
  readonly reasons: ReadonlyMap<string, readonly string[]>;
}

/** Formats one line per group of nodes. `total` is the number of entries before `missing` was truncated. */
function formatMissing(
  { network, radio }: HostedNetwork,
  missing: readonly api.MissingRumors[],
  total: number,
): string {
  const entries = missing.map((each) => toGroup(each, network.recorder.origins));
  const byRumors = merge(entries, ({ rumors, reasons }) => JSON.stringify([rumors, ...reasons.keys()]));
  const groups = merge(byRumors, ({ nodes, reasons }) => JSON.stringify([nodes, ...reasons.keys()]));
  const omitted = total - missing.length;
  const rest = [...(groups.length > MAX_LINES ? ['and so on'] : []), ...(omitted > 0 ? [`and ${omitted} more`] : [])];
  return [...groups.slice(0, MAX_LINES).map(formatGroup), ...rest, ...(radio?.describe() ?? [])].join('\n');
}

function toGroup(
  { node, origin, epoch, firstId, lastId, obstacles }: api.MissingRumors,
  origins: OriginFormatter,
): Group {
  const reasons = new Map<string, string[]>();
  for (const { kind, faultId, link, description } of obstacles) {
    const key = `${kind} ${faultId} ${link !== undefined}`;
    reasons.set(key, [...(reasons.get(key) ?? []), description]);
  }
  return {
    nodes: [node],
    rumors: [formatRumors(origins.format(originOf({ origin, epoch })), firstId, lastId)],
    reasons,
  };
}

/** Merges groups that have the same key, preserving the order of first occurrence. */
function merge(groups: readonly Group[], keyOf: (group: Group) => string): readonly Group[] {
  const merged = new Map<string, Group>();
  for (const group of groups) {
    const before = merged.get(keyOf(group));
    merged.set(keyOf(group), before === undefined ? group : mergeGroups(before, group));
  }
  return [...merged.values()];
}

function mergeGroups(a: Group, b: Group): Group {
  const reasons = [...a.reasons].map(([key, texts]) => [key, union(texts, b.reasons.get(key) ?? [])] as const);
  return { nodes: union(a.nodes, b.nodes), rumors: union(a.rumors, b.rumors), reasons: new Map(reasons) };
}

function union(a: readonly string[], b: readonly string[]): readonly string[] {
  return [...new Set([...a, ...b])];
}

function formatGroup({ nodes, rumors, reasons }: Group): string {
  return `${formatNames(nodes)} ${nodes.length === 1 ? 'is' : 'are'} missing ${formatNames(rumors)}: ${[...reasons.values()].map(formatSimilar).join('; ')}`;
}

function formatSimilar(texts: readonly string[]): string {
  return texts.length <= MAX_SIMILAR_OBSTACLES
    ? texts.join('; ')
    : `${texts[0]} (and ${texts.length - 1} similar cases)`;
}
