import { PeersterError } from '../../../core/protocol/errors.js';
import type { ProgramEvent, StepObserver } from '../../engines/stdio-protocol.js';
import { shorten, toLine } from './stdio-process.js';

/** Characters that are kept of all turns of a run: later turns are not compared. */
const MOST_CHARACTERS = 256 * 2 ** 20;

/** The turns of all programs in a run, in their order. The same run is compared with it turn by turn. */
export class TurnLog implements StepObserver {
  /** The first answer that differs from that of the first run. */
  difference: PeersterError | undefined;
  private readonly answers: string[] = [];
  private characters = 0;
  /** Turns so far. */
  private turns = 0;

  /** `first`: the log of the same run, played before. */
  constructor(private readonly first?: TurnLog) {}

  /** Throws PROGRAM_FAILED for an answer that differs from that of the first run. */
  add(node: string, event: ProgramEvent, lines: readonly string[]): void {
    const answer = lines.join('\n');
    const before = this.first?.answers[this.turns++];
    if (before !== undefined && before !== answer) throw (this.difference ??= differs(node, event, [before, answer]));
    if (this.first !== undefined) return;
    this.characters += answer.length;
    if (this.characters <= MOST_CHARACTERS) this.answers.push(answer);
  }
}

/** Shows the first line that differs. */
function differs(node: string, event: ProgramEvent, answers: readonly [string, string]): PeersterError {
  const [linesBefore, linesNow] = answers.map((answer) => answer.split('\n')) as [string[], string[]];
  const at = linesBefore.findIndex((line, number) => line !== linesNow[number]);
  const [before, now] = [linesBefore, linesNow].map((lines) => shorten(lines[at] ?? ''));
  const isOrder = linesBefore.toSorted().join() === linesNow.toSorted().join();
  const advice = isOrder
    ? 'The same lines were written in a different order; sort the entries of maps and sets before iterating over them.'
    : 'Derive all randomness from the seed in the start event, do not depend on the clock or on map iteration order, and keep no state from before the start event.';
  return new PeersterError(
    'PROGRAM_FAILED',
    `${node} is not deterministic: it responded differently to the same event in two runs with the same seed. ${advice}\n  event   ${shorten(toLine(event).trimEnd())}\n  first   ${before}\n  second  ${now}`,
  );
}
