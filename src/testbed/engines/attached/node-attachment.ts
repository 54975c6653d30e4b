// The testbed's side of an attachment: the AttachmentService client for one running node.
//
// The testbed leases the node, renews the lease periodically, sends the node its links and faults, and finally detaches
// it. If the testbed dies, the lease expires and the node detaches itself. Every update also samples the node's clock,
// so that the node's timestamps can be converted to network time.
import { setTimeout } from 'node:timers/promises';
import { connectToService } from '../../../../clients/typescript/src/connect.js';
import { type Credentials, readToken } from '../../../../clients/typescript/src/credentials.js';
import { fromTimestamp, toDuration } from '../../../../clients/typescript/src/durations.js';
import { PeersterError as ApiError, isUnreachable } from '../../../../clients/typescript/src/errors.js';
import { remoteAccessHint } from '../../../../clients/typescript/src/hosts.js';
import { stringToEnum } from '../../../api/messages/enums.js';
import { invalidSetting, PeersterError } from '../../../core/protocol/errors.js';
import type { Node } from '../../../gen/peerster/v1/node.js';
import {
  type AttachedLinks,
  AttachmentServiceDefinition,
  type AttachRequest,
  type SentDatagram,
  type UpdateAttachmentResponse,
} from '../../../gen/peerster/v1alpha/attachment.js';
import { NodeMemory, NodeState } from '../../../gen/peerster/v1alpha/network.js';
import { SYSTEM_CLOCK } from '../../../system/system-clock.js';
import { VERSION } from '../../../version.js';
import type { AttachedNode } from '../../scenario/attached-node.js';
import type { RestartMemory } from '../../scenario/scenario-node.js';

const RENEWAL_INTERVAL_MS = 2_000;
/**
 * Whether the testbed is running from source instead of from a build. If so, the version check is skipped so that
 * developers can attach to nodes that run a built version.
 */
const IS_FROM_SOURCE = VERSION.endsWith('-source');
/** Number of round trips used for the initial estimate of the node's clock offset. */
const INITIAL_ROUND_TRIPS = 8;

/** Returns call options with a short timeout, so that an unresponsive node does not delay shutdown. */
const shutdownCallOptions = (): { signal: AbortSignal } => ({ signal: AbortSignal.timeout(1_000) });

/**
 * Duration of the lease, in milliseconds. A node detaches itself if the testbed makes no call for this long. The value
 * is long enough to survive a network stall, but short enough that the next run can wait for an abandoned lease to
 * expire.
 */
const LEASE_MS = 10_000;
/** Additional time to wait for a node to become available after an abandoned lease expires, in milliseconds. */
const LEASE_GRACE_MS = 2_000;
/** Interval between retries while a node is not ready, in milliseconds. */
const RETRY_INTERVAL_MS = 50;
/** Maximum wait for a node to confirm that it is still in the run, in milliseconds. A hung node must not block commands. */
const PENDING_LOSS_TIMEOUT_MS = 2_000;

interface NodeAttachmentOptions {
  readonly entry: AttachedNode;
  /** The configuration that the run requests from the node. */
  readonly request: Omit<AttachRequest, 'leaseDuration'>;
  /** Returns the node's current view of the network. */
  readonly view: () => AttachedLinks;
  /** Called with each view that was sent to the node and the node's response. */
  readonly onUpdated: (view: AttachedLinks, state: UpdateAttachmentResponse) => void;
  /** Called once if the node becomes unreachable or leaves the run. `error` is undefined if it has stopped on request. */
  readonly onLost: (error: Error | undefined) => void;
}

/**
 * The testbed's connection to one attached node, from `attach` to `detach`. `RunAttachment` is the node-side
 * counterpart.
 */
export class NodeAttachment {
  readonly clock = new ClockOffset();
  /** The node's most recent response to UpdateAttachment. */
  state: UpdateAttachmentResponse | undefined;
  readonly credentials: Credentials;
  private readonly service: ReturnType<typeof connectToService<typeof AttachmentServiceDefinition>>;
  private readonly views = new UpdateCoalescer(() => this.sendUpdate(this.options.view()));
  private readonly ending = new AbortController();
  private renewal: NodeJS.Timeout | undefined;
  private lastResponseAt = 0;

  /** Throws INVALID_CREDENTIALS if the TLS settings or the token file are unusable. */
  constructor(private readonly options: NodeAttachmentOptions) {
    const { api, tls = '', tokenFile = '' } = options.entry;
    this.credentials = { tls, token: tokenFile === '' ? '' : readToken(tokenFile) };
    this.service = connectToService(AttachmentServiceDefinition, api, this.credentials);
  }

