// Keeps a `NetworkModel` in sync with a network on the server.
//
// `NetworkWatcher` calls WatchNetwork, fetches a snapshot and then applies the retained events followed by live events.
// An empty batch marks the end of the backlog. After a disconnect, the watch resumes from the last resume token. A
// separate polling loop tracks the network's clock and detects an unresponsive server. `RumorLoader` fetches the rumor
// details that events do not include.

import { Code, ConnectError } from '@connectrpc/connect';
import { type ReadonlySignal, type Signal, signal } from '@preact/signals';
import { fromDuration } from '../../../../clients/typescript/src/durations.js';
import { nodeNameOf } from '../../../core/protocol/epoch.js';
import {
  type GetNetworkResponse,
  type NetworkEvent,
  NetworkEventKind,
  type WatchNetworkResponse,
} from '../../../gen/web/peerster/v1alpha/network_pb.js';
import { originOf, splitOrigin } from '../../../text/origin.js';
import { formatPayload } from '../../../text/payload.js';
import {
  type Api,
  type ConnectionState,
  describeError,
  isPermanentError,
  listAllLinks,
  listAllNodes,
} from '../../api/api.js';
import { wait } from '../../ui/browser.js';
import { MemberLoader } from './member-loader.js';
import type { NetworkModel } from './network-model.js';
import { MAX_RETAINED_RUMORS, rumorKey, type TrackedRumor } from './rumors.js';

const { PACKET, ACCEPTED, NODE, LINK, FAULT, MEMBER, MOVE } = NetworkEventKind;
const FILTER = { kinds: [PACKET, ACCEPTED, NODE, LINK, FAULT, MEMBER, MOVE] };

/** Interval between polls of the network's clock and between reconnection attempts, in milliseconds. */
const POLL_INTERVAL_MS = 500;
/** Number of polls by which events may be late before the UI reports that it is behind. */
const MAX_LAG_POLLS = 2;
/** Time spent processing events before yielding to the browser's event loop, in milliseconds. */
const TIME_SLICE_MS = 10;
/** Timeout after which an unanswered poll counts as a lost connection, in milliseconds. */
const POLL_TIMEOUT_MS = 10_000;

/**
 * Polling interval while the tab is hidden, in milliseconds. These polls show the server that the network is still in
 * use.
 */
const HIDDEN_POLL_INTERVAL_MS = 50_000;

/**
 * Abort reason for a watch that is closed because the tab is hidden. Browsers allow only six connections per server
 * across all tabs.
 */
const TAB_HIDDEN = new Error('the page is hidden');

/**
 * Keeps a model in sync with a network until `stop` is aborted or the network is replaced. Resumes automatically after
 * a lost connection.
 */
export class NetworkWatcher {
  readonly state: Signal<ConnectionState> = signal({ kind: 'connecting' });
  /** Whether events arrive late, because the network produces them faster than the UI can read them. */
  readonly isBehind = signal(false);
  /** Time of the server's last response to a poll, in milliseconds since the Unix epoch. */
  updatedAt = Date.now();
  readonly members: MemberLoader;
  /** Network time of the newest event received since the last poll, in milliseconds. Infinity if there is none. */
  private receivedAt = Number.POSITIVE_INFINITY;
  /** Network times that the most recent polls returned, oldest first, in milliseconds. */
  private polledTimes: readonly number[] = [];
  /** Position in the event stream. If empty, the next watch starts at the oldest retained event. */
  private resumeToken = '';
  /** Network time up to which the model is known to contain every event, in milliseconds. */
  private completeUntil = -1;
  // oxlint-disable-next-line no-unused-private-class-members -- The `??=` operator reads the field.
  private backlogCheck: Promise<unknown> | undefined;
  private hasEvents = false;
  /** Aborts the current watch. */
  private connection = new AbortController();
  private readonly rumors: RumorLoader;

  constructor(
    private readonly api: Api,
    private readonly network: string,
    private readonly model: NetworkModel,
    private readonly stop: AbortSignal,
    /** Whether the browser tab is visible. */
    private readonly isVisible: ReadonlySignal<boolean> = signal(true),
  ) {
    this.rumors = new RumorLoader(api, network, model, stop);
    this.members = new MemberLoader(api, network, model, stop);
  }

