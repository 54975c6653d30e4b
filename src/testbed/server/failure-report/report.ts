// The GetFailureReport handler. It formats the report that the test fixtures of all clients print when a test fails.

import type { CallContext } from 'nice-grpc-common';
import { invalidRequest } from '../../../core/protocol/errors.js';
import {
  ExplainRequest,
  FailureReportFormat,
  type GetFailureReportRequest,
} from '../../../gen/peerster/v1alpha/network.js';
import { escapeControls } from '../../../text/escape.js';
import { formatCount } from '../../../text/format.js';
import { formatSeconds } from '../../checker/format.js';
import type { Engine } from '../../engines/engine.js';
import { formatNames } from '../../scenario/node-patterns.js';
import { explain } from '../convergence/explain.js';
import { FAULTS_VARIABLE } from '../fault-selection.js';
import type { HostedNetwork, NetworkHandler } from '../hosted-network.js';
import { DEFAULT_JITTER } from '../network-messages.js';
import { isNotableLine, replaceSenderAddress } from '../output-line-store.js';
import { renderDiagram } from './diagram.js';
import { findDeliveryProblems, LATE_MS, MessageFates } from './message-fates.js';
import type { SentMessage } from './message-index.js';
import { type Send, sampleMessages } from './message-sample.js';
import { describeOvertaken, findOvertaken, type Overtaking } from './overtaking.js';
import { formatPreview, shorten } from './preview.js';
import { describeDivergence } from './run-digest.js';
import { byTime, type Change, describeActiveFault, MEMBER_WINDOW_MS, type Note, type Trace } from './trace.js';
import { describeEnd, formatTrace, MAX_NAMES, renderWithinLimit } from './trace-text.js';

const MAX_TIMELINE_LINES = 34;
const MAX_EXPLANATION_LINES = 8;
const MAX_CLOCK_OFFSETS = 20;
/** Maximum number of programs whose output is shown, and of lines per program. */
const MAX_OUTPUT = { programs: 5, lines: 10 };
/** Maximum length of a payload or a log line in the timeline. */
const MAX_TEXT_LENGTH = 140;
/** Maximum number of messages whose deliveries are examined to choose the messages of the timeline. */
const MAX_EXAMINED_MESSAGES = 2_000;
/** Number of errors whose preceding messages the timeline prefers, and of such messages per error. */
const ERROR_CONTEXT = { errors: 2, messages: 3 };
/** Number of the latest errors that the timeline shows even if they repeat an earlier error. */
const LATEST_ERRORS = 3;

interface Line {
  readonly at: number;
  readonly sequence: number;
  readonly text: string;
  /** Number of events that the line shows. */
  readonly count: number;
}

/** One category of events in the timeline. */
interface Category {
  readonly noun: string;
  readonly total: number;
  /** Returns at most `limit` lines. */
  lines(limit: number): readonly Line[];
}

/** Handles the GetFailureReport RPC. */
export const getFailureReport: NetworkHandler<'getFailureReport'> = async (hosted, request, call) => {
  const digest = hosted.engine.time.isVirtual ? hosted.trace.digest.hex() : '';
  const expected = escapeControls(shorten(request.expectedDigest, 40));
  const hasDiverged = digest !== '' && expected !== '' && digest !== expected;
  const replayNotice = hasDiverged ? describeDivergence(digest, expected) : '';
  const { shrinking, randomFaults } = hosted;
  shrinking.onReport?.(request, digest);
  const shrinkCommand = randomFaults.scheduleCount === 0 ? '' : (shrinking.command ?? '');
  return { text: await render(hosted, request, call), digest, replayNotice, shrinkCommand };
};

/** The texts with which `peerster network shrink` shows a run. */
export interface CapturedReport {
  readonly timeline: string;
  readonly trace: string;
  readonly diagram: string;
}

/** Renders all forms of the report without waiting, so it also works for a network that is about to close. */
export function captureReport(hosted: HostedNetwork, testError: string): CapturedReport {
  const conditions = describeConditions(hosted);
  return {
    timeline: [...conditions, ...formatTimeline(hosted), ...describeClocks(hosted)].join('\n'),
    trace: renderWithinLimit(hosted, (view) => formatTrace(view, conditions)),
    diagram: renderWithinLimit(hosted, (view) => renderDiagram(view, testError)),
  };
}

