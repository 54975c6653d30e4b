// The one place where the network server converts NodeService calls between bytes and messages.
//
// An interceptor has a hook for each method that it changes. A hook receives the decoded request, and calls `next` to
// pass a request on toward the node. To change a request or a response, a hook must pass on a copy, because the original
// object is sent with its original bytes. A call for which no interceptor has a hook is not decoded.

import { type CallContext, Metadata } from 'nice-grpc-common';
import { type NodeServiceClient, NodeServiceDefinition } from '../gen/peerster/v1/node.js';
import { decodeWatchResponse } from './messages/lazy-batch.js';
import type { NodeRoute } from './node-route.js';
import { createServiceClient, decodeRequest, mapStream, readUnaryResponse } from './rpc-method.js';

export type CallRoute = Pick<NodeRoute, 'call'>;

type Methods = Omit<typeof NodeServiceDefinition.methods, 'shareFile'>;
type Request<Name extends keyof Methods> = ReturnType<Methods[Name]['requestType']['decode']>;
type Response<Name extends keyof Methods> = ReturnType<Methods[Name]['responseType']['decode']>;
type Result<Name extends keyof Methods> = Methods[Name]['responseStream'] extends true
  ? AsyncIterable<Response<Name>>
  : Promise<Response<Name>>;

/** Passes a call on toward the node. */
export type Next<Name extends keyof Methods> = (request: Request<Name>, call: CallContext) => Result<Name>;
export type Hook<Name extends keyof Methods> = (...args: [...Parameters<Next<Name>>, next: Next<Name>]) => Result<Name>;
export type Interceptor = { readonly [Name in keyof Methods]?: Hook<Name> } & {
  /** Throws to refuse a call of any method before the later interceptors see it. */
  readonly check?: () => void;
};

/** A route whose calls pass through interceptors. */
export interface InterceptedRoute extends CallRoute {
  /** Like `call`, for a caller that has a request message and needs decoded responses. */
  invoke<Name extends keyof Methods>(method: Name, request: Request<Name>, call: CallContext): Result<Name>;
}

interface Codec {
  decode(bytes: Uint8Array): object;
  encode(message: object): { finish(): Uint8Array };
}
type AnyNext = (request: object, call: CallContext) => Promise<object> | AsyncIterable<object>;
type AnyHook = (request: object, call: CallContext, next: AnyNext) => ReturnType<AnyNext>;

const { fullName, methods } = NodeServiceDefinition;
const pathOf = (key: keyof Methods): string => `/${fullName}/${methods[key].name}`;
const KEYS = new Map((Object.keys(methods) as (keyof Methods)[]).map((key) => [pathOf(key), key]));

/** Returns a route whose calls pass through the interceptors, first to last, and then take the node's current route. */
export function intercept(findRoute: () => CallRoute, interceptors: readonly Interceptor[]): InterceptedRoute {
  const chain = (key: keyof Methods) => {
    const { requestType, responseType, responseStream } = methods[key];
    const requests = reuseEncoding(requestType);
    const responses = reuseEncoding(
      key === 'watchRumors' ? { ...responseType, decode: decodeWatchResponse } : responseType,
    );
    const send: AnyNext = (request, call) => {
      const stream = mapStream(findRoute().call(pathOf(key), requests.encode(request), call), responses.decode);
      return responseStream ? stream : readUnaryResponse(stream);
    };
    const start = interceptors.reduceRight((next, each) => prepend(each[key] as AnyHook, each.check, next), send);
    return { requests, responses, start };
  };
  return {
    invoke: (key, request, call) => chain(key).start(request, call) as never,
    call(path, bytes, call) {
      const key = KEYS.get(path);
      if (key === undefined || !interceptors.some((each) => key in each)) {
        for (const { check } of interceptors) check?.();
        return findRoute().call(path, bytes, call);
      }
      const { requests, responses, start } = chain(key);
      return (async function* () {
        const result = start(decodeRequest(requests, bytes as Uint8Array), call);
        if (result instanceof Promise) yield responses.encode(await result);
        else for await (const each of result) yield responses.encode(each);
      })();
    },
  };
}

function prepend(hook: AnyHook | undefined, check: (() => void) | undefined, next: AnyNext): AnyNext {
  if (hook === undefined && check === undefined) return next;
  return (request, call) => {
    check?.();
    return hook === undefined ? next(request, call) : hook(request, call, next);
  };
}

/** Returns a codec that does not encode the message that it has last decoded. */
function reuseEncoding(codec: Codec) {
  let last: readonly [object, Uint8Array] | undefined;
  return {
    decode: (bytes: Uint8Array): object => (last = [codec.decode(bytes), bytes])[0],
    encode: (message: object): Uint8Array => (message === last?.[0] ? last[1] : codec.encode(message).finish()),
  };
}

/** Returns a client for the server's own calls to a node. Their headers and trailers do not reach the caller. */
export function internalClient(route: CallRoute, call: CallContext, signal = call.signal): NodeServiceClient {
  const context = { ...call, signal, header: Metadata(), trailer: Metadata() };
  return createServiceClient(NodeServiceDefinition, (path, requests) =>
    route.call(path, requests, context),
  ) as NodeServiceClient;
}