  private get isStopped(): boolean {
    return this.stop.aborted || this.state.value.kind === 'replaced';
  }

  /** Runs the watch and polling loops. Resolves after both have stopped. */
  async run(): Promise<void> {
    await Promise.all([this.keepWatching(), this.poll()]);
  }

  /** Fetches the time at which each node received a rumor, and the earliest time at which it could have. */
  readArrivals(origin: string, id: number): Promise<void> {
    return this.rumors.readArrivals(origin, id);
  }

  /**
   * Reports whether the model contains every event up to a network time. Idleness and late events look the same on the
   * watch, so this method asks the server in the background. Call it again after the model's next update.
   */
  hasEventsUntil(time: number): boolean {
    const polledAt = fromDuration(this.model.info.value?.time);
    if (this.completeUntil < time && time <= polledAt)
      this.backlogCheck ??= Promise.allSettled([this.checkBacklog(polledAt)]).then(
        () => (this.backlogCheck = undefined),
      );
    return time <= this.completeUntil;
  }

  /** Opens a second watch at the current position. An empty backlog proves that no event up to `polledAt` is pending. */
  private async checkBacklog(polledAt: number): Promise<void> {
    const call = new AbortController();
    const request = { network: this.network, resumeToken: this.resumeToken, fromBeginning: true, filter: FILTER };
    const signal = AbortSignal.any([this.stop, this.connection.signal, call.signal]);
    for await (const { event } of this.api.networks.watchNetwork(request, { signal })) {
      if (event.case === 'batch' && event.value.events.length === 0)
        void this.model.enqueueUpdate(() => (this.completeUntil = polledAt));
      if (event.case !== 'subscribed') return call.abort();
    }
  }

  /** Watches the network until the watcher is stopped, reconnecting after each failure. */
  private async keepWatching(): Promise<void> {
    while (!this.isStopped) {
      const connection = (this.connection = new AbortController());
      const unsubscribe = this.isVisible.subscribe((isVisible) =>
        isVisible ? undefined : connection.abort(TAB_HIDDEN),
      );
      try {
        if (this.isVisible.value) await this.watch(AbortSignal.any([this.stop, connection.signal]));
      } catch (error) {
        if (connection.signal.reason !== TAB_HIDDEN) await this.onError(error);
      } finally {
        unsubscribe();
        this.model.isWatched = false;
      }
      if (!this.isStopped) await wait(POLL_INTERVAL_MS);
    }
  }

  /** Reads events until the stream ends. Retained events are read first so that the user can replay the past. */
  private async watch(signal: AbortSignal): Promise<void> {
    let yieldAt = performance.now() + TIME_SLICE_MS;
    for await (const response of this.api.networks.watchNetwork(
      { network: this.network, resumeToken: this.resumeToken, fromBeginning: true, filter: FILTER },
      { signal },
    )) {
      await this.handleResponse(response);
      this.resumeToken = response.resumeToken;
      if (this.isStopped) return this.connection.abort();
      if (performance.now() < yieldAt) continue;
      await wait(0); // Yield so that the browser can render while a long backlog is processed.
      yieldAt = performance.now() + TIME_SLICE_MS;
    }
  }

  private async handleResponse({ event }: WatchNetworkResponse): Promise<void> {
    if (event.case === 'subscribed' && event.value.logReset) this.state.value = { kind: 'replaced' };
    else if (event.case === 'subscribed') await this.loadSnapshot();
    else if (event.case === 'missedEventCount') {
      await this.model.enqueueUpdate(() => this.model.onMissed(Number(event.value)));
      await this.loadSnapshot();
      void this.members.readAll();
    } else if (event.case === 'batch') await this.handleEvents(event.value.events);
  }

