// gRPC server reflection, which lets tools such as grpcurl discover the API.

import { DESCRIPTOR_SET } from '../../gen/descriptors.js';
import { HealthDefinition } from '../../gen/grpc/health/v1/health.js';
import { mapStream, type RpcMethod } from '../rpc-method.js';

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
    loaded ??= load(all);
    yield* (await loaded)(requests, context);
  };
  return reflection.map((service) => ({
    path: `/${service}/ServerReflectionInfo`,
    requestStream: true,
    responseStream: true,
    call,
  }));
}

async function load(services: string[]): Promise<ReflectionHandler> {
  const { ServerReflection, ServerReflectionService } = await import('nice-grpc-server-reflection');
  const { requestDeserialize, responseSerialize } = ServerReflectionService.serverReflectionInfo;
  const service = ServerReflection(Buffer.from(DESCRIPTOR_SET, 'base64'), services);
  return async function* (requests, context) {
    const decoded = mapStream(requests as AsyncIterable<Uint8Array>, (bytes) => requestDeserialize(Buffer.from(bytes)));
    const responses = service.serverReflectionInfo(decoded, context) as AsyncIterable<
      Parameters<typeof responseSerialize>[0]
    >;
    yield* mapStream(responses, responseSerialize);
  };
}
