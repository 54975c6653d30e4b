// Chooses the messages that a failure report shows.
//
// Messages are similar if they have the same publisher and channel, and their payloads differ only in numbers and IDs.
// Similar messages form a run until their situation changes or the publisher interrupts them. The ends of a run are
// informative, whereas the messages between them are only counted.

import type { SentMessage } from './message-index.js';
import { listWords } from './preview.js';

/** The event of sending a message. */
export interface Send {
  readonly kind: 'send';
  /** Network time, in milliseconds. */
  readonly at: number;
  /** Position among all recorded events, which orders events that have the same time. */
  readonly sequence: number;
  readonly node: string;
  readonly message: SentMessage;
  /** Number of similar messages that were omitted since the previous similar message in the sample. */
  readonly omitted: number;
  /** Number of faults, heals and node changes before the message. */
  readonly phase: number;
}

interface SampleOptions {
  readonly limit: number;
  /** Reports whether a word is a node name. Payloads that name different nodes are not similar. */
  readonly isNodeName: (word: string) => boolean;
  /** Returns a value that is equal for all messages of a run. */
  readonly situationOf: (message: Send) => unknown;
  /** Messages that are chosen before all others. */
  readonly preferred?: ReadonlySet<SentMessage> | undefined;
}

/** An interval ends a run if it is this many times as long as the previous interval. */
const INTERRUPTION_FACTOR = 3;
/** Fraction of a sample that the most recent messages may take even though they are inside a run. */
const RECENT_FRACTION = 0.2;
const MAX_COMPARED_WORDS = 16;

/** Returns at most `limit` of the messages. Both the argument and the result are sorted by time. */
export function sampleMessages(messages: readonly Send[], options: SampleOptions): Send[] {
  const { limit, isNodeName, situationOf, preferred } = options;
  if (messages.length <= limit) return [...messages];
  const series = groupSimilar(messages, isNodeName);
  const runs = series.flatMap((similar) => splitIntoRuns(similar, situationOf));
  const [firsts, lasts] = [new Set(runs.map((run) => run[0])), new Set(runs.map((run) => run.at(-1)))];
  // Also keep the message just before a run of similar messages, because that message often caused the run.
  const notable = messages.filter((each, at) => firsts.has(each) || lasts.has(each) || firsts.has(messages[at + 1]));
  const novel = new Set(series.map(([first]) => first as Send));
  const recent = messages.slice(-Math.ceil(limit * RECENT_FRACTION)).toReversed();
  const pinned = messages.filter(({ message }) => preferred?.has(message));
  const chosen = new Set([...new Set([...pinned, ...rankFairly(notable, novel), ...recent])].slice(0, limit));
  const counted = new Map(series.flatMap((similar) => [...countOmitted(similar, chosen)]));
  return messages.flatMap((each) => counted.get(each) ?? []);
}

function toChannelKey({ node, message: { kind, destination, topic } }: Send): string {
  return `${node} ${kind} ${destination}${topic}`;
}

function groupSimilar(messages: readonly Send[], isNodeName: SampleOptions['isNodeName']) {
  const series = new Map<string, Send[]>();
  const mask = (word: string) => (/\d/.test(word) && !isNodeName(word) ? '#' : word);
  for (const message of messages) {
    const { payload } = message.message;
    // The length of the numbers determines where a long payload was cut off, so only the first words count.
    const words =
      payload.byteCount === undefined
        ? (payload.text.split('…', 1)[0]?.match(/[\p{L}\w.+-]+/gu) ?? [])
        : listWords(payload);
    const key = [toChannelKey(message), ...words.slice(0, MAX_COMPARED_WORDS).map(mask)].join(' ');
    if (series.get(key)?.push(message) === undefined) series.set(key, [message]);
  }
  return [...series.values()];
}

function splitIntoRuns(similar: readonly Send[], situationOf: SampleOptions['situationOf']) {
  const runs: Send[][] = [];
  let previous: { at: number; interval: number; situation: unknown } | undefined;
  for (const message of similar) {
    const situation = situationOf(message);
    const interval = previous === undefined ? 0 : (message.at - previous.at) / (message.omitted + 1);
    const isInterrupted = interval > INTERRUPTION_FACTOR * (previous?.interval || interval);
    if (previous === undefined || previous.situation !== situation || isInterrupted) runs.push([]);
    runs.at(-1)?.push(message);
    previous = { at: message.at, interval, situation };
  }
  return runs;
}

/**
 * Puts each publisher's latest message first, and then takes turns among the channels of all publishers. The `novel`
 * messages, which resemble no earlier message, have their own turns so that many short runs cannot displace them.
 */
function rankFairly(messages: readonly Send[], novel: ReadonlySet<Send>): Send[] {
  const [publishers, counts] = [new Set<string>(), new Map<string, number>()];
  const ranked = messages.toReversed().map((message) => {
    const key = `${toChannelKey(message)} ${novel.has(message)}`;
    const count = (counts.get(key) ?? 0) + 1;
    const rank = publishers.has(message.node) ? count : 0;
    counts.set(key, count);
    publishers.add(message.node);
    return { message, rank };
  });
  return ranked.sort((a, b) => a.rank - b.rank).map(({ message }) => message);
}

/** Yields each chosen message together with a copy that counts the omitted messages before it. */
function* countOmitted(similar: readonly Send[], chosen: ReadonlySet<Send>) {
  let omitted = 0;
  for (const message of similar) {
    omitted += message.omitted;
    if (chosen.has(message)) {
      yield [message, { ...message, omitted }] as const;
      omitted = 0;
    } else omitted++;
  }
}
