/**
 * The requirements in docs/reference/protocol.md that can be checked from traffic, each with a summary of what
 * src/testbed/checker/traffic/ checks.
 */
export const TRAFFIC_REQUIREMENTS = {
  W2: 'A node must put exactly one message in each datagram.',
  W5: 'A node must encode fields in ascending order.',
  W12: 'A node must send only well-formed datagrams.',
  W17: 'A node must not send datagrams larger than 65,507 bytes.',
  X9: 'A node must not put both a list and a range in one Status.',
  G1: 'A node must number its own rumors from 1, without gaps.',
  G2: 'A node must have stored every rumor that its version vector covers.',
  G3: 'A node must store a rumor with the next expected ID and forward it to one peer.',
  G5: 'A node must acknowledge each rumor by sending a Status to the sender.',
  G10: 'A node must send a peer the first rumor that the peer is missing.',
  G13: 'A node must flip the coin only once for each acknowledgment of a rumor.',
  G14: 'A node must not reply to a Status with its own Status unless the reply makes progress.',
  A1: 'A node must send a Status in every anti-entropy interval.',
  I1: 'A node must use names that are 1 to 255 bytes long.',
  I6: 'A node must not change the text of a rumor with a given origin and ID.',
  R6: 'A node must not forward a rumor that it has not received.',
  M2: 'A node must start the hop limit at 10 and decrement it by 1 when it forwards a packet.',
  M3: 'A node must not forward a packet whose hop limit is 0.',
  M6: 'A node must not forward a packet that is addressed to it.',
  Q3: 'A node must reduce the budget of a search request before forwarding it.',
} as const;

export type TrafficRequirement = keyof typeof TRAFFIC_REQUIREMENTS;
