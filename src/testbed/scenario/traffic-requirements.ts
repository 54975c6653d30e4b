/**
 * The requirements in docs/reference/protocol.md that can be checked from traffic, each with a summary of what
 * src/testbed/checker/traffic/ checks.
 */
export const TRAFFIC_REQUIREMENTS = {
  W2: 'a datagram contains exactly one message',
  W5: 'fields are encoded in ascending order',
  W12: 'datagrams are well-formed',
  W17: 'a datagram is at most 65,507 bytes long',
  X9: 'a Status contains either a list or a range, not both',
  G1: 'a node numbers its own rumors from 1, without gaps',
  G2: 'a node has stored every rumor that its version vector covers',
  G3: 'a rumor with the next expected ID is stored and forwarded to one other peer',
  G5: 'a node acknowledges each rumor by sending a Status to the sender',
  G10: 'if a peer is missing rumors, the node sends it the first missing rumor',
  G13: 'the coin is flipped once for each acknowledgment of a rumor',
  G14: 'a node replies to a Status with its own Status only if the reply makes progress',
  A1: 'a Status is sent in every anti-entropy interval',
  I1: 'names are 1 to 255 bytes long',
  I6: 'the text of a rumor with a given origin and ID never changes',
  R6: 'a rumor is forwarded only after it has been received',
  M2: 'the hop limit starts at 10, and each node that forwards a packet decrements it by 1',
  M3: 'a packet with hop limit 0 is not forwarded',
  M6: 'a node does not forward a packet that is addressed to it',
  Q3: 'a node reduces the budget of a search request before forwarding it',
} as const;

export type TrafficRequirement = keyof typeof TRAFFIC_REQUIREMENTS;
