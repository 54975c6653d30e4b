// Simulates broadcasts with the tree strategy and measures their latency and redundancy.

import type { NodeEvent } from '../../src/core/protocol/events.js';
import { Random } from '../../src/core/protocol/random.js';
import { settings } from '../../src/core/protocol/settings.js';
import { DROP } from '../../src/testbed/scenario/links/link-rule.js';
import { distances, type Links } from '../../src/testbed/scenario/topology/links.js';
import { makeLinks } from '../../src/testbed/scenario/topology/registry.js';
import { openSimulator, type Simulator } from './simulator.js';

export interface SpreadOptions {
  readonly links: Links;
  /** One-way delay of every link, in milliseconds. */
  readonly delay: number;
  /** Packet loss probability of every link. Defaults to 0. */
  readonly loss?: number;
  /** Number of messages to publish, each from a random node. */
  readonly messages: number;
  /** Interval between messages, in milliseconds. */
  readonly every: number;
  readonly seed: number;
}

/** Delivery statistics of one message. */
export interface MessageSpread {
  /** Rumor ID of the message, starting at 1 for each origin. */
  readonly number: number;
  /** Time until the last node received the message, in milliseconds, or Infinity if some node never received it. */
  readonly ms: number;
  /** Lowest latency that the topology and the link delay allow, in milliseconds. */
  readonly optimalMs: number;
  /** Average number of copies that each node other than the origin received. */
  readonly copies: number;
}

export interface Spread {
  readonly messages: readonly MessageSpread[];
  /** Number of datagrams per delivery in the second half of the run. */
  readonly datagrams: number;
}

interface Tracked {
  readonly at: number;
  readonly number: number;
  readonly optimalMs: number;
  undelivered: number;
  lastAt: number;
  copies: number;
}

/** Builds a topology from a `--topology` value. The seed determines the links of random topologies. */
export function seededLinks(topology: string, nodes: number, seed: number): Links {
  return makeLinks(topology, nodes, new Random(seed).fork('graph'));
}

/** Publishes messages in an emulated network that uses the tree strategy, and returns delivery statistics. */
export function simulateBroadcasts(options: SpreadOptions): Spread {
  const { links, messages, every, seed } = options;
  const tracked = new Map<string, Tracked>();
  const simulator = openNodes(options, tracked);
  const random = new Random(seed).fork('senders');
  simulator.run(3_000);
  let before = 0;
  for (let text = 0; text < messages; text++) {
    if (text === messages / 2) before = countDatagrams(simulator);
    publish(simulator, options, random.below(links.nodes), tracked);
    simulator.run(every);
  }
  const datagrams = (countDatagrams(simulator) - before) / ((messages / 2) * (links.nodes - 1));
  simulator.run(30_000);
  return { messages: Array.from(tracked.values(), (each) => summarize(each, links.nodes)), datagrams };
}

function openNodes({ links, seed, delay, loss = 0 }: SpreadOptions, tracked: ReadonlyMap<string, Tracked>): Simulator {
  const losses = new Random(seed).fork('losses');
  const simulator: Simulator = openSimulator({
    links,
    seed,
    settings: settings({}),
    linkRule: () => (losses.chance(loss) ? DROP : delay),
    observer: {
      wants: (kind) => kind === 'rumor' || kind === 'released',
      onEvent: (_at, _node, event) => onEvent(tracked, event, simulator.now),
    },
  });
  return simulator;
}

function publish(
  simulator: Simulator,
  { links, delay }: SpreadOptions,
  node: number,
  tracked: Map<string, Tracked>,
): void {
  const { origin } = simulator.node(node);
  const id = simulator.node(node).nextId(origin);
  const optimalMs = delay * Math.max(...distances(links, node));
  tracked.set(`${origin} ${id}`, {
    at: simulator.now,
    number: id,
    optimalMs,
    undelivered: links.nodes - 1,
    lastAt: 0,
    copies: 0,
  });
  simulator.publish(node, `text ${id} of a usual length`);
}

function onEvent(tracked: ReadonlyMap<string, Tracked>, event: NodeEvent, now: number): void {
  if (event.kind !== 'rumor' && event.kind !== 'released') return;
  const text = tracked.get(`${event.rumor.origin} ${event.rumor.id}`);
  if (text === undefined) return; // Route rumors are not tracked.
  if (event.kind === 'rumor') text.copies++;
  if (event.kind === 'rumor' && !event.isNew) return;
  text.undelivered--;
  text.lastAt = now;
}

function summarize({ at, number, optimalMs, undelivered, lastAt, copies }: Tracked, nodes: number): MessageSpread {
  return {
    number,
    optimalMs,
    ms: undelivered === 0 ? lastAt - at : Number.POSITIVE_INFINITY,
    copies: copies / (nodes - 1),
  };
}

function countDatagrams({ counters }: Simulator): number {
  return Object.values(counters.byKind).reduce((sum, { packetsOut }) => sum + packetsOut, 0);
}

/** Returns the latency stretch of each message: its actual latency divided by the lowest possible latency. */
export function latencyStretch(messages: readonly MessageSpread[]): readonly number[] {
  return messages.map(({ ms, optimalMs }) => ms / optimalMs);
}

/** Returns the average number of copies received per delivery. */
export function copiesPerDelivery(messages: readonly MessageSpread[]): number {
  return messages.reduce((sum, { copies }) => sum + copies, 0) / messages.length;
}

/** Returns the quantile of `values` for a fraction between 0 and 1. */
export function quantile(values: readonly number[], fraction: number): number {
  return values.toSorted((x, y) => x - y)[Math.min(values.length - 1, Math.floor(fraction * values.length))] as number;
}
