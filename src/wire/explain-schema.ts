// The field names and types of gossip.proto, which `explain` uses to label the fields of a datagram.

import type { Dialect } from '../core/protocol/packet.js';

/** The type of a field, which is either a scalar type, a list of numbers or the name of a nested message. */
type FieldKind = 'text' | 'uint32' | 'uint53' | 'bool' | 'bytes' | 'numbers' | MessageName;
export type MessageName = keyof typeof GOSSIP_SCHEMA;

export interface KnownField {
  readonly name: string;
  readonly kind: FieldKind;
}

type Fields = { readonly [number: number]: readonly [name: string, kind: FieldKind] };

const REQUEST = {
  1: ['origin', 'text'],
  2: ['destination', 'text'],
  3: ['hop_limit', 'uint32'],
  4: ['hash_value', 'bytes'],
} as const;

/** The fields of every message in proto/peerster/v1/gossip.proto. A test checks that the names and numbers match. */
export const GOSSIP_SCHEMA = {
  GossipPacket: {
    1: ['simple', 'SimpleMessage'],
    2: ['rumor', 'RumorMessage'],
    3: ['status', 'StatusPacket'],
    4: ['private', 'PrivateMessage'],
    5: ['data_request', 'DataRequest'],
    6: ['data_reply', 'DataReply'],
    7: ['search_request', 'SearchRequest'],
    8: ['search_reply', 'SearchReply'],
    13: ['keepalive', 'Keepalive'],
    16: ['bundle', 'RumorBundle'],
    17: ['tree', 'TreeStatus'],
    20: ['strategy_message', 'StrategyMessage'],
    21: ['greeted_strategy_message', 'StrategyMessage'],
    22: ['route_request', 'RouteRequest'],
    23: ['route_reply', 'RouteReply'],
    24: ['route_ack', 'RouteAck'],
    25: ['handshake', 'Handshake'],
    26: ['members', 'MemberUpdate'],
    30: ['fragment', 'Fragment'],
    31: ['path_probe', 'PathProbe'],
  },
  SimpleMessage: { 1: ['original_name', 'text'], 2: ['relay_peer_addr', 'text'], 3: ['contents', 'text'] },
  RumorMessage: {
    1: ['origin', 'text'],
    2: ['id', 'uint32'],
    3: ['text', 'text'],
    22: ['cluster', 'ClusterFields'],
    23: ['data', 'bytes'],
  },
  ClusterFields: {
    1: ['published_at', 'uint53'],
    2: ['request_id', 'text'],
    3: ['request_index', 'uint32'],
    4: ['previous', 'PreviousEpoch'],
    5: ['topic', 'text'],
  },
  PreviousEpoch: { 1: ['epoch', 'text'], 2: ['last_id', 'uint32'], 3: ['published_at', 'uint53'] },
  RumorBundle: { 1: ['rumors', 'RumorMessage'], 2: ['tree', 'TreeStatus'] },
  TreeStatus: { 1: ['entries', 'TreeEntry'] },
  TreeEntry: {
    1: ['origin', 'text'],
    2: ['next_id', 'uint32'],
    3: ['age', 'uint32'],
    4: ['wanted', 'bool'],
    5: ['hops', 'uint32'],
  },
  StrategyMessage: { 1: ['strategy', 'uint32'], 2: ['content', 'bytes'] },
  PeerStatus: { 1: ['identifier', 'text'], 2: ['next_id', 'uint32'] },
  StatusPacket: {
    1: ['want', 'PeerStatus'],
    2: ['route', 'text'],
    16: ['capabilities', 'uint32'],
    17: ['range', 'StatusRange'],
    18: ['listed', 'bool'],
    19: ['challenge', 'uint32'],
    20: ['response', 'uint32'],
    21: ['fingerprints', 'Fingerprints'],
    22: ['name', 'text'],
    23: ['wants_name', 'bool'],
    30: ['history', 'History'],
    35: ['receipt', 'Receipt'],
  },
  History: { 1: ['kind', 'uint32'], 2: ['ranges', 'HistoryRange'], 3: ['after', 'text'], 4: ['age', 'uint32'] },
  HistoryRange: {
    1: ['origin', 'text'],
    2: ['first_id', 'uint32'],
    3: ['next_id', 'uint32'],
    5: ['published_at', 'uint53'],
  },
  Receipt: { 1: ['ranges', 'MessageRange'], 2: ['holder', 'text'] },
  MessageRange: { 1: ['origin', 'text'], 2: ['first_id', 'uint32'], 3: ['last_id', 'uint32'], 4: ['digest', 'uint53'] },
  StatusRange: { 1: ['after', 'text'], 2: ['up_to', 'text'] },
  Fingerprints: { 1: ['salt', 'uint32'], 2: ['ranges', 'RangeFingerprint'] },
  RangeFingerprint: { 1: ['after', 'text'], 2: ['up_to', 'text'], 3: ['fingerprint', 'uint53'] },
  PrivateMessage: {
    1: ['origin', 'text'],
    2: ['id', 'uint32'],
    3: ['text', 'text'],
    4: ['destination', 'text'],
    5: ['hop_limit', 'uint32'],
    20: ['route', 'RouteHeader'],
  },
  DataRequest: {
    ...REQUEST,
    16: ['more_hash_values', 'bytes'],
    17: ['blocks_per_reply', 'uint32'],
    20: ['route', 'RouteHeader'],
  },
  DataReply: { ...REQUEST, 5: ['data', 'bytes'], 16: ['more', 'DataBlock'], 20: ['route', 'RouteHeader'] },
  DataBlock: { 1: ['hash_value', 'bytes'], 2: ['data', 'bytes'] },
  SearchRequest: { 1: ['origin', 'text'], 2: ['budget', 'uint53'], 3: ['keywords', 'text'] },
  SearchReply: {
    1: ['origin', 'text'],
    2: ['destination', 'text'],
    3: ['hop_limit', 'uint32'],
    4: ['results', 'SearchResult'],
    16: ['trees', 'SearchResult'],
    20: ['route', 'RouteHeader'],
  },
  SearchResult: {
    1: ['file_name', 'text'],
    2: ['metafile_hash', 'bytes'],
    3: ['chunk_map', 'numbers'],
    4: ['chunk_count', 'uint53'],
  },
  MemberUpdate: {
    1: ['id', 'uint32'],
    2: ['ack', 'uint32'],
    3: ['records', 'MemberRecord'],
    4: ['summary', 'numbers'],
  },
  MemberRecord: {
    1: ['epoch', 'bytes'],
    2: ['sequence', 'uint53'],
    3: ['name', 'text'],
    4: ['started_at', 'uint53'],
    5: ['address', 'text'],
    6: ['tags', 'MemberTag'],
    7: ['neighbors', 'bytes'],
    8: ['chooses_neighbors', 'bool'],
    9: ['departure', 'uint32'],
  },
  MemberTag: { 1: ['key', 'text'], 2: ['value', 'text'] },
  RouteHeader: { 1: ['ack_id', 'uint32'], 2: ['path', 'uint32'] },
  RouteRequest: { 1: ['id', 'uint32'], 2: ['destination', 'text'], 3: ['hop_limit', 'uint32'] },
  RouteReply: { 1: ['id', 'uint32'] },
  RouteAck: { 1: ['id', 'uint32'], 2: ['outcome', 'uint32'] },
  Handshake: {
    1: ['type', 'uint32'],
    2: ['stamp', 'uint53'],
    3: ['echo', 'uint53'],
    4: ['name', 'text'],
    5: ['epoch', 'text'],
    6: ['address', 'text'],
    7: ['capabilities', 'uint32'],
    8: ['flags', 'uint32'],
    9: ['referrals', 'text'],
  },
  Keepalive: { 1: ['stamp', 'uint32'], 2: ['echo', 'uint32'], 3: ['hash', 'uint32'], 4: ['type', 'uint32'] },
  Fragment: { 1: ['id', 'uint32'], 2: ['index', 'uint32'], 3: ['count', 'uint32'], 4: ['data', 'bytes'] },
  PathProbe: { 1: ['id', 'uint32'], 2: ['padding', 'bytes'] },
} as const;

/** The fields of a PrivateMessage in the reference dialect, which swaps the text and the destination. */
const REFERENCE_PRIVATE: Fields = { ...GOSSIP_SCHEMA.PrivateMessage, 3: ['destination', 'text'], 4: ['text', 'text'] };

export function findField(message: MessageName, fieldNumber: number, dialect: Dialect): KnownField | undefined {
  const fields: Fields =
    message === 'PrivateMessage' && dialect === 'reference' ? REFERENCE_PRIVATE : GOSSIP_SCHEMA[message];
  const found = Object.hasOwn(fields, fieldNumber) ? fields[fieldNumber] : undefined;
  return found && { name: found[0], kind: found[1] };
}

export function isMessageName(kind: FieldKind): kind is MessageName {
  return Object.hasOwn(GOSSIP_SCHEMA, kind);
}
