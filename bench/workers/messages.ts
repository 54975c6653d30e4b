// Generates, publishes and verifies the numbered messages that the benchmarks use.

import type { UdpNode } from '../../src/node/udp/udp-node.js';

/** Payload size of every benchmark message. */
const BYTES = 100;

/** Returns the unique 100-byte payload of the message with the given index. */
export function textOf(number: number): string {
  return `message ${number} `.padEnd(BYTES, 'x');
}

/** Publishes the messages with indexes in [from, to), assigning them to the origins in round-robin order. */
export function publish(origins: readonly UdpNode[], from: number, to: number): void {
  for (let number = from; number < to; number++) {
    const origin = origins[number % origins.length] as UdpNode;
    origin.command((core) => core.publish(textOf(number)));
  }
}

/**
 * Checks a node's log against the first `count` messages from `publish`. Returns the number of messages that are
 * missing, duplicated, or stored with the wrong origin, ID or payload.
 */
export function countWrong(node: UdpNode, origins: readonly UdpNode[], count: number): number {
  const log = node.query((core) => core.log);
  const lacking = new Set(Array.from({ length: count }, (_, number) => number));
  let wrong = 0;
  for (let position = log.oldest; position < log.end; position++) {
    const { origin, id, text } = log.at(position);
    const index = origins.findIndex(({ info }) => info.name === origin);
    const number = (id - 1) * origins.length + index;
    if (index < 0 || text !== textOf(number) || !lacking.delete(number)) wrong++;
  }
  return lacking.size + wrong;
}
