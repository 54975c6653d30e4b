// Generates, publishes and verifies the numbered messages that the benchmarks use.

import { textOf } from '../../src/core/protocol/content.js';
import { readEntry } from '../../src/node/log-reader.js';
import type { UdpNode } from '../../src/node/udp/udp-node.js';

/** Payload size of every benchmark message. */
const MESSAGE_BYTES = 100;

/** Returns the unique 100-byte payload of the message with the given index. */
export function createPayload(messageIndex: number): string {
  return `message ${messageIndex} `.padEnd(MESSAGE_BYTES, 'x');
}

/** Publishes the messages with indexes in [from, to), assigning them to the origins in round-robin order. */
export function publish(origins: readonly UdpNode[], from: number, to: number): void {
  for (let messageIndex = from; messageIndex < to; messageIndex++) {
    const origin = origins[messageIndex % origins.length] as UdpNode;
    origin.command((core) => core.publish(createPayload(messageIndex)));
  }
}

/**
 * Checks a node's log against the first `count` messages from `publish`. Returns the number of messages that are
 * missing, duplicated, or stored with the wrong origin, ID or payload.
 */
export async function countLogErrors(node: UdpNode, origins: readonly UdpNode[], count: number): Promise<number> {
  const log = node.query((core) => core.log);
  const remaining = new Set(Array.from({ length: count }, (_, messageIndex) => messageIndex));
  const publishers = origins.map((each) => each.query((core) => core.origin));
  let wrong = 0;
  for (let position = log.oldest; position < log.end; position++) {
    while (log.read(position) === undefined) await new Promise<void>((resolve) => log.whenReadable(position, resolve));
    const entry = readEntry(log, position);
    if (entry === undefined) continue;
    const { origin, id } = entry;
    const index = publishers.indexOf(origin);
    const messageIndex = (id - 1) * origins.length + index;
    if (index < 0 || textOf(entry) !== createPayload(messageIndex) || !remaining.delete(messageIndex)) wrong++;
  }
  return remaining.size + wrong;
}
