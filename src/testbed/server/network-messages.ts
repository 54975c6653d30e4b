// Converts networks, faults and timelines to and from API messages. Field and action names come from the definitions in
// src/testbed/scenario.

import { toDuration, toTimestamp } from '../../../clients/typescript/src/durations.js';
import { apiError } from '../../api/api-error.js';
import { toMilliseconds } from '../../api/messages/durations.js';
import { stringToEnum } from '../../api/messages/enums.js';
import { fitRequestId } from '../../api/server/idempotency-cache.js';
import { isStrategyName } from '../../core/dissemination/built-in-strategies.js';
import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import { LIMITS } from '../../core/protocol/limits.js';
import { toModeOptions } from '../../core/protocol/node-mode.js';
import type { Random } from '../../core/protocol/random.js';
import { checkSettings } from '../../core/protocol/settings.js';
import type { Duration } from '../../gen/google/protobuf/duration.js';
import * as api from '../../gen/peerster/v1alpha/network.js';
import { checkStrategyName } from '../../node/option-checks.js';
import type { Result, Violation } from '../checker/result.js';
import type { Engine } from '../engines/engine.js';
import { readFaultKind, readLinkSelection, readRestartMemory, readWholeMs } from '../engines/fault-messages.js';
import { DEFAULT_PROGRAM_POLICY, type ProgramPolicy } from '../launchers/api/program-messages.js';
import type { TimedCommand } from '../runner/timeline-executor.js';
import type { AttachedNode } from '../scenario/attached-node.js';
import { faultDefinition, type LinkFault, validateFaultDuration } from '../scenario/faults/fault.js';
import type { FieldDefinition, KindDefinition } from '../scenario/kinds.js';
import { hasPercentages, type NodePatterns } from '../scenario/node-patterns.js';
import { ACTION_KINDS, type TimelineAction, type TimelineEntry } from '../scenario/timeline/timeline-entry.js';
import type { HostedNetwork } from './hosted-network.js';
import { checkUnambiguous, readNodePatterns, resolveNodeIndex } from './select-nodes.js';
import type { TimedFault } from './timed-faults.js';

export function toNetworkMessage(hosted: HostedNetwork): api.Network {
  const { name, engine, network, createdAt, faults } = hosted;
  const census = engine.counts;
  return {
    name,
    engine: stringToEnum(api.NetworkEngine, engine.kind),
    seed: BigInt(engine.seed),
    time: toDuration(engine.time.now),
    createTime: toTimestamp(createdAt),
    nodeCount: census.nodes,
    upNodeCount: census.up,
    linkCount: BigInt(census.links),
    activeFaultCount: faults.list().length,
    scheduledActionCount: network.timeline.pending,
    speed: engine.time.speed,
    failure: network.failure?.message ?? '',
    strategy: hosted.strategy,
    cluster: toModeOptions(network.scenario.mode).cluster ?? '',
    course: network.scenario.mode.kind === 'course',
    join: [...(engine.membership?.seedNodes ?? [])],
    membership: engine.membership !== undefined,
    encrypted: network.scenario.encrypted,
    radioRange: hosted.radio?.range,
    mobilityRange: hosted.mobility?.range,
    topology: hosted.topology,
    endTime: hosted.end && toDuration(hosted.end.at),
    recording: hosted.request?.recording,
    verdict: hosted.verdict,
    warmUpEndTime: hosted.warmUpEnd === undefined ? undefined : toDuration(hosted.warmUpEnd),
  };
}

export function toNetworkNodeMessage(hosted: HostedNetwork, node: number): api.NetworkNode {
  const { engine, network, radio, mobility } = hosted;
  return {
    name: engine.names[node] as string,
    state: stringToEnum(api.NodeState, engine.state(node)),
    gossipAddress: engine.gossipAddress(node) ?? '',
    uiAddress: engine.uiAddress(node) ?? '',
    linkCount: engine.state(node) === 'removed' ? 0 : engine.neighbors(node).size,
    failure: network.evidence.failedNodes.get(node) ?? '',
    position: (radio ?? mobility)?.positionOf(node),
  };
}

/** Returns a node's links to nodes with a higher index, so that each link is listed once. */
export function toLinkMessages(engine: Engine, node: number): api.NetworkLink[] {
  const others = [...engine.neighbors(node)].filter((other) => other > node).sort((a, b) => a - b);
  return others.map((other) => ({ a: engine.names[node] as string, b: engine.names[other] as string }));
}

export function toAttachedMessage({ name, api, gossip, tls = '', tokenFile = '' }: AttachedNode): api.AttachedNode {
  return { name, apiAddress: api, gossipAddress: gossip, tls, tokenFile };
}

export function readAttachedMessage({
  name,
  apiAddress,
  gossipAddress,
  tls,
  tokenFile,
}: api.AttachedNode): AttachedNode {
  return { name, api: apiAddress, gossip: gossipAddress, tls: tls || undefined, tokenFile: tokenFile || undefined };
}

