// The package as a library: `import { Network, Node } from 'peerster'`.

export type {
  AwaitOptions,
  DownloadOptions,
  DownloadProgress,
  EmbeddedNodeOptions as NodeOptions,
  FileSummary,
  Message,
  NodeFiles,
  SearchOptions,
  SendOptions,
  VersionVector,
  WatchOptions,
} from './api/embedded-node.js';
export { EmbeddedNode as Node, type PeerSummary, type RouteSummary } from './api/embedded-node.js';
export type {
  PerPeer,
  Strategy,
  StrategyContext,
  StrategyFactory,
  StrategyParameters,
} from './core/dissemination/strategy.js';
export type { Peer } from './core/protocol/context.js';
export { type ErrorCode, PeersterError } from './core/protocol/errors.js';
export {
  type DropReason,
  EVENT_KINDS,
  type EventKind,
  type Match as SearchMatch,
  type NodeEvent,
} from './core/protocol/events.js';
export { LIMITS } from './core/protocol/limits.js';
export type { Rumor, Status, Want } from './core/protocol/packet.js';
export {
  DEFAULT_SETTINGS,
  SETTING_DEFINITIONS,
  SETTING_NAMES,
  type SettingName,
  type Settings,
  settings,
} from './core/protocol/settings.js';
export { EmbeddedNetwork as Network } from './testbed/server/embedded-network.js';
export { VERSION } from './version.js';
