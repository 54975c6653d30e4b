/**
 * `peerster`: runs a node ({@link EmbeddedNode}) or an emulated network ({@link createEmbeddedNetwork}) in this
 * process, and defines the types for custom dissemination strategies.
 *
 * `Node`, `Network` and `PeersterError` are the same classes as in `peerster/client`.
 *
 * @packageDocumentation
 */

export {
  faults,
  GapReason,
  MemberChangeReason,
  MemberState,
  MessageKind,
  Network,
  NetworkEngine,
  type NetworkOptions,
  Node,
  NodeState,
  PeersterError,
  SendStatus,
  StatusCode,
  type VersionVector,
} from '../clients/typescript/src/index.js';
export type { DownloadOptions, DownloadProgress, FileSummary, NodeFiles } from './api/embedded-files.js';
export { EmbeddedNode, resolveSettings } from './api/embedded-node.js';
export type { EmbeddedNodeOptions } from './api/embedded-options.js';
export {
  type EmbeddedSendOptions,
  type EmbeddedWaitOptions,
  type EmbeddedWatchOptions,
  type MemberSummary,
  type Message,
  type PeerSummary,
  type RouteSummary,
  type SearchOptions,
} from './api/embedded-types.js';
export type {
  PerPeer,
  Strategy,
  StrategyContext,
  StrategyFactory,
  StrategyParameters,
  StrategyRumor as Rumor,
} from './core/dissemination/strategy.js';
export type { Peer } from './core/protocol/context.js';
export type { ErrorCode as ErrorReason } from './core/protocol/errors.js';
export {
  type DropReason,
  EVENT_KINDS,
  type EventKind,
  type Match as SearchMatch,
  type NodeEvent,
} from './core/protocol/events.js';
export { LIMITS } from './core/protocol/limits.js';
export type { Status, Want } from './core/protocol/packet.js';
export {
  DEFAULT_SETTINGS,
  SETTING_DEFINITIONS,
  SETTING_NAMES,
  type SettingName,
  type Settings,
} from './core/protocol/settings.js';
export { createEmbeddedNetwork } from './testbed/server/embedded-network.js';
export { VERSION } from './version.js';
