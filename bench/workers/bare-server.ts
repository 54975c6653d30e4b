// The baseline for the benchmarks of the test suites: a nice-grpc server without a node behind it.

import { createServer } from 'nice-grpc';
import { NodeServiceDefinition } from '../../src/gen/peerster/v1/node.js';

const { sendMessage } = NodeServiceDefinition.methods;

/** Starts a server that returns a typical SendMessage response, and returns its address. */
export async function serveBare(): Promise<string> {
  const server = createServer();
  const resumeToken = '1.1f2e3d4c5b6.00000000-0000-4000-8000-000000000000';
  server.add(
    { ...NodeServiceDefinition, methods: { sendMessage } },
    { sendMessage: async () => ({ origin: 'node-0', id: 1, resumeToken }) },
  );
  return `127.0.0.1:${await server.listen('127.0.0.1:0')}`;
}
