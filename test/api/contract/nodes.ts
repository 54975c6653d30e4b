// Real nodes behind a gRPC server, and the conditions under which the contract tests call them.

import { onTestFinished, vi } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import type { ServeNodeOptions } from '../../../src/api/serve-node.js';
import type { UdpNodeOptions } from '../../../src/node/udp/open-udp-node.js';
import { OpenFile } from '../../../src/system/open-file.js';
import { newDirectory } from '../../support/test-directory.js';
import { startUdpNode } from '../embedded-node/test-nodes.js';
import { startTestServer } from '../test-server.js';

/** The address of a peer that never responds. */
export const SILENT_PEER = '127.0.0.1:9';
/** A timeout for calls that can never succeed. */
export const SHORT_TIMEOUT = toDuration(20);
export const UNKNOWN_METAHASH = 'ab'.repeat(32);

/** The options of a node that keeps asking a silent peer which rumor IDs it has used, and so cannot publish. */
export const STARTING: Partial<UdpNodeOptions> = {
  course: true,
  peers: [SILENT_PEER],
  settings: { idRecoveryTimeout: 60_000 },
};

/** Starts the node `ann`, unless the options have another name, and connects a gRPC client to it. */
export async function serve(options: Partial<UdpNodeOptions> = {}, serverOptions: Partial<ServeNodeOptions> = {}) {
  const directories = { shared: newDirectory(), downloads: `${newDirectory()}/downloads`, ...options.directories };
  const node = await startUdpNode('ann', { ...options, directories });
  return { ...(await startTestServer(node, serverOptions)), node, directories };
}

/** Makes every sync of a file hang until the test ends. Call this function after starting the nodes. */
export function stallDisk(): void {
  const pending: (() => void)[] = [];
  const sync = vi.spyOn(OpenFile.prototype, 'sync').mockImplementation(() => new Promise((end) => pending.push(end)));
  onTestFinished(() => {
    sync.mockRestore();
    for (const end of pending) end();
  });
}

/** Reads a stream to its end. */
export async function readAll<Response>(stream: AsyncIterable<Response>): Promise<Response[]> {
  const responses: Response[] = [];
  for await (const response of stream) responses.push(response);
  return responses;
}
