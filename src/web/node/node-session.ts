// The state behind an open node view, and the lookup that replaces addresses with node names.

import { type Client, Code, ConnectError } from '@connectrpc/connect';
import { computed, signal } from '@preact/signals';
import { type NodeMessage, type NodeService, type Peer, SendStatus } from '../../gen/web/peerster/v1/node_pb.js';
import {
  type Api,
  type ConnectionState,
  describeError,
  listAllLinks,
  type NodeRef,
  noResponseError,
} from '../api/api.js';
import { isPageVisible } from '../route.js';
import { acquireStreamSlot } from '../ui/browser.js';
import { Downloads, type FileSearch, Uploads } from './files.js';
import { Inbox, MessageWatcher } from './messages.js';
import { SendStatuses } from './send-statuses.js';
import { isOverdue, type NodeStatus, readStatus, runOf } from './status.js';
import { TrackingOutbox } from './tracking-outbox.js';

/** The properties of a panel in the node view. */
export interface PanelProps {
  readonly session: NodeSession;
  readonly status: NodeStatus;
}

/** Time after which an unanswered status request marks the displayed data as stale, in milliseconds. */
const STALE_AFTER_MS = 3_000;
/** Time after which an unanswered status request is canceled so that polling can continue, in milliseconds. */
const STATUS_TIMEOUT_MS = 30_000;
/** Maximum number of conversations with pending messages to follow in the background. Each costs a call per refresh. */
const MAX_FOLLOWED_CONVERSATIONS = 20;

/** An open node in the web UI, consisting of its inbox, its outbox, its file transfers and the connection to the node. */
export class NodeSession {
  readonly client: Client<typeof NodeService>;
  readonly inbox: Inbox;
  readonly outbox: TrackingOutbox;
  readonly watcher: MessageWatcher;
  readonly downloads: Downloads;
  /** The upload queue. Undefined if the backend does not support file transfers. */
  readonly uploads: Uploads | undefined;
  /** The latest file search, which continues while the user views another tab. */
  readonly search = signal<FileSearch | undefined>(undefined);
  readonly names: PeerNames;
  readonly sendStatuses = new SendStatuses();
  /** Whether the initial messages have loaded. */
  readonly isLoaded = signal(false);
  /** The latest snapshot of the node, or undefined until `refresh` has succeeded. */
  readonly status = signal<NodeStatus | undefined>(undefined);
  /** Time at which `status` was received, in milliseconds since the Unix epoch. */
  updatedAt = Date.now();
  /** The reason why `status` is out of date, or an empty string if the last refresh succeeded. */
  private readonly refreshFailure = signal('');
  /** The run of the node that the user has shut down from this page. See `runOf`. */
  private readonly stoppedRun = signal<number | undefined>(undefined);
  /** The warnings of that stop. */
  private stopNotes: readonly string[] = [];
  /** Whether the user has shut the node down, and the node has not been started again. */
  readonly isShutDown = computed(() => {
    const status = this.status.value;
    return status !== undefined && runOf(status.info) === this.stoppedRun.value;
  });
  /** The state of the connection, which is `live` only if both the messages and the status are current. */
  readonly state = computed((): ConnectionState => {
    if (this.isShutDown.value)
      return { kind: 'ended', reason: ['this node was shut down', ...this.stopNotes].join('; ') };
    const [watch, reason] = [this.watcher.state.value, this.refreshFailure.value];
    return watch.kind === 'live' && reason !== '' ? { kind: 'lost', reason } : watch;
  });
  private readonly stop = new AbortController();

  constructor(
    readonly api: Api,
    /** Identifies the node within its network. Undefined for a standalone node. */
    readonly name: NodeRef | undefined,
    /** Returns whether an unfinished lesson forbids changes to the node. */
    readonly isLocked: () => boolean = () => false,
  ) {
    this.client = api.node(name);
    const key = name === undefined ? '' : `${name.network}/${name.node}`;
    const inbox = (this.inbox = new Inbox(key));
    const readLog = (destination: string): readonly NodeMessage[] =>
      inbox.conversationWith(destination || undefined).messages;
    this.outbox = new TrackingOutbox(this.client, `peerster.outbox:${key}`, readLog, this.stop.signal);
    const reader: Pick<Inbox, 'open' | 'onNew'> = {
      open: (client, stop) => inbox.open(client, stop),
      onNew: (messages) => {
        inbox.onNew(messages);
        this.outbox.reconcile();
      },
    };
    this.watcher = new MessageWatcher(this.client, reader, { isPageVisible, acquireStreamSlot }, this.stop.signal);
    this.downloads = new Downloads(this.client, this.stop.signal);
    this.uploads = api.files && new Uploads(api.files, name);
    this.names = new PeerNames(api, name);
    this.watcher.state.subscribe(({ kind }) => void (this.isLoaded.value ||= kind === 'live'));
    void this.watcher.run();
  }

  /** Whether the user may change the node, which requires credentials that allow it and no lock. */
  get canWrite(): boolean {
    return this.status.value?.scope !== 'read' && !this.isLocked();
  }

  /** Whether the displayed data may be out of date. */
  get isStale(): boolean {
    return this.state.value.kind !== 'live';
  }

