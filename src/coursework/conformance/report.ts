// Derives the outcome of `peerster conform`, and formats the results as terminal output, JSON and JUnit XML. The exit
// status and all reports use the same outcome. The terminal report shows the failures with their evidence first, then
// a summary table, and finally a suggested next step.

import { formatHex, formatSeconds } from '../../testbed/checker/format.js';
import { formatJunit, type JunitCase } from '../../testbed/report/exports.js';
import { type Line, type Style, span } from '../../testbed/report/terminal/board.js';
import { COURSE_2018 } from '../../testbed/scenario/programs/courses/peerster.js';
import { splitFailureMessage } from '../../testbed/supervisor/process-handle.js';
import { escapeInvisible, escapeUnprintable } from '../../text/escape.js';
import { formatCount } from '../../text/format.js';
import { VERSION } from '../../version.js';
import { REQUIREMENTS } from './checks/all.js';
import type { CheckEvidence, EvidenceEntry } from './evidence.js';
import {
  GUIDE_CHAPTERS,
  isProgramFault,
  isUnavailable,
  PROTOCOL_SECTIONS,
  type Requirement,
  sectionLink,
} from './requirement.js';
import type { ConformanceResult, RequirementResult, RequirementState } from './run-conformance.js';

/** The overall result of a conformance run. The outcomes have the same exit statuses as those of a network run. */
interface ConformanceVerdict {
  readonly outcome: 'PASS' | 'FAIL' | 'INVALID';
  /** One-line explanation, or an empty string if the outcome is PASS. */
  readonly message: string;
  /** The untested requirements that cause the outcome. Empty if the outcome has another cause. */
  readonly undecided: readonly RequirementResult[];
}

/**
 * Returns the outcome of a run.
 *
 * - FAIL: A program failed, the node violated a mandatory requirement or prevented its check, or nothing was tested.
 * - INVALID: A mandatory requirement is undecided for another reason.
 * - PASS: Every mandatory requirement passed, unless its check is unavailable or was stopped by a warning.
 */
export function getConformanceVerdict(result: ConformanceResult): ConformanceVerdict {
  const { failures, requirements } = result;
  const failed = requirements.filter(({ state }) => state === 'failed');
  const reasons = failures.slice(0, 1).map((failure) => splitFailureMessage(failure).title);
  if (failed.length > 0) reasons.push(`${formatCount(failed.length, 'requirement')} failed: ${joinIds(failed)}`);
  if (reasons.length > 0) return { outcome: 'FAIL', message: reasons.join('; '), undecided: [] };
  const all = getUndecidedResults(result);
  const prevented = all.filter(({ reason }) => isProgramFault(reason));
  const undecided = prevented.length > 0 ? prevented : all;
  const [first] = undecided;
  if (first !== undefined) {
    const subject = undecided.length === 1 ? '' : `${undecided.length} requirements, starting with `;
    const message = `could not ${prevented.length > 0 ? 'test' : 'decide'} ${subject}${first.requirement}: ${escapeUnprintable(first.note)}`;
    return { outcome: prevented.length > 0 ? 'FAIL' : 'INVALID', message, undecided };
  }
  if (requirements.some(({ state }) => state !== 'skipped')) return { outcome: 'PASS', message: '', undecided: [] };
  const message = `no requirements could be tested: ${requirements[0]?.note ?? 'none were selected'}`;
  return { outcome: 'FAIL', message, undecided: requirements };
}

/** Returns the mandatory requirements whose checks were attempted but gave no result, in the order of the guide. */
function getUndecidedResults(result: ConformanceResult): readonly RequirementResult[] {
  const { requirements, requiredIds = COURSE_2018.requiredIds, isStrict = false } = result;
  const isMandatory = (requirement: Requirement) => isStrict || requiredIds.has(requirement);
  const isUndecided = ({ requirement, state, reason = { kind: 'unobserved' } }: RequirementResult): boolean => {
    if (state !== 'skipped' || !isMandatory(requirement) || isUnavailable(reason)) return false;
    // Violating an optional requirement causes only a warning, which must not affect the exit status. A check that was
    // blocked by such a violation therefore does not count as undecided.
    return reason.kind !== 'blocked' || isMandatory(reason.by);
  };
  return sortByGuideOrder(requirements.filter(isUndecided));
}

function joinIds(results: readonly RequirementResult[]): string {
  return results.map(({ requirement }) => requirement).join(', ');
}

/**
 * Maximum number of failed requirements that are shown with evidence unless the report is verbose. Fixing one failure
 * often fixes the others.
 */
