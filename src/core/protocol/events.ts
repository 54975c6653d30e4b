import type { PrivateMessage, Rumor, SimpleMessage, Status } from './packet.js';
import type { Peer } from './peer.js';

/** Why a datagram or a packet changed nothing. The names are part of the API (counters, WatchEvents). */
export const DROP_REASONS = [
  'malformed',
  'oversize',
  'bad-message-count',
  'unknown-kind',
  'own-address',
  'bad-name',
  'bad-id',
  'out-of-window',
  'origins-full',
  'collision',
  'wrong-mode',
  'bad-status',
  'hop-limit',
  'no-route',
  'duplicate',
  'bad-hash',
  'bad-data',
  'not-found',
  'unsolicited',
  'busy',
  'unsigned',
  'forged',
  'forked',
] as const;
export type DropReason = (typeof DROP_REASONS)[number];

/** The chunks of a file that a node has, by its answer to a search. */
export interface Match {
  readonly fileName: string;
  /** 64 hex digits, lower case. */
  readonly metahash: string;
  /** The name of the node. */
  readonly node: string;
  /** Numbers of the chunks that it has, from 1, ascending. */
  readonly chunks: readonly number[];
  /** Of the whole file. */
  readonly chunkCount: number;
}

/** `found`: there are enough full matches. `exhausted`: no more answers come, and there are not enough. */
export type SearchEndReason = 'found' | 'exhausted' | 'canceled';

/** An event of a node, to be printed, counted or watched. */
export type NodeEvent =
  /** A client's text was accepted. `destination` is set for a private message. */
  | { readonly kind: 'client'; readonly text: string; readonly destination: string | undefined }
  | { readonly kind: 'simple'; readonly message: SimpleMessage; readonly from: Peer }
  /** Every rumor received. `isNew`: to the log, or to a dissemination strategy that takes any order. */
  | { readonly kind: 'rumor'; readonly rumor: Rumor; readonly from: Peer; readonly isNew: boolean }
  /** A rumor that was buffered because earlier ones were missing has become the next of its origin and is accepted now. */
  | { readonly kind: 'released'; readonly rumor: Rumor; readonly from: Peer }
  | { readonly kind: 'status'; readonly status: Status; readonly from: Peer }
  | { readonly kind: 'mongering'; readonly rumor: Rumor; readonly to: Peer }
  /** The coin after an acknowledgment or a timeout. Heads names the peer that gets the rumor next; tails has none. */
  | { readonly kind: 'coin'; readonly heads: boolean; readonly rumor: Rumor; readonly to: Peer | undefined }
  | { readonly kind: 'in-sync'; readonly with: Peer }
  /** A private message for this node came. */
  | { readonly kind: 'private'; readonly message: PrivateMessage; readonly from: Peer }
  /** A newer rumor of its origin came: what is for that node goes to this neighbor from now on. */
  | { readonly kind: 'route'; readonly rumor: Rumor; readonly nextHop: Peer }
  /** A chunk (from 1; 0: the metafile) of a download is asked of this node for the first time. */
  | {
      readonly kind: 'downloading';
      readonly file: string;
      readonly metahash: string;
      readonly chunk: number;
      readonly from: string;
    }
  /** A download is done: the file is where its user finds it. */
  | { readonly kind: 'reconstructed'; readonly file: string; readonly metahash: string }
  | {
      readonly kind: 'download-failed';
      readonly file: string;
      readonly metahash: string;
      readonly code: string;
      readonly message: string;
    }
  /** A search found a file at a node, or other chunks of it than before. */
  | { readonly kind: 'found'; readonly match: Match }
  /** There are enough full matches, for the first time in this search. */
  | { readonly kind: 'search-finished'; readonly search: number }
  /** Nothing is asked any more for this search. */
  | { readonly kind: 'search-ended'; readonly search: number; readonly reason: SearchEndReason }
  | { readonly kind: 'peer-discovered'; readonly peer: Peer }
  | { readonly kind: 'peer-removed'; readonly peer: Peer }
  /** The same (origin, id) came with another text; the first is kept. */
  | { readonly kind: 'collision'; readonly rumor: Rumor; readonly from: Peer }
  /** A rumor of this node's name came that it has not issued, and that is hardly of an earlier incarnation: a second node has the name. */
  | { readonly kind: 'name-conflict'; readonly rumor: Rumor; readonly from: Peer }
  /** An origin has signed two rumors where there can only be one: it has forked, or another node has its key. Told once. */
  | { readonly kind: 'forked'; readonly rumor: Rumor; readonly from: Peer }
  /** `rumor`: the one that was refused for its signature. */
  | {
      readonly kind: 'dropped';
      readonly reason: DropReason;
      readonly from: Peer;
      readonly bytes: number;
      readonly rumor?: Rumor;
    };

export type EventKind = NodeEvent['kind'];

export const EVENT_KINDS: readonly EventKind[] = [
  'client',
  'simple',
  'rumor',
  'released',
  'status',
  'mongering',
  'coin',
  'in-sync',
  'route',
  'private',
  'downloading',
  'reconstructed',
  'download-failed',
  'found',
  'search-finished',
  'search-ended',
  'peer-discovered',
  'peer-removed',
  'collision',
  'name-conflict',
  'forked',
  'dropped',
];
