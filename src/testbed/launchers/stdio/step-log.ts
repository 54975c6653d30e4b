// Detects nondeterministic stdio programs by recording their responses in one run and comparing them with a second run
// that uses the same seed.

import { PeersterError } from '../../../core/protocol/errors.js';
import type { ProgramEvent, StepObserver } from '../../engines/foreign-nodes/stdio-protocol.js';
import { encodeEventLine, truncateLine } from './stdio-process.js';

/** Maximum total length of the recorded responses, in characters. Steps beyond this limit are not compared. */
const MAX_RECORDED_CHARS = 256 * 2 ** 20;

/** Records the responses of all stdio programs in a run, or compares them step by step with those of an earlier run. */
export class StepLog implements StepObserver {
  /** The error for the first response that differed from the first run. */
  difference: PeersterError | undefined;
  private readonly responses: string[] = [];
  private characters = 0;
  /** Number of steps compared so far. */
  private steps = 0;

  /** @param first The log of an earlier, identical run. If set, responses are compared instead of recorded. */
  constructor(private readonly first?: StepLog) {}

  /**
   * Records or compares the response to one event.
   *
   * @throws PROGRAM_FAILED if the response differs from the first run.
   */
  add(node: string, event: ProgramEvent, lines: readonly string[]): void {
    const response = lines.join('\n');
    const before = this.first?.responses[this.steps++];
    if (before !== undefined && before !== response)
      throw (this.difference ??= nondeterminismError(node, event, [before, response]));
    if (this.first !== undefined) return;
    this.characters += response.length;
    if (this.characters <= MAX_RECORDED_CHARS) this.responses.push(response);
  }
}

/** Returns an error that shows the first line in which the two responses differ. */
function nondeterminismError(node: string, event: ProgramEvent, responses: readonly [string, string]): PeersterError {
  const [linesBefore, linesNow] = responses.map((response) => response.split('\n')) as [string[], string[]];
  const at = linesBefore.findIndex((line, number) => line !== linesNow[number]);
  const [before, now] = [linesBefore, linesNow].map((lines) => truncateLine(lines[at] ?? ''));
  const isOrder = linesBefore.toSorted().join() === linesNow.toSorted().join();
  const advice = isOrder
    ? 'The node wrote the same lines in a different order. Sort the entries of maps and sets before iterating over them.'
    : 'Derive all randomness from the seed in the start event, and reset all state on that event. Do not depend on the system clock or on map iteration order.';
  return new PeersterError(
    'PROGRAM_FAILED',
    `${node} is not deterministic: it responded differently to the same event in two runs with the same seed. ${advice}\n  event   ${truncateLine(encodeEventLine(event).trimEnd())}\n  first   ${before}\n  second  ${now}`,
  );
}
