// The route to a node that runs in another process.

import type { CallContext } from 'nice-grpc-common';
import type { NodeRoute, RouteCredentials } from '../../../api/node-route.js';
import type { RequestBytes } from '../../../api/rpc-method.js';
import type { GrpcProxy } from './grpc-proxy.js';

/** Forwards calls to a node through a `GrpcProxy`, which is created on first use. */
export class RemoteNodeRoute implements NodeRoute {
  private proxy: GrpcProxy | undefined;

  /** `address` is the node's API address, as `ip:port`. */
  constructor(
    private readonly address: string,
    private readonly name: string,
    private readonly credentials: RouteCredentials | undefined,
  ) {}

  close(): void {
    this.proxy?.close();
  }

  /** Forwards a call. Throws if the credentials cannot be read, in which case the next call reads them again. */
  async *call(path: string, requests: RequestBytes, context: CallContext): AsyncGenerator<Uint8Array> {
    // Load gRPC lazily, because emulated networks do not need it.
    const { GrpcProxy } = await import('./grpc-proxy.js');
    this.proxy ??= new GrpcProxy(this.address, this.name, this.credentials);
    yield* this.proxy.call(path, requests, context);
  }
}
