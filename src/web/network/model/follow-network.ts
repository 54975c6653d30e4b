import { Code, ConnectError } from '@connectrpc/connect';
import { type ReadonlySignal, type Signal, signal } from '@preact/signals';
import { readAll } from '../../../../clients/typescript/src/values.js';
import type {
  Fault,
  GetNetworkResponse,
  NetworkEvent,
  WatchNetworkResponse,
} from '../../../gen/web/peerster/v1alpha/network_pb.js';
import { type Api, type ConnectionState, describeError, isFinal } from '../../api/api.js';
import { wait } from '../../ui/browser.js';
import type { NetworkModel } from './network-model.js';
import { MOST_RUMORS, type RumorRecord, rumorKey } from './rumors.js';

/** ms between questions for the network's time and speed, and between attempts to connect again. */
const PERIOD = 500;
/** ms for which events are read before the page can do something else. */
const PIECE = 10;
/** ms after which a server that does not answer is taken for lost. */
const PATIENCE = 10_000;

/** ms between signs of a hidden page that it is still there. */
const ABSENCE = 50_000;

/** Why a connection ends whose page is hidden: a browser opens only six to a server, for all pages together. */
const HIDDEN = new Error('the page is hidden');

/** Keeps a model like its network until `signal` is aborted, or the network is replaced. After a lost connection it goes on where it was. */
export class NetworkFollower {
  readonly state: Signal<ConnectionState> = signal({ kind: 'connecting' });
  /** Empty: the oldest event kept comes first. */
  private resumeToken = '';
  /** Ends the present connection. */
  private connection = new AbortController();
  private readonly rumors: RumorReader;

  constructor(
    private readonly api: Api,
    private readonly network: string,
    private readonly model: NetworkModel,
    private readonly stop: AbortSignal,
    /** Whether the user sees the page. */
    private readonly isSeen: ReadonlySignal<boolean> = signal(true),
  ) {
    this.rumors = new RumorReader(api, network, model, stop);
  }

  private get isOver(): boolean {
    return this.stop.aborted || this.state.value.kind === 'replaced';
  }

  /** Resolves when it has ended, and nothing of it goes on. */
  async follow(): Promise<void> {
    await Promise.all([this.keepWatching(), this.poll()]);
  }

  /** Asks for a rumor's arrivals and their lower bounds. */
  readArrivals(origin: string, id: number): Promise<void> {
    return this.rumors.readArrivals(origin, id);
  }

  /** Watches until it is over, connecting again where the connection is lost. */
  private async keepWatching(): Promise<void> {
    while (!this.isOver) {
      const connection = (this.connection = new AbortController());
      const unsubscribe = this.isSeen.subscribe((isSeen) => (isSeen ? undefined : connection.abort(HIDDEN)));
      try {
        if (this.isSeen.value) await this.watch(AbortSignal.any([this.stop, connection.signal]));
      } catch (error) {
        if (connection.signal.reason !== HIDDEN) this.onError(error);
      } finally {
        unsubscribe();
        this.model.isWatched = false;
      }
      if (!this.isOver) await wait(PERIOD);
    }
  }

  /** Reads events until the connection is lost. Those that were kept come first, so that the past can be shown. */
  private async watch(signal: AbortSignal): Promise<void> {
    let rest = performance.now() + PIECE;
    for await (const response of this.api.networks.watchNetwork(
      { network: this.network, resumeToken: this.resumeToken, fromBeginning: true },
      { signal },
    )) {
      this.resumeToken = response.resumeToken;
      await this.take(response);
      if (this.isOver) return this.connection.abort();
      if (performance.now() < rest) continue;
      await wait(0); // a long past comes at once, and the page must draw meanwhile
      rest = performance.now() + PIECE;
    }
  }

  private async take({ event }: WatchNetworkResponse): Promise<void> {
    if (event.case === 'subscribed' && event.value.logReset) this.state.value = { kind: 'replaced' };
    else if (event.case === 'subscribed') await this.readPresent();
    else if (event.case === 'missedEventCount') {
      await this.model.change(() => this.model.onMissed(Number(event.value)));
      await this.readPresent();
    } else if (event.case === 'batch') await this.takeEvents(event.value.events);
  }

  /** None: the past is over, and with the rumors everything is known that the view shows. */
  private async takeEvents(events: readonly NetworkEvent[]): Promise<void> {
    const { model } = this;
    if (events.some(({ payload }) => payload.case === 'fault' && !model.faultsById.has(payload.value.id))) {
      const faults = await this.readFaults();
      void model.change(() => model.setFaults(faults));
    }
    const isPacket = ({ payload }: NetworkEvent): boolean => payload.case === 'packet';
    for (const event of events.filter(isPacket)) model.add(event); // they are drawn as they come
    if (!events.every(isPacket))
      void model.change(() => {
        for (const event of events) if (!isPacket(event)) model.add(event);
        if (model.rumors.hasUnread && this.state.value.kind === 'live') this.rumors.readSoon();
      });
    if (events.length > 0) return;
    await this.rumors.readAll();
    await model.change(() => {
      model.isWatched = true;
      this.state.value = { kind: 'live' };
    });
  }

  private readFaults(): Promise<Fault[]> {
    const { api, network, stop } = this;
    return readAll((page) => api.networks.listFaults({ network, ...page }, { signal: stop }), 'faults');
  }

  /** What events before the subscription have made. */
  private async readPresent(): Promise<void> {
    const { api, network, model, stop } = this;
    const present = await readPresent(api, network, stop);
    await model.change(() => model.setPresent(present));
  }

