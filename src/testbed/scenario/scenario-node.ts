import type { DisseminationFactory } from '../../core/dissemination/built-in-strategies.js';
import type { Tags } from '../../core/protocol/member.js';
import type { Settings } from '../../core/protocol/settings.js';
import type { ExternalProgram } from './programs/external-program.js';

/**
 * The engines that can run nodes: a simulator in virtual time, real sockets in this process, one process per node, or
 * nodes that are already running.
 */
export const ENGINE_KINDS = ['emulated', 'local', 'processes', 'attached'] as const;
export type EngineKind = (typeof ENGINE_KINDS)[number];

/**
 * The lifecycle state of a node. A node that is `down` has crashed and can be restarted. The index of a `removed` node
 * is never reused.
 */
export type NodeState = 'up' | 'paused' | 'down' | 'removed';

/** Whether a restarted node keeps or loses the in-memory state that it had before the crash. */
export type RestartMemory = 'kept' | 'lost';

/**
 * A dissemination strategy together with the name by which a node in another process can load it: a built-in name or
 * the absolute path of a custom module.
 */
export interface NamedStrategy extends DisseminationFactory {
  readonly name: string;
}

/** The configuration of one node in a scenario. */
export interface ScenarioNode {
  /** Name of the node. The name is unique within the network and is not reused after the node is removed. */
  readonly name: string;
  /** Settings that override the network-wide settings. */
  readonly settings?: Partial<Settings> | undefined;
  /** Dissemination strategy that overrides the network-wide strategy, in the same format as `Scenario.strategy`. */
  readonly strategy?: string | undefined;
  /** Tags that add to the network-wide tags or replace their values. Requires membership. */
  readonly tags?: Tags | undefined;
  /** External program to run instead of the built-in Peerster node. */
  readonly program?: ExternalProgram;
}