const MAX_DETAILED_FAILURES = 3;

/**
 * Formats conformance results for a terminal: program failures, evidence for failed requirements, a summary table and
 * the suggested next step.
 *
 * @param isVerbose Whether to show all evidence and one table row per requirement.
 * @param formatCommand Returns the command that repeats this run with the given value for --only.
 */
export function formatConformanceReport(
  result: ConformanceResult,
  isVerbose: boolean,
  formatCommand?: (only: string) => string,
): readonly Line[] {
  const { failures, requirements } = result;
  const failed = getFailedResults(requirements);
  const shown = isVerbose ? failed : failed.slice(0, MAX_DETAILED_FAILURES);
  const warnings = requirements.filter(({ state }) => state === 'warning');
  const table = isVerbose ? requirementTable(requirements) : sectionLines(requirements);
  return [
    ...failures.flatMap(failureLines),
    ...shown.flatMap((each) => violationLines(each, isVerbose, formatCommand?.(getRetestSelection(each)))),
    ...table,
    ...(table.length === 0 ? [] : [[span('')]]),
    countLine(requirements),
    ...listLine('also failed', failed.slice(shown.length), ' (use --verbose for details)'),
    ...listLine('warnings', warnings, ': not required by the course (use --strict to treat warnings as failures)'),
    ...untestedLine(result),
    [span('next        ', 'bold'), span(suggestNextStep(result))],
  ];
}

function failureLines(failure: string): readonly Line[] {
  const [first = '', ...more] = failure.split('\n');
  return [[span('FAILED  ', 'cut'), span(first, 'bold')], ...more.map((line): Line => [span(line)]), [span('')]];
}

function violationLines(
  { requirement, description, evidence }: RequirementResult,
  isVerbose: boolean,
  command: string | undefined,
): readonly Line[] {
  const head: Line = [span('FAILED  ', 'cut'), span(`${requirement}  ${description}`, 'bold')];
  const lines =
    evidence === undefined
      ? []
      : evidenceLines(requirement, evidence, isVerbose ? Number.POSITIVE_INFINITY : DEFAULT_MAX_EVIDENCE_ENTRIES);
  const retest = command === undefined ? [] : [[span(`  retest    ${command}`)]];
  return [head, ...lines.map((line): Line => [span(`  ${escapeUnprintable(line)}`)]), ...retest, [span('')]];
}

/** Returns the value for `peerster conform --only` that repeats the check in which a requirement was violated. */
export function getRetestSelection({ requirement, evidence }: RequirementResult): string {
  return evidence?.observedDuring === undefined ? requirement : `${requirement},${evidence.observedDuring}`;
}

function countLine(results: readonly RequirementResult[]): Line {
  const counts = countStates(results);
  return [
    span(`${counts.passed} passed`, 'success'),
    span(', '),
    span(`${counts.failed} failed`, counts.failed > 0 ? 'cut' : 'plain'),
    span(', '),
    ...(counts.warning === 0 ? [] : [span(formatCount(counts.warning, 'warning')), span(', ')]),
    span(`${counts.skipped} not tested`, 'muted'),
  ];
}

/** Returns a labeled line that lists the requirements' IDs, followed by `hint`. Returns no line if there are none. */
function listLine(label: string, results: readonly RequirementResult[], hint: string): readonly Line[] {
  const names = results.map(({ requirement }) => requirement).join(' ');
  return names === '' ? [] : [[span(label.padEnd(12), 'bold'), span(`${names}${hint}`)]];
}

/**
 * Returns the summary of untested requirements. The summary counts mandatory and optional requirements separately, and
 * explains why the first mandatory requirement was not tested. An undecided requirement takes precedence, because it
 * affects the exit status.
 */
function untestedLine(result: ConformanceResult): readonly Line[] {
  const untested = getUntestedResults(result.requirements, result.requiredIds);
  const others = countStates(result.requirements).skipped - untested.length;
  const first = getUndecidedResults(result).find((each) => untested.includes(each)) ?? untested[0];
  const parts = [
    ...(first === undefined
      ? []
      : [
          `${untested.length} required by the course, starting with ${first.requirement}: ${escapeUnprintable(first.note)}`,
        ]),
    ...(others === 0 ? [] : [`${others} not required by the course`]),
  ];
  return parts.length === 0
    ? []
    : [[span('not tested  ', 'bold'), span(`${parts.join('; ')} (use --verbose to see the reasons)`, 'muted')]];
}

