// Finds the messages that a node has received out of order. The timeline lists only sends, so it would hide that order.
//
// A message overtakes another message at a node if it was sent later and reaches that node first. Duplicates, replays
// after a restart and lost messages do not count.

import { formatSeconds } from '../../checker/format.js';
import { formatNames } from '../../scenario/node-patterns.js';
import type { HostedNetwork } from '../hosted-network.js';
import type { MessageFates } from './message-fates.js';
import type { SentMessage } from './message-index.js';
import { formatPreview } from './preview.js';
import { byTime, type TracedDelivery } from './trace.js';
import { listArrivals, MAX_NAMES } from './trace-text.js';

/** Maximum length of the payload that identifies the overtaking message. */
const MAX_QUOTE_LENGTH = 60;

export interface Overtaking {
  readonly node: string;
  /** Time at which the overtaken message reached the node, or undefined if the message is still on its way. */
  readonly at: number | undefined;
  /** The newest message that reached the node ahead of the overtaken message, preferably from the same sender. */
  readonly by: SentMessage;
}

/** Returns the overtaken messages among the retained traffic, each with one entry per affected node. */
export function findOvertaken(hosted: HostedNetwork, fates: MessageFates): Map<SentMessage, Overtaking[]> {
  const overtaken = new Map<SentMessage, Overtaking[]>();
  /** The newest received message, both by receiver and by pair of receiver and sender. */
  const newest = new Map<string, SentMessage>();
  const keysOf = (node: string, { origin }: SentMessage) => [`${node}\n${origin}`, node];
  const check = (message: SentMessage, node: string, at: number | undefined): void => {
    const by = keysOf(node, message)
      .map((key) => newest.get(key))
      .find((each) => each !== undefined && isSentAfter(each, message));
    if (by === undefined) return;
    const entries = overtaken.get(message) ?? [];
    entries.push({ node, at, by });
    overtaken.set(message, entries);
  };
  for (const { message, node, at } of listFirstReceipts(hosted, fates)) {
    check(message, node, at);
    for (const key of keysOf(node, message))
      if (message.number > (newest.get(key)?.number ?? 0)) newest.set(key, message);
  }
  // A handler often fails on the early message, before the overtaken message arrives.
  for (const event of hosted.trace.traffic)
    if (event.kind === 'send' && fates.findLoss(event.message)?.isFinal === false)
      check(event.message, event.message.destination, undefined);
  return overtaken;
}

/** Messages that different nodes send at the same time are concurrent. */
function isSentAfter(a: SentMessage, b: SentMessage): boolean {
  return a.origin === b.origin ? a.number > b.number : a.sentAt > b.sentAt;
}

/** Returns the first delivery or arrival of each message at each node, oldest first. */
function listFirstReceipts(hosted: HostedNetwork, fates: MessageFates): TracedDelivery[] {
  const { trace, engine, network } = hosted;
  // The recorder has only the arrivals since a node's latest start, so the node may have had an older broadcast before.
  const isFirstArrival = ({ node, message }: TracedDelivery) =>
    message.kind !== 'broadcast' || message.sentAt >= network.recorder.startedAt(engine.names.indexOf(node));
  return trace.traffic
    .flatMap((event) => {
      if (event.kind === 'send')
        return listArrivals(hosted, fates, event.message, event.sequence).filter(isFirstArrival);
      return event.kind === 'deliver' && event.repeat === undefined && event.message.number !== 0 ? [event] : [];
    })
    .sort(byTime);
}

/**
 * Returns the timeline's notes on a message. They have the details of the first node, and the names of the others.
 *
 * @param isLate Whether another note already reports when the message arrived.
 */
export function describeOvertaken(
  { origin }: SentMessage,
  [first, ...others]: readonly Overtaking[],
  isLate: boolean,
): string[] {
  if (first === undefined) return [];
  const { node, at, by } = first;
  const quote = `"${formatPreview(by.payload, MAX_QUOTE_LENGTH)}"${by.origin === origin ? '' : ` from ${by.origin}`}`;
  const arrival = at === undefined ? '' : `reached ${node} at ${formatSeconds(at)}, `;
  const names = others.map((each) => each.node);
  return [
    isLate ? `overtaken at ${node} by ${quote}` : `${arrival}overtaken by ${quote}`,
    ...(names.length === 0 ? [] : [`also overtaken at ${formatNames(names, MAX_NAMES)}`]),
  ];
}
