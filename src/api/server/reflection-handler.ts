// Adapts @grpc/reflection to an RPC method. The package's `ReflectionService` reads .proto files from its own directory,
// which does not exist in the bundled program, so this file uses the class that implements the service.

import { create, type DescMessage, fromBinary, type Message, toBinary } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import { ReflectionV1Implementation } from '@grpc/reflection/build/src/implementations/reflection-v1.js';
import { API_REGISTRY } from '../registry.js';
import { decodeRequest, mapStream, type RpcMethod } from '../rpc-method.js';

const REQUEST = API_REGISTRY.getMessage('grpc.reflection.v1.ServerReflectionRequest') as DescMessage;
const RESPONSE = API_REGISTRY.getMessage('grpc.reflection.v1.ServerReflectionResponse') as DescMessage;

type ReflectionRequest = Message & { host: string; messageRequest: { case: string; value: unknown } };

/** Creates a ServerReflectionInfo handler that lists `services`. */
export function createReflectionHandler(services: string[]): RpcMethod['call'] {
  // Pass the compiler's descriptors, because the descriptors that @grpc/proto-loader builds have no comments.
  const fileDescriptorProtos = Array.from(API_REGISTRY.files, ({ proto }) =>
    toBinary(FileDescriptorProtoSchema, proto),
  );
  const reflection = new ReflectionV1Implementation({ api: { fileDescriptorProtos } as never }, { services });
  const respond = (bytes: Uint8Array): Uint8Array => {
    const request = decodeRequest({ decode: (each) => fromBinary(REQUEST, each) }, bytes) as ReflectionRequest;
    // Protobuf-ES represents a oneof as a case and a value, but @grpc/reflection uses one property per case.
    const { case: kind, value: argument } = request.messageRequest;
    const query = { host: request.host, messageRequest: kind as never, [kind]: argument };
    const { validHost, originalRequest: _, ...result } = reflection.handleServerReflectionRequest(query);
    const [messageResponse] = Object.entries(result).map(([name, value]) => ({ case: name, value }));
    return toBinary(RESPONSE, create(RESPONSE, { validHost, originalRequest: request, messageResponse }));
  };
  return (requests) => mapStream(requests as AsyncIterable<Uint8Array>, respond);
}