/** Label and terminal style of each requirement state. */
const STATES: Readonly<Record<RequirementState, readonly [name: string, style: Style]>> = {
  failed: ['FAILED', 'cut'],
  passed: ['passed', 'success'],
  warning: ['warning', 'plain'],
  skipped: ['not tested', 'muted'],
};

/**
 * Returns one table row per requirement. Consecutive requirements that were skipped for the same reason share a row.
 */
function requirementTable(results: readonly RequirementResult[]): readonly Line[] {
  return groupConsecutive(results, canShareRow).map((run) =>
    row(run[0] as RequirementResult, formatRun(run.map(({ requirement }) => requirement))),
  );
}

/** Splits `items` into groups of consecutive items. A new group starts wherever `isTogether` returns false. */
function groupConsecutive<T>(items: readonly T[], isTogether: (one: T, next: T) => boolean): readonly (readonly T[])[] {
  const runs: T[][] = [];
  for (const [at, item] of items.entries())
    if (at > 0 && isTogether(items[at - 1] as T, item)) runs.at(-1)?.push(item);
    else runs.push([item]);
  return runs;
}

function canShareRow(one: RequirementResult, other: RequirementResult): boolean {
  if (one.state !== 'skipped' || other.state !== 'skipped') return false;
  return one.note === other.note && isConsecutive(one.requirement, other.requirement);
}

function row({ state, description, note }: RequirementResult, name: string): Line {
  const text = state === 'skipped' ? note : note === '' ? description : `${description} (${note})`;
  const [word, style] = STATES[state];
  return [
    span(name.padEnd(9), 'bold'),
    span(word.padEnd(12), style),
    span(escapeUnprintable(text), style === 'muted' ? 'muted' : 'plain'),
  ];
}

const SECTION_COLUMN_WIDTH = Math.max(...Object.values(PROTOCOL_SECTIONS).map((title) => title.length)) + 2;

/** Returns one line for each protocol section that has tested requirements, with the requirements grouped by state. */
function sectionLines(results: readonly RequirementResult[]): readonly Line[] {
  return Object.entries(PROTOCOL_SECTIONS).flatMap(([letter, title]) => {
    const states = formatStates(results.filter(({ requirement }) => requirement.startsWith(letter)));
    return states.length === 0 ? [] : [[span(title.padEnd(SECTION_COLUMN_WIDTH), 'bold'), ...states]];
  });
}

function formatStates(results: readonly RequirementResult[]): Line {
  const parts = (['failed', 'passed', 'warning'] as const).flatMap((state) => {
    const requirements = results.flatMap((result) => (result.state === state ? result.requirement : []));
    const [name, style] = STATES[state];
    return requirements.length === 0 ? [] : [[span(name, style), span(` ${formatRequirements(requirements)}`)]];
  });
  return parts.flatMap((part, i) => (i === 0 ? part : [span('   '), ...part]));
}

/** Formats a sorted list of requirements compactly, for example `G1–G4 G6`. */
function formatRequirements(requirements: readonly Requirement[]): string {
  return groupConsecutive(requirements, isConsecutive)
    .map((run) => (run.length > 2 ? formatRun(run) : run.join(' ')))
    .join(' ');
}

function formatRun(run: readonly Requirement[]): string {
  return run.length === 1 ? (run[0] as string) : `${run[0]}–${run.at(-1)}`;
}

/** Returns whether the second requirement directly follows the first in the same section, for example G5 after G4. */
function isConsecutive(one: Requirement, other: Requirement): boolean {
  return one.charAt(0) === other.charAt(0) && Number(other.slice(1)) === Number(one.slice(1)) + 1;
}

/** Returns the number of requirements in each state. */
function countStates(results: readonly RequirementResult[]): Readonly<Record<RequirementState, number>> {
  const count = (state: RequirementState) => results.filter((result) => result.state === state).length;
  return { passed: count('passed'), failed: count('failed'), warning: count('warning'), skipped: count('skipped') };
}

