// Injects the random faults that RunTimeline requests into a running network.
//
// A timeline is planned in advance and fails if the network has changed. Random faults must instead give way to the
// caller, who cannot know the schedule. The injector therefore stops only nodes that are up, and brings back only nodes
// that it still holds. It holds a node from the start of an outage until anything else changes the node's state, or
// until a command takes the node over. Each action is recorded like a command, so a replay needs no random schedule.

import { invalidRequest } from '../../core/protocol/errors.js';
import { Random } from '../../core/protocol/random.js';
import type { RandomFaults } from '../../gen/peerster/v1alpha/network.js';
import { readWholeMs } from '../engines/fault-messages.js';
import { drawRandomFaults, type FaultEpisode, type NodeOutage } from '../scenario/churn/random-faults.js';
import type { TimelineAction } from '../scenario/timeline/timeline-entry.js';
import type { HostedNetwork } from './hosted-network.js';
import { toTimelineCommand } from './network-messages.js';
import { selectNodes } from './select-nodes.js';

/** Maximum number of schedules that run at the same time. It keeps the number of active faults bounded. */
const MAX_SCHEDULES = 100;

export class RandomFaultInjector {
  /** The outage that holds each stopped node, by node index. */
  private readonly outages = new Map<number, NodeOutage>();
  /** End times of the schedules that may still be running, in milliseconds of network time. */
  private endTimes: number[] = [];
  private scheduleCount = 0;

  constructor(private readonly hosted: HostedNetwork) {
    hosted.engine.observe({
      onNodeChange: (_at, node, change) => {
        const ownChange = this.outages.get(node)?.do === 'crash' ? 'crashed' : 'paused';
        if (change !== ownChange) this.outages.delete(node);
      },
    });
  }

  /**
   * Starts a new schedule, and returns the network time at which it ends.
   *
   * @throws INVALID_REQUEST or UNKNOWN_NODE, without starting anything.
   */
  start({ duration, kinds, nodes }: RandomFaults): number {
    const { engine } = this.hosted;
    const { now } = engine.time;
    const until = readWholeMs(duration, 'duration');
    if (until <= 0) throw invalidRequest('invalid duration of random faults: must be at least 1 ms');
    this.endTimes = this.endTimes.filter((end) => end > now);
    if (this.endTimes.length >= MAX_SCHEDULES)
      throw invalidRequest(`${MAX_SCHEDULES} schedules of random faults are already running; wait until one has ended`);
    const random = new Random(engine.seed).fork(`random faults ${this.scheduleCount}`);
    const select = (selection = { names: [] as string[], all: true, count: 0 }) =>
      selectNodes(engine, selection, random.fork('targets')).map((node) => engine.names[node] as string);
    const [targets, names] = [select(nodes), select()];
    if (names.length === 0) throw invalidRequest('the network has no nodes; add a node first');
    this.scheduleNext(drawRandomFaults({ from: 0, until, kinds, targets, names }, random), now, now + until);
    this.scheduleCount++;
    this.endTimes.push(now + until);
    return now + until;
  }

  /** Reports whether a node is down or paused because of a random fault. */
  holds(node: number): boolean {
    return this.outages.has(node);
  }

  /**
   * Hands nodes over to a command that stops them, so that they stay stopped. A node that is to be paused restarts
   * first if it is down. Returns the nodes that the command still has to change.
   */
  async handOver(nodes: readonly number[], command: NodeOutage['do']): Promise<number[]> {
    const remaining = nodes.filter((node) => this.outages.get(node)?.do !== command);
    const down = remaining.filter((node) => this.outages.get(node)?.do === 'crash');
    for (const node of nodes) this.outages.delete(node);
    await this.bringBack(down, 'crash');
    return remaining;
  }

  /** Keeps one timer per schedule, so that a long schedule needs no more memory than a short schedule. */
  private scheduleNext(episodes: Iterator<FaultEpisode, void>, startTime: number, endTime: number): void {
    const { value: episode } = episodes.next();
    if (episode === undefined) return;
    this.runAt(startTime + episode.at, () => {
      // Real nodes can take so long to restart that the schedule falls behind.
      if (this.hosted.engine.time.now > endTime) return Promise.resolve();
      const begun = this.begin(episode.action, startTime + episode.end);
      this.scheduleNext(episodes, startTime, endTime);
      return begun;
    });
  }

  private begin(action: FaultEpisode['action'], endTime: number): Promise<void> {
    const { engine, network, stoppingNodes } = this.hosted;
    if (action.do === 'fault') {
      const fault = network.faults.withReservedId(action.fault);
      this.runAt(endTime, () => this.run({ do: 'heal', ids: [fault.id as string], endOf: fault.fault }));
      return this.run({ do: 'fault', fault });
    }
    const nodes = action.nodes
      .map((name) => engine.find(name) as number)
      .filter((node) => engine.state(node) === 'up' && !stoppingNodes.has(node));
    if (nodes.length === 0) return Promise.resolve();
    for (const node of nodes) this.outages.set(node, action);
    this.runAt(endTime, () => {
      const held = nodes.filter((node) => this.outages.get(node) === action);
      for (const node of held) this.outages.delete(node);
      return this.bringBack(held, action.do);
    });
    return this.run({ do: action.do, nodes: nodes.map((node) => engine.names[node] as string) });
  }

  private async bringBack(stopped: readonly number[], cause: NodeOutage['do']): Promise<void> {
    const nodes = stopped.map((node) => this.hosted.engine.names[node] as string);
    if (nodes.length > 0)
      await this.run(cause === 'crash' ? { do: 'restart', nodes, memory: 'lost' } : { do: 'resume', nodes });
  }

  private run(action: TimelineAction): Promise<void> {
    const { network, commands } = this.hosted;
    return network.timeline.runNow(action, () => commands.add(toTimelineCommand(action)));
  }

  /**
   * Calls `act` at a network time. Virtual time does not wait for promises, so `act` must take effect before it returns.
   * Real nodes take time to change their state, so `act` then waits for its turn among the commands.
   */
  private runAt(at: number, act: () => Promise<void>): void {
    const { hosted } = this;
    const { time } = hosted.engine;
    if (hosted.closing.aborted) return;
    // Actions report their errors in `Network.failure`, and `runExclusively` rejects only if the network is closing.
    time.at(at, () => void (time.isVirtual ? act() : hosted.runExclusively(act).catch(() => {})), 'as command');
  }
}
