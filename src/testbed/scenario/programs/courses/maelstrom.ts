import type { Course } from './course.js';
import { COURSE_2018 } from './peerster.js';

/**
 * Returns the ID under which Maelstrom programs know the node with the given index. Programs rely on the IDs being n0,
 * n1 and so on, so the node's name in the network is not used.
 */
export function toMaelstromId(node: number): string {
  return `n${node}`;
}

/** Matches the numeric fields that Maelstrom's protocol reserves for message IDs. */
const ID_FIELD_PATTERN = /"(?:id|msg_id|in_reply_to)"\s*:\s*\d+/g;

/** Matches a non-negative integer, which may be written as `5.0`, but not the digits in a name or a fraction. */
const INTEGER_PATTERN = /(?<![\w.-])\d+(?:\.0)?(?![\w.-])/g;

/**
 * Returns every integer in a datagram between Maelstrom nodes, except for message IDs. Any of them may be a broadcast
 * value, because nodes choose their own message formats. The last byte is the testbed's checksum and is ignored.
 */
export function findBroadcastNumbers(datagram: Uint8Array): readonly number[] {
  const message = Buffer.from(datagram.subarray(0, -1)).toString('latin1');
  return (message.replaceAll(ID_FIELD_PATTERN, '').match(INTEGER_PATTERN) ?? []).map(Number);
}

/**
 * The broadcast workload of Maelstrom. This workload defines no timers and no protocol requirements, so only assertions
 * are checked.
 */
export const MAELSTROM: Course = {
  remark: 'in real time using the Maelstrom protocol',
  usesPeersterProtocol: false,
  isOrdered: false,
  isTopologyAdvisory: true,
  datagrams: {
    kindOf: () => 'json',
    messagesIn: (message) => findBroadcastNumbers(message).length,
    readdress: (bytes) => bytes,
    greeting: new Uint8Array(),
  },
  times: COURSE_2018.times,
  requiredIds: new Set(),
  decrementsAtOrigin: false,
};