/** Converts a Fault message. Its values are validated when it is added. Throws INVALID_REQUEST or UNKNOWN_NODE. */
export function readFault(
  engine: Engine,
  message: api.Fault,
  random: Random,
  readNames = readNodePatterns,
): TimedFault {
  const fault = readFaultKind(message.kind);
  const on = readLinkSelection(message.selection, (selection) => readNames(engine, selection, random));
  return {
    fault: message.id === '' ? { on, fault } : { id: message.id, on, fault },
    duration: message.duration && readFaultDuration(message.duration),
  };
}

/**
 * The latency of a test's network unless the test chooses another. Without latency, simultaneous events have the same
 * order for every seed. The explicit ID leaves `delay-1` for the test's first delay fault.
 */
export const DEFAULT_JITTER: LinkFault = {
  id: 'default-jitter',
  on: { links: 'all' },
  fault: { kind: 'delay', distribution: 'uniform', min: 1, max: 5 },
};

/**
 * Converts link settings to the base faults that apply to all links from the start. A setting of 0 needs no fault.
 * Throws INVALID_REQUEST.
 */
export function readLinkSettings(settings: api.LinkSettings | undefined, hasDefaultJitter: boolean): LinkFault[] {
  const { delay, loss = 0 } = settings ?? {};
  const kinds: api.Fault['kind'][] = [];
  if (delay !== undefined) kinds.push({ $case: 'delay', value: delay });
  kinds.push({ $case: 'loss', value: loss });
  const faults = kinds
    .map(readFaultKind)
    .filter((fault) => faultDefinition(fault).isNeutral?.(fault) !== true)
    .map((fault): LinkFault => ({ on: { links: 'all' }, fault }));
  return hasDefaultJitter && delay === undefined ? [DEFAULT_JITTER, ...faults] : faults;
}

function readFaultDuration(duration: Duration): number {
  const ms = readWholeMs(duration, 'duration');
  const problem = validateFaultDuration(ms);
  if (problem !== undefined) throw invalidRequest(problem);
  return ms;
}

/**
 * Converts the entries of a timeline. Node names are validated when the timeline is scheduled. Throws INVALID_REQUEST
 * with the number of the invalid entry.
 */
export function readTimeline(engine: Engine, entries: readonly api.TimelineEntry[], random: Random): TimelineEntry[] {
  return readEach(entries, ({ at, action }) => ({
    at: readWholeMs(at, 'at'),
    action: readAction(engine, action, random),
  }));
}

/** Converts the entries of a replay, which can also have fractional times, `settle`, moves and recorded requests. */
export function readReplay(hosted: HostedNetwork, entries: readonly api.TimelineEntry[]): TimedCommand[] {
  return readEach(entries, ({ at, action }) => ({
    at: at === undefined ? 0 : toMilliseconds(at, 'at'),
    action: readReplayAction(hosted, action),
  }));
}

function readReplayAction(
  { engine, radio, random }: HostedNetwork,
  command: api.TimelineEntry['action'],
): TimedCommand['action'] {
  if (command?.$case === 'settle') return 'settle';
  if (command?.$case === 'move' && radio !== undefined && engine.time.isVirtual) {
    const { node, x, y, speed } = command.value;
    return async () => radio.move(resolveNodeIndex(engine, node), { x, y }, speed);
  }
  if (command?.$case !== 'publish' || command.value.request === undefined || !engine.time.isVirtual)
    return readAction(engine, command, random);
  const { node, text, request } = command.value;
  const { index, count, fingerprint } = request;
  const requestId = fitRequestId(request.requestId);
  if (requestId === '' || requestId.length > LIMITS.requestIdLength)
    throw invalidRequest(`the ID of a recorded request must have 1 to ${LIMITS.requestIdLength} characters`);
  if (index < 0 || index >= count)
    throw invalidRequest(
      `invalid index ${index} in a recorded request: must be at least 0 and below its count, ${count}`,
    );
  return { do: 'publish', from: node, text, request: { requestId, index, count, fingerprint: Number(fingerprint) } };
}

function readEach<Read>(entries: readonly api.TimelineEntry[], read: (entry: api.TimelineEntry) => Read): Read[] {
  return entries.map((entry, index) => {
    try {
      return read(entry);
    } catch (error) {
      if (!(error instanceof PeersterError)) throw error;
      throw new PeersterError(error.code, `timeline entry ${index + 1}: ${error.message}`, {
        ...error.metadata,
        entryIndex: String(index),
      });
    }
  });
}

