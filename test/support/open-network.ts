import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import type { Network } from '../../clients/typescript/src/network.js';
import type { NetworkOptions } from '../../clients/typescript/src/network-options.js';
import { createEmbeddedNetwork } from '../../src/testbed/server/embedded-network.js';
import { newDirectory } from './test-directory.js';
// The library loads these modules lazily. Preload them so that compiling them does not count toward a test's timeout.
import '../../src/testbed/server/in-process-connection.js';
import '../../src/testbed/engines/emulated/emulated-engine.js';

/** Creates an embedded network that is closed after the current test. */
export async function openNetwork(options: NetworkOptions): Promise<Network> {
  const network = await createEmbeddedNetwork(options);
  onTestFinished(() => network.close());
  return network;
}

/** Writes a network file that is removed after the current test, and returns its path. */
export function writeNetworkFile(text: string): string {
  const path = join(newDirectory(), 'network.yaml');
  writeFileSync(path, text);
  return path;
}
