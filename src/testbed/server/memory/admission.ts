// Admission control for calls to running networks. The functions here refuse requests that would not fit in the memory
// budget or would block the event loop for seconds, and charge the memory that a call retains to its network.

import type { CallRoute, Interceptor } from '../../../api/intercept.js';
import { mapStream, type RpcMethod } from '../../../api/rpc-method.js';
import { invalidRequest } from '../../../core/protocol/errors.js';
import { INPUT_LIMITS } from '../../../text/input-limits.js';
import type { TimedCommand } from '../../runner/timeline-executor.js';
import type { HostedNetwork } from '../hosted-network.js';
import type { NetworkRegistry } from '../network-registry.js';
import { countScans } from '../select-nodes.js';
import {
  countSelected,
  estimateFaults,
  estimateParsing,
  estimateSelectedNodes,
  estimateSharedFile,
  estimateTimeline,
  estimateWatchOfAll,
} from './memory-estimates.js';

/**
 * Runs a command and charges the memory that it retains to the network. If the network is stopped for lack of memory,
 * the command fails with that reason instead of CLOSED.
 */
export async function withinBudget<T>(
  hosted: HostedNetwork,
  command: (hosted: HostedNetwork) => T | Promise<T>,
): Promise<T> {
  try {
    return await command(hosted);
  } finally {
    hosted.memory.measure();
    hosted.memory.stopped.throwIfAborted();
  }
}

/** Streaming version of `withinBudget`. */
export async function* streamWithinBudget<T>(
  hosted: HostedNetwork,
  open: (hosted: HostedNetwork) => AsyncIterable<T>,
): AsyncGenerator<T, void> {
  try {
    yield* open(hosted);
  } finally {
    hosted.memory.measure();
    hosted.memory.stopped.throwIfAborted();
  }
}

/** Throws INVALID_REQUEST or MEMORY_BUDGET_EXCEEDED if the node selections in a request are too costly to resolve. */
export function checkSelections({ engine, memory }: HostedNetwork, request: object): void {
  const [scans, nodes] = [countScans(request), engine.names.length];
  if (scans <= 1) return;
  memory.check([estimateSelectedNodes(scans * nodes)]);
  if (scans * nodes > INPUT_LIMITS.requestComparisons.max)
    throw invalidRequest(`too many ranges and patterns (${scans}) for ${nodes} nodes; split the request`);
}

/** Size up to which a request is always decoded, so that a server without free memory still accepts DeleteNetwork. */
const MAX_UNCHECKED_REQUEST_BYTES = 65_536;

/** Wraps a method to refuse requests whose decoded form might not fit in the memory budget. */
export function withDecodingCheck(method: RpcMethod, { budget }: NetworkRegistry): RpcMethod {
  return {
    ...method,
    async *call(requests, context) {
      const { length } = requests as Uint8Array;
      if (length > MAX_UNCHECKED_REQUEST_BYTES) budget.check('the request', [estimateParsing(length)]);
      yield* method.call(requests, context);
    },
  };
}

/** Reserves the memory for a watch of all nodes until the watch ends. */
export function reserveWatchOfAll({ engine, memory }: HostedNetwork): Interceptor {
  return {
    async *watchRumors(request, call, next) {
      const release = memory.reserve([estimateWatchOfAll(engine.names.length)]);
      try {
        yield* next(request, call);
      } finally {
        release();
      }
    },
  };
}

/** Wraps a route so that each call runs `withinBudget`, and reserves the memory for its upload until the call ends. */
export function budgetedRoute(hosted: HostedNetwork, route: CallRoute): CallRoute {
  const { engine, memory } = hosted;
  return {
    async *call(path, requests, context) {
      let release: (() => void) | undefined;
      let uploadedBytes = 0;
      const reserveUpload = (part: Uint8Array): Uint8Array => {
        release?.();
        release = memory.reserve([estimateSharedFile((uploadedBytes += part.length))]);
        return part;
      };
      // Only emulated nodes store files in memory.
      const isUpload = !(requests instanceof Uint8Array) && engine.kind === 'emulated';
      try {
        yield* route.call(path, isUpload ? mapStream(requests, reserveUpload) : requests, context);
      } finally {
        release?.();
        memory.measure();
        memory.stopped.throwIfAborted();
      }
    },
  };
}

/** Throws INVALID_REQUEST if a network would have too many active faults. */
export function checkFaultCount(count: number): void {
  if (count <= INPUT_LIMITS.serverFaults.max) return;
  throw invalidRequest(
    `too many active faults: got ${count}, but the limit is ${INPUT_LIMITS.serverFaults.max}; heal some faults, or select several links in one fault`,
  );
}

/** Throws INVALID_REQUEST or MEMORY_BUDGET_EXCEEDED if the network cannot take `count` more faults. */
export function admitFaults({ engine, faults, memory }: HostedNetwork, count: number): void {
  if (count === 0) return;
  checkFaultCount(faults.list().length + count);
  memory.check([estimateFaults(count, engine.names.length)]);
}

/**
 * Maximum number of node changes at time 0 of a timeline, in addition to two changes per node. Entries at time 0 run
 * during the call, without yielding to the event loop.
 */
const MAX_IMMEDIATE_CHANGES = 10_000;

/** Returns the entries of a timeline. Throws MEMORY_BUDGET_EXCEEDED or INVALID_REQUEST if they are too costly. */
export function admitTimeline<Entries extends readonly TimedCommand[]>(
  hosted: HostedNetwork,
  entries: Entries,
): Entries {
  const { kind, names } = hosted.engine;
  hosted.memory.check(estimateTimeline(kind, names.length, entries));
  const immediate = entries.flatMap(({ at, action }) => (at === 0 && typeof action === 'object' ? [action] : []));
  admitFaults(hosted, immediate.filter((action) => action.do === 'fault').length);
  const changes = immediate.reduce(
    (sum, action) => sum + ('nodes' in action ? countSelected(action.nodes, names.length) : 0),
    0,
  );
  if (changes <= MAX_IMMEDIATE_CHANGES + 2 * names.length) return entries;
  throw invalidRequest(`too many node changes (${changes}) at time 0; move some entries to a later time`);
}