  /**
   * Acquires an exclusive lease on the node. Throws a PeersterError if the node is unavailable or has the wrong name or
   * version.
   */
  async attach(signal: AbortSignal | undefined): Promise<void> {
    const { entry } = this.options;
    const request = { ...this.options.request, leaseDuration: toDuration(LEASE_MS) };
    const attached = await this.retry(
      () => this.service.client.attach(request, { signal: AbortSignal.timeout(LEASE_MS) }),
      signal,
      (error) => isRestarting(error) || isLeasedElsewhere(error),
    );
    const { name, version } = attached.node as Node;
    if (name !== entry.name)
      throw invalidSetting(
        `the node at ${entry.api} is named ${name}, not ${entry.name}; correct the node list or start the node with --name=${entry.name}`,
      );
    if (version !== VERSION && !IS_FROM_SOURCE)
      throw new PeersterError(
        'UNSUPPORTED',
        `version mismatch: ${name} runs version ${version}, but the testbed runs ${VERSION}; install the same version of Peerster for the node and the testbed`,
      );
  }

  /**
   * Waits until the node has restarted with the run's configuration, measures its clock, and starts renewing the lease.
   */
  async begin(signal: AbortSignal | undefined): Promise<void> {
    await this.awaitInstance(1, signal);
    for (let trip = 0; trip < INITIAL_ROUND_TRIPS; trip++) await this.refresh();
    this.renewal = setInterval(() => void this.keepAlive(), RENEWAL_INTERVAL_MS);
  }

  /** Fetches the node's state, which also renews the lease and samples the clock. Throws a PeersterError on failure. */
  async refresh(): Promise<void> {
    try {
      await this.sendUpdate(undefined);
    } catch (error) {
      throw this.toAttachmentError(error);
    }
  }

  /**
   * Resolves when the node has received the current view or a newer view. Concurrent updates are coalesced. This method
   * never rejects; it reports a lost node through `onLost`.
   */
  async update(): Promise<void> {
    try {
      await this.views.request();
    } catch (error) {
      if (!isRestarting(error)) this.markLost(error as Error);
    }
  }

  async setState(state: 'up' | 'paused' | 'down', memory: RestartMemory = 'kept'): Promise<void> {
    const before = this.state?.instance ?? 0;
    const request = {
      runId: this.runId,
      state: stringToEnum(NodeState, state),
      memory: stringToEnum(NodeMemory, memory),
    };
    await this.service.client.setNodeState(request).catch(async (error: unknown) => {
      await this.awaitPendingLoss(); // If the node has just ended, the caller must be able to see whether it has crashed.
      throw this.toAttachmentError(error);
    });
    if (memory === 'lost') await this.awaitInstance(before + 1);
  }

  /**
   * Streams the datagrams that the node sends on its links to `onDatagrams`. Resolves when the stream is established.
   */
  watchDatagrams(onDatagrams: (datagrams: readonly SentDatagram[]) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const read = async (): Promise<void> => {
        for await (const { datagrams } of this.service.client.watchDatagrams(
          { runId: this.runId },
          { signal: this.ending.signal },
        )) {
          resolve();
          onDatagrams(datagrams);
        }
      };
      read().then(
        () => this.markLost(undefined),
        (error: Error) => {
          reject(error);
          this.markLost(error);
        },
      );
    });
  }

  /** Resolves when the node has confirmed that it is still in the run, or when `onLost` has been called. */
  async awaitPendingLoss(): Promise<void> {
    const deadline = AbortSignal.timeout(PENDING_LOSS_TIMEOUT_MS);
    const signal = AbortSignal.any([deadline, this.ending.signal]);
    while (!deadline.aborted && !signal.aborted) {
      try {
        await this.service.client.updateAttachment({ runId: this.runId }, { signal });
        return;
      } catch {
        // The node is restarting, or else its stream of datagrams is about to end and to show the reason.
        await setTimeout(RETRY_INTERVAL_MS);
      }
    }
  }

  /** Takes the node down so that it neither sends nor receives packets, and stops renewing the lease. */
  async silence(): Promise<void> {
    clearInterval(this.renewal);
    const request = { runId: this.runId, state: NodeState.NODE_STATE_DOWN, memory: NodeMemory.NODE_MEMORY_KEPT };
    await this.service.client.setNodeState(request, shutdownCallOptions()).catch(() => {});
  }

  /** Ends the attachment. If the node does not respond, it detaches itself when the lease expires. */
  async detach(): Promise<void> {
    clearInterval(this.renewal);
    this.ending.abort();
    await this.service.client.detach({ runId: this.runId }, shutdownCallOptions()).catch(() => {});
    this.service.close();
  }

  /** Converts a failed call into an INVALID_STATE error that names the node and, if possible, suggests a fix. */
  toAttachmentError(error: unknown): PeersterError {
    const { name, api } = this.options.entry;
    if (error instanceof ApiError && isUnreachable(error))
      return new PeersterError(
        'INVALID_STATE',
        `no node is responding at ${api}; start ${name} at that address or correct "api" in the node list${remoteAccessHint(api, 'node')}`,
      );
    if (error instanceof ApiError && error.metadata['node'] === name)
      return new PeersterError('INVALID_STATE', error.message);
    return new PeersterError('INVALID_STATE', `${name} at ${api}: ${(error as Error).message}`);
  }

  /**
   * Repeats `call` until it returns a value. If the call fails with an error that satisfies `isRetryable`, it is
   * retried for slightly longer than the lease duration.
   */
  private async retry<Result>(
    call: () => Promise<Result | undefined>,
    signal: AbortSignal | undefined,
    isRetryable = isRestarting,
  ): Promise<Result> {
    const deadline = performance.now() + LEASE_MS + LEASE_GRACE_MS;
    for (;;) {
      signal?.throwIfAborted();
      try {
        const result = await call();
        if (result !== undefined) return result;
      } catch (error) {
        if (!isRetryable(error) || performance.now() > deadline) throw this.toAttachmentError(error);
      }
      await setTimeout(RETRY_INTERVAL_MS);
    }
  }

  private get runId(): string {
    return this.options.request.runId;
  }

  private async awaitInstance(instance: number, signal?: AbortSignal): Promise<void> {
    await this.retry(async () => {
      await this.views.request();
      return (this.state?.instance ?? 0) >= instance || undefined;
    }, signal);
  }

  private async keepAlive(): Promise<void> {
    try {
      await this.sendUpdate(undefined);
    } catch (error) {
      if (!isRestarting(error) || performance.now() > this.lastResponseAt + LEASE_MS) this.markLost(error as Error);
    }
  }

  private async sendUpdate(links: AttachedLinks | undefined): Promise<void> {
    const sentAt = SYSTEM_CLOCK.toWall(SYSTEM_CLOCK.now());
    this.state = await this.service.client.updateAttachment(
      { runId: this.runId, links },
      { signal: AbortSignal.timeout(LEASE_MS) },
    );
    this.clock.add(sentAt, SYSTEM_CLOCK.toWall(SYSTEM_CLOCK.now()), fromTimestamp(this.state.time));
    this.lastResponseAt = performance.now();
    if (links !== undefined) this.options.onUpdated(links, this.state);
  }

  private markLost(error: Error | undefined): void {
    if (this.ending.signal.aborted) return;
    clearInterval(this.renewal);
    this.ending.abort();
    this.options.onLost(error && this.toAttachmentError(error));
  }
}

