// Options for creating a network, and their conversion to a CreateNetwork request.

import {
  type CreateNetworkRequest,
  type DeepPartial,
  NetworkEngine,
  type NewNode,
} from '../../../src/gen/peerster/v1alpha/network.js';
import { invalidRequestError } from './errors.js';

/** Name of an engine. `emulated` runs in virtual time; the other engines use real sockets. */
export type EngineName = 'emulated' | 'local' | 'processes' | 'attached';

/**
 * A built-in dissemination strategy, or the path of a custom strategy (docs/guides/custom-strategies.md). A path
 * contains a dot or a slash. Write a computed path as a template, for example `${directory}/flood.ts`.
 */
export type StrategyNameOrPath = 'tree' | 'mongering' | 'simple' | `${string}${'.' | '/' | '\\'}${string}`;

const ENGINES: Readonly<Record<EngineName, NetworkEngine>> = {
  emulated: NetworkEngine.NETWORK_ENGINE_EMULATED,
  local: NetworkEngine.NETWORK_ENGINE_LOCAL,
  processes: NetworkEngine.NETWORK_ENGINE_PROCESSES,
  attached: NetworkEngine.NETWORK_ENGINE_ATTACHED,
};

/**
 * Describes a network to create. Every field of CreateNetworkRequest (docs/reference/api.md) is also accepted.
 *
 * @example
 * ```ts
 * const options: NetworkOptions = { topology: 'ring', nodes: 5, engine: 'local', seed: 7 };
 * ```
 */
export interface NetworkOptions<Strategy extends string = StrategyNameOrPath>
  extends Omit<DeepPartial<CreateNetworkRequest>, 'nodes' | 'engine' | 'seed' | 'strategy'> {
  /**
   * Name of the topology, for example `ring`, `line`, `complete` or `regular:4`. Default: `ring` if `nodes` is a
   * number. Omit it if `join` is set, as in `{ nodes: 12, join: ['n1'] }`: the nodes then choose their own neighbors.
   */
  readonly topology?: string | undefined;
  /**
   * Number of nodes in the topology. They are named `n1`, `n2` and so on unless `names` is set. Alternatively, a list
   * of individually configured nodes, as in CreateNetworkRequest.
   */
  readonly nodes?: number | readonly DeepPartial<NewNode>[] | undefined;
  /** Engine that runs the nodes. Default: `emulated`, unless the network file or `program` requires another engine. */
  readonly engine?: EngineName | NetworkEngine | undefined;
  /**
   * Dissemination strategy. A custom strategy requires a server that was started with `--allow-strategies`. Default:
   * the network file's strategy, `mongering` if there are external nodes, and `tree` otherwise.
   */
  readonly strategy?: Strategy | undefined;
  /** Seed for all randomness, at most 2^53 - 1. The same seed reproduces an emulated run. Default: a random seed. */
  readonly seed?: number | bigint | undefined;
}

/**
 * Converts network options to the API's request.
 *
 * @throws {PeersterError} `INVALID_REQUEST` if the options contradict each other or the engine is unknown.
 */
export function toCreateRequest(options: NetworkOptions<string>): DeepPartial<CreateNetworkRequest> {
  const { topology, nodes = [], engine, seed, strategy, ...rest } = options;
  const request: DeepPartial<CreateNetworkRequest> = { ...rest };
  if (typeof nodes !== 'number') request.nodes = [...nodes];
  if (engine !== undefined) request.engine = toEngine(engine);
  if (strategy !== undefined) request.strategy = strategy;
  if (seed !== undefined) request.seed = BigInt(seed);
  if (topology === undefined && typeof nodes !== 'number') return request;
  if (request.shape !== undefined)
    throw invalidRequestError('the shape option cannot be combined with the topology option or a node count');
  const count = typeof nodes === 'number' ? nodes : request.names?.length;
  if (count === undefined)
    throw invalidRequestError(`topology "${topology}" requires a number of nodes, such as nodes: 5`);
  const name = topology ?? (request.join?.length ? '' : 'ring');
  return { ...request, shape: { $case: 'topology', value: { name, nodes: count } } };
}

function toEngine(engine: EngineName | NetworkEngine): NetworkEngine {
  if (typeof engine !== 'string') return engine;
  if (Object.hasOwn(ENGINES, engine)) return ENGINES[engine];
  throw invalidRequestError(`invalid engine "${engine}": must be one of ${Object.keys(ENGINES).join(', ')}`);
}
