// A fake NodeControl for testing the API without a network.

import { setImmediate } from 'node:timers/promises';
import { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import { Node, type PeerInfo } from '../../src/core/node.js';
import { toPublicContent } from '../../src/core/protocol/content.js';
import type { Peer } from '../../src/core/protocol/context.js';
import { PeersterError } from '../../src/core/protocol/errors.js';
import type { EventKind, NodeEvent } from '../../src/core/protocol/events.js';
import { PLAIN_MODE } from '../../src/core/protocol/node-mode.js';
import { rumor } from '../../src/core/protocol/packet.js';
import { Random } from '../../src/core/protocol/random.js';
import { DEFAULT_SETTINGS } from '../../src/core/protocol/settings.js';
import { MessageLog } from '../../src/core/rumors/log.js';
import { type LoggedMessage } from '../../src/core/rumors/log-entry.js';
import type { FileControl, NodeControl } from '../../src/node/control/node-control.js';
import { SYSTEM_CLOCK } from '../../src/system/system-clock.js';
import { PacketCounters } from '../../src/wire/packet-counters.js';
import { unnumbered } from '../support/messages.js';

/** Overrides for the defaults of `FakeControl`. */
interface FakeControlOptions {
  readonly log?: MessageLog;
  readonly incarnation?: string;
  /** Whether the node can assign rumor IDs from the start. */
  readonly settled?: boolean;
}

/** A fake node with a real log and no network. The test decides which messages arrive, and when. */
export class FakeControl implements NodeControl {
  readonly info;
  readonly clock = SYSTEM_CLOCK;
  readonly counters = new PacketCounters();
  readonly sentRequests = new Map();
  readonly files: FileControl = {
    share: rejectUnsupported,
    shareBytes: rejectUnsupported,
    delete: rejectUnsupported,
    content: () => unsupported(),
  };
  sendErrorCount = 0;
  readonly log: MessageLog;
  private readonly nextIds = new Map<string, number>();
  private readonly peers = new Map<string, PeerInfo>();
  private readonly addresses = new Map<string, Peer>();
  private readonly changeListeners = new Set<() => void>();
  private readonly eventListeners = new Set<{ kinds: ReadonlySet<EventKind>; listener: (event: NodeEvent) => void }>();
  private readonly closeController = new AbortController();
  private mayIssueIds: boolean;
  private acceptedAt = 0;

  constructor({ log = new MessageLog(), incarnation = 'first-log', settled = true }: FakeControlOptions = {}) {
    this.log = log;
    this.info = {
      name: 'ann',
      incarnation,
      gossipAddress: '127.0.0.1:5000',
      uiAddress: '127.0.0.1:10000',
      startTime: 1_700_000_000_250,
    };
    this.node = this.makeNode() as Node;
    this.mayIssueIds = settled;
  }

  get closing(): AbortSignal {
    return this.closeController.signal;
  }

  /** Number of registered change listeners and event listeners. */
  get listeners(): number {
    return this.changeListeners.size + this.eventListeners.size;
  }

  commandBatch<T>(count: number, act: (node: Node, start: number, end: number) => T): T {
    return this.command((node) => act(node, 0, count));
  }

  settle(): void {
    this.mayIssueIds = true;
  }

  /** Appends a message to the log, as if it had been received from `via` or, without `via`, published locally. */
  accept(origin: string, text: string, via?: Peer, kind: LoggedMessage['kind'] = 'rumor'): number {
    const id = this.nextIds.get(origin) ?? 1;
    this.nextIds.set(origin, id + 1);
    const message = kind === 'rumor' ? rumor(origin, id, text) : unnumbered(kind, origin, text);
    return this.log.append({ kind: 'message', message, receivedFrom: via, at: ++this.acceptedAt });
  }

  /** Notifies the change listeners, as a real node does at the end of an event-loop iteration. */
  notifyChange(): void {
    for (const listener of this.changeListeners) listener();
  }

  emit(event: NodeEvent): void {
    for (const { kinds, listener } of this.eventListeners) if (kinds.has(event.kind)) listener(event);
  }

  receiveBufferErrorCount(): number | undefined {
    return 3;
  }

  command<T>(act: (node: Node) => T): T {
    if (this.closing.aborted) throw new PeersterError('CLOSED', 'the node is closed');
    const value = act(this.node);
    this.notifyChange();
    return value;
  }

  query<T>(read: (node: Node) => T): T {
    return read(this.node);
  }

  async ready(signal: AbortSignal): Promise<void> {
    for (; !this.mayIssueIds; await setImmediate()) signal.throwIfAborted();
  }

  onChange(listener: () => void): () => void {
    this.changeListeners.add(listener);
    return () => void this.changeListeners.delete(listener);
  }

  onEvent(kinds: ReadonlySet<EventKind>, listener: (event: NodeEvent) => void): () => void {
    const subscription = { kinds, listener };
    this.eventListeners.add(subscription);
    return () => void this.eventListeners.delete(subscription);
  }

  async resolve(address: string): Promise<Peer> {
    const match = /^(.+):(\d+)$/.exec(address);
    if (match === null) throw new PeersterError('INVALID_ADDRESS', `"${address}" is not an address`, { address });
    const peer = this.addresses.get(address) ?? { host: match[1] as string, port: Number(match[2]) };
    this.addresses.set(address, peer);
    return peer;
  }

  async addPeer(address: string): Promise<PeerInfo | undefined> {
    const peer = await this.resolve(address);
    return this.command((node) => node.addPeer(peer));
  }

  async removePeer(address: string): Promise<boolean> {
    const peer = await this.resolve(address);
    return this.command((node) => node.removePeer(peer));
  }

  async join(): Promise<never> {
    unsupported();
  }

  async drain(): Promise<undefined> {}

  async leave(): Promise<undefined> {
    this.close();
  }

  async until(condition: (node: Node) => boolean, signal?: AbortSignal): Promise<void> {
    for (; !condition(this.node); await setImmediate()) signal?.throwIfAborted();
  }

  wallTime(at: number): number {
    return this.info.startTime + at;
  }

  close(): void {
    this.closeController.abort();
  }

  private readonly node: Node;
  private readonly idle = idleNode();

  private makeNode(): Partial<Node> {
    const { idle } = this;
    const isSettled = (): boolean => this.mayIssueIds;
    return {
      get isSettled() {
        return isSettled();
      },
      get files() {
        return idle.files;
      },
      name: 'ann',
      simple: false,
      mode: idle.mode,
      strategyName: idle.strategyName,
      retransmissionCount: 0,
      backlogCount: 0,
      hasFullBacklog: false,
      unconfirmedPrivateMessages: { nextHops: [], destinations: [] },
      listStalls: () => [],
      settings: DEFAULT_SETTINGS,
      log: this.log,
      publishBatch: (contents) => contents.map((each) => this.publish(toPublicContent(each).text)).at(-1) as number,
      vector: () => [...this.nextIds].map(([identifier, nextId]) => ({ identifier, nextId })),
      nextId: (origin) => this.nextIds.get(origin) ?? 1,
      addPeer: (peer) => this.insertPeer(peer),
      removePeer: (peer) => this.peers.delete(`${peer.host}:${peer.port}`),
      listPeers: () => [...this.peers.values()],
      routes: idle.routes,
      issueRoute: () => {},
      services: idle.services,
      neighbors: idle.neighbors,
    };
  }

  private publish(text: string): number {
    if (text === '') throw new PeersterError('INVALID_TEXT', 'the text is empty');
    if (Buffer.byteLength(text) > 8_192) throw new PeersterError('TEXT_TOO_LONG', 'the text is longer than 8192 bytes');
    return this.accept('ann', text);
  }

  private insertPeer(peer: Peer): PeerInfo | undefined {
    if (`${peer.host}:${peer.port}` === this.info.gossipAddress) return undefined;
    const info: PeerInfo = {
      peer,
      configured: true,
      heardAt: undefined,
      dialect: undefined,
      capabilities: 0,
      reachability: 'unknown',
    };
    this.peers.set(`${peer.host}:${peer.port}`, info);
    return info;
  }
}

/** Creates a real node without peers, which supplies the parts that the fake does not implement. */
function idleNode(): Node {
  const outbox = { send: () => {}, sizeOf: () => 0, wants: () => false, emit: () => {} };
  const addressing = { address: '127.0.0.1:5000', peers: [], isSelf: () => false };
  return new Node({
    mode: PLAIN_MODE,
    strategy: BUILT_IN_STRATEGIES.tree,
    name: 'ann',
    settings: DEFAULT_SETTINGS,
    random: new Random(1),
    secureRandom: 'seeded',
    outbox,
    simple: false,
    now: 0,
    ...addressing,
  });
}

function unsupported(): never {
  throw new PeersterError('UNSUPPORTED', 'there is no disk');
}

async function rejectUnsupported(): Promise<never> {
  unsupported();
}
