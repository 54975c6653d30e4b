// Killing and restarting a node. A node's own API cannot do this, so `Node` delegates to whatever
// runs the node: a network server, or the process that `startNode` started (testing/start.ts).

import type { ShutdownResponse } from '../../../src/gen/peerster/v1/node.js';
import {
  type DeepPartial,
  type NetworkNode,
  type NetworkServiceClient,
  NodeMemory,
  type NodeSelection,
} from '../../../src/gen/peerster/v1alpha/network.js';
import { unsupportedError } from './errors.js';
import type { CallOptions, RestartOptions } from './options.js';

/**
 * The client's cached information about a node. A `Network` shares this object with the `Node` and keeps it up to date.
 */
export interface NodeIdentity {
  name?: string | undefined;
  gossipAddress?: string | undefined;
}

/** Receives the successful AddPeer, Join and RemovePeer calls of a node. */
export interface LinkRecorder {
  recordPeer(address: string, resolved: string): void;
  recordSeeds(addresses: readonly string[], reached: readonly string[]): void;
  forget(address: string, options: CallOptions): Promise<void>;
}

/** Operations that control whether a node is running. The `Node` methods with the same names delegate to them. */
export interface NodeLifecycle {
  readonly isInNetwork?: boolean;
  /** Present if a restart must restore the node's links. */
  readonly links?: LinkRecorder;
  kill(options: CallOptions): Promise<unknown>;
  /** Returns the node's gossip address after the restart. */
  restart(options: RestartOptions): Promise<string | undefined>;
  /** Replaces the plain Shutdown call if the client can also wait for the node's process to exit. */
  shutdown?(options: CallOptions): Promise<ShutdownResponse>;
}

/** Lifecycle of a node that the client connected to but did not start. Every method fails with `UNSUPPORTED`. */
export const UNMANAGED_LIFECYCLE: NodeLifecycle = {
  kill: () => rejectUnmanaged('kill'),
  restart: () => rejectUnmanaged('restart'),
};

function rejectUnmanaged(verb: string): Promise<never> {
  const message = `cannot ${verb} a node that this client did not start; the node must be started by startNode() or be part of a network`;
  return Promise.reject(unsupportedError(message));
}

/** Returns the lifecycle of the node `name` in a network. */
export function networkLifecycle(rpc: NetworkServiceClient, network: string, name: string): NodeLifecycle {
  const request = { network, nodes: { names: [name] } };
  return {
    isInNetwork: true,
    kill: (options) => rpc.crashNodes(request, options),
    restart: async (options) => (await restartNodes(rpc, request, options))[0]?.gossipAddress,
  };
}

/**
 * Restarts the selected nodes. The request always specifies whether the nodes keep their in-memory state,
 * rather than relying on the server's default.
 */
export async function restartNodes(
  rpc: NetworkServiceClient,
  request: { readonly network: string; readonly nodes: DeepPartial<NodeSelection> },
  { keepMemory = false, ...options }: RestartOptions,
): Promise<readonly NetworkNode[]> {
  const memory = keepMemory ? NodeMemory.NODE_MEMORY_KEPT : NodeMemory.NODE_MEMORY_LOST;
  return (await rpc.restartNodes({ ...request, memory }, options)).nodes;
}
