// The client-side model of a network: topology, rumors, packets and playback position.
//
// The model is read at two rates. The WebGL graph reads it on every frame. Preact components subscribe to `version`,
// which changes at most every 100 ms. Updates are queued by `enqueueUpdate` and applied together with a version change,
// so all components render the same state.

import { create } from '@bufbuild/protobuf';
import { batch, signal } from '@preact/signals';
import { fromDuration } from '../../../../clients/typescript/src/durations.js';
import {
  NodeChange as ApiChange,
  NodeState as ApiState,
  type Fault,
  FaultSchema,
  type GetNetworkResponse,
  type MemberEvent,
  type Network,
  type NetworkEvent,
} from '../../../gen/web/peerster/v1alpha/network_pb.js';
import { originOf } from '../../../text/origin.js';
import {
  linkKey,
  type NodeChange,
  type NodeLifecycleState,
  NodeTable,
  type TopologySnapshot,
  TopologyTrace,
} from './changes.js';
import { MemberTrace } from './member-views.js';
import { type PacketColor, PacketTrace } from './packet-trace.js';
import { Playback } from './playback.js';
import { RumorTracker } from './rumors.js';

const STATES: Readonly<Record<ApiState, NodeLifecycleState>> = {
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

/** Maps each packet kind in the API to its display color. */
const COLORS: Readonly<Record<string, PacketColor>> = {
  rumor: 'rumor',
  bundle: 'rumor',
  simple: 'rumor',
  fragment: 'rumor',
  members: 'status',
  status: 'status',
  path_probe: 'status',
  encryption: 'status',
  private: 'private',
  route_request: 'private',
  route_reply: 'private',
  route_ack: 'private',
  flood_status: 'private',
  checkpoint: 'status',
  checkpoint_report: 'status',
  handshake: 'status',
  keepalive: 'status',
  data_request: 'file',
  data_reply: 'file',
  search_request: 'search',
  search_reply: 'search',
};

/**
 * Minimum interval between updates of `version`, in milliseconds of real time. The interval is `perNode` times the
 * number of nodes, but at least `min`.
 */
const VERSION_INTERVAL_MS = { min: 100, perNode: 1 };

/** The current state and retained traces of a network, from which all network views are rendered. */
export class NetworkModel {
  readonly nodes = new NodeTable();
  readonly packets = new PacketTrace();
  readonly changes = new TopologyTrace();
  readonly rumors = new RumorTracker();
  readonly members = new MemberTrace();
  readonly playback = new Playback();
  /** Network-wide properties such as the engine, time and speed. Undefined until first received. */
  readonly info = signal<Network | undefined>(undefined);
  /**
   * The latest fault with each ID, including healed faults. The server lists only active faults, so a fault that ended
   * before it could be fetched has only a description and selects no links.
   */
  readonly faultsById = new Map<string, Fault>();
  /** The link properties that the network was created with. Active faults apply in addition to them. */
  baseline: readonly Fault[] = [];
  /** Incremented whenever nodes, links, faults or rumors change. */
  revision = 0;
  /** A throttled copy of `revision` that components subscribe to. Throttling keeps changing text readable. */
  readonly version = signal(0);
  /**
   * Whether live events are being received. While this is false, a lack of events does not mean that the network is
   * idle.
   */
  isWatched = true;
  /** Network time of the newest event in the model, in milliseconds. */
  lastEventAt = 0;
  /** Number of events that the server discarded before the UI could read them. */
  readonly missed = signal(0);
  /**
   * The throttled playback position that UI components read. It is updated together with `version`, so that all
   * components display the same point in time.
   */
  private readonly position = signal({ time: 0, isLive: true });
  /** Whether `tick` has been called, which means that a render loop is running. */
  private isRendering = false;
  private readonly pendingUpdates: (() => void)[] = [];
  /** Real time since `version` was last updated, in milliseconds. */
  private sinceVersion = 0;

  /** The earliest network time for which data is available, in milliseconds. */
  get startTime(): number {
    const first = this.rumors.newest.findLast(({ publishedAt }) => publishedAt >= 0);
    return Math.min(this.playback.startTime, first?.publishedAt ?? Number.POSITIVE_INFINITY);
  }

  /** Whether the nodes join through seed nodes and choose their own neighbors. */
  get isSelfOrganizing(): boolean {
    return (this.info.value?.join.length ?? 0) > 0;
  }

  /** The topology at the exact playback position, for the WebGL graph. */
  get renderedTopology(): TopologySnapshot {
    const { isLive, displayedTime } = this.playback;
    return isLive.value ? this.changes : this.changes.at(displayedTime.value);
  }

  /** The topology at the throttled playback position. Reading this subscribes a component to `version`. */
  get displayedTopology(): TopologySnapshot {
    void this.version.value;
    const { time, isLive } = this.position.value;
    return isLive ? this.changes : this.changes.at(time);
  }

  /**
   * The throttled playback position, in milliseconds of network time. Reading this subscribes a component to `version`.
   */
  get now(): number {
    void this.version.value;
    return this.position.value.time;
  }

  /** Returns the baseline followed by the faults that are active in a topology. */
  faultsIn({ faults }: TopologySnapshot): readonly Fault[] {
    return [...this.baseline, ...[...faults].flatMap((id) => this.faultsById.get(id) ?? [])];
  }

  /** Stores a snapshot from the server. Events older than the snapshot may still be added afterward. */
  setSnapshot({ network, nodes, links, faults, baseline }: GetNetworkResponse): void {
    this.baseline = baseline;
    if (network !== undefined) this.setInfo(network);
    const states: NodeLifecycleState[] = [];
    for (const { name, state } of nodes) states[this.nodes.intern(name)] = STATES[state];
    this.changes.setSnapshot(fromDuration(network?.time), {
      states: Array.from(states, (state) => state ?? 'removed'),
      links: new Set(links.map(({ a, b }) => linkKey(this.nodes.intern(a), this.nodes.intern(b)))),
      faults: new Set(faults.map(({ id }) => id)),
    });
    this.setFaults(faults);
  }

  setInfo(network: Network): void {
    this.info.value = network;
    this.playback.onTime(fromDuration(network.time), network.speed);
  }

  setFaults(faults: readonly Fault[]): void {
    for (const fault of faults) this.faultsById.set(fault.id, fault);
    this.changes.revision++; // The set of faulty links depends on the fault descriptions, so it must be recomputed.
    this.revision++;
  }

  /** Records that `count` events were missed. A count of 0 means that the number is unknown. */
  onMissed(count: number): void {
    this.missed.value += count;
    this.changes.addGap(this.lastEventAt);
    this.members.addGap(this.lastEventAt);
    this.rumors.onMissed();
  }

  /** Applies an event. For a fault event, call `setFaults` with the fault's description first. */
  add({ time, node: name, payload }: NetworkEvent): void {
    const at = fromDuration(time);
    this.lastEventAt = Math.max(this.lastEventAt, at);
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
      const { id, sender } = payload.value;
      this.rumors.accept(
        { origin: originOf(payload.value), id },
        node,
        at,
        sender === '' ? -1 : this.nodes.intern(sender),
      );
    } else if (payload.case === 'change') this.addNodeChange(at, node, CHANGES[payload.value]);
    else if (payload.case === 'link')
      this.changes.add({ kind: 'link', at, a: node, b: this.nodes.intern(payload.value.peer), isUp: payload.value.up });
    else if (payload.case === 'member') this.addMemberChange(at, node, payload.value);
    else if (payload.case === 'fault') {
      const { id, active, description } = payload.value;
      if (!this.faultsById.has(id))
        this.faultsById.set(id, create(FaultSchema, { id, description, selection: { senders: {} } }));
      this.changes.add({ kind: 'fault', at, id, isActive: active, description });
    }
  }

  /**
   * Queues an update to run with the next version change, so that the state stays constant between versions. The update
   * runs immediately if no render loop is running.
   *
   * @returns A promise that resolves after the update has run.
   */
  enqueueUpdate(update: () => void): Promise<void> {
    return new Promise((resolve) => {
      this.pendingUpdates.push(() => {
        update();
        this.revision++;
        resolve();
      });
      if (!this.isRendering) this.flushUpdates();
    });
  }

  private flushUpdates(): void {
    for (const update of this.pendingUpdates.splice(0)) update();
  }

  /**
   * Advances playback by `elapsed` milliseconds and publishes a new version when one is due. Call this on every frame.
   */
  tick(elapsed: number): void {
    this.isRendering = true;
    this.playback.tick(elapsed);
    this.sinceVersion += elapsed;
    if (this.sinceVersion < Math.max(VERSION_INTERVAL_MS.min, VERSION_INTERVAL_MS.perNode * this.nodes.size)) return;
    this.sinceVersion = 0;
    batch(() => {
      this.flushUpdates();
      this.version.value = this.revision;
      const { displayedTime, isLive } = this.playback;
      if (this.position.value.time !== displayedTime.value || this.position.value.isLive !== isLive.value)
        this.position.value = { time: displayedTime.value, isLive: isLive.value };
    });
  }

  private addMemberChange(at: number, observer: number, { name, reason }: MemberEvent): void {
    const member = this.nodes.find(name); // A member that joined from outside the network is not in the graph.
    if (member !== undefined) this.members.add(observer, { member, reason, at });
  }

  private addNodeChange(at: number, node: number, change: NodeChange | undefined): void {
    if (change === undefined) return;
    this.changes.add({ kind: 'node', at, node, change });
    if (change === 'restarted-without-state') {
      this.rumors.recordStateLoss(node, at);
      this.members.clear(node, at);
    }
    this.rumors.onNodeChange();
  }
}
