import type { EmulatedNetwork } from '../../../../src/testbed/engines/emulated/emulated-network.js';

interface Answer {
  readonly node: number;
  readonly incarnation: string;
  readonly id: number;
  readonly text: string;
}

/**
 * Checks the durability guarantees of emulated nodes with disks. Within one log incarnation, an acknowledged message
 * survives every crash, and neither a visible log position nor a node's own rumor ID ever refers to a different
 * message.
 */
export class SavedLogs {
  readonly faults = new Set<string>();
  private readonly answers: Answer[] = [];
  /** Payloads seen so far, keyed by node, incarnation, and log position or rumor ID. */
  private readonly texts = new Map<string, string>();

  constructor(private readonly network: EmulatedNetwork) {}

  onAnswered(node: number, id: number, text: string): void {
    this.answers.push({ node, incarnation: this.incarnationOf(node), id, text });
  }

  /**
   * Checks that visible log entries have not changed and that every running node still has its acknowledged messages.
   */
  check(): void {
    for (const [node, name] of this.network.names.entries()) {
      if (this.network.state(node) !== 'up') continue;
      const incarnation = this.incarnationOf(node);
      const { log } = this.network.node(node);
      const ownTexts = new Map<number, string>();
      for (let at = log.oldest; at < log.next; at++) {
        const { kind, origin, id, text } = log.at(at);
        const isOwn = kind === 'rumor' && origin === name;
        if (isOwn) ownTexts.set(id, text);
        if (at >= log.end) continue; // This entry is not visible to readers yet.
        this.compare(`${name} ${incarnation} position ${at}`, text);
        if (isOwn) this.compare(`${name} ${incarnation} id ${id}`, text);
      }
      this.findLost(node, incarnation, ownTexts);
    }
  }

  /**
   * Reports acknowledged messages that are missing. Earlier incarnations are exempt, because disk damage starts a new
   * incarnation and may lose messages.
   */
  private findLost(node: number, incarnation: string, ownTexts: ReadonlyMap<number, string>): void {
    for (const answer of this.answers)
      if (answer.node === node && answer.incarnation === incarnation && ownTexts.get(answer.id) !== answer.text)
        this.faults.add(`${this.network.names[node]} has lost ${answer.id} "${answer.text}", which it had answered`);
  }

  private compare(place: string, text: string): void {
    const before = this.texts.get(place);
    if (before !== undefined && before !== text) this.faults.add(`${place} was "${before}" and is "${text}"`);
    this.texts.set(place, text);
  }

  private incarnationOf(node: number): string {
    return this.network.logDisks?.incarnationOf(node) as string;
  }
}
