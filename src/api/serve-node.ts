// The entry point of this module: starts the gRPC server for a single node.

import { setMaxListeners } from 'node:events';
import type { CallContext } from 'nice-grpc-common';
import { PeersterError } from '../core/protocol/errors.js';
import { NodeServiceDefinition } from '../gen/peerster/v1/node.js';
import { hasDrained } from '../node/control/drain-report.js';
import type { NodeControl } from '../node/control/node-control.js';
import { listMethodPaths } from './access/method-scopes.js';
import { createNodeMethods, readNodeName } from './node-route.js';
import { createNodeService } from './node-service.js';
import type { InstrumentationOptions, RpcMethod } from './rpc-method.js';
import type { BindOptions } from './server/bind.js';
import { type ListeningServer, listen } from './server/listen.js';
import { createReflectionMethods } from './server/reflection.js';
import { ServiceContext } from './service-context.js';
import { nodeStoppedError } from './status.js';

export type { GrpcServer } from './server/listen.js';

export interface ServeNodeOptions extends BindOptions, InstrumentationOptions {
  /** Program version that GetNode reports. */
  readonly version: string;
  /** If set, ShareFile, SearchFiles and DownloadFile fail with UNSUPPORTED and this message. */
  readonly filesDisabledReason?: string;
}

/**
 * Starts a gRPC server with NodeService, the health service and reflection for a node. Throws INVALID_ADDRESS if the
 * address cannot be bound, or if it is public and has neither TLS nor the `insecure` option.
 */
export function serveNode(control: NodeControl, options: ServeNodeOptions): Promise<ListeningServer> {
  const shutdown = new AbortController();
  setMaxListeners(0, shutdown.signal); // Every waiting call may add a listener, so disable the listener limit.
  control.closing.addEventListener('abort', () => shutdown.abort(nodeStoppedError(control.info.name)), { once: true });
  const service = createNodeService(new ServiceContext(control, options.version, shutdown.signal));
  const methods = [
    ...createNodeMethods(service, shutdown.signal, control).map((method) =>
      guardMethod(control.info.name, method, options.filesDisabledReason),
    ),
    ...createAttachmentStubs(),
    ...createReflectionMethods([NodeServiceDefinition.fullName]),
  ];
  return listen({ limits: control.limits, ...options, shutdown, hasDrained: () => hasDrained(control) }, methods);
}

/**
 * Wraps a method so that it rejects calls that are addressed to another node. Such calls were meant for a network
 * server. Accepting them could publish a message from the wrong node, which cannot be undone. The wrapper also rejects
 * file methods if `filesDisabledReason` is set.
 */
function guardMethod(name: string, method: RpcMethod, filesDisabledReason?: string): RpcMethod {
  const check = (context: CallContext): void => {
    if (filesDisabledReason !== undefined && /(Share|Search|Download)File/.test(method.path))
      throw new PeersterError('UNSUPPORTED', filesDisabledReason);
    const requested = readNodeName(context) ?? name;
    if (requested !== name)
      throw new PeersterError('UNKNOWN_NODE', `unknown node "${requested}"; this server runs only node "${name}"`);
  };
  const call: RpcMethod['call'] = (requests, context) => {
    check(context);
    return method.call(requests, context);
  };
  return { ...method, call };
}

/** Returns AttachmentService stubs that tell the client to use --allow-attach, without loading the service's code. */
function createAttachmentStubs(): RpcMethod[] {
  const call = (): never => {
    throw new PeersterError(
      'UNSUPPORTED',
      'this node does not allow a testbed to attach; start it with --allow-attach',
    );
  };
  return listMethodPaths('peerster.v1alpha.AttachmentService').map((path) => ({
    path,
    requestStream: false,
    responseStream: false,
    call,
  }));
}