/** Returns a one-line suggestion of what the author of the node should do next. */
export function suggestNextStep(result: ConformanceResult): string {
  const { failures, requirements: results, requiredIds } = result;
  if (failures.length > 0)
    return 'fix the program failure first, because it can hide other problems; see the output above';
  const [failed] = getFailedResults(results);
  if (failed !== undefined) return `fix ${failed.requirement} first; see ${formatDocLinks(failed.requirement)}`;
  const [undecided] = getConformanceVerdict(result).undecided;
  if (undecided?.reason?.kind === 'machine-busy') return 'run the same command again when the machine is idle';
  if (undecided?.reason?.kind === 'blocked')
    return `test ${undecided.reason.by} first (--only ${undecided.reason.by}), because the check of ${undecided.requirement} depends on it`;
  const tested = new Set(results.flatMap(({ requirement, state }) => (state === 'skipped' ? [] : requirement)));
  // If nothing was tested, the commands are probably wrong, unless the node crashed. A failure to start was handled
  // above, so a node that crashed did start, and failed on the feature under test.
  if (tested.size === 0 && undecided?.reason?.kind !== 'crashed')
    return 'see docs/guides/conformance.md for how to start a node and its client';
  if (undecided !== undefined)
    return `${undecided.requirement} could not be tested; see ${formatDocLinks(undecided.requirement)}`;
  const [untested] = getUntestedResults(results, requiredIds);
  if (untested !== undefined) return `${untested.requirement} has not been tested yet; see the reason above`;
  if (results.length === REQUIREMENTS.length)
    return 'test your node in a network with injected faults; see docs/guides/external-nodes.md';
  const last = GUIDE_CHAPTERS.findLastIndex(({ requirements }) =>
    requirements.every((requirement) => tested.has(requirement)),
  );
  const next = last < 0 ? undefined : GUIDE_CHAPTERS[last + 1];
  if (next === undefined) return 'run the same command without --only to test all requirements';
  return `continue with chapter ${last + 2} of the guide, docs/guides/write-a-node/${next.name}.md (test it with --only ${next.name})`;
}

/** Returns the failed requirements in the order of the guide, so that the most fundamental failures come first. */
function getFailedResults(results: readonly RequirementResult[]): readonly RequirementResult[] {
  return sortByGuideOrder(results.filter(({ state }) => state === 'failed'));
}

/** Returns the requirements that the EPFL course mandates but that could not be tested, in the order of the guide. */
function getUntestedResults(results: readonly RequirementResult[], ids: ReadonlySet<string> = COURSE_2018.requiredIds) {
  return sortByGuideOrder(results.filter(({ requirement, state }) => state === 'skipped' && ids.has(requirement)));
}

/**
 * Sorts test results in the order in which the tutorial (docs/guides/write-a-node) covers the tested requirements.
 * Later chapters build on earlier ones, so the most basic requirements come first.
 */
export function sortByGuideOrder<T extends { readonly requirement: Requirement }>(results: readonly T[]): readonly T[] {
  return results.toSorted((one, other) => getChapterIndex(one.requirement) - getChapterIndex(other.requirement));
}

/**
 * Returns the index of the chapter that introduces a requirement. Requirements in no chapter sort after the last
 * chapter.
 */
function getChapterIndex(requirement: Requirement): number {
  const index = GUIDE_CHAPTERS.findIndex(({ requirements }) => requirements.includes(requirement));
  return index < 0 ? GUIDE_CHAPTERS.length : index;
}

function formatDocLinks(requirement: Requirement): string {
  const chapter = GUIDE_CHAPTERS[getChapterIndex(requirement)];
  return chapter === undefined
    ? sectionLink(requirement)
    : `${sectionLink(requirement)} and docs/guides/write-a-node/${chapter.name}.md`;
}

/** Default maximum number of transcript entries to show as evidence. */
const DEFAULT_MAX_EVIDENCE_ENTRIES = 10;
/** Maximum number of bytes of a datagram to show in hexadecimal. */
const MAX_HEX_BYTES = 48;

/**
 * Selects up to `limit` transcript entries that best explain a violation, and returns them in chronological order.
 *
 * Entries are chosen by the following priorities. Within a priority, recent entries are preferred.
 * 1. Inputs to the node, datagrams of the expected kind (identified by their first byte), and, for a requirement about
 *    output, output lines.
 * 2. Other datagrams from the node.
 * 3. Other output lines.
 */
export function selectRelevantEntries(
  requirement: Requirement,
  { hex, entries }: CheckEvidence,
  limit = DEFAULT_MAX_EVIDENCE_ENTRIES,
): readonly EvidenceEntry[] {
  const rank = (entry: EvidenceEntry): number => {
    if (entry.kind === 'line') return requirement.startsWith('O') ? 0 : 2;
    return entry.kind === 'received' && hex !== undefined && entry.hex?.slice(0, 2) !== hex.slice(0, 2) ? 1 : 0;
  };
  const sorted = entries.toReversed().toSorted((one, other) => rank(one) - rank(other));
  const selected = new Set(sorted.slice(0, limit));
  return entries.filter((entry) => selected.has(entry));
}