/**
 * Returns whether an error suggests that the node is restarting. This is true for CLOSED, and for call failures that
 * carry no Peerster error reason.
 */
function isRestarting(error: unknown): boolean {
  return error instanceof ApiError && (error.reason === 'CLOSED' || error.reason === '');
}

/**
 * Returns whether the error indicates that another run has leased the node. If that run was killed, the node stays
 * leased until the lease expires.
 */
function isLeasedElsewhere(error: unknown): boolean {
  return error instanceof ApiError && error.metadata['retryAfterSeconds'] !== undefined;
}

/** Number of recent round trips to keep. Older samples become inaccurate because clocks drift. */
const MAX_SAMPLES = 16;

interface Sample {
  /** Amount by which the remote clock is ahead of the local clock, in milliseconds. */
  readonly offset: number;
  /** Maximum error of `offset` (half the round-trip time), in milliseconds. */
  readonly error: number;
}

/**
 * Estimates the offset of a remote clock with Cristian's algorithm (Cristian 1989, "Probabilistic clock
 * synchronization"). The remote clock is read between the request and the response, so the shortest recent round trip
 * gives the best estimate.
 */
export class ClockOffset {
  private samples: readonly Sample[] = [];

  /**
   * Records a round trip: the local times of the request and the response, and the remote time in the response. All are
   * Unix times in milliseconds.
   */
  add(sentAt: number, receivedAt: number, other: number): void {
    const sample = { offset: other - (sentAt + receivedAt) / 2, error: (receivedAt - sentAt) / 2 };
    this.samples = [...this.samples, sample].slice(-MAX_SAMPLES);
  }

  /** Estimated amount by which the remote clock is ahead, in milliseconds, or 0 before the first round trip. */
  get ms(): number {
    return this.best?.offset ?? 0;
  }

  /** Maximum error of the estimated offset, in milliseconds, or Infinity before the first round trip. */
  get error(): number {
    return this.best?.error ?? Number.POSITIVE_INFINITY;
  }

  private get best(): Sample | undefined {
    return this.samples.toSorted((one, other) => one.error - other.error)[0];
  }
}

/**
 * Serializes updates that each send the complete state. All requests that arrive during an update are coalesced into a
 * single follow-up update.
 */
export class UpdateCoalescer {
  private updating: Promise<void> | undefined;
  private next: Promise<void> | undefined;

  /** @param send Sends the state that is current at the time of the call. */
  constructor(private readonly send: () => Promise<void>) {}

  /** Resolves when the current state or a newer state has been sent. Rejects if `send` fails. */
  request(): Promise<void> {
    if (this.updating === undefined) return (this.updating = this.send().finally(() => (this.updating = undefined)));
    return (this.next ??= this.updating
      .catch(() => {}) // Ignore a failure of the previous update, which is reported to that update's caller.
      .then(() => {
        this.next = undefined;
        return this.request();
      }));
  }
}
