// The client-side model of a network: topology, rumors, packets and playback position.
//
// The model is read at two rates. The WebGL graph reads it on every frame. Preact components subscribe to `version`,
// which changes at most every 100 ms. Updates are queued by `enqueueUpdate` and applied together with a version change,
// so all components render the same state.

import { batch, signal } from '@preact/signals';
import { fromDuration } from '../../../../clients/typescript/src/durations.js';
import {
  NodeChange as ApiChange,
  NodeState as ApiState,
  type Fault,
  type GetNetworkResponse,
  type MemberEvent,
  type Network,
  type NetworkEvent,
} from '../../../gen/web/peerster/v1alpha/network_pb.js';
import type { Point } from '../../../testbed/scenario/mobility/geometry.js';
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
import { PositionTrace } from './positions.js';
import { RumorTracker, type TrackedRumor } from './rumors.js';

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
  readonly positions = new PositionTrace();
  readonly playback = new Playback();
  /** Network-wide properties such as the engine, time and speed. Undefined until first received. */
  readonly info = signal<Network | undefined>(undefined);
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
  /** Network time before which the server had discarded events when the page opened, in milliseconds. */
  firstEventAt = 0;
  /** Whether the events before the next event were missed. */
  private isAfterGap = false;
  /** Number of events that the server discarded before the UI could read them. */
  readonly missed = signal(0);
  /**
   * The throttled playback position that UI components read. It is updated together with `version`, so that all
   * components display the same point in time.
   */
  private readonly position = signal(0);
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

  /** Network time before which the state of the network is unknown, in milliseconds. */
  get knownSince(): number {
    return Math.max(this.firstEventAt, this.changes.knownSince, this.positions.knownSince);
  }

  /** Returns the nearest time whose state is known. Links and positions must be of the same time to fit each other. */
  toKnownTime(time: number): number {
    return Math.max(time, this.knownSince);
  }

  /** Whether the nodes join through seed nodes and choose their own neighbors. */
  get isSelfOrganizing(): boolean {
    return (this.info.value?.join.length ?? 0) > 0;
  }

  /** Whether the user places and moves the nodes, as opposed to a network file. */
  get hasMovableNodes(): boolean {
    return this.info.value?.radioRange !== undefined;
  }

  /** The distance up to which nodes are linked, or undefined if the nodes have no positions. */
  get radioRange(): number | undefined {
    return this.info.value?.radioRange ?? this.info.value?.mobilityRange;
  }

  /** Whether the page shows the latest time, as opposed to a time that the user has chosen. */
  get isLive(): boolean {
    return this.playback.isLive.value;
  }

  /** Whether the run has reached its end, after which the page is a recording. */
  get hasEnded(): boolean {
    return fromDuration(this.info.value?.time) >= this.playback.limit;
  }

  /** Whether the network's clock has run on after the end, so that the server's present cannot be displayed. */
  get isPastLimit(): boolean {
    return fromDuration(this.info.value?.time) > this.playback.limit;
  }

  /** Whether a command would change the network that the page shows. */
  get canChange(): boolean {
    return this.isLive && !this.hasEnded;
  }

  /** The topology for the WebGL graph. During a seek or a replay, the graph follows the exact playback position. */
  get renderedTopology(): TopologySnapshot {
    return this.isLive ? this.displayedTopology : this.changes.at(this.toKnownTime(this.playback.displayedTime.value));
  }

  /** The topology at the throttled playback position. Reading this subscribes a component to `version`. */
  get displayedTopology(): TopologySnapshot {
    return this.changes.at(this.toKnownTime(this.now));
  }

  /**
   * The throttled playback position, in milliseconds of network time. Reading this subscribes a component to `version`.
   */
  get now(): number {
    void this.version.value;
    return this.position.value;
  }

  /** Returns the baseline followed by the faults that are active in a topology. */
  faultsIn({ faults }: TopologySnapshot): readonly Fault[] {
    return [...this.baseline, ...faults.values()];
  }

  /** Returns the position of a node at the displayed time, or undefined if it has no position or has been removed. */
  positionOf(node: number): Point | undefined {
    return this.displayedTopology.states[node] === 'removed'
      ? undefined
      : this.positions.at(node, this.toKnownTime(this.now));
  }

  /** The nodes that have no position at the displayed time. Empty if the network has no positions at all. */
  get unplacedNodes(): readonly number[] {
    const states = this.radioRange === undefined ? [] : this.displayedTopology.states;
    return states.flatMap((state, node) => (state !== 'removed' && this.positionOf(node) === undefined ? node : []));
  }

  /** Reports whether a rumor has been published by the displayed time, and a running node does not have it. */
  isMissing(rumor: TrackedRumor): boolean {
    const { now, displayedTopology } = this;
    const up = displayedTopology.states.filter((state) => state === 'up').length;
    return !(rumor.publishedAt > now) && rumor.countReplicas(displayedTopology.states, now) < up;
  }

  /** Stores a snapshot from the server. Events older than the snapshot may still be added afterward. */
  setSnapshot({ network, nodes, links, faults, baseline }: GetNetworkResponse): void {
    this.baseline = baseline;
    if (network !== undefined) this.setInfo(network);
    const states: NodeLifecycleState[] = [];
    for (const { name, state, position } of nodes) {
      const node = this.nodes.intern(name);
      states[node] = STATES[state];
      this.positions.setReported(node, position);
    }
    this.changes.setSnapshot(fromDuration(network?.time), {
      states: Array.from(states, (state) => state ?? 'removed'),
      links: new Set(links.map(({ a, b }) => linkKey(this.nodes.intern(a), this.nodes.intern(b)))),
      faults: new Map(faults.map((fault) => [fault.id, fault])),
    });
    this.position.value = this.playback.displayedTime.value;
  }

  setInfo(network: Network): void {
    if (network.endTime !== undefined) this.playback.limit = fromDuration(network.endTime);
    this.info.value = network;
    this.playback.onTime(fromDuration(network.time), network.speed);
  }

  /** Records that `count` events were missed. A count of 0 means that the number is unknown. */
  onMissed(count: number): void {
    this.missed.value += count;
    this.changes.addGap(this.lastEventAt);
    this.members.addGap(this.lastEventAt);
    this.rumors.onMissed();
    this.isAfterGap = true;
  }

  /** Applies an event. Packets after the end of the run are ignored, because they would replace those of the run. */
  add(event: NetworkEvent): void {
    const { node: name, payload } = event;
    const [at, offset] = [fromDuration(event.time), Number(event.offset)];
    if (this.isAfterGap && this.radioRange !== undefined) this.positions.restartAt(at);
    this.isAfterGap = false;
    if (at > this.playback.limit && payload.case === 'packet') return;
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
        offset,
      );
    } else if (payload.case === 'change') this.addNodeChange(at, offset, node, CHANGES[payload.value]);
    else if (payload.case === 'link')
      this.changes.add({
        kind: 'link',
        at,
        offset,
        a: node,
        b: this.nodes.intern(payload.value.peer),
        isUp: payload.value.up,
      });
    else if (payload.case === 'member') this.addMemberChange(at, node, payload.value);
    else if (payload.case === 'fault')
      this.changes.add({
        kind: 'fault',
        at,
        offset,
        fault: payload.value.fault as Fault,
        isActive: payload.value.active,
      });
    else if (payload.case === 'move') {
      const { start, end, duration } = payload.value;
      this.positions.add(node, { at, start, end, duration: fromDuration(duration) });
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
      this.position.value = this.playback.displayedTime.value;
    });
  }

  private addMemberChange(at: number, observer: number, { name, reason }: MemberEvent): void {
    const member = this.nodes.find(name); // A member that joined from outside the network is not in the graph.
    if (member !== undefined) this.members.add(observer, { member, reason, at });
  }

  private addNodeChange(at: number, offset: number, node: number, change: NodeChange | undefined): void {
    if (change === undefined) return;
    this.changes.add({ kind: 'node', at, offset, node, change });
    if (change === 'restarted-without-state') {
      this.rumors.recordStateLoss(node, at);
      this.members.clear(node, at);
    }
    this.rumors.onNodeChange();
  }
}
