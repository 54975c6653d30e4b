import type { CallContext } from 'nice-grpc-common';
import type { RequestBytes } from '../../api/method.js';
import type { NodeRoute } from '../../api/node-route.js';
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
  /** The id of its last text. */
  last: number;
  /** The first id of each of its epochs. */
  readonly starts: number[];
  /** When it published its last text, or crashed after that. What its disk has kept is reported again, with the times that it has there, and is no new text. */
  latestAt: number;
}

/** The highest number in this process, of networks with real sockets: several may follow one another within a second. */
let highest = 0;

/** Ms by which the clocks of two processes may disagree on when a text was published. */
const TOLERANCE = 5;

/**
 * Which epoch the ids of an origin belong to. If all nodes that knew its last texts have lost their memory, it gives out their ids again, for other texts:
 * another epoch begins there. With it a watch knows these from what its reader has seen.
 */
export class Epochs {
  private readonly byOrigin = new Map<string, OriginEpochs>();
  /**
   * Seconds since 1970 for a network with real sockets, since one of the same name may follow: later epochs have higher numbers. One that comes back with its
   * logs has its old one. In virtual time all is the same in each run.
   */
  first: number;
  /** Epochs that the origin with the most has begun after its first one. */
  private later = 0;

  /**
   * Nodes of which others have an id that is not known from themselves: they have lost their memory, and are cut off, or it is that of a route rumor. They
   * are waited for once.
   */
  readonly isolated = new Map<string, number>();

  /** `hasStorage`: whether nodes keep their logs. */
  constructor(
    private readonly engine: Engine,
    private readonly hasStorage: boolean,
  ) {
    this.first = engine.time.isVirtual ? 1 : (highest = Math.max(Math.floor(Date.now() / 1_000), highest + 1));
    engine.observe({
      // A SimpleMessage has no id.
      onAccepted: (at, node, origin, id, from) =>
        void (id > 0 && from < 0 && engine.names[node] === origin && this.note(at, origin, id)),
      onNodeChange: (at, node, change) => this.onNodeChange(at, engine.names[node] as string, change),
    });
  }

  /** The highest number so far. */
  get last(): number {
    return this.first + this.later;
  }

  readonly of = (origin: string, id: number): number =>
    this.first + Math.max(0, this.byOrigin.get(origin)?.starts.findLastIndex((start) => start <= id) ?? 0);

  /** When a node that is down now has crashed: ms of the network's time. */
  downSince(name: string): number {
    return this.originOf(name).latestAt;
  }

  private note(at: number, name: string, id: number): void {
    const origin = this.originOf(name);
    const isLater =
      this.hasStorage || !this.engine.time.isVirtual ? at > origin.latestAt + TOLERANCE : at >= origin.latestAt;
    if (id <= origin.last && !isLater) return;
    if (id <= origin.last) this.later = Math.max(this.later, origin.starts.push(id) - 1);
    if (!this.engine.time.isVirtual) highest = Math.max(highest, this.last);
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

/** ms until the epoch of a text is taken for known. */
const PATIENCE = 1_000;

/** The route to a node in a process of its own, which does not know the epochs of its network: its answers get them here. */
export class RemoteNodeRoute implements NodeRoute {
  private proxy: GrpcProxy | undefined;

  /** `address`: ip:port of the node's UIPort. */
  constructor(
    private readonly engine: Engine,
    private readonly epochs: Epochs,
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
        await this.number(response.messages, context);
        yield ListMessagesResponse.encode(response).finish();
      } else if (path.endsWith('/GetVersionVector')) {
        const response = GetVersionVectorResponse.decode(bytes);
        await this.awaitEpochs(new Map(response.versionVector.map(({ origin, lastId }) => [origin, lastId])), context);
        for (const each of response.versionVector) each.epoch = this.epochs.of(each.origin, each.lastId);
        yield GetVersionVectorResponse.encode(response).finish();
      } else {
        const response = WatchRumorsResponse.decode(bytes);
        if (response.event?.$case === 'batch') await this.number(response.event.value.messages, context);
        yield WatchRumorsResponse.encode(response).finish();
      }
    }
  }

  /** Throws where its credentials cannot be read: the next call tries again. */
  private async connect(): Promise<GrpcProxy> {
    const { GrpcProxy } = await import('./grpc-proxy.js'); // emulated networks do without gRPC
    const { engine, node, address } = this;
    return (this.proxy ??= new GrpcProxy(address, engine.names[node] as string, engine.credentialsOf?.(node)));
  }

  private async number(messages: readonly NodeMessage[], context: CallContext): Promise<void> {
    const rumors = messages.filter(({ id }) => id > 0);
    await this.awaitEpochs(new Map(rumors.map(({ origin, id }) => [origin, id])), context);
    for (const message of rumors) message.epoch = this.epochs.of(message.origin, message.id);
  }

  /** What a process has published is known by another stream than its answers: its epoch is known only then. `lastIds`: by origin. */
  private async awaitEpochs(lastIds: ReadonlyMap<string, number>, { signal }: CallContext): Promise<void> {
    await Promise.all([...lastIds].map(([origin, id]) => this.awaitEpoch(origin, id, signal)));
  }

  private async awaitEpoch(origin: string, id: number, signal: AbortSignal): Promise<void> {
    const { engine } = this;
    const { isolated } = this.epochs;
    const node = engine.find(origin);
    const knows = (last: number): boolean =>
      node === undefined || engine.state(node) !== 'up' || engine.nextId(node, origin) > last;
    if (knows(isolated.get(origin) ?? 0)) isolated.delete(origin);
    if (isolated.has(origin) || knows(id)) return;
    const isInTime = await engine.time.until(() => knows(id), PATIENCE, signal).catch(() => false);
    if (!isInTime && !signal.aborted) isolated.set(origin, id);
  }
}