function readAction(engine: Engine, command: api.TimelineEntry['action'], random: Random): TimelineAction {
  if (command === undefined) throw invalidRequest('an action is required');
  if (command.$case === 'settle')
    throw invalidRequest('the settle action is allowed only in a replay; set defer_validation to run a replay');
  if (command.$case === 'move')
    throw invalidRequest('the move action is allowed only in the replay of an emulated network that has a radio range');
  if (command.$case === 'publish' && command.value.request !== undefined)
    throw invalidRequest('a recorded request is allowed only in the replay of an emulated network; omit the request');
  if (command.$case === 'fault') {
    const { fault, duration } = readFault(engine, command.value, random, readDeferredPatterns);
    return duration === undefined ? { do: 'fault', fault } : { do: 'fault', fault, duration };
  }
  if (command.$case === 'add') checkNewNode(command.value);
  const { fields }: KindDefinition = ACTION_KINDS[command.$case];
  const entries = Object.entries(fields).map(([name, { unit }]) => {
    const value =
      Object.keys(fields).length === 1 ? command.value : command.value[(name === 'from' ? 'node' : name) as never];
    return [name, unit in READERS ? READERS[unit]?.(value as never) : value];
  });
  return { do: command.$case, ...Object.fromEntries(entries) } as TimelineAction;
}

/**
 * Reads a node selection but leaves unknown names unresolved, because a timeline may add those nodes before the fault
 * starts.
 */
function readDeferredPatterns(engine: Engine, selection: api.NodeSelection | undefined, random: Random): NodePatterns {
  try {
    return readNodePatterns(engine, selection, random);
  } catch (error) {
    const isUnknown = error instanceof PeersterError && error.code === 'UNKNOWN_NODE';
    if (!isUnknown || selection?.count !== 0 || hasPercentages([selection.names])) throw error;
    const { names } = selection;
    return names.length === 1
      ? names
      : names.flatMap((name) => readDeferredPatterns(engine, { ...selection, names: [name] }, random));
  }
}

function checkNewNode({ name, program }: api.NewNode): void {
  if (name === '') throw invalidRequest('a node added by a timeline requires a name');
  if (program !== undefined)
    throw apiError(
      'UNSUPPORTED',
      (term) => `a node added by a timeline cannot have its own program; use ${term('AddNodes')} instead`,
    );
}

/** Converters for action fields whose API form differs from their scenario form, keyed by the field's unit. */
const READERS: Partial<Record<FieldDefinition['unit'], (value: never) => unknown>> = {
  nodes: readUnresolvedPatterns,
  ends: ({ a, b }: api.NetworkLink) => [a, b],
  ids: ({ ids }: api.HealAction) => ids,
  memory: (value: api.NodeMemory) => readRestartMemory(value),
  settings: checkSettings,
  strategy: (value: string) => readStrategy(value),
};

/** Returns names and patterns without resolving them. They are resolved when the timeline entry is validated. */
function readUnresolvedPatterns(selection: api.NodeSelection | readonly string[] | undefined): NodePatterns {
  if (selection === undefined) return [];
  if (!('names' in selection)) return selection;
  if (selection.count > 0 || hasPercentages([selection.names]))
    throw invalidRequest(
      'a timeline cannot select nodes at random because its replay must be deterministic; list the nodes by name, without a count or percentages',
    );
  checkUnambiguous(selection);
  return selection.all ? ['*'] : selection.names;
}

/**
 * Returns the dissemination strategy of a request, or undefined if the request does not set one. Throws INVALID_REQUEST
 * for an invalid name, and UNSUPPORTED for a custom strategy that the policy does not allow.
 */
export function readStrategy(text: string, policy: ProgramPolicy = DEFAULT_PROGRAM_POLICY): string | undefined {
  return text === '' ? undefined : checkStrategyAllowed(checkStrategyName(text), policy);
}

/**
 * Returns `name` if the strategy may run. For a custom strategy, throws UNSUPPORTED if the server does not allow custom
 * strategies, and MISSING_SCOPE if the caller lacks the admin scope.
 */
export function checkStrategyAllowed(name: string, { allowsStrategies = false, checkCaller }: ProgramPolicy): string {
  if (isStrategyName(name)) return name;
  checkCaller?.('running a custom strategy');
  if (allowsStrategies) return name;
  throw new PeersterError(
    'UNSUPPORTED',
    `cannot run custom strategy ${name}: custom strategies must apply to the whole network and require a server started with --allow-strategies. Alternatively, run a network file with "peerster network run"`,
  );
}

export function toResultMessage({ outcome, reasons, violations, checkCounts, machine }: Result): api.RunResult {
  return {
    outcome: stringToEnum(api.Outcome, outcome),
    reasons: [...reasons],
    violations: violations.map(toViolationMessage),
    checkCounts: Object.fromEntries(
      Object.entries(checkCounts).map(([requirement, times]) => [requirement, BigInt(times)]),
    ),
    machineProblems: [...(machine?.overloadReasons ?? [])],
  };
}

function toViolationMessage({ at, evidence, outputLines, ...violation }: Violation): api.Violation {
  return {
    ...violation,
    time: toDuration(at),
    evidence: evidence.map(({ from: sender, to: receiver, ...datagram }) =>
      withDuration({ ...datagram, sender, receiver }),
    ),
    outputLines: outputLines.map(withDuration),
  };
}

function withDuration<T extends { readonly at: number }>({ at, ...shown }: T): Omit<T, 'at'> & { time: Duration } {
  return { ...shown, time: toDuration(at) };
}
