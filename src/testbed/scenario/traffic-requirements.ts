/**
 * The requirements in docs/protocol.md that can be checked from traffic, each with a summary of what
 * src/testbed/checker/traffic/ checks.
 */
export const TRAFFIC_REQUIREMENTS = {
  W2: 'a datagram contains exactly one message',
  W5: 'fields are encoded in ascending order',
  W12: 'datagrams are well-formed',
  W17: 'a datagram is at most 65,507 bytes long',
  X9: 'a Status contains either a list or a range, not both',
  G1: 'a node numbers its own rumors from 1, without gaps',
  G2: 'a version vector covers only stored rumors, from ID 1 up to the next expected ID',
  G3: 'a rumor with the next expected ID is stored and forwarded to one other peer',
  G5: 'a rumor is acknowledged with a Status to its sender',
  G10: 'a peer that is missing rumors is sent the first missing rumor',
  G13: 'the coin is flipped once for each acknowledgment of a rumor',
  G14: 'a node does not reply to a Status with a Status that makes no progress',
  A1: 'a Status is sent in every anti-entropy interval',
  I1: 'names are 1 to 255 bytes long',
  I6: 'the text of a rumor with a given origin and ID never changes',
  R6: 'a rumor is forwarded only after it has been received',
  M2: 'the hop limit starts at 10, and each node that forwards a packet decrements it by 1',
  M3: 'a packet with hop limit 0 is not forwarded',
  M6: 'a packet is not forwarded by its destination',
  Q3: 'a search request is forwarded with a smaller budget than it arrived with',
} as const;

export type TrafficRequirement = keyof typeof TRAFFIC_REQUIREMENTS;
