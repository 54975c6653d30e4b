// Connects the playground to the emulator, which runs in a web worker. The playground has no HTTP server, so file
// uploads and downloads use the ShareFile and ReadFile RPCs.

import { type Client, Code, ConnectError } from '@connectrpc/connect';
import type { NodeService } from '../../gen/web/peerster/v1/node_pb.js';
import { Api, type FileTransfer, type NodeRef } from '../api/api.js';
import { saveAs } from '../ui/browser.js';
import { WorkerTransport } from './worker-transport.js';

/** Source code of the emulator worker, injected by scripts/build/playground.mjs. */
declare const EMULATOR: string;

/**
 * Source code of the emulator worker. Use this constant instead of `EMULATOR`, because the bundler inlines the entire
 * source at every reference to `EMULATOR`.
 */
export const EMULATOR_SOURCE = EMULATOR;

/** Starts the emulator in a web worker and returns an API client for it. */
export function createEmulatorApi(): Api {
  const worker = new Worker(URL.createObjectURL(new Blob([EMULATOR_SOURCE], { type: 'text/javascript' })));
  const workerFailed = new AbortController();
  worker.addEventListener('error', ({ message }) =>
    workerFailed.abort(
      new ConnectError(`the in-browser emulator stopped: ${message}. Reload the page to restart it`, Code.Internal),
    ),
  );
  const api: Api = new Api(
    new WorkerTransport(worker, workerFailed.signal),
    createEmulatorFiles((name) => api.node(name)),
    { hasSockets: false },
  );
  return api;
}

type FindNode = (name: NodeRef | undefined) => Client<typeof NodeService>;

/** Maximum payload of one ShareFile request, in bytes. */
const UPLOAD_CHUNK_BYTES = 262_144;

/** Creates a `FileTransfer` that uploads to and downloads from emulated nodes by using only RPCs. */
function createEmulatorFiles(findNode: FindNode): FileTransfer {
  return {
    upload: async (file, to, onProgress, signal) =>
      void (await findNode(to).shareFile(toRequests(file, onProgress), signal && { signal })),
    save: (metahash, name, at) => save(findNode(at), metahash, name),
  };
}

async function* toRequests(file: File, onProgress: (fraction: number) => void) {
  yield { content: { case: 'name' as const, value: file.name } };
  for (let at = 0; at < file.size; at += UPLOAD_CHUNK_BYTES) {
    yield {
      content: {
        case: 'data' as const,
        value: new Uint8Array(await file.slice(at, at + UPLOAD_CHUNK_BYTES).arrayBuffer()),
      },
    };
    onProgress(Math.min(1, (at + UPLOAD_CHUNK_BYTES) / file.size));
  }
}

async function save(node: Client<typeof NodeService>, metahash: string, name: string): Promise<void> {
  const chunks: BlobPart[] = [];
  for await (const { data } of node.readFile({ metahash })) chunks.push(data as Uint8Array<ArrayBuffer>);
  saveAs(name, new Blob(chunks));
}
