// Epoch tracking for a network. If every node that stored an origin's latest rumors loses its state, the origin reuses
// their IDs for different messages. Nodes cannot detect this, but the server observes all nodes and starts a new epoch.
// Clients use the epoch to distinguish the new messages from the ones that they have already seen.
//
// In a cluster, nodes choose their own epochs. The server only records the latest epoch of each node.

import type { CallContext } from 'nice-grpc-common';
import type { NodeRoute } from '../../api/node-route.js';
import type { RequestBytes } from '../../api/rpc-method.js';
import { isEpoch, joinOrigin, nodeNameOf } from '../../core/protocol/epoch.js';
import {
  GetVersionVectorResponse,
  ListMessagesResponse,
  type NodeMessage,
  WatchRumorsResponse,
} from '../../gen/peerster/v1/node.js';
import type { Engine } from '../engines/engine.js';
import type { NodeStateChange } from '../engines/network-observer.js';
import type { GrpcProxy } from './grpc-proxy.js';

interface OriginEpochs {
  /** ID of the origin's latest message. */
  last: number;
  /** The first ID of each of the origin's epochs. */
  readonly starts: number[];
  /**
   * Time of the origin's latest publication or crash. Messages that are restored from disk are reported again with
   * their original timestamps, so comparing against this time distinguishes them from new messages.
   */
  latestAt: number;
}

/**
 * Highest epoch that any real-time network in this process has used. Epochs are based on the time in seconds, so this
 * keeps them distinct if several networks are created within one second.
 */
let highestEpoch = 0;

/** Maximum expected difference between the clocks of two processes, in milliseconds. */
const CLOCK_TOLERANCE_MS = 5;

/** Assigns an epoch to each rumor ID of each origin, and starts a new epoch when an origin reuses an ID. */
export class EpochTracker {
  private readonly byOrigin = new Map<string, OriginEpochs>();
  /** The origin under which each node of a cluster has published most recently, by node name. */
  private readonly latestOrigins = new Map<string, string>();
  /**
   * The initial epoch. A real-time network uses the Unix time in seconds, so that a later network with the same name
   * has higher epochs. A network that is restored with its logs continues from its saved epoch. An emulated network
   * starts at 1, to stay deterministic.
   */
  first: number;
  /** Highest number of additional epochs that any origin has started. */
  private extraEpochs = 0;

  /**
   * Maps an origin to the rumor ID for which a wait for the epoch has timed out, so that later calls do not wait again.
   * A wait times out if the origin has lost its state and is partitioned, or if the ID belongs to a route rumor.
   */
  readonly isolated = new Map<string, number>();

  /** `hasStorage` is true if the nodes persist their logs. */
  constructor(
    private readonly engine: Engine,
    private readonly hasStorage: boolean,
  ) {
    this.first = engine.time.isVirtual
      ? 1
      : (highestEpoch = Math.max(Math.floor(Date.now() / 1_000), highestEpoch + 1));
    engine.observe({
      // Ignore messages without an ID, such as simple messages.
      onAccepted: (at, node, origin, id, from) => {
        if (id === 0 || from >= 0) return;
        if (engine.names[node] === origin) this.recordPublication(at, origin, id);
        else if (nodeNameOf(origin) !== origin) this.latestOrigins.set(nodeNameOf(origin), origin);
      },
      onNodeChange: (at, node, change) => this.onNodeChange(at, engine.names[node] as string, change),
    });
  }

  /** The highest epoch so far. */
  get last(): number {
    return this.first + this.extraEpochs;
  }

  /** Returns the epoch of a rumor that was published outside a cluster. */
  readonly epochOf = (origin: string, id: number): string =>
    String(this.first + Math.max(0, this.byOrigin.get(origin)?.starts.findLastIndex((start) => start <= id) ?? 0));

  /** Returns the origin that a request refers to. Without an epoch, this is the node's latest epoch. */
  resolve({ origin, epoch = '' }: { readonly origin: string; readonly epoch?: string | undefined }): string {
    return isEpoch(epoch) ? joinOrigin(origin, epoch) : (this.latestOrigins.get(origin) ?? origin);
  }

  /** Returns the time at which a node that is currently down crashed, in milliseconds of network time. */
  downSince(name: string): number {
    return this.originOf(name).latestAt;
  }

