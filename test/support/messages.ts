// Helpers that create and read rumors and log entries as plain text.

import { createContent, toPublicContent } from '../../src/core/protocol/content.js';
import { type ClusterFields, type Rumor, routeRumor, rumor } from '../../src/core/protocol/packet.js';
import type { MessageLog } from '../../src/core/rumors/log.js';
import type { LoggedMessage } from '../../src/core/rumors/log-entry.js';
import { readEntry, type VisibleEntry } from '../../src/node/log-reader.js';

/** Creates the rumor that a RumorMessage with this text stands for. An empty text yields a route rumor. */
export function rumorOrRoute(origin: string, id: number, text: string, cluster?: ClusterFields): Rumor {
  return text === '' ? routeRumor(origin, id, undefined, cluster) : rumor(origin, id, text, undefined, cluster);
}

/** Creates a private or simple message for the log. */
export function unnumbered(
  kind: 'private' | 'simple',
  origin: string,
  text: string,
  destination?: string,
): LoggedMessage {
  return { kind, origin, content: createContent(text), destination };
}

/** Returns the text of a rumor or a visible entry. Route rumors, gaps and binary messages have an empty text. */
export function textOf({ content }: Pick<VisibleEntry, 'content'>): string {
  return toPublicContent(content).text;
}

/** Returns the entry at a position together with its text. Throws if the entry is hidden from users. */
export function entryAt(log: MessageLog, position: number): VisibleEntry & { readonly text: string } {
  const entry = readEntry(log, position);
  if (entry === undefined) throw new Error(`the log entry at position ${position} is a retry`);
  return { ...entry, text: textOf(entry) };
}

/** Reads a finite stream of messages to its end. */
export async function toArray<Item>(items: AsyncIterable<Item>): Promise<Item[]> {
  const all: Item[] = [];
  for await (const item of items) all.push(item);
  return all;
}
