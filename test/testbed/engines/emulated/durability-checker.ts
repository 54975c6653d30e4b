// Checks the durability of messages in emulated networks.

import type { EmulatedEngine } from '../../../../src/testbed/engines/emulated/emulated-engine.js';
import { entryAt } from '../../../support/messages.js';

interface Acknowledgment {
  readonly node: number;
  readonly incarnation: string;
  readonly id: number;
  readonly text: string;
}

/**
 * Checks the durability guarantees of emulated nodes with disks. Within one log incarnation, an acknowledged message
 * must survive every crash. In addition, a log position that readers have seen, or a rumor ID that the node has
 * assigned, must always refer to the same message.
 */
export class DurabilityChecker {
  readonly failures = new Set<string>();
  private readonly acknowledgments: Acknowledgment[] = [];
  /** Payloads seen so far, keyed by node, incarnation, and log position or rumor ID. */
  private readonly payloads = new Map<string, string>();

  constructor(
    private readonly network: EmulatedEngine,
    private readonly hasBitFlips: boolean,
  ) {}

  onAcknowledged(node: number, id: number, text: string): void {
    const incarnation = this.incarnationOf(node);
    this.acknowledgments.push({ node, incarnation, id, text });
    this.compare(`${this.network.names[node]} ${incarnation} id ${id}`, text);
  }

  /**
   * Checks that visible log entries have not changed and that every running node still has its acknowledged messages.
   */
  check(): void {
    for (const [node, name] of this.network.names.entries()) {
      if (this.network.state(node) !== 'up') continue;
      const incarnation = this.incarnationOf(node);
      const { log } = this.network.node(node);
      const ownPayloads = new Map<number, string>();
      for (let at = log.oldest; at < log.next; at++) {
        const { kind, origin, id, text, gap } = entryAt(log, at);
        // A damaged record reads as a gap until a peer supplies a copy. A later check compares the copy with the original.
        if (this.hasBitFlips && gap?.reason === 'damaged') {
          const original = this.payloads.get(`${name} ${incarnation} id ${id}`);
          if (origin === name && original !== undefined) ownPayloads.set(id, original);
          continue;
        }
        const isOwn = kind === 'rumor' && origin === name;
        if (isOwn) ownPayloads.set(id, text);
        if (at >= log.end) continue; // This entry is not visible to readers yet.
        this.compare(`${name} ${incarnation} position ${at}`, text);
        if (isOwn) this.compare(`${name} ${incarnation} id ${id}`, text);
      }
      this.findLost(node, incarnation, ownPayloads);
    }
  }

  /**
   * Reports acknowledged messages that are missing. Earlier incarnations are exempt, because disk damage starts a new
   * incarnation and may lose messages.
   */
  private findLost(node: number, incarnation: string, ownPayloads: ReadonlyMap<number, string>): void {
    for (const acknowledgment of this.acknowledgments)
      if (
        acknowledgment.node === node &&
        acknowledgment.incarnation === incarnation &&
        ownPayloads.get(acknowledgment.id) !== acknowledgment.text
      )
        this.failures.add(
          `${this.network.names[node]} has lost ${acknowledgment.id} "${acknowledgment.text}", which it had acknowledged`,
        );
  }

  private compare(key: string, text: string): void {
    const before = this.payloads.get(key);
    if (before !== undefined && before !== text) this.failures.add(`${key} was "${before}" and is "${text}"`);
    this.payloads.set(key, text);
  }

  private incarnationOf(node: number): string {
    return this.network.logDisks?.incarnationOf(node) as string;
  }
}