  /** The partners that have left a private message of this node unacknowledged for long. */
  get overduePartners(): readonly string[] {
    const info = this.status.value?.info;
    void this.inbox.changes.version.value;
    const isWaiting = (message: NodeMessage): boolean =>
      this.sendStatuses.get(message) === SendStatus.PENDING &&
      info !== undefined &&
      isOverdue(message.acceptTime, info);
    return this.pendingPartners.filter((partner) => this.inbox.conversationWith(partner).messages.some(isWaiting));
  }

  private get pendingPartners(): readonly string[] {
    return this.status.value?.info.unconfirmedPrivateMessages?.destinations ?? [];
  }

  /** Takes a new snapshot of the node. Marks the previous snapshot as stale if the request fails or is slow. */
  async refresh(signal = this.stop.signal): Promise<void> {
    // A frozen node keeps its connections open, so only a timer can detect that it has stopped responding.
    const timer = setTimeout(() => (this.refreshFailure.value = noResponseError().rawMessage), STALE_AFTER_MS);
    const timeout = AbortSignal.timeout(STATUS_TIMEOUT_MS);
    try {
      const { client, inbox } = this;
      const ended = AbortSignal.any([signal, timeout]);
      this.setStatus(await readStatus(client, this.status.peek(), ended));
      const pending = this.pendingPartners
        .slice(0, MAX_FOLLOWED_CONVERSATIONS)
        .map((name) => inbox.conversationWith(name));
      for (const conversation of new Set([inbox.displayed, ...pending]))
        if (await this.sendStatuses.refresh(client, conversation, inbox.ownName, ended)) inbox.changes.notify();
    } catch (error) {
      const failure = timeout.aborted ? noResponseError() : error;
      this.refreshFailure.value = describeError(failure);
      throw failure;
    } finally {
      clearTimeout(timer);
    }
  }

  private setStatus(status: NodeStatus): void {
    this.names.learn(status.peers);
    this.names.resolve([...status.peers.map(({ address }) => address), ...status.routes.map(({ nextHop }) => nextHop)]);
    this.status.value = status;
    this.outbox.onStatus(status.info);
    this.updatedAt = Date.now();
    this.refreshFailure.value = '';
  }

  /** Shuts down a standalone node, which also serves this page. The page reconnects if the node is started again. */
  async shutDown(): Promise<void> {
    const status = this.status.value;
    try {
      this.stopNotes = (await this.client.shutdown({})).notes;
    } catch (error) {
      // The node stops even if its handover fails.
      if (ConnectError.from(error).code !== Code.DataLoss) throw error;
      this.stopNotes = [describeError(error)];
    }
    this.stoppedRun.value = status && runOf(status.info);
  }

  close(): void {
    this.stop.abort();
    this.search.value?.detach();
  }
}

/** Reports whether an address belongs to an emulated node. Such addresses are meaningless to users. */
export function isVirtualAddress(address: string): boolean {
  return address.startsWith('virtual:');
}

/**
 * Minimum interval between name lookups, in milliseconds. A lookup fails while a neighbor is down, so lookups are
 * retried.
 */
const LOOKUP_INTERVAL_MS = 5_000;
/** Maximum number of neighbors to query in one lookup. */
const MAX_LOOKUP_NODES = 50;

/** Resolves the addresses of a node's neighbors to their names. */
export class PeerNames {
  private readonly names = signal<ReadonlyMap<string, string>>(new Map());
  private lastLookupAt = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly api: Api,
    private readonly name: NodeRef | undefined,
  ) {}

  /** Returns the name of the neighbor with the given address, or the address itself if the name is unknown. */
  nameOf(address: string): string {
    return this.names.value.get(address) ?? address;
  }

  /** Records the names that peers have announced. */
  learn(peers: readonly Peer[]): void {
    const changed = peers.filter(({ address, name }) => name !== '' && name !== this.nameOf(address));
    if (changed.length > 0)
      this.names.value = new Map([
        ...this.names.value,
        ...changed.map(({ address, name }) => [address, name] as const),
      ]);
  }

  /** Starts a background lookup of neighbor names if any of the given virtual addresses is unresolved. */
  resolve(addresses: readonly string[]): void {
    const { name } = this;
    const isComplete = addresses.every((address) => !isVirtualAddress(address) || this.names.value.has(address));
    if (name === undefined || isComplete || performance.now() < this.lastLookupAt + LOOKUP_INTERVAL_MS) return;
    this.lastLookupAt = performance.now();
    // If the lookup fails, the UI keeps displaying addresses and a later call retries.
    void this.read(name).catch(() => {});
  }

  private async read({ network, node }: NodeRef): Promise<void> {
    const links = await listAllLinks(this.api, network);
    const known = new Set(this.names.value.values());
    const neighbors = links
      .flatMap(({ a, b }) => (a === node ? [b] : b === node ? [a] : []))
      .filter((name) => !known.has(name));
    const results = await Promise.allSettled(
      neighbors.slice(0, MAX_LOOKUP_NODES).map((name) => this.api.node({ network, node: name }).getNode({})),
    );
    const found = results.flatMap((result) =>
      result.status === 'fulfilled' && result.value.node ? [result.value.node] : [],
    );
    this.names.value = new Map([
      ...this.names.value,
      ...found.map(({ gossipAddress, name }) => [gossipAddress, name] as const),
    ]);
  }
}
