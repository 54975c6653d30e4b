import type { EmulatedNetwork } from '../../../../src/testbed/engines/emulated/emulated-network.js';

interface Answer {
  readonly node: number;
  readonly incarnation: string;
  readonly id: number;
  readonly text: string;
}

/**
 * What emulated nodes with disks have promised: a text that was answered is there after every crash, and a position that was shown, or an own id,
 * never stands for another text in the same incarnation.
 */
export class SavedLogs {
  readonly faults = new Set<string>();
  private readonly answers: Answer[] = [];
  /** Texts by node, incarnation and position, or own id. */
  private readonly texts = new Map<string, string>();

  constructor(private readonly network: EmulatedNetwork) {}

  onAnswered(node: number, id: number, text: string): void {
    this.answers.push({ node, incarnation: this.incarnationOf(node), id, text });
  }

  /** Compares what readers are shown now with what they were shown before, and what each node holds with what it has answered. */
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
        if (at >= log.end) continue; // no reader is shown it yet
        this.compare(`${name} ${incarnation} position ${at}`, text);
        if (isOwn) this.compare(`${name} ${incarnation} id ${id}`, text);
      }
      this.findLost(node, incarnation, ownTexts);
    }
  }

  /** Another incarnation begins where the disk was damaged: it may lack answered texts. */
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
