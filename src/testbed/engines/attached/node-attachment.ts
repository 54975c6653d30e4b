// One node that runs already, while it takes part in a run: it is taken for a short time, which is renewed, told its links and faults, and given
// back. Its clock is compared with that of the run, so that its reports have the run's times.
import { setTimeout } from 'node:timers/promises';
import { type Connection, connect, connectToService } from '../../../../clients/typescript/src/connect.js';
import { type Credentials, readToken } from '../../../../clients/typescript/src/credentials.js';
import { fromTimestamp, toDuration } from '../../../../clients/typescript/src/durations.js';
import { CallError, isUnanswered } from '../../../../clients/typescript/src/errors.js';
import { toEnum } from '../../../api/messages/enums.js';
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
import { SYSTEM_CLOCK } from '../../../node/udp/system-clock.js';
import { VERSION } from '../../../version.js';
import type { AttachedNode } from '../../scenario/attached-node.js';
import type { RestartMemory } from '../../scenario/scenario-node.js';

const RENEWAL_INTERVAL = 2_000;
/** Whoever changes the program runs it as it is against nodes that were built. */
const IS_FROM_SOURCE = VERSION.endsWith('-source');
/** Round trips that measure the clock at the beginning. */
const FIRST_ROUND_TRIPS = 8;

/** Whoever ends a run does not wait long for a node that does not answer. */
const lastCall = (): { signal: AbortSignal } => ({ signal: AbortSignal.timeout(1_000) });

/** After so many ms without a word from us a node leaves the run: long enough for a network that stalls, short enough to wait for. */
const LEASE = 10_000;
/** Beyond its lease a node that was taken by a killed run may need so long to come back, ms. */
const LEAVING_TIME = 2_000;
/** Between two calls of a node that is not ready, ms. */
const RETRY_INTERVAL = 50;

interface NodeAttachmentOptions {
  readonly place: AttachedNode;
  /** What the run asks of the node. */
  readonly request: Omit<AttachRequest, 'leaseDuration'>;
  /** The network as the node is to see it. */
  readonly view: () => AttachedLinks;
  /** Called with what the node was shown, and how it is then. */
  readonly onUpdated: (view: AttachedLinks, state: UpdateAttachmentResponse) => void;
  /** Called once if the node cannot be reached any more, or has left the run. */
  readonly onLost: (error: Error) => void;
}

/** What ties one node to this run, from `attach` to `detach`, as its runner sees it: the other side of `RunAttachment`. */
export class NodeAttachment {
  readonly clock = new ClockOffset();
  /** How the node was when it was last asked. */
  state: UpdateAttachmentResponse | undefined;
  readonly credentials: Credentials;
  private readonly service: ReturnType<typeof connectToService<typeof AttachmentServiceDefinition>>;
  private readonly views = new LatestUpdate(() => this.sendUpdate(this.options.view()));
  private readonly ending = new AbortController();
  private renewal: NodeJS.Timeout | undefined;
  private answeredAt = 0;

  /** Throws CallError for credentials that cannot be used. */
  constructor(private readonly options: NodeAttachmentOptions) {
    const { api, tls = '', tokenFile = '' } = options.place;
    this.credentials = { tls, token: tokenFile === '' ? '' : readToken(tokenFile) };
    this.service = connectToService(AttachmentServiceDefinition, api, this.credentials);
  }

  /** Takes the node into the run, so that nobody else has it. Throws a PeersterError that says what is wrong with it. */
  async attach(signal: AbortSignal | undefined): Promise<void> {
    const { place } = this.options;
    const request = { ...this.options.request, leaseDuration: toDuration(LEASE) };
    const attached = await this.insist(
      () => this.service.client.attach(request, { signal: AbortSignal.timeout(LEASE) }),
      signal,
      (error) => isBeginning(error) || isTaken(error),
    );
    const { name, version } = attached.node as Node;
    if (name !== place.name)
      throw invalidSetting(
        `the node at ${place.api} is named ${name}, not ${place.name}; correct the node list or start the node with -name=${place.name}`,
      );
    if (version !== VERSION && !IS_FROM_SOURCE)
      throw new PeersterError(
        'UNSUPPORTED',
        `version mismatch: ${name} runs version ${version}, but the testbed runs ${VERSION}; use the same version everywhere`,
      );
  }

