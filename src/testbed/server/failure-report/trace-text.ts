// Puts the retained events of a trace in order, and formats them as text with one event per line.

import { escapeControls } from '../../../text/escape.js';
import { formatCount } from '../../../text/format.js';
import { formatSeconds } from '../../checker/format.js';
import { formatNames } from '../../scenario/node-patterns.js';
import type { HostedNetwork } from '../hosted-network.js';
import { findDeliveryProblems, type Loss, MessageFates, makeArrivalLookup } from './message-fates.js';
import type { SentMessage } from './message-index.js';
import { formatPreview, shorten } from './preview.js';
import {
  byTime,
  type Change,
  type ChangeBuffer,
  describeActiveFault,
  type Note,
  type Trace,
  type TracedDelivery,
  type TraceEvent,
} from './trace.js';

/** Maximum number of names in a list. Further names are only counted. */
export const MAX_NAMES = 5;
/** Maximum size of a report, which leaves room for the other fields within gRPC's default limit of 4 MiB. */
const MAX_REPORT_BYTES = 4_000_000;
/** Maximum size of a network in which the arrivals at nodes without an application are listed. */
const MAX_NODES_WITH_ARRIVALS = 12;
/** Maximum number of pairs of a broadcast and a node that are examined for missing deliveries. */
const MAX_EXAMINED_PAIRS = 5_000_000;

/** The events that a report shows. */
export interface TraceView {
  readonly seed: number;
  readonly names: readonly string[];
  /** Oldest first. */
  readonly events: readonly TraceEvent[];
  /** A sentence that states how many events were dropped. */
  readonly completeness: string;
  readonly end: { readonly at: number; readonly text: string };
  /** The sends that have not been delivered, with the nodes that lack them. */
  readonly losses: ReadonlyMap<SentMessage, Loss & { readonly nodes: readonly string[] }>;
}

/** Renders as many of the latest events as fit in a response. */
export function renderWithinLimit(hosted: HostedNetwork, render: (view: TraceView) => string): string {
  for (let limit = Number.POSITIVE_INFINITY; ;) {
    const { view, largestCount } = createView(hosted, limit);
    const text = render(view);
    const { length: bytes } = new TextEncoder().encode(text);
    if (bytes <= MAX_REPORT_BYTES || largestCount <= 1) return text;
    limit = Math.ceil((0.9 * largestCount * MAX_REPORT_BYTES) / bytes) - 1 || 1;
  }
}

/** Selects the latest `limit` events of each category. */
function createView(hosted: HostedNetwork, limit: number): { view: TraceView; largestCount: number } {
  const { trace, engine } = hosted;
  const fates = new MessageFates(hosted);
  const traffic = trace.traffic.slice(-limit);
  const sampled = traffic.length === trace.traffic.length ? trace.sampledSends : [];
  const categories = [
    { noun: 'sends, deliveries and waits', total: trace.totals.traffic, events: [...sampled, ...traffic] },
    ...listNotes(trace).map((category) => ({ ...category, events: category.events.slice(-limit) })),
  ];
  const dropped = categories.filter(({ total, events }) => total > events.length);
  const droppedCount = dropped.reduce((sum, { total, events }) => sum + total - events.length, 0);
  const details = dropped.map(({ noun, total, events }) => `${noun}: ${total - events.length}`).join('; ');
  const since =
    traffic.length === trace.totals.traffic
      ? ''
      : ` Messages are complete from ${formatSeconds(traffic[0]?.at ?? 0)} on.`;
  const messages = [...sampled, ...traffic].filter((event) => event.kind === 'send');
  const arrivals = messages.flatMap((send) => listArrivals(hosted, fates, send.message, send.sequence));
  const examinedCount = Math.floor(MAX_EXAMINED_PAIRS / engine.names.length);
  const unexamined =
    messages.length > examinedCount
      ? ` Missing deliveries are marked only for the last ${formatCount(examinedCount, 'message')}.`
      : '';
  const view = {
    seed: engine.seed,
    names: engine.names,
    events: [...categories.flatMap(({ events }): TraceEvent[] => events), ...arrivals].sort(byTime),
    completeness:
      droppedCount === 0
        ? `No events were dropped.${unexamined}`
        : `Dropped ${formatCount(droppedCount, 'event')} (${details}).${since}${unexamined}`,
    end: { at: engine.time.now, text: describeEnd(hosted) },
    losses: findLosses(
      hosted,
      fates,
      messages.map(({ message }) => message),
    ),
  };
  return { view, largestCount: Math.max(...categories.map(({ events }) => events.length)) };
}

function listNotes(trace: Trace): { noun: string; total: number; events: Note[] }[] {
  type Describe = (change: Change, subject: string) => Pick<Note, 'kind' | 'node' | 'text'>;
  const expand = (noun: string, { total, changes }: ChangeBuffer, describe: Describe) => ({
    noun,
    total,
    events: changes.flatMap((change) =>
      change.occurrences.map(({ at, sequence, subject }) => ({ at, sequence, ...describe(change, subject) })),
    ),
  });
  return [
    { noun: 'log lines', total: trace.totals.logs, events: trace.logs },
    expand('errors', trace.errors, ({ action }, node) => ({ kind: 'error', node, text: action })),
    expand('fault changes', trace.faults, ({ action }, subject) => ({
      kind: action.startsWith('healed') ? 'heal' : 'fault',
      node: '',
      text: shorten(`${action.slice(action.indexOf(' ') + 1)}: ${subject}`),
    })),
    expand('node changes', trace.nodes, ({ action }, node) => ({ kind: 'node', node, text: action })),
    expand('application changes', trace.applications, ({ action }, node) => ({ kind: 'app', node, text: action })),
    expand('link changes', trace.links, ({ action }, link) => ({ kind: 'link', node: '', text: `${action}: ${link}` })),
    expand('member changes', trace.members, ({ action, member }, node) => ({
      kind: 'member',
      node,
      text: `sees ${member} ${action}`,
    })),
  ];
}

