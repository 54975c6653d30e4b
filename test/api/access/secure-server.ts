import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createChannel, createClientFactory, Metadata } from 'nice-grpc';
import { errorDetailsClientMiddleware } from 'nice-grpc-error-details';
import { onTestFinished } from 'vitest';
import { toGrpcCredentials } from '../../../clients/typescript/src/credentials.js';
import type { AccessScope } from '../../../src/api/access/scope.js';
import type { ServeNodeOptions } from '../../../src/api/serve-node.js';
import { createClientDirectory } from '../../../src/api/tls/certificate-authority.js';
import { CertificateDirectory } from '../../../src/api/tls/certificate-directory.js';
import { NodeServiceDefinition } from '../../../src/gen/peerster/v1/node.js';
import { newDirectory } from '../../support/test-directory.js';
import { FakeControl } from '../fake-control.js';
import { type NodeClient, startTestServer, type TestServer } from '../test-server.js';

/** Starts a test server with TLS, and returns the server with its certificate directory. */
export async function startSecureServer(
  options: Partial<ServeNodeOptions> = {},
): Promise<TestServer & { readonly directory: string }> {
  const directory = newDirectory();
  return { ...(await startTestServer(new FakeControl(), { tls: directory, ...options })), directory };
}

/** Creates a client directory with a certificate of the given scope, issued by the CA in the directory `server`. */
export async function makeClientDirectory(server: string, scope: AccessScope, days = 1): Promise<string> {
  const directory = newDirectory();
  await createClientDirectory(new CertificateDirectory(server), new CertificateDirectory(directory), {
    name: 'alice',
    scope,
    days,
  });
  return directory;
}

/** Writes a temporary token file and returns its path. */
export function makeTokenFile(text: string): string {
  const path = join(newDirectory(), 'tokens');
  writeFileSync(path, text);
  return path;
}

/** Creates a client that authenticates with a certificate directory and a token, and sends `extraMetadata`. */
export function connectWith(
  address: string,
  tls: string,
  token = '',
  extraMetadata: Readonly<Record<string, string>> = {},
): NodeClient {
  const { channel: credentials, options, metadata } = toGrpcCredentials({ tls, token });
  const channel = createChannel(address, credentials, options);
  onTestFinished(() => channel.close());
  return createClientFactory()
    .use((call, callOptions) =>
      call.next(call.request as never, { ...callOptions, metadata: Metadata({ ...metadata, ...extraMetadata }) }),
    )
    .use(errorDetailsClientMiddleware)
    .create(NodeServiceDefinition, channel);
}