  /** Waits until the node has begun anew in the run. */
  async begin(signal: AbortSignal | undefined): Promise<void> {
    await this.awaitInstance(1, signal);
    for (let trip = 0; trip < FIRST_ROUND_TRIPS; trip++) await this.refresh();
    this.renewal = setInterval(() => void this.keepAlive(), RENEWAL_INTERVAL);
  }

  /** Asks the node how it is. That renews the lease and measures the clock. Throws a PeersterError that says what to do. */
  async refresh(): Promise<void> {
    try {
      await this.sendUpdate(undefined);
    } catch (error) {
      throw this.explain(error);
    }
  }

  /** A connection to the API of the node itself. */
  connect(): Connection {
    return connect(this.options.place.api, this.credentials);
  }

  /** Resolves once the node sees the network as it is now, or later. Updates that wait are one. Never rejects: a node that is lost is reported. */
  async update(): Promise<void> {
    try {
      await this.views.request();
    } catch (error) {
      if (!isBeginning(error)) this.lose(error as Error);
    }
  }

  async setState(state: 'up' | 'paused' | 'down', memory: RestartMemory = 'kept'): Promise<void> {
    const before = this.state?.instance ?? 0;
    const request = { runId: this.run, state: toEnum(NodeState, state), memory: toEnum(NodeMemory, memory) };
    await this.service.client.setNodeState(request).catch((error: unknown) => {
      throw this.explain(error);
    });
    if (memory === 'lost') await this.awaitInstance(before + 1);
  }

  /** Calls `onDatagrams` with all datagrams that the node puts on its links. Resolves once none is missed. */
  watchDatagrams(onDatagrams: (datagrams: readonly SentDatagram[]) => void): Promise<void> {
    return new Promise((resolve, reject) => {
      const read = async (): Promise<void> => {
        for await (const { datagrams } of this.service.client.watchDatagrams(
          { runId: this.run },
          { signal: this.ending.signal },
        )) {
          resolve();
          onDatagrams(datagrams);
        }
      };
      read().catch((error: Error) => {
        reject(error);
        this.lose(error);
      });
    });
  }

  /** Lets the node send and hear nothing more. */
  async silence(): Promise<void> {
    clearInterval(this.renewal);
    const request = { runId: this.run, state: NodeState.NODE_STATE_DOWN, memory: NodeMemory.NODE_MEMORY_KEPT };
    await this.service.client.setNodeState(request, lastCall()).catch(() => {});
  }

  /** Gives the node back. One that does not answer comes back by itself when its lease is over. */
  async detach(): Promise<void> {
    clearInterval(this.renewal);
    this.ending.abort();
    await this.service.client.detach({ runId: this.run }, lastCall()).catch(() => {});
    this.service.close();
  }

  /** The error as one that says what to do. */
  explain(error: unknown): PeersterError {
    const { name, api } = this.options.place;
    if (error instanceof CallError && isUnanswered(error))
      return new PeersterError(
        'INVALID_STATE',
        `no node is responding at ${api}; start ${name} at that address or correct "api" in the node list`,
      );
    if (error instanceof CallError && error.metadata['node'] === name)
      return new PeersterError('INVALID_STATE', error.details);
    return new PeersterError(
      'INVALID_STATE',
      `${name} at ${api}: ${error instanceof CallError ? error.details : (error as Error).message}`,
    );
  }