function render(
  hosted: HostedNetwork,
  { format, testError }: GetFailureReportRequest,
  call: CallContext,
): string | Promise<string> {
  switch (format) {
    case FailureReportFormat.FAILURE_REPORT_FORMAT_UNSPECIFIED:
      return summarize(hosted, call);
    case FailureReportFormat.FAILURE_REPORT_FORMAT_TRACE:
      return renderWithinLimit(hosted, (view) => formatTrace(view, describeConditions(hosted)));
    case FailureReportFormat.FAILURE_REPORT_FORMAT_DIAGRAM:
      return renderWithinLimit(hosted, (view) => renderDiagram(view, testError));
    case FailureReportFormat.FAILURE_REPORT_FORMAT_DIGEST_ONLY:
      return '';
    case FailureReportFormat.UNRECOGNIZED:
    default:
      throw invalidRequest(`invalid format ${format}: must be 0 (summary), 1 (trace), 2 (diagram) or 3 (digest only)`);
  }
}

async function summarize(hosted: HostedNetwork, call: CallContext): Promise<string> {
  return [
    ...describeConditions(hosted),
    ...formatTimeline(hosted),
    ...describeClocks(hosted),
    ...(usesOnlyBestEffort(hosted) ? [] : await describeConvergence(hosted, call)),
    ...(await describePrograms(hosted.engine)),
  ].join('\n');
}

/**
 * Reports whether the test has used the network only for best-effort messages. The applications then run their own
 * protocol, and the membership and the convergence of the nodes would displace the messages that explain a failure.
 */
function usesOnlyBestEffort({ trace: { totals }, tracer }: HostedNetwork): boolean {
  return totals.bestEffort > 0 && totals.bestEffort === totals.sends && tracer.downloads.size === 0;
}

async function describeConvergence(hosted: HostedNetwork, call: CallContext): Promise<string[]> {
  const { converged, description, deliveries } = await explain(hosted, ExplainRequest.create(), call);
  if (converged && deliveries.length === 0) return [];
  const reasons = description.split('\n');
  const omitted = reasons.splice(MAX_EXPLANATION_LINES).length;
  if (omitted > 0)
    reasons.push(`and ${formatCount(omitted, 'more line')}; the network's explain method returns all lines`);
  return [converged ? 'not delivered:' : 'not converged:', ...reasons.map((reason) => `  ${reason}`)];
}

function describeConditions({ engine, faults, randomFaults, shrinking, clockOffsets }: HostedNetwork): string[] {
  const baseline = faults
    .listBaseline()
    .filter(({ id }) => id !== DEFAULT_JITTER.id)
    .map(describeActiveFault);
  const lines = baseline.length === 0 ? [] : [`links: ${formatNames(baseline)}`];
  const { restartProbability } = randomFaults;
  if (shrinking.selectedFaults !== undefined) lines.push(`random faults: only those that ${FAULTS_VARIABLE} selects`);
  else if (restartProbability !== undefined)
    lines.push(
      `race schedule: packets are delayed, and a node restarts after a reply with probability ${restartProbability}`,
    );
  if (clockOffsets.size === 0) return lines;
  const offsets = Array.from(clockOffsets, ([name, ms]) => `${name} ${ms < 0 ? '' : '+'}${formatSeconds(ms)}`);
  return [
    ...lines,
    `application clock offsets (+ is ahead): ${formatNames(offsets, MAX_CLOCK_OFFSETS)}`,
    `network time 0 is Unix time ${formatSeconds(engine.time.toWall(0))}`,
  ];
}

/** Returns the readings of skewed clocks, which the user can compare with the times in the payloads. */
function describeClocks({ engine: { time }, clockOffsets }: HostedNetwork): string[] {
  const clocks = Array.from(clockOffsets, ([name, ms]) => `${name} ${formatSeconds(time.toWall(time.now) + ms)}`);
  return clocks.length === 0 ? [] : [`application clocks at the failure: ${formatNames(clocks, MAX_CLOCK_OFFSETS)}`];
}

function formatTimeline(hosted: HostedNetwork): string[] {
  const categories = listCategories(hosted);
  const shown = shareLines(categories);
  const omitted = categories.flatMap((category) => {
    const count = (shown.get(category) ?? []).reduce((rest, line) => rest - line.count, category.total);
    return count === 0 ? [] : formatCount(count, category.noun);
  });
  const lines = [...shown.values()].flat();
  const { initialJoin: join } = hosted.trace;
  if (join !== undefined && !usesOnlyBestEffort(hosted))
    lines.push({ ...join, text: `members: initial join${formatEnd(join)}`, count: 1 });
  const end = formatSeconds(hosted.engine.time.now);
  return [
    `timeline${omitted.length === 0 ? '' : ` (omitted: ${omitted.join(', ')})`}:`,
    ...lines.sort(byTime).map(({ at, text }) => `  ${formatSeconds(at).padStart(end.length)}  ${escapeControls(text)}`),
    `  ${end}  ${describeEnd(hosted)}`,
  ];
}

