import { batch, signal } from '@preact/signals';
import { fromDuration } from '../../../../clients/typescript/src/durations.js';
import {
  NodeChange as ApiChange,
  NodeState as ApiState,
  type Fault,
  type GetNetworkResponse,
  type Network,
  type NetworkEvent,
} from '../../../gen/web/peerster/v1alpha/network_pb.js';
import { ChangeHistory, linkKey, type NodeChange, type NodeState, NodeTable, type Shape } from './changes.js';
import { type PacketColor, PacketHistory } from './packet-history.js';
import { Playback } from './playback.js';
import { RumorRecords } from './rumors.js';

const STATES: Readonly<Record<ApiState, NodeState>> = {
  [ApiState.UNSPECIFIED]: 'up',
  [ApiState.UP]: 'up',
  [ApiState.PAUSED]: 'paused',
  [ApiState.DOWN]: 'down',
  [ApiState.REMOVED]: 'removed',
};

const CHANGES: Readonly<Partial<Record<ApiChange, NodeChange>>> = {
  [ApiChange.ADDED]: 'added',
  [ApiChange.CRASHED]: 'crashed',
  [ApiChange.RESTARTED]: 'restarted',
  [ApiChange.RESTARTED_WITHOUT_STATE]: 'restarted-without-state',
  [ApiChange.PAUSED]: 'paused',
  [ApiChange.RESUMED]: 'resumed',
  [ApiChange.REMOVED]: 'removed',
};

/** What a datagram is for, by the kind that counters name. */
const COLORS: Readonly<Record<string, PacketColor>> = {
  rumor: 'rumor',
  bundle: 'rumor',
  simple: 'rumor',
  status: 'status',
  private: 'private',
  data_request: 'file',
  data_reply: 'file',
  search_request: 'search',
  search_reply: 'search',
};

/** Real ms between two versions: at the least, and for each node. All parts of the page are drawn anew with the same one. */
const VERSION_PERIOD = { least: 100, perNode: 1 };

/** A network as the page knows it: its present, and its past as far as it is kept. What is shown of it is drawn from here. */
export class NetworkModel {
  readonly nodes = new NodeTable();
  readonly packets = new PacketHistory();
  readonly changes = new ChangeHistory();
  readonly rumors = new RumorRecords();
  readonly playback = new Playback();
  /** Facts about the network as a whole; undefined until they came. */
  readonly about = signal<Network | undefined>(undefined);
  /** Faults as the server describes them, also those that have ended. */
  readonly faultsById = new Map<string, Fault>();
  /** Grows with each change of nodes, links, faults or rumors. */
  revision = 0;
  /** The same for components: it follows so slowly that people can read what changes. */
  readonly version = signal(0);
  /** Whether events come as they happen: while a lost connection is made anew, their absence means nothing. */
  isWatched = true;
  /** Events that came too fast to be seen. */
  readonly missed = signal(0);
  /** What components show. It changes with `version`, so that all parts of the page are drawn of one moment. */
  private readonly moment = signal({ time: 0, isLive: true });
  /** Whether `pass` is called. */
  private isDrawn = false;
  private readonly due: (() => void)[] = [];
  /** ms since `version` changed. */
  private sinceVersion = 0;
  private lastEventAt = 0;

  /** The oldest time of which something is known. */
  get begin(): number {
    const first = this.rumors.newest.findLast(({ publishedAt }) => publishedAt >= 0);
    return Math.min(this.playback.begin, first?.publishedAt ?? Number.POSITIVE_INFINITY);
  }

  /** Nodes, links and faults in the picture. */
  get drawnShape(): Shape {
    const { isLive, shown } = this.playback;
    return isLive.value ? this.changes : this.changes.at(shown.value);
  }

  /** The same for components. */
  get shownShape(): Shape {
    void this.version.value;
    const { time, isLive } = this.moment.value;
    return isLive ? this.changes : this.changes.at(time);
  }

  /** The shown time for components, ms of the network's time. */
  get now(): number {
    void this.version.value;
    return this.moment.value.time;
  }