  /** Calls a node until it answers with something. `mayPass`: whether that may follow an error. */
  private async insist<Answer>(
    call: () => Promise<Answer | undefined>,
    signal: AbortSignal | undefined,
    mayPass = isBeginning,
  ): Promise<Answer> {
    const deadline = performance.now() + LEASE + LEAVING_TIME;
    for (;;) {
      signal?.throwIfAborted();
      try {
        const answer = await call();
        if (answer !== undefined) return answer;
      } catch (error) {
        if (!mayPass(error) || performance.now() > deadline) throw this.explain(error);
      }
      await setTimeout(RETRY_INTERVAL);
    }
  }

  private get run(): string {
    return this.options.request.runId;
  }

  private async awaitInstance(instance: number, signal?: AbortSignal): Promise<void> {
    await this.insist(async () => {
      await this.views.request();
      return (this.state?.instance ?? 0) >= instance || undefined;
    }, signal);
  }

  private async keepAlive(): Promise<void> {
    try {
      await this.sendUpdate(undefined);
    } catch (error) {
      if (!isBeginning(error) || performance.now() > this.answeredAt + LEASE) this.lose(error as Error);
    }
  }

  private async sendUpdate(links: AttachedLinks | undefined): Promise<void> {
    const asked = SYSTEM_CLOCK.toWall(SYSTEM_CLOCK.now());
    this.state = await this.service.client.updateAttachment(
      { runId: this.run, links },
      { signal: AbortSignal.timeout(LEASE) },
    );
    this.clock.add(asked, SYSTEM_CLOCK.toWall(SYSTEM_CLOCK.now()), fromTimestamp(this.state.time));
    this.answeredAt = performance.now();
    if (links !== undefined) this.options.onUpdated(links, this.state);
  }

  private lose(error: Error): void {
    if (this.ending.signal.aborted) return;
    clearInterval(this.renewal);
    this.ending.abort();
    this.options.onLost(this.explain(error));
  }
}

/** Whether a node is beginning anew: it answers a moment later. */
function isBeginning(error: unknown): boolean {
  return error instanceof CallError && (error.reason === 'CLOSED' || error.reason === '');
}

/** Whether another run has the node: if that was killed, it keeps the node until its lease is over. */
function isTaken(error: unknown): boolean {
  return error instanceof CallError && error.metadata['retryAfterSeconds'] !== undefined;
}

/** Round trips that are remembered: clocks drift apart, so that old ones say less and less. */
const KEPT = 16;

interface Sample {
  /** By which the other clock is ahead, ms. */
  readonly offset: number;
  /** By which `offset` may be wrong, ms. */
  readonly error: number;
}

/**
 * By how much the clock of another machine is ahead of ours, as round trips show: it was read somewhere between our call and the answer. The shortest
 * one shows it best (Cristian 1989).
 */
export class ClockOffset {
  private samples: readonly Sample[] = [];

  /** ms since 1970: our clock when we asked and when the answer came, and the other one in between. */
  add(asked: number, answered: number, other: number): void {
    const sample = { offset: other - (asked + answered) / 2, error: (answered - asked) / 2 };
    this.samples = [...this.samples, sample].slice(-KEPT);
  }

  /** ms; 0 before the first round trip. */
  get ms(): number {
    return this.best?.offset ?? 0;
  }

  /** By which `ms` may be wrong. */
  get error(): number {
    return this.best?.error ?? Number.POSITIVE_INFINITY;
  }

  private get best(): Sample | undefined {
    return this.samples.toSorted((one, other) => one.error - other.error)[0];
  }
}

/** Updates of something that is always shown as a whole, one after another: those that are asked for while one is on its way are one more. */
export class LatestUpdate {
  private updating: Promise<void> | undefined;
  private next: Promise<void> | undefined;

  /** `send`: shows it as it is then. */
  constructor(private readonly send: () => Promise<void>) {}

  /** Resolves once it was shown as it is now, or later. Throws what `send` throws. */
  request(): Promise<void> {
    if (this.updating === undefined) return (this.updating = this.send().finally(() => (this.updating = undefined)));
    return (this.next ??= this.updating
      .catch(() => {}) // the one before has its own caller
      .then(() => {
        this.next = undefined;
        return this.request();
      }));
  }
}
