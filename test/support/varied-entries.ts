// Log entries of every kind, for tests that store entries and read them back.

import { createContent, pickAttributes } from '../../src/core/protocol/content.js';
import { rumor } from '../../src/core/protocol/packet.js';
import type { LogEntry } from '../../src/core/rumors/log-entry.js';
import { peer } from '../core/node-harness.js';

/** Returns an entry whose kind, size, sender and time depend on its position. */
export function variedEntry(position: number): LogEntry {
  const [id, at, receivedFrom] = [position + 1, position >> 2, position % 3 === 0 ? undefined : peer(position % 5)];
  const text = `é${'x'.repeat(position % 200)}`;
  const cluster = {
    publishedAt: 1e12 + position,
    requestId: `request ${at}`,
    requestIndex: position % 4,
    previous: undefined,
  };
  const content = createContent(new TextEncoder().encode(text), pickAttributes({ topic: `t${position % 2}` }));
  switch (position % 7) {
    case 0:
      return {
        kind: 'gap',
        origin: 'Cat',
        gap: { firstId: position, lastId: id, reason: 'unavailable' },
        receivedFrom,
        at,
      };
    case 1: {
      const message = { kind: 'private', origin: 'Bob', content: createContent(text), destination: 'Ann' } as const;
      return { kind: 'message', message, receivedFrom, at };
    }
    case 2:
      return { kind: 'retry', message: rumor('Bob', id, content, undefined, cluster), receivedFrom, at };
    case 3:
      return { kind: 'message', message: rumor('Bob', id, text), receivedFrom, at };
    case 4:
      return { kind: 'message', message: rumor('Bob', id, text, undefined, cluster), receivedFrom, at };
    default:
      return { kind: 'message', message: rumor('Bob', id, content, undefined, cluster), receivedFrom, at };
  }
}
