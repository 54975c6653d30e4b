// A synchronous wrapper around `EmulatedEngine` for protocol simulations.

import {
  BUILT_IN_STRATEGIES,
  type DisseminationFactory,
  defaultStrategy,
} from '../../src/core/dissemination/built-in-strategies.js';
import type { Node } from '../../src/core/node.js';
import { COURSE_MODE, type NodeMode, PLAIN_MODE } from '../../src/core/protocol/node-mode.js';
import type { Settings } from '../../src/core/protocol/settings.js';
import type { Digest } from '../../src/testbed/engines/digest.js';
import { EmulatedEngine } from '../../src/testbed/engines/emulated/emulated-engine.js';
import type { Datagram } from '../../src/testbed/engines/emulated/node-table.js';
import type { NetworkObserver } from '../../src/testbed/engines/network-observer.js';
import type { DiskBehavior } from '../../src/testbed/scenario/disk-behavior.js';
import { type LinkBehavior, type LinkRule, PASS } from '../../src/testbed/scenario/links/link-rule.js';
import type { Links } from '../../src/testbed/scenario/topology/links.js';
import { type CounterLabel, PacketCounters } from '../../src/wire/packet-counters.js';
import { auditor } from './auditor.js';

/** Larger networks serve measurements and studies, which the invariant checks would only slow down. */
const MAX_AUDITED_NODES = 500;

export interface SimulatorOptions {
  readonly links: Links;
  readonly seed: number;
  readonly settings: Settings;
  /** Defaults to a plain node. */
  readonly mode?: NodeMode | undefined;
  readonly disks?: DiskBehavior | undefined;
  /** Defaults to the strategy that the mode gives a real node. */
  readonly strategyFactory?: DisseminationFactory;
  /** Determines each datagram's delay or loss. By default, every datagram arrives instantly. */
  readonly linkRule?: LinkRule;
  readonly copies?: LinkBehavior['extraCopies'];
  /** Whether packets are encoded by the sender and decoded by the receiver, instead of being passed as objects. */
  readonly encoded?: boolean;
  readonly observer?: NetworkObserver;
  readonly onDeparture?: (datagram: Datagram) => void;
  readonly digest?: Digest;
  readonly invariants?: boolean;
}

/** The options that select each mode with its default strategy. */
export const MODE_OPTIONS = {
  default: { mode: PLAIN_MODE },
  course: { mode: COURSE_MODE },
} as const;
export type ModeName = keyof typeof MODE_OPTIONS;
export const MODE_NAMES = Object.keys(MODE_OPTIONS) as readonly ModeName[];

/** An emulated network of nodes n1, n2, ... that counts packets and lets the test advance virtual time explicitly. */
export class Simulator {
  readonly network: EmulatedEngine;
  /** Counts of the packets that the nodes have sent since the network was opened. */
  readonly counters = new PacketCounters();

  constructor(options: SimulatorOptions) {
    const {
      links,
      seed,
      settings,
      mode = PLAIN_MODE,
      strategyFactory = BUILT_IN_STRATEGIES[defaultStrategy(mode)],
      linkRule = () => PASS,
      copies = () => 0,
      encoded,
      digest,
      invariants = false,
    } = options;
    this.network = EmulatedEngine.open({
      links,
      seed,
      settings,
      mode,
      storage: options.disks,
      nodes: Array.from({ length: links.nodes }, (_, node) => ({ name: `n${node + 1}` })),
      behavior: { transitTime: linkRule, extraCopies: copies, changeOf: () => undefined },
      strategy: { name: 'tested', ...strategyFactory },
      audit: { digest, invariants },
      createObservers: () => ({ datagramObservers: encoded === true ? [{}] : [] }),
      ...(links.nodes <= MAX_AUDITED_NODES && { auditor }),
    });
    this.network.observe({
      onPacket: (_at, _from, _to, kind, bytes) => this.counters.countOut(kind as CounterLabel, bytes),
    });
    if (options.observer !== undefined) this.network.observe(options.observer);
    this.watchDepartures(options.onDeparture);
  }

  get now(): number {
    return this.network.now;
  }

  get isQuiet(): boolean {
    return this.network.isIdle;
  }

  get size(): number {
    return this.network.names.length;
  }

  /** Total number of rumors that the nodes have accepted, summed over all nodes. */
  get accepted(): number {
    return this.network.names.reduce((sum, _, node) => sum + this.node(node).vectorVersion, 0);
  }

  run(ms: number): void {
    this.runUntil(() => false, ms);
  }

  runUntil(condition: () => boolean, limit: number, maxEvents?: number): boolean {
    return this.network.runUntil(condition, limit, maxEvents);
  }

  node(node: number): Node {
    return this.network.node(node);
  }

  act<T>(node: number, command: (node: Node) => T): T {
    return this.network.act(node, command);
  }

  publish(node: number, text: string): number {
    return this.act(node, (at) => at.publish(text));
  }

  isNodeUp(node: number): boolean {
    return this.network.state(node) === 'up';
  }

  stopNode(node: number): void {
    if (this.isNodeUp(node)) this.network.shutDown(node);
  }

  startNode(node: number, memory: 'kept' | 'lost'): void {
    if (!this.isNodeUp(node)) void this.network.restart(node, memory);
  }

  private watchDepartures(onDeparture: SimulatorOptions['onDeparture']): void {
    const { network } = this;
    const transmit = network.transmit.bind(network);
    if (onDeparture === undefined) return;
    network.transmit = (datagram, to, bytes) => {
      onDeparture(datagram);
      transmit(datagram, to, bytes);
    };
  }
}

export function openSimulator(options: SimulatorOptions): Simulator {
  return new Simulator(options);
}