/**
 * Formats the evidence for a failed requirement: the expected behavior, followed by up to `limit` relevant transcript
 * entries.
 */
export function evidenceLines(
  requirement: Requirement,
  evidence: CheckEvidence,
  limit = DEFAULT_MAX_EVIDENCE_ENTRIES,
): readonly string[] {
  const { expected, hex, summary = '', actual, entries } = evidence;
  const example = hex === undefined ? [] : [`          ${summary}`, `          ${truncateHex(hex)}`];
  const lines = [`expected  ${expected}`, ...example, ...(actual === '' ? [] : [`actual    ${actual}`])];
  // For output lines (section O), the evidence may be only an excerpt of the transcript. The excerpt can omit datagrams
  // that the node did send, so do not claim that there were none.
  if (!requirement.startsWith('O') && !entries.some(({ kind }) => kind === 'received'))
    lines.push('received  no datagrams');
  const left = entries.length - limit;
  if (left > 0) lines.push(`          … ${left} more (use --verbose to show all)`);
  return [...lines, ...selectRelevantEntries(requirement, evidence, limit).flatMap(entryLines)].map(escapeInvisible);
}

function entryLines({ kind, peer, text, summary, hex = '', ...entry }: EvidenceEntry): readonly string[] {
  const at = `+${formatSeconds(entry.at)}`;
  if (kind === 'line') return [`printed   ${at}  ${text}`];
  if (kind === 'client') return [`client    ${at}  ${text}`];
  const direction = kind === 'sent' ? `from ${peer}` : `to ${peer}`;
  return [
    `${kind.padEnd(10)}${at}  ${direction}  ${summary}`,
    `          ${' '.repeat(at.length)}  ${truncateHex(hex)}`,
  ];
}

function truncateHex(hex: string): string {
  return formatHex(Buffer.from(hex, 'hex'), MAX_HEX_BYTES);
}

/** The JSON report of `peerster conform`. */
export interface ConformanceReport {
  readonly version: string;
  readonly command: readonly string[];
  readonly outcome: ConformanceVerdict['outcome'];
  readonly failures: readonly string[];
  readonly counts: Readonly<Record<RequirementState, number>>;
  readonly requirements: readonly RequirementResult[];
}

/** Creates the JSON report for the results of checking `command`, including all evidence. */
export function createConformanceReport(command: readonly string[], result: ConformanceResult): ConformanceReport {
  const { failures, requirements } = result;
  const { outcome } = getConformanceVerdict(result);
  return { version: VERSION, command, outcome, failures, counts: countStates(requirements), requirements };
}

export function conformanceToJson(command: readonly string[], results: ConformanceResult): string {
  return `${JSON.stringify(createConformanceReport(command, results), undefined, 2)}\n`;
}

/**
 * Formats the results as JUnit XML with one test case per requirement, preceded by a failed test case if the node or
 * client failed. An untested requirement that causes the outcome is a failure (FAIL) or an error (INVALID). Other
 * untested requirements and warnings are reported as skipped.
 */
export function conformanceToJunit(command: readonly string[], result: ConformanceResult): string {
  const { failures, requirements } = result;
  const { outcome, undecided } = getConformanceVerdict(result);
  const failed =
    failures.length === 0
      ? []
      : [
          {
            name: 'The node and its client must run without errors.',
            failure: toJunitFailure(failures.join('\n').split('\n')),
          },
        ];
  const cases = [...failed, ...requirements.map((each) => toCase(each, undecided.includes(each)))];
  const suite = { name: command.join(' '), className: 'docs/reference/protocol.md', cases };
  return formatJunit('peerster conform', [{ ...suite, isInvalid: outcome === 'INVALID' }]);
}

function toJunitFailure(lines: readonly string[]): NonNullable<JunitCase['failure']> {
  return { message: lines[0] ?? '', details: lines.join('\n') };
}

function toCase(
  { requirement, state, description, note, evidence }: RequirementResult,
  isUndecided: boolean,
): JunitCase {
  const name = `${requirement} ${description}`.trim();
  if (state === 'passed') return { name };
  if (isUndecided) return { name, failure: toJunitFailure([`not tested: ${note}`]) };
  return state === 'failed'
    ? { name, failure: toJunitFailure(evidence === undefined ? [] : evidenceLines(requirement, evidence)) }
    : { name, skipped: note };
}
