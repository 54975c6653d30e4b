// Shared fixture for the attack tests: a ring of honest nodes that keep publishing while an attacker injects packets.

import { expect } from 'vitest';
import { LIMITS } from '../../../src/core/protocol/limits.js';
import type { NodeMode } from '../../../src/core/protocol/node-mode.js';
import type { Packet } from '../../../src/core/protocol/packet.js';
import { MemoryNetwork, type MemoryNode } from '../../support/memory-network.js';
import { datagramsOut, ring } from '../../support/ring.js';

/** Interval between the messages of each honest node, in milliseconds of virtual time. */
const PUBLISH_INTERVAL_MS = 400;

/** A ring of honest nodes (six by default) that publish continuously, and an attacker with any number of addresses. */
export class AttackScenario {
  readonly network: MemoryNetwork;
  readonly nodes: readonly MemoryNode[];
  private readonly publishedTexts: string[] = [];
  private nextPublishAt = 0;

  constructor(
    options: {
      readonly seed?: number;
      readonly extensions?: boolean;
      readonly size?: number;
      readonly mode?: NodeMode | undefined;
      readonly hasMembership?: boolean;
    } = {},
  ) {
    this.network = new MemoryNetwork(options.seed ?? 1, {}, options.mode);
    const { extensions = true } = options;
    const membership = options.hasMembership ? { seedAddresses: [], tags: {}, isSeedNode: true } : undefined;
    this.nodes = ring(this.network, options.size ?? 6, { extensions }, undefined, membership);
    this.nextPublishAt = this.network.now;
  }

  /** The origins under which the honest nodes publish. */
  get origins(): readonly string[] {
    return this.nodes.map(({ node }) => node.origin);
  }

  /** Returns the network index of one of the attacker's addresses. No node uses these addresses. */
  attackerIndex(attacker = 0): number {
    return this.nodes.length + attacker;
  }

  /** Sends a packet from the attacker to one node. */
  attack(packet: Packet, to: MemoryNode): void {
    this.attackAll(packet, [to]);
  }

  attackAll(packet: Packet, nodes = this.nodes): void {
    for (const { address } of nodes) this.network.sendPacket(packet, this.network.peer(this.attackerIndex()), address);
  }

  /** Advances virtual time by `ms` while the honest nodes keep publishing. */
  run(ms: number): void {
    const end = this.network.now + ms;
    while (this.nextPublishAt <= end) {
      this.network.run(Math.max(0, this.nextPublishAt - this.network.now));
      this.publishRound();
      this.nextPublishAt += PUBLISH_INTERVAL_MS;
    }
    this.network.run(end - this.network.now);
  }

  /** Calls `act` the given number of times, evenly spaced over `ms`, while the honest nodes keep publishing. */
  runWhile(times: number, ms: number, act: (time: number) => void): void {
    const start = this.network.now;
    for (let time = 0; time < times; time++) {
      const at = start + (time * ms) / times;
      if (at > this.network.now) this.run(at - this.network.now);
      act(time);
    }
  }

  /**
   * Asserts that, within `within` milliseconds, every node has each honest message exactly once and in per-origin
   * order.
   */
  expectAllDelivered(within = 20_000): void {
    const texts = this.publishedTexts;
    const end = this.network.now + within;
    const isDelivered = () => this.nodes.every((node) => this.textsOf(node).length >= texts.length);
    // Check only every 10 ms rather than after each datagram, because a log can contain 100,000 messages.
    while (!isDelivered() && this.network.now < end) this.network.run(10);
    for (const node of this.nodes) {
      for (const { node: origin } of this.nodes) {
        const expected = texts.filter((text) => text.startsWith(`${origin.name}:`));
        const received = this.textsOf(node).filter((text) => text.startsWith(`${origin.name}:`));
        expect({ at: node.node.name, of: origin.name, had: received }).toEqual({
          at: node.node.name,
          of: origin.name,
          had: expected,
        });
      }
    }
  }

  /** Asserts that no node has exceeded its limits on origins and peers. */
  expectBounded(): void {
    for (const { node } of this.nodes) {
      expect(node.vector().length).toBeLessThanOrEqual(LIMITS.origins);
      expect(node.neighbors.length).toBeLessThanOrEqual(2 + LIMITS.discoveredPeers);
    }
  }

  /**
   * Advances time by `ms` without publishing, and returns the send rate of the busiest node in datagrams per second.
   */
  idleSendRate(ms: number): number {
    const before = this.nodes.map(datagramsOut);
    this.network.run(ms);
    return Math.max(...this.nodes.map((node, index) => datagramsOut(node) - (before[index] as number))) / (ms / 1_000);
  }

  private publishRound(): void {
    this.nodes.forEach((node) => {
      const text = `${node.node.name}: ${this.publishedTexts.length}`;
      this.publishedTexts.push(text);
      node.publish(text);
    });
  }

  private textsOf(node: MemoryNode): readonly string[] {
    return node.texts().filter((text) => /^n\d+: \d+$/.test(text));
  }
}
