// Tests the gRPC server reflection service.

import { equals, fromBinary } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import {
  type ClientDuplexStream,
  credentials,
  loadPackageDefinition,
  type ServiceClientConstructor,
} from '@grpc/grpc-js';
import { loadFileDescriptorSetFromBuffer } from '@grpc/proto-loader';
import { expect, test } from 'vitest';
import { API_REGISTRY } from '../../src/api/registry.js';
import { DESCRIPTOR_SET } from '../../src/gen/descriptors.js';
import { startTestServer } from './test-server.js';

interface ReflectionResponse {
  list_services_response?: { service: { name: string }[] };
  file_descriptor_response?: { file_descriptor_proto: Buffer[] };
  error_response?: { error_code: number };
}

interface ReflectionClient {
  ask(request: object): Promise<ReflectionResponse>;
  close(): void;
}

const packages = loadPackageDefinition(loadFileDescriptorSetFromBuffer(Buffer.from(DESCRIPTOR_SET, 'base64')));

/** Creates a reflection client that shares only the message descriptors with the server. */
function reflect(address: string, version: string): ReflectionClient {
  const path = ['grpc', 'reflection', version, 'ServerReflection'];
  const Reflection = path.reduce<unknown>(
    (from, name) => (from as Record<string, unknown>)[name],
    packages,
  ) as ServiceClientConstructor;
  const client = new Reflection(address, credentials.createInsecure());
  const stream = (client['ServerReflectionInfo'] as () => ClientDuplexStream<object, ReflectionResponse>).call(client);
  stream.on('error', () => {});
  const ask = (request: object): Promise<ReflectionResponse> =>
    new Promise((resolve) => {
      stream.once('data', resolve);
      stream.write(request);
    });
  return {
    ask,
    close() {
      stream.end();
      client.close();
    },
  };
}

test('reflection v1 and v1alpha list the services and return the file descriptor of each symbol', {
  tags: ['slow'],
}, async () => {
  const { server } = await startTestServer();
  for (const version of ['v1', 'v1alpha']) await checkReflection(server.address, version);
});

async function checkReflection(address: string, version: string): Promise<void> {
  const reflection = reflect(address, version);
  const { list_services_response } = await reflection.ask({ list_services: '' });
  const services = list_services_response?.service.map(({ name }) => name) ?? [];
  expect(services).toEqual(
    expect.arrayContaining([
      'peerster.v1.NodeService',
      'grpc.health.v1.Health',
      `grpc.reflection.${version}.ServerReflection`,
    ]),
  );
  for (const symbol of [
    ...services,
    'peerster.v1.NodeService.WatchRumors',
    'peerster.v1.NodeMessage',
    'google.rpc.ErrorInfo',
  ]) {
    const { file_descriptor_response } = await reflection.ask({ file_containing_symbol: symbol });
    // The file that defines the symbol precedes its imports. It must match the compiler's output, including comments.
    const file = fromBinary(FileDescriptorProtoSchema, file_descriptor_response?.file_descriptor_proto[0] as Buffer);
    const expected = API_REGISTRY.get(symbol.replace('.WatchRumors', ''))?.file.proto;
    expect([symbol, expected && equals(FileDescriptorProtoSchema, file, expected)]).toEqual([symbol, true]);
  }
  const { file_descriptor_response } = await reflection.ask({ file_by_filename: 'google/protobuf/timestamp.proto' });
  expect(file_descriptor_response?.file_descriptor_proto).toHaveLength(1);
  expect((await reflection.ask({ file_containing_symbol: 'none.Such' })).error_response?.error_code).toBe(5);
  reflection.close();
}