/** Returns the arrivals of a message at the nodes that run no application, and therefore have no deliveries. */
export function listArrivals(
  hosted: HostedNetwork,
  fates: MessageFates,
  message: SentMessage,
  sendSequence: number,
): TracedDelivery[] {
  const { engine, trace, network } = hosted;
  const { rumor, origin, destination, sentAt } = message;
  const arrive = (node: string, at: number | undefined): TracedDelivery[] => {
    if (at === undefined || trace.applicationNodes.has(node)) return [];
    // Nodes receive their packets before anything else happens at the same time.
    return [{ kind: 'arrive', at: Math.max(at, sentAt), sequence: at > sentAt ? -1 : sendSequence, node, message }];
  };
  if (rumor === undefined) return arrive(destination, fates.findArrival(message));
  const arrivalAt = makeArrivalLookup(network, message);
  if (arrivalAt === undefined || engine.names.length > MAX_NODES_WITH_ARRIVALS) return [];
  return engine.names.flatMap((name, node) => (name === origin ? [] : arrive(name, arrivalAt(node))));
}

function findLosses(hosted: HostedNetwork, fates: MessageFates, messages: readonly SentMessage[]): TraceView['losses'] {
  const losses = new Map<SentMessage, Loss & { nodes: string[] }>();
  const firstExamined = messages.length - MAX_EXAMINED_PAIRS / hosted.engine.names.length;
  for (const [index, message] of messages.entries()) {
    const loss = fates.findLoss(message);
    if (loss !== undefined) losses.set(message, { ...loss, nodes: [message.destination] });
    if (index < firstExamined) continue;
    const nodes = findDeliveryProblems(hosted, message).missing.filter(
      (node) => node !== message.origin && !message.receivers.includes(node),
    );
    if (nodes.length > 0)
      losses.set(message, { text: `never delivered to ${formatNames(nodes, MAX_NAMES)}`, isFinal: true, nodes });
  }
  return losses;
}

/** Returns the last line of a timeline, without its time. */
export function describeEnd({ faults }: HostedNetwork): string {
  const active = faults.list().map((fault) => shorten(describeActiveFault(fault)));
  return `test failed${active.length === 0 ? '' : `; still active: ${formatNames(active)}`}`;
}

/** Returns the number of decimals that the times in seconds need. */
function countTimeDigits({ events }: TraceView): number {
  return events.every(({ at }) => Number.isInteger(at)) ? 3 : 6;
}

export function formatMessageNumber({ number }: SentMessage): string {
  return `#${number || '?'}`;
}

/** Describes an event, apart from its time, node, kind and message number. */
export function describeEvent(event: TraceEvent, { losses }: TraceView): string {
  if (!('message' in event)) return event.text;
  const { kind, number, origin, destination, topic, sentAt, payload } = event.message;
  const content = `${topic && `[${topic}] `}${formatPreview(payload)}`;
  if (event.kind === 'send') {
    const loss = losses.get(event.message);
    return `${kind}${destination && ` to ${destination}`}: ${content}${loss === undefined ? '' : `  (${loss.text})`}`;
  }
  const latency = number === 0 ? '' : ` after ${Number((event.at - sentAt).toFixed(3))} ms`;
  const repeat = event.repeat && (event.repeat === 'replay' ? 'replayed after a restart' : 'duplicate');
  return `from ${origin}${latency}: ${content}${repeat === undefined ? '' : `  (${repeat})`}`;
}

/** @param conditions Lines for the header that describe the links and the clocks. */
export function formatTrace(view: TraceView, conditions: readonly string[]): string {
  const digits = countTimeDigits(view);
  const rows = [
    ['time', 'node', 'event', 'id', 'details'],
    ...view.events.map((event) => [
      formatSeconds(event.at, digits),
      event.node || '-',
      event.kind,
      'message' in event ? formatMessageNumber(event.message) : '-',
      describeEvent(event, view),
    ]),
    [formatSeconds(view.end.at, digits), '-', 'end', '-', view.end.text],
  ];
  const widths = [0, 1, 2, 3].map((column) => rows.reduce((max, row) => Math.max(max, row[column]?.length ?? 0), 0));
  const pad = (cell: string, column: number) =>
    column === 0 ? cell.padStart(widths[0] as number) : cell.padEnd(widths[column] ?? 0);
  const header = [
    `Trace of ${formatCount(view.names.length, 'node')} with seed ${view.seed}, in network time. ${view.completeness}`,
    'A send and its deliveries have the same id. "deliver" is the start of an application\'s handler, and "arrive" is the',
    'arrival at a node without an application.',
    ...conditions,
  ];
  const lines = [...header.map((line) => `# ${line}`), ...rows.map((row) => row.map(pad).join('  '))];
  return `${lines.map(escapeControls).join('\n')}\n`;
}
