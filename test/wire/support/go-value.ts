// Converts packets to the representation that the wire test vectors use.

import { toHex } from '../../../src/core/hashing/hash.js';
import type { Dialect, SearchResult, Want } from '../../../src/core/protocol/packet.js';
import type { WirePacket } from '../../../src/wire/codec.js';
import { textOf } from '../../support/messages.js';

type GoValue = { [name: string]: unknown };

/** Converts a packet to the JSON form of the corresponding Go struct, as used in docs/wire-vectors.json. */
export function toGoValue(packet: WirePacket, dialect: Dialect): GoValue {
  switch (packet.kind) {
    case 'simple':
      return {
        Simple: { OriginalName: packet.originalName, RelayPeerAddr: packet.relayPeerAddr, Contents: packet.contents },
      };
    case 'rumor':
    case 'routeRumor':
      return { Rumor: { Origin: packet.origin, ID: packet.id, Text: textOf(packet) } };
    case 'status':
      return {
        Status: { Want: wants(packet.want), ...(dialect === 'reference' ? { Route: '' } : {}) },
      };
    case 'routeRumorAck':
      return { Status: { Want: wants(packet.status.want), ...(dialect === 'reference' && { Route: packet.origin }) } };
    case 'private':
      return { Private: { ...addressed(packet), ID: packet.id, Text: packet.text } };
    case 'dataRequest':
      return { DataRequest: { ...addressed(packet), HashValue: hex(packet.hashValue) } };
    case 'dataReply':
      return { DataReply: { ...addressed(packet), HashValue: hex(packet.hashValue), Data: hex(packet.data) } };
    case 'searchRequest':
      return { SearchRequest: { Origin: packet.origin, Budget: packet.budget, Keywords: [...packet.keywords] } };
    case 'searchReply':
      return {
        SearchReply: { ...addressed(packet), Results: packet.results.length === 0 ? null : packet.results.map(result) },
      };
    case 'bundle':
    default:
      return {};
  }
}

function wants(want: readonly Want[]): GoValue[] | null {
  return want.length === 0 ? null : want.map((entry) => ({ Identifier: entry.identifier, NextID: entry.nextId }));
}

function addressed(packet: {
  readonly origin: string;
  readonly destination: string;
  readonly hopLimit: number;
}): GoValue {
  return { Origin: packet.origin, Destination: packet.destination, HopLimit: packet.hopLimit };
}

function result(found: SearchResult): GoValue {
  return {
    FileName: found.fileName,
    MetafileHash: hex(found.metafileHash),
    ChunkMap: [...found.chunkMap],
    ChunkCount: found.chunkCount,
  };
}

function hex(bytes: Uint8Array): string {
  return `hex:${toHex(bytes)}`;
}