/** Gives each category an equal share of the timeline, and passes unused lines on to the larger categories. */
function shareLines(categories: readonly Category[]): Map<Category, readonly Line[]> {
  const sized = categories.map((category) => ({ category, size: category.lines(MAX_TIMELINE_LINES).length }));
  const shown = new Map<Category, readonly Line[]>();
  let remaining = MAX_TIMELINE_LINES;
  for (const { category } of sized.sort((a, b) => a.size - b.size)) {
    const lines = category.lines(Math.floor(remaining / (categories.length - shown.size)));
    shown.set(category, lines);
    remaining -= lines.length;
  }
  return shown;
}

function listCategories(hosted: HostedNetwork): Category[] {
  const { faults, nodes, links, members, logs, totals } = hosted.trace;
  const latest = (noun: string, total: number, all: readonly Line[]): Category => ({
    noun,
    total,
    lines: (limit) => all.slice(-limit),
  });
  const toLine = (change: Change): Line => ({ ...change, text: `${change.action}: ${formatSubjects(change)}` });
  return [
    latest('earlier fault change', faults.total, faults.changes.map(toLine)),
    latest('earlier node change', nodes.total, nodes.changes.map(toLine)),
    latest('earlier link change', links.total, links.changes.map(toLine)),
    ...(usesOnlyBestEffort(hosted)
      ? []
      : [latest('earlier member change', members.total, describeMemberChanges(members.changes))]),
    latest('earlier log line', totals.logs, logs.slice(-MAX_TIMELINE_LINES).map(describeLogLine)),
    createErrorCategory(hosted),
    createMessageCategory(hosted),
  ];
}

/** Returns the first error of each kind and then the latest errors, so that a recurring error cannot displace a rare error. */
function rankErrors({ errors, firstErrors }: Trace): Change[] {
  return [...new Set([...errors.changes.slice(-LATEST_ERRORS), ...firstErrors.values()].toReversed())];
}

/** Returns the last message that a node handled before an error, and the last messages that were sent to that node. */
function listMessagesBefore(error: Change, { traffic }: Trace): SentMessage[] {
  const node = formatSubjects(error);
  const earlier = traffic.filter((event) => 'message' in event).filter((event) => byTime(event, error) < 0);
  const handled = earlier.filter((event) => event.kind === 'deliver' && event.node === node);
  const sent = earlier.filter(({ kind, message }) => kind === 'send' && [node, ''].includes(message.destination));
  return [...handled.slice(-1), ...sent.slice(-ERROR_CONTEXT.messages)].map(({ message }) => message);
}

function createErrorCategory({ trace }: HostedNetwork): Category {
  const lines = rankErrors(trace).map((error) => ({
    ...error,
    text: `${formatSubjects(error) || 'the test'} raises ${error.action}`,
  }));
  return { noun: 'error', total: trace.errors.total, lines: (limit) => lines.slice(0, limit) };
}

/** Returns one line for all members in which the same nodes saw the same change at about the same time. */
function describeMemberChanges(changes: readonly Change[]): Line[] {
  const groups: [Change, ...Change[]][] = [];
  const open = new Map<string, [Change, ...Change[]]>();
  for (const change of changes) {
    const key = `${change.action} ${formatSubjects(change)}`;
    let group = open.get(key);
    if (group && change.at - group[0].at <= MEMBER_WINDOW_MS && group.every(({ member }) => member !== change.member))
      group.push(change);
    else {
      group = [change];
      groups.push(group);
      open.set(key, group);
    }
  }
  return groups.map((group) => {
    const [first] = group;
    const members = formatNames(group.map(({ member }) => member).sort(), MAX_NAMES);
    const end = formatEnd({ at: first.at, until: Math.max(...group.map(({ until }) => until)) });
    const text = `members: ${members} ${first.action}, seen by ${formatSubjects(first)}${end}`;
    return { ...first, text, count: group.reduce((sum, { count }) => sum + count, 0) };
  });
}

function describeLogLine({ at, sequence, node, text }: Note): Line {
  return { at, sequence, text: `${node || 'the test'} logs ${shorten(text, MAX_TEXT_LENGTH)}`, count: 1 };
}

