// Applies the testbed's view of the whole network to the AwaitRumors and GetVersionVector calls on its nodes.
//
// A node resolves a name to the latest epoch that it has seen, which may not be the publisher's current epoch. The
// server therefore adds the epoch to the request, and repeats the request if the name moves on to another epoch.
// The course mode has no epochs, so the server checks the node's response for reused IDs instead.

import { type CallContext, ClientError, ServerError } from 'nice-grpc-common';
import { toDuration } from '../../../../clients/typescript/src/durations.js';
import { fromGrpcError } from '../../../../clients/typescript/src/errors.js';
import { scheduleBeforeDeadline } from '../../../api/call-context.js';
import { hasReason } from '../../../api/error-reason.js';
import type { Interceptor, Next } from '../../../api/intercept.js';
import { toWaitOptions } from '../../../api/methods/messages.js';
import { nodeStoppedError } from '../../../api/status.js';
import { PeersterError } from '../../../core/protocol/errors.js';
import type { AwaitRumorsRequest, AwaitRumorsResponse, VersionVectorEntry } from '../../../gen/peerster/v1/node.js';
import { originOf, splitOrigin } from '../../../text/origin.js';
import { highestStoredId } from '../../checker/missing-rumors.js';
import { describeConflicts } from '../../checker/reused-ids.js';
import { isRunning } from '../../engines/convergence.js';
import { roundToMicroseconds } from '../../scenario/links/link-rule.js';
import { describeUnavailableRumor, wait, waitForPublications } from '../convergence/run-until.js';
import type { HostedNetwork } from '../hosted-network.js';

/** Keeps a message from an earlier epoch of its publisher from satisfying AwaitRumors. */
export function resolveEpochs(hosted: HostedNetwork, node: number): Interceptor {
  return {
    awaitRumors: (request, call, next) => awaitRumors(hosted, node, request, call, next),
    // Rewrite the vector so that a client can use it in a wait.
    async getVersionVector(request, call, next) {
      const { versionVector } = await next(request, call);
      const names = versionVector.flatMap(({ origin, epoch }) => (epoch ? { origin } : []));
      await waitForPublications(hosted, names, call.signal);
      return { versionVector: hosted.latestOrigins.disambiguate(versionVector) };
    },
  };
}

async function awaitRumors(
  hosted: HostedNetwork,
  node: number,
  request: AwaitRumorsRequest,
  call: CallContext,
  forward: Next<'awaitRumors'>,
) {
  const { time } = hosted.engine;
  const end = time.now + toWaitOptions(request, call).timeout;
  const remainingMs = (): number => Math.max(0, roundToMicroseconds(end - time.now));
  await waitForPublications(hosted, request.versionVector, call.signal);
  let response: AwaitRumorsResponse | undefined;
  while (response === undefined) {
    const timeout = request.timeout && toDuration(remainingMs());
    response = await awaitLatestEpochs(hosted, { ...request, timeout }, call, forward);
  }
  await awaitAgreement(hosted, node, request, remainingMs(), call);
  return response;
}

/** Time that an engine on real sockets may need to report the deliveries that a node has confirmed, in milliseconds. */
const REPORT_TIMEOUT_MS = 1_000;

/**
 * Waits until a node has the messages that its version vector already covers. Throws INVALID_STATE if the node has a
 * different message under one of the IDs, TIMED_OUT if it still has none, and CLOSED if it stops.
 */
async function awaitAgreement(
  hosted: HostedNetwork,
  node: number,
  { versionVector }: AwaitRumorsRequest,
  timeoutMs: number,
  call: CallContext,
): Promise<void> {
  const { reusedIds, engine } = hosted.network;
  const scope = { nodes: [node], versionVector };
  if (reusedIds.makeDecisionCheck(scope)()) return reusedIds.checkAgreement(scope);
  const deadline = new AbortController();
  const cancelDeadline = scheduleBeforeDeadline(call, () => deadline.abort());
  try {
    const limit = engine.time.isVirtual ? timeoutMs : Math.max(timeoutMs, REPORT_TIMEOUT_MS);
    const signal = AbortSignal.any([call.signal, deadline.signal]);
    const hasAgreed = await wait(hosted, { holds: () => true, scope }, limit, signal);
    if (!isRunning(engine, node)) throw nodeStoppedError(engine.names[node] as string);
    if (hasAgreed) return;
  } catch (error) {
    if (!deadline.signal.aborted) throw error;
  } finally {
    cancelDeadline();
  }
  const reason = describeConflicts(reusedIds.find(scope)) ?? `${engine.names[node]} has not delivered all of them`;
  throw new PeersterError('TIMED_OUT', `timed out waiting for rumors: ${reason}`);
}

/** Returns the node's response, or undefined if a name in the request has moved on to another epoch in the meantime. */
async function awaitLatestEpochs(
  hosted: HostedNetwork,
  request: AwaitRumorsRequest,
  call: CallContext,
  forward: Next<'awaitRumors'>,
): Promise<AwaitRumorsResponse | undefined> {
  const { latestOrigins } = hosted;
  const versionVector = request.versionVector.map((each) =>
    each.epoch ? each : { ...each, ...splitOrigin(latestOrigins.resolve(each)) },
  );
  const outdated = new AbortController();
  const stopListening = latestOrigins.onChange((name) => {
    if (request.versionVector.some(({ origin, epoch }) => origin === name && !epoch)) outdated.abort();
  });
  let response: AwaitRumorsResponse | undefined;
  try {
    const signal = AbortSignal.any([call.signal, outdated.signal]);
    response = await forward({ ...request, versionVector }, { ...call, signal });
  } catch (error) {
    if (!outdated.signal.aborted) throw await explainTimeout(hosted, versionVector, error, call);
  } finally {
    stopListening();
  }
  if (response === undefined) call.signal.throwIfAborted();
  return outdated.signal.aborted ? undefined : response;
}

/**
 * Extends a timeout error if no running node has an awaited rumor of an epoch, or if nodes are traveling or have no
 * position. Returns other errors unchanged.
 */
async function explainTimeout(
  hosted: HostedNetwork,
  vector: readonly VersionVectorEntry[],
  error: unknown,
  call: CallContext,
): Promise<unknown> {
  if (!hasReason(error, 'TIMED_OUT', call)) return error;
  await hosted.engine.refreshVectors();
  const entry = vector.find((each) => each.epoch && highestStoredId(hosted.engine, originOf(each)) < each.lastId);
  const reason =
    entry === undefined
      ? hosted.radio?.describe().join('; ')
      : describeUnavailableRumor(hosted, originOf(entry), entry.lastId);
  if (!reason) return error;
  const { message, metadata } =
    error instanceof ServerError
      ? await fromGrpcError(new ClientError('AwaitRumors', error.code, error.details), call.trailer)
      : (error as PeersterError);
  return new PeersterError('TIMED_OUT', `${message} (${reason})`, metadata);
}