  /** The time passes without events, too; and a server that has stopped without a word is noticed. */
  private async poll(): Promise<void> {
    let polledAt = 0;
    while (!this.isOver) {
      await wait(PERIOD);
      if (this.state.value.kind !== 'live' || (!this.isSeen.value && performance.now() < polledAt + ABSENCE)) continue;
      polledAt = performance.now();
      const { value: before } = this.model.about;
      try {
        const options = { signal: this.stop, timeoutMs: PATIENCE };
        const [about] = (await this.api.networks.listNetworks({ network: this.network }, options)).networks;
        if (about !== undefined && before === this.model.about.value) this.model.setAbout(about); // else a command has changed it meanwhile
      } catch (error) {
        this.connection.abort(error);
      }
    }
  }

  private onError(error: unknown): void {
    if (this.isOver) return;
    if (!(error instanceof ConnectError)) console.error(error); // a mistake of this page
    const { code } = ConnectError.from(error);
    if (code === Code.NotFound) this.state.value = { kind: 'ended', why: `network "${this.network}" does not exist` };
    else this.state.value = { kind: isFinal(error) ? 'ended' : 'lost', why: describeError(error) };
    // What followed is kept no more: the next watch begins with the oldest event that is.
    if (code !== Code.OutOfRange) return;
    this.resumeToken = '';
    this.model.onMissed(0);
  }
}

/** Nodes or links in an answer. */
const MOST_LISTED = 10_000;

/** A network as the server describes it, with all its nodes and links: GetNetwork alone has the first of them. */
async function readPresent({ networks }: Api, network: string, signal: AbortSignal): Promise<GetNetworkResponse> {
  const present = await networks.getNetwork({ network }, { signal });
  const { nodeCount = 0, linkCount = 0n } = present.network ?? {};
  if (nodeCount > present.nodes.length)
    present.nodes = await readAll(
      (page) => networks.listNodes({ network, pageSize: MOST_LISTED, ...page }, { signal }),
      'nodes',
    );
  if (linkCount > present.links.length)
    present.links = await readAll(
      (page) => networks.listLinks({ network, pageSize: MOST_LISTED, ...page }, { signal }),
      'links',
    );
  return present;
}

/** ms after news of rumors until the server is asked for them: of many at once. */
const DELAY = 100;
/** Rumors that are asked for then. */
const NEWS_SIZE = 100;
/** Rumors whose arrivals are asked for when the page opens: those that can be seen at once. */
const FIRST_RUMORS = 20;

/** Asks the server for what events do not say of rumors: their texts, and what became of them before the page was opened. */
class RumorReader {
  private isWaiting = false;
  /** Rumors whose texts were looked for at their sources. */
  private readonly sought = new WeakSet<RumorRecord>();

  constructor(
    private readonly api: Api,
    private readonly network: string,
    private readonly model: NetworkModel,
    private readonly stop: AbortSignal,
  ) {}

  /** Reads all that the page has room for, and the arrivals of the newest one, which is shown first. Those of some others follow. */
  async readAll(): Promise<void> {
    await this.read(MOST_RUMORS);
    const [shown, ...others] = this.model.rumors.newest.slice(0, FIRST_RUMORS);
    if (shown !== undefined) await this.readArrivals(shown.origin, shown.id);
    Promise.all(others.map(({ origin, id }) => this.readArrivals(origin, id))).catch(() => {}); // the watch sees a lost connection, too
  }

  /** Reads, a little later, the newest ones and all whose arrivals are not known. */
  readSoon(): void {
    if (this.isWaiting) return;
    this.isWaiting = true;
    setTimeout(() => {
      const last = this.model.rumors.newest.findLastIndex(({ isComplete }) => !isComplete);
      this.read(Math.max(NEWS_SIZE, last + 1))
        .catch(() => {}) // the watch sees a lost connection, too
        .finally(() => {
          this.isWaiting = false;
          if (this.model.rumors.hasUnread && !this.stop.aborted) this.readSoon();
        });
    }, DELAY);
  }

  /** Reads a rumor's arrivals and their lower bounds. */
  async readArrivals(origin: string, id: number): Promise<void> {
    const { api, network, model, stop } = this;
    const rumor = await api.networks.getRumor({ network, origin, id }, { signal: stop });
    await model.change(() => model.rumors.setArrivals(rumor, model.nodes));
  }

  private async read(pageSize: number): Promise<void> {
    const { api, network, model, stop } = this;
    model.rumors.hasUnread = false;
    const { rumors } = await api.networks.listRumors({ network, pageSize }, { signal: stop });
    await model.change(() => {
      for (const rumor of rumors.toReversed()) model.rumors.setSummary(rumor, model.nodes);
    });
    await this.readTexts();
  }

  /** The server does not know what nodes in other processes say: their logs have it. */
  private async readTexts(): Promise<void> {
    const { rumors, changes } = this.model;
    const unread = rumors.newest.filter(
      (rumor) => rumor.text === '' && !this.sought.has(rumor) && changes.states[rumor.source ?? -1] === 'up',
    );
    for (const rumor of unread) this.sought.add(rumor);
    const firstOfEach = new Map(unread.map((rumor) => [rumor.origin, rumor]));
    await Promise.all([...firstOfEach.values()].map((rumor) => this.readTextsOf(rumor)));
  }

  private async readTextsOf({ origin, source }: RumorRecord): Promise<void> {
    const { api, network, model, stop } = this;
    const node = api.node({ network, node: model.nodes.nameOf(source as number) });
    const { messages } = await node.listMessages(
      { filter: { origin }, newestFirst: true, pageSize: MOST_RUMORS },
      { signal: stop },
    );
    await model.change(() => {
      for (const { id, text } of messages) {
        const rumor = model.rumors.find(rumorKey(origin, id));
        if (rumor !== undefined) rumor.text = text;
      }
    });
  }
}
