// gRPC server reflection, which lets tools such as grpcurl discover the API.

import { HealthDefinition } from '../../gen/grpc/health/v1/health.js';
import type { RpcMethod } from '../rpc-method.js';

/** Versions of the reflection protocol. Both use the same messages, but older tools support only v1alpha. */
const VERSIONS = ['v1', 'v1alpha'];

type ReflectionHandler = RpcMethod['call'];

/** Creates the reflection methods, which list `services`, the health service and the reflection service itself. */
export function createReflectionMethods(services: readonly string[]): RpcMethod[] {
  const reflection = VERSIONS.map((version) => `grpc.reflection.${version}.ServerReflection`);
  const all = [...services, HealthDefinition.fullName, ...reflection];
  let loaded: Promise<ReflectionHandler> | undefined;
  // Load the reflection library and the descriptors on the first call, to keep startup fast.
  const call: ReflectionHandler = async function* (requests, context) {
    loaded ??= import('./reflection-handler.js').then(({ createReflectionHandler }) => createReflectionHandler(all));
    yield* (await loaded)(requests, context);
  };
  return reflection.map((service) => ({
    path: `/${service}/ServerReflectionInfo`,
    requestStream: true,
    responseStream: true,
    call,
  }));
}
