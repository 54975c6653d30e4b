// The entry point of this module: starts the gRPC server for a single node.

import { setMaxListeners } from 'node:events';
import type { CallContext } from 'nice-grpc-common';
import { PeersterError } from '../core/protocol/errors.js';
import { NodeServiceDefinition } from '../gen/peerster/v1/node.js';
import type { NodeControl } from '../node/control/node-control.js';
import { methodPaths } from './access/method-scopes.js';
import { decodePercent } from './call-context.js';
import type { AnswerOptions, Method } from './method.js';
import { NODE_METADATA, nodeMethods } from './node-route.js';
import { nodeService } from './node-service.js';
import type { BindOptions } from './server/bind.js';
import { type ListeningServer, listen } from './server/listen.js';
import { reflectionMethods } from './server/reflection.js';
import { ServiceContext } from './service-context.js';
import { closedError } from './status.js';

export type { GrpcServer } from './server/listen.js';

export interface ServeOptions extends BindOptions, AnswerOptions {
  /** Program version that GetNode reports. */
  readonly version: string;
  /** If set, ShareFile, SearchFiles and DownloadFile fail with UNSUPPORTED and this message. */
  readonly noFiles?: string;
}

/**
 * Starts a gRPC server with NodeService, the health service and reflection for a node. Throws INVALID_ADDRESS if the
 * address cannot be bound, or if it is public and has neither TLS nor the `insecure` option.
 */
export function serveNode(control: NodeControl, options: ServeOptions): Promise<ListeningServer> {
  const ending = new AbortController();
  setMaxListeners(0, ending.signal); // Every waiting call may add a listener, so disable the listener limit.
  control.closing.addEventListener('abort', () => ending.abort(closedError()), { once: true });
  const service = nodeService(new ServiceContext(control, options.version, ending.signal));
  const methods = [
    ...nodeMethods(service, ending.signal, control).map((method) =>
      forNode(control.info.name, method, options.noFiles),
    ),
    ...refusedAttachments(),
    ...reflectionMethods([NodeServiceDefinition.fullName]),
  ];
  return listen({ ...options, ending }, methods);
}

/**
 * Wraps a method to reject calls that are addressed to another node. Such calls are meant for a network server, and a
 * message that the wrong node publishes cannot be retracted. Also rejects file methods if `noFiles` is set.
 */
function forNode(name: string, method: Method, noFiles?: string): Method {
  const check = ({ metadata }: CallContext): void => {
    if (noFiles !== undefined && /(Share|Search|Download)File/.test(method.path))
      throw new PeersterError('UNSUPPORTED', noFiles);
    const wanted = metadata.get(NODE_METADATA);
    if (wanted === undefined || wanted === name || decodePercent(wanted) === name) return;
    throw new PeersterError(
      'UNKNOWN_NODE',
      `unknown node "${decodePercent(wanted)}"; this server runs only node "${name}"`,
    );
  };
  const call: Method['call'] = (requests, context) => {
    check(context);
    return method.call(requests, context);
  };
  return { ...method, call };
}

/** Returns AttachmentService stubs that tell the client to use -allow-attach, without loading the service's code. */
function refusedAttachments(): Method[] {
  const call = (): never => {
    throw new PeersterError('UNSUPPORTED', 'this node does not allow a testbed to attach; start it with -allow-attach');
  };
  return methodPaths('peerster.v1alpha.AttachmentService').map((path) => ({
    path,
    requestStream: false,
    responseStream: false,
    call,
  }));
}