  /**
   * Applies a batch of events. An empty batch marks the end of the backlog, after which the rumors are loaded and the
   * state becomes `live`.
   */
  private async handleEvents(events: readonly NetworkEvent[]): Promise<void> {
    const { model } = this;
    if (events.length > 0) this.receivedAt = fromDuration(events.at(-1)?.time);
    const [first] = events;
    if (first !== undefined && !this.hasEvents && first.offset > 1n) model.firstEventAt = fromDuration(first.time);
    this.hasEvents ||= first !== undefined;
    const isPacket = ({ payload }: NetworkEvent): boolean => payload.case === 'packet';
    // Packets bypass the update queue so that they are drawn immediately.
    for (const event of events.filter(isPacket)) model.add(event);
    if (!events.every(isPacket))
      void model.enqueueUpdate(() => {
        for (const event of events) if (!isPacket(event)) model.add(event);
        if (model.rumors.needsFetch && this.state.value.kind === 'live') this.rumors.readSoon();
      });
    if (events.length > 0) return;
    await this.rumors.readAll();
    await model.enqueueUpdate(() => {
      model.isWatched = true;
      this.updatedAt = Date.now();
      this.state.value = { kind: 'live' };
    });
    void this.members.readAll();
  }

  /** Fetches the current snapshot of the network and stores it in the model. */
  private async loadSnapshot(): Promise<void> {
    const { api, network, model, stop } = this;
    const snapshot = await fetchSnapshot(api, network, stop);
    await model.enqueueUpdate(() => model.setSnapshot(snapshot));
  }

  /**
   * Polls the network's clock, which advances even without events. Polling also detects a server that has stopped
   * responding without closing the connection.
   */
  private async poll(): Promise<void> {
    let polledAt = 0;
    while (!this.isStopped) {
      await wait(POLL_INTERVAL_MS);
      if (
        this.state.value.kind !== 'live' ||
        (!this.isVisible.value && performance.now() < polledAt + HIDDEN_POLL_INTERVAL_MS)
      )
        continue;
      polledAt = performance.now();
      const { value: before } = this.model.info;
      try {
        const options = { signal: this.stop, timeoutMs: POLL_TIMEOUT_MS };
        const [info] = (await this.api.networks.listNetworks({ network: this.network }, options)).networks;
        this.updatedAt = Date.now();
        // Discard the response if a command updated the network info while the request was in flight.
        if (info !== undefined && before === this.model.info.value) this.model.setInfo(info);
        this.updateLag(fromDuration(info?.time));
      } catch (error) {
        this.connection.abort(error);
      }
    }
  }

  /** Sets `isBehind` if the events that are arriving now occurred before the last few polls. */
  private updateLag(time: number): void {
    const { polledTimes } = this;
    this.isBehind.value = polledTimes.length === MAX_LAG_POLLS && this.receivedAt < (polledTimes[0] as number);
    this.polledTimes = [...polledTimes, time].slice(-MAX_LAG_POLLS);
    this.receivedAt = Number.POSITIVE_INFINITY;
  }

  private async onError(error: unknown): Promise<void> {
    if (this.isStopped) return;
    // Any other kind of error indicates a bug in the web UI.
    if (!(error instanceof ConnectError)) console.error(error);
    const { code } = ConnectError.from(error);
    if (code === Code.OutOfRange) {
      // The server has discarded the events at the resume position, so continue with the oldest retained event.
      this.resumeToken = '';
      await this.model.enqueueUpdate(() => this.model.onMissed(0));
    } else if (code === Code.NotFound)
      this.state.value = { kind: 'ended', reason: `network "${this.network}" does not exist` };
    else this.state.value = { kind: isPermanentError(error) ? 'ended' : 'lost', reason: describeError(error) };
  }
}

/** Fetches a network with all of its nodes and links. GetNetwork alone returns truncated lists for large networks. */
async function fetchSnapshot(api: Api, network: string, signal: AbortSignal): Promise<GetNetworkResponse> {
  const snapshot = await api.networks.getNetwork({ network }, { signal });
  const { nodeCount = 0, linkCount = 0n } = snapshot.network ?? {};
  if (nodeCount > snapshot.nodes.length) snapshot.nodes = await listAllNodes(api, network, signal);
  if (linkCount > snapshot.links.length) snapshot.links = await listAllLinks(api, network, signal);
  return snapshot;
}

/** Delay before fetching new rumors, in milliseconds. The delay combines many updates into one request. */
const RUMOR_FETCH_DELAY_MS = 100;
/** Minimum number of rumors to request in an incremental update. */
const MIN_RUMOR_PAGE_SIZE = 100;
/** Number of rumors whose arrival times are fetched on connecting, which is enough to fill the visible list. */
const PREFETCHED_RUMOR_COUNT = 20;