  /** Takes the present as the server describes it. Events that led to it may still come. */
  setPresent({ network, nodes, links, faults }: GetNetworkResponse): void {
    if (network !== undefined) this.setAbout(network);
    const states: NodeState[] = [];
    for (const { name, state } of nodes) states[this.nodes.intern(name)] = STATES[state];
    this.changes.setPresent(fromDuration(network?.time), {
      states: Array.from(states, (state) => state ?? 'removed'),
      links: new Set(links.map(({ a, b }) => linkKey(this.nodes.intern(a), this.nodes.intern(b)))),
      faults: new Set(faults.map(({ id }) => id)),
    });
    this.setFaults(faults);
  }

  setAbout(network: Network): void {
    this.about.value = network;
    this.playback.onTime(fromDuration(network.time), network.speed);
  }

  setFaults(faults: readonly Fault[]): void {
    for (const fault of faults) this.faultsById.set(fault.id, fault);
    this.changes.revision++; // only now it is known which links they affect
    this.revision++;
  }

  /** Some events will never be known; 0: nobody knows how many. */
  onMissed(count: number): void {
    this.missed.value += count;
    this.changes.addGap(this.lastEventAt);
    this.rumors.onMissed();
  }

  /** Takes an event. Of one about a fault the description must be known. */
  add({ time, node: name, payload }: NetworkEvent): void {
    const at = fromDuration(time);
    this.lastEventAt = at;
    const node = name === '' ? -1 : this.nodes.intern(name);
    this.playback.onEvent(at);
    if (payload.case === 'packet') {
      const { receiver, kind, lost, delay } = payload.value;
      const color = COLORS[kind] ?? 'status';
      this.packets.add({
        from: node,
        to: this.nodes.intern(receiver),
        at,
        duration: fromDuration(delay),
        color,
        isLost: lost,
      });
      return;
    }
    this.revision++;
    if (payload.case === 'accepted') {
      const { origin, id, sender } = payload.value;
      this.rumors.accept({ origin, id }, node, at, sender === '' ? -1 : this.nodes.intern(sender));
    } else if (payload.case === 'change') this.addNodeChange(at, node, CHANGES[payload.value]);
    else if (payload.case === 'link')
      this.changes.add({ kind: 'link', at, a: node, b: this.nodes.intern(payload.value.peer), isUp: payload.value.up });
    else if (payload.case === 'fault')
      this.changes.add({ kind: 'fault', at, id: payload.value.id, isInForce: payload.value.active });
  }

  /**
   * Does a change of what is known, once the page draws the next version: what is known between two versions stays as it is. Resolves when it is
   * done: at once where nothing is drawn.
   */
  change(act: () => void): Promise<void> {
    return new Promise((resolve) => {
      this.due.push(() => {
        act();
        this.revision++;
        resolve();
      });
      if (!this.isDrawn) this.doChanges();
    });
  }

  private doChanges(): void {
    for (const act of this.due.splice(0)) act();
  }

  /** Lets real time pass, and says to the page what has changed: to be called for each frame. */
  pass(elapsed: number): void {
    this.isDrawn = true;
    this.playback.pass(elapsed);
    this.sinceVersion += elapsed;
    if (this.sinceVersion < Math.max(VERSION_PERIOD.least, VERSION_PERIOD.perNode * this.nodes.size)) return;
    this.sinceVersion = 0;
    batch(() => {
      this.doChanges();
      this.version.value = this.revision;
      const { shown, isLive } = this.playback;
      if (this.moment.value.time !== shown.value || this.moment.value.isLive !== isLive.value)
        this.moment.value = { time: shown.value, isLive: isLive.value };
    });
  }

  private addNodeChange(at: number, node: number, change: NodeChange | undefined): void {
    if (change === undefined) return;
    this.changes.add({ kind: 'node', at, node, change });
    if (change === 'restarted-without-state') this.rumors.forget(node, at);
    this.rumors.onNodeChange();
  }
}