  private recordPublication(at: number, name: string, id: number): void {
    const origin = this.originOf(name);
    const isLater =
      this.hasStorage || !this.engine.time.isVirtual
        ? at > origin.latestAt + CLOCK_TOLERANCE_MS
        : at >= origin.latestAt;
    if (id <= origin.last && !isLater) return;
    if (id <= origin.last) this.extraEpochs = Math.max(this.extraEpochs, origin.starts.push(id) - 1);
    if (!this.engine.time.isVirtual) highestEpoch = Math.max(highestEpoch, this.last);
    origin.last = id;
    origin.latestAt = Math.max(at, origin.latestAt);
  }

  private onNodeChange(at: number, name: string, change: NodeStateChange): void {
    if (change === 'crashed') this.originOf(name).latestAt = at;
  }

  private originOf(name: string): OriginEpochs {
    let origin = this.byOrigin.get(name);
    if (origin === undefined) this.byOrigin.set(name, (origin = { last: 0, starts: [0], latestAt: -1 }));
    return origin;
  }
}

/** Maximum time to wait for the engine to observe a rumor at its origin, in milliseconds. */
const EPOCH_TIMEOUT_MS = 1_000;

/** A route to a node in another process. Outside a cluster, the route adds the epochs to responses. */
export class RemoteNodeRoute implements NodeRoute {
  private proxy: GrpcProxy | undefined;

  /** `address` is the node's API address, as `ip:port`. */
  constructor(
    private readonly engine: Engine,
    private readonly epochs: EpochTracker,
    private readonly node: number,
    private readonly address: string,
  ) {}

  close(): void {
    this.proxy?.close();
  }

  async *call(path: string, requests: RequestBytes, context: CallContext): AsyncGenerator<Uint8Array> {
    const responses = (await this.connect()).call(path, requests, context);
    if (!/\/(ListMessages|GetVersionVector|WatchRumors)$/.test(path)) return yield* responses;
    for await (const bytes of responses) {
      if (path.endsWith('/ListMessages')) {
        const response = ListMessagesResponse.decode(bytes);
        await this.assignEpochs(response.messages, context);
        yield ListMessagesResponse.encode(response).finish();
      } else if (path.endsWith('/GetVersionVector')) {
        const response = GetVersionVectorResponse.decode(bytes);
        const entries = response.versionVector.filter(({ epoch }) => epoch === undefined);
        await this.awaitEpochs(new Map(entries.map(({ origin, lastId }) => [origin, lastId])), context);
        for (const each of entries) each.epoch = this.epochs.epochOf(each.origin, each.lastId);
        yield GetVersionVectorResponse.encode(response).finish();
      } else {
        const response = WatchRumorsResponse.decode(bytes);
        if (response.event?.$case === 'batch') await this.assignEpochs(response.event.value.messages, context);
        yield WatchRumorsResponse.encode(response).finish();
      }
    }
  }

  /** Creates the proxy on first use. Throws if the credentials cannot be read, in which case the next call retries. */
  private async connect(): Promise<GrpcProxy> {
    // Load gRPC lazily, because emulated networks do not need it.
    const { GrpcProxy } = await import('./grpc-proxy.js');
    const { engine, node, address } = this;
    return (this.proxy ??= new GrpcProxy(address, engine.names[node] as string, engine.credentialsOf?.(node)));
  }

  private async assignEpochs(messages: readonly NodeMessage[], context: CallContext): Promise<void> {
    const rumors = messages.filter(({ id, epoch }) => id > 0 && epoch === undefined);
    await this.awaitEpochs(new Map(rumors.map(({ origin, id }) => [origin, id])), context);
    for (const message of rumors) message.epoch = this.epochs.epochOf(message.origin, message.id);
  }

  /**
   * Waits until the epochs of the given rumors are known. The engine learns of publications on a separate stream, which
   * may lag behind the response. `lastIds` maps each origin to its highest rumor ID.
   */
  private async awaitEpochs(lastIds: ReadonlyMap<string, number>, { signal }: CallContext): Promise<void> {
    await Promise.all([...lastIds].map(([origin, id]) => this.awaitEpoch(origin, id, signal)));
  }

  private async awaitEpoch(origin: string, id: number, signal: AbortSignal): Promise<void> {
    const { engine } = this;
    const { isolated } = this.epochs;
    const node = engine.find(origin);
    const isObserved = (last: number): boolean =>
      node === undefined || engine.state(node) !== 'up' || engine.nextId(node, origin) > last;
    if (isObserved(isolated.get(origin) ?? 0)) isolated.delete(origin);
    if (isolated.has(origin) || isObserved(id)) return;
    const isInTime = await engine.time.until(() => isObserved(id), EPOCH_TIMEOUT_MS, signal).catch(() => false);
    if (!isInTime && !signal.aborted) isolated.set(origin, id);
  }
}