/**
 * Fetches the rumor details that events do not include: the message texts, and any arrivals that occurred before the UI
 * connected.
 */
class RumorLoader {
  private isWaiting = false;
  /** Rumors whose text has already been requested from the origin node. */
  private readonly requested = new WeakSet<TrackedRumor>();

  constructor(
    private readonly api: Api,
    private readonly network: string,
    private readonly model: NetworkModel,
    private readonly stop: AbortSignal,
  ) {}

  /**
   * Loads the most recent rumors, up to the model's limit, and then the arrival times of the newest rumor. Arrival
   * times for the next few rumors load in the background.
   */
  async readAll(): Promise<void> {
    await this.read(MAX_RETAINED_RUMORS);
    const [shown, ...others] = this.model.rumors.newest.slice(0, PREFETCHED_RUMOR_COUNT);
    if (shown !== undefined) await this.readArrivals(shown.origin, shown.id);
    // Ignore errors here, because `NetworkWatcher` detects and reports a lost connection.
    Promise.all(others.map(({ origin, id }) => this.readArrivals(origin, id))).catch(() => {});
  }

  /** Schedules a fetch of the newest rumors and of all rumors whose arrival times are incomplete. */
  readSoon(): void {
    if (this.isWaiting) return;
    this.isWaiting = true;
    setTimeout(() => {
      const last = this.model.rumors.newest.findLastIndex(({ isComplete }) => !isComplete);
      this.read(Math.max(MIN_RUMOR_PAGE_SIZE, last + 1))
        .catch(() => {}) // Ignore errors here, because `NetworkWatcher` detects and reports a lost connection.
        .finally(() => {
          this.isWaiting = false;
          if (this.model.rumors.needsFetch && !this.stop.aborted) this.readSoon();
        });
    }, RUMOR_FETCH_DELAY_MS);
  }

  /** Fetches the time at which each node received a rumor, and the earliest time at which it could have. */
  async readArrivals(origin: string, id: number): Promise<void> {
    const { api, network, model, stop } = this;
    const rumor = await api.networks.getRumor({ network, ...splitOrigin(origin), id }, { signal: stop });
    await model.enqueueUpdate(() => model.rumors.setArrivals(rumor, model.nodes));
  }

  private async read(pageSize: number): Promise<void> {
    const { api, network, model, stop } = this;
    model.rumors.needsFetch = false;
    const { rumors } = await api.networks.listRumors({ network, pageSize }, { signal: stop });
    await model.enqueueUpdate(() => {
      for (const rumor of rumors.toReversed()) model.rumors.setSummary(rumor, model.nodes);
    });
    await this.readTexts();
  }

  /**
   * Fetches missing message texts from the logs of the origin nodes. This is needed for nodes that run in other
   * processes, because the server does not store their messages.
   */
  private async readTexts(): Promise<void> {
    const { rumors, changes } = this.model;
    const unread = rumors.newest.filter(
      (rumor) => rumor.text === '' && !this.requested.has(rumor) && changes.states[rumor.source ?? -1] === 'up',
    );
    for (const rumor of unread) this.requested.add(rumor);
    const firstOfEach = new Map(unread.map((rumor) => [rumor.origin, rumor]));
    await Promise.all([...firstOfEach.values()].map((rumor) => this.readTextsOf(rumor)));
  }

  private async readTextsOf({ origin, source }: TrackedRumor): Promise<void> {
    const { api, network, model, stop } = this;
    const node = api.node({ network, node: model.nodes.nameOf(source as number) });
    const { messages } = await node.listMessages(
      { filter: { origin: nodeNameOf(origin) }, newestFirst: true, pageSize: MAX_RETAINED_RUMORS },
      { signal: stop },
    );
    await model.enqueueUpdate(() => {
      for (const message of messages) {
        const rumor = model.rumors.find(rumorKey(originOf(message), message.id));
        if (rumor !== undefined) rumor.text = formatPayload(message.data ?? message.text);
      }
    });
  }
}
