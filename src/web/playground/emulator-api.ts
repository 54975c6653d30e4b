import { type Client, Code, ConnectError } from '@connectrpc/connect';
import type { NodeService } from '../../gen/web/peerster/v1/node_pb.js';
import { Api, describeError, type FileTransfer, type NodeName } from '../api/api.js';
import { WorkerTransport } from './worker-transport.js';

/** Put in by scripts/build/playground.mjs: the program of the worker. */
declare const EMULATOR: string;

/** Named once, for each mention is a copy in the page. */
export const EMULATOR_PROGRAM = EMULATOR;

/** The API of an emulator that runs in this page, in a worker of its own. */
export function createEmulatorApi(): Api {
  const worker = new Worker(URL.createObjectURL(new Blob([EMULATOR_PROGRAM], { type: 'text/javascript' })));
  const broken = new AbortController();
  worker.addEventListener('error', ({ message }) =>
    broken.abort(
      new ConnectError(`the in-browser emulator stopped: ${message}. Reload the page to restart it`, Code.Internal),
    ),
  );
  const api: Api = new Api(
    new WorkerTransport(worker, broken.signal),
    createEmulatorFiles((name) => api.node(name)),
    { hasSockets: false },
  );
  return api;
}

type FindNode = (name: NodeName | undefined) => Client<typeof NodeService>;

/** Bytes of a file that go to the emulator at once. */
const PIECE_BYTES = 262_144;

/** Links to files of emulated nodes: no server answers them, so a click reads the file from its node and saves it. */
const LINK = '#/files?';

/** Transfers files between the user's disk and emulated nodes, through the API alone. */
function createEmulatorFiles(findNode: FindNode): FileTransfer {
  document.addEventListener('click', (event) => {
    const link = event.target instanceof Element ? event.target.closest('a') : null;
    if (link?.hash.startsWith(LINK) !== true) return;
    event.preventDefault();
    const {
      network = '',
      node = '',
      metahash = '',
      name = '',
    } = Object.fromEntries(new URLSearchParams(link.hash.slice(LINK.length)));
    save(findNode({ network, node }), metahash, name).catch((error: unknown) =>
      alert(`${name}: ${describeError(error)}`),
    );
  });
  return {
    upload: async (file, to, onProgress, signal) =>
      void (await findNode(to).shareFile(toRequests(file, onProgress), signal && { signal })),
    linkTo: (metahash, name, at) => `${LINK}${new URLSearchParams({ ...at, metahash, name }).toString()}`,
  };
}

async function* toRequests(file: File, onProgress: (share: number) => void) {
  yield { content: { case: 'name' as const, value: file.name } };
  for (let at = 0; at < file.size; at += PIECE_BYTES) {
    yield {
      content: { case: 'data' as const, value: new Uint8Array(await file.slice(at, at + PIECE_BYTES).arrayBuffer()) },
    };
    onProgress(Math.min(1, (at + PIECE_BYTES) / file.size));
  }
}

async function save(node: Client<typeof NodeService>, metahash: string, name: string): Promise<void> {
  const pieces: BlobPart[] = [];
  for await (const { data } of node.readFile({ metahash })) pieces.push(data as Uint8Array<ArrayBuffer>);
  const url = URL.createObjectURL(new Blob(pieces));
  const link = Object.assign(document.createElement('a'), { href: url, download: name });
  link.click();
  URL.revokeObjectURL(url);
}
