// Outcomes: what became of each check and test.
import { rerunFailed } from './second-run.mjs';

/**
 * `seconds`: how long it took, where that is known. `note`: the first line of the error, or what is missing where it was skipped. `rerun` runs failed ones of its kind once more; only those
 * have it that wait for real time or other programs. The rest is deterministic: when it fails, it is wrong.
 *
 * @typedef {{ name: string, status: 'passed' | 'failed' | 'skipped', note?: string, seconds?: number, rerun?: Rerun }} Outcome
 * @typedef {(failed: readonly Outcome[]) => Promise<readonly Outcome[]>} Rerun
 */

const LONGEST_NOTE = 300;
/** How many of the slowest tests are named. */
const SLOWEST = 10;

/** The first line of an error that says something. */
export function firstLine(text) {
  const line = (text ?? '').split('\n').find((one) => one.trim() !== '') ?? '';
  return line.trim().slice(0, LONGEST_NOTE);
}

/** The outcomes of a program's tests; where it failed and none of them did, the program itself has failed. */
export function withProgram(outcomes, { name, status, said }) {
  const isExplained = status === 0 || outcomes.some((one) => one.status === 'failed');
  return isExplained
    ? outcomes
    : [...outcomes, { name, status: 'failed', note: firstLine(said) || `ended with ${status}` }];
}

/** `51 passed, 0 failed`, and how many were skipped if any were. */
export function countsOf(outcomes) {
  const count = (status) => outcomes.filter((one) => one.status === status).length;
  const skipped = count('skipped');
  return `${count('passed')} passed, ${count('failed')} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`;
}

/**
 * Ends a run: gives failed tests their second run, then names what was skipped, what passed in the second run only, and what failed, so that
 * the end of a log suffices; the last line has the counts. Resolves to these and the exit status. With CI set nothing may be skipped.
 */
export async function conclude(first) {
  const outcomes = await rerunFailed(first);
  const inState = (state) => outcomes.filter(({ status }) => status === state);
  const isLacking = Boolean(process.env.CI) && inState('skipped').length > 0;
  listSlowest(outcomes);
  list('SKIP ', inState('skipped'));
  if (isLacking) console.log('With CI set nothing may be skipped: install what the lines that begin with SKIP name.');
  list(
    'passed only in a second run, by itself:',
    outcomes.filter(({ isSecond }) => isSecond),
  );
  list('FAIL ', inState('failed'));
  const counts = countsOf(outcomes);
  console.log(counts);
  return { counts, status: inState('failed').length > 0 || isLacking ? 1 : 0 };
}

function list(label, outcomes) {
  for (const { name, note } of outcomes) console.log(`${label} ${name}${note ? `: ${note}` : ''}`);
}

function listSlowest(outcomes) {
  const slowest = outcomes.filter(({ seconds }) => seconds > 1).toSorted((a, b) => b.seconds - a.seconds);
  if (slowest.length > 0) console.log('\nthe slowest:');
  for (const { name, seconds } of slowest.slice(0, SLOWEST))
    console.log(`  ${seconds.toFixed(1).padStart(5)} s  ${name}`);
}