function createMessageCategory(hosted: HostedNetwork): Category {
  const { trace } = hosted;
  const sends = [...trace.sampledSends, ...trace.traffic.filter((event) => event.kind === 'send')].sort(byTime);
  const fates = new MessageFates(hosted);
  const overtaken = findOvertaken(hosted, fates);
  // Replies from different nodes overtake each other routinely, so they do not affect the choice of messages.
  const reordered = new Map(
    [...overtaken].filter(([{ kind, origin }, [first]]) => kind === 'broadcast' || first?.by.origin === origin),
  );
  const preferred = new Set([
    ...rankErrors(trace)
      .slice(0, ERROR_CONTEXT.errors)
      .flatMap((error) => listMessagesBefore(error, trace)),
    ...[...reordered.keys()].slice(0, 1),
  ]);
  const messages = trace.sample(sends, MAX_EXAMINED_MESSAGES, preferred);
  const situationOf = ({ message, phase }: Send) => {
    const { missing, late } = findDeliveryProblems(hosted, message);
    return `${phase} ${missing.length + late.length} ${fates.findLoss(message)?.isFinal} ${reordered.has(message)}`;
  };
  const toLine = (send: Send) => ({
    ...send,
    text: describeMessage(hosted, send, fates, overtaken.get(send.message) ?? []),
    count: 1,
  });
  return {
    noun: 'message',
    total: trace.totals.sends,
    lines: (limit) =>
      sampleMessages(messages, { limit, isNodeName: trace.isNodeName, situationOf, preferred }).map(toLine),
  };
}

function describeMessage(
  hosted: HostedNetwork,
  { at, node, message, omitted }: Send,
  fates: MessageFates,
  overtaken: readonly Overtaking[],
): string {
  const { missing, late, lastArrival } = findDeliveryProblems(hosted, message);
  const notes = [];
  if (omitted > 0) notes.push(`after ${omitted} similar`);
  if (late.length > 0)
    notes.push(`reached ${formatNames(late, MAX_NAMES)} up to ${formatSeconds(lastArrival - at)} later`);
  const isInFlight = hosted.engine.time.now - at < LATE_MS && hosted.faults.list().length === 0;
  const absence = isInFlight ? 'just sent, not yet at' : 'missing at';
  if (missing.length > 0) notes.push(`${absence} ${formatNames(missing, MAX_NAMES)}`);
  const loss = fates.findLoss(message);
  if (loss !== undefined) notes.push(loss.text);
  notes.push(...describeOvertaken(message, overtaken, late.length > 0));
  const payload = formatPreview(message.payload, MAX_TEXT_LENGTH);
  return `${node} sends ${describeChannel(message)}${payload}${notes.length === 0 ? '' : `  (${notes.join('; ')})`}`;
}

function describeChannel({ kind, topic, destination }: SentMessage): string {
  if (kind === 'broadcast') return topic && `[${topic}] `;
  return `${kind === 'private' ? 'privately' : kind} to ${destination}: `;
}

/** Returns the reasons why nodes exited unexpectedly, followed by the last output of the other external programs. */
async function describePrograms(engine: Engine): Promise<string[]> {
  const all = [...engine.names.keys()];
  const exited = all.filter((node) => engine.instance(node).failure !== undefined);
  const nodes = [...new Set([...exited, ...all.filter((node) => engine.instance(node).external !== undefined)])];
  const omitted = nodes.splice(MAX_OUTPUT.programs).length;
  const lines = (await Promise.all(nodes.map((node) => describeProgram(engine, node)))).flat();
  return omitted === 0 ? lines : [...lines, `omitted the output of ${formatCount(omitted, 'more node')}`];
}

async function describeProgram(engine: Engine, node: number): Promise<string[]> {
  const failure = engine.instance(node).failure;
  if (failure !== undefined) return [failure]; // The reason includes the last output.
  const lines = ((await engine.printed(node)) ?? [])
    .filter(({ text }) => isNotableLine(text))
    .slice(-MAX_OUTPUT.lines)
    .map(({ at, text }) => `  ${formatSeconds(at)}  ${replaceSenderAddress(text, engine)}`);
  return lines.length === 0 ? [] : [`last output of ${engine.names[node]}:`, ...lines];
}

function formatSubjects({ occurrences, count }: Change): string {
  const subjects = occurrences.slice(0, MAX_NAMES).map(({ subject }) => subject);
  return `${subjects.toSorted().join(', ')}${count > subjects.length ? ` and ${count - subjects.length} more` : ''}`;
}

function formatEnd({ at, until }: Pick<Change, 'at' | 'until'>): string {
  return until - at < 1 ? '' : `  (until ${formatSeconds(until)})`;
}
