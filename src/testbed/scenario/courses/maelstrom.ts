import type { Course } from './course.js';
import { COURSE_2018 } from './peerster.js';

/** All numbers in a message of Maelstrom's protocol that may be broadcast ones, wherever a node puts them. */
export function findBroadcastNumbers(message: Uint8Array): readonly number[] {
  return (
    Buffer.from(message)
      .toString('latin1')
      .match(/\b\d{6}\b/g) ?? []
  ).map(Number);
}

/** The broadcast workload of Maelstrom. Its nodes have no times of their own, and no requirements but its assertions. */
export const MAELSTROM: Course = {
  remark: 'in real time using the Maelstrom protocol',
  isOurs: false,
  isOrdered: false,
  datagrams: {
    kindOf: () => 'json',
    rumorsIn: (message) => findBroadcastNumbers(message).length,
    readdress: (bytes) => bytes,
    greeting: new Uint8Array(),
  },
  times: COURSE_2018.times,
  asked: new Set(),
  countsOwnStep: false,
};
