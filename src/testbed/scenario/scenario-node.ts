import type { DisseminationFactory } from '../../core/dissemination/built-in-strategies.js';
import type { Settings } from '../../core/protocol/settings.js';
import type { ExternalProgram } from './programs/external-program.js';

/** What runs the nodes: the simulator in virtual time, real sockets in this process, a process for each node, or whoever has started them already. */
export const ENGINE_KINDS = ['emulated', 'local', 'processes', 'attached'] as const;
export type EngineKind = (typeof ENGINE_KINDS)[number];

/** `down`: crashed, may be restarted. `removed`: removed, its number is never used again. */
export type NodeState = 'up' | 'paused' | 'down' | 'removed';

/** The memory of a restarted node: as before the crash, or empty. */
export type RestartMemory = 'kept' | 'lost';

/** A dissemination strategy, and what a node in a process of its own gets it by: its name, or the absolute path of a user's module. */
export interface NamedStrategy extends DisseminationFactory {
  readonly name: string;
}

export interface ScenarioNode {
  /** Unique in its network, and never again in use after the node is gone. */
  readonly name: string;
  /** Over the network's. */
  readonly settings?: Partial<Settings> | undefined;
  /** How it spreads rumors, if not as its network: as `Scenario.strategy`. */
  readonly strategy?: string | undefined;
  /** An external program in place of Peerster's own. */
  readonly program?: ExternalProgram;
}
