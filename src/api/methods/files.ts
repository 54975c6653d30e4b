// NodeService handlers for sharing, reading, searching for and downloading files.
import type { CallContext } from 'nice-grpc-common';
import type { LocalFile } from '../../core/files/catalog.js';
import type { Download } from '../../core/files/download.js';
import { invalidRequest, PeersterError } from '../../core/protocol/errors.js';
import type { Search } from '../../core/search/searches.js';
import type {
  DownloadFileResponse,
  DownloadProgress,
  NodeFile,
  SearchFilesRequest,
  ShareFileRequest,
} from '../../gen/peerster/v1/node.js';
import { followDownload, followSearch, startDownload, type TransferProgress } from '../../node/control/follow-files.js';
import { DEFAULT_PIECE_BYTES } from '../../node/control/node-control.js';
import { bytesFieldSize, writeBytesField } from '../../wire/protobuf.js';
import { requireScope } from '../access/scope.js';
import { findAccount } from '../call-budget.js';
import { toSearchEndReason, toSearchMatch } from '../messages/event-messages.js';
import { paginate } from '../messages/pages.js';
import type { NodeHandler, ServiceContext } from '../service-context.js';

function toFile({ name, metahash, size = 0, chunkCount, storedChunkCount }: LocalFile): NodeFile {
  return {
    name,
    metahash,
    sizeBytes: BigInt(size),
    chunkCount: BigInt(chunkCount),
    storedChunkCount: BigInt(storedChunkCount),
  };
}

/** Shares a file by path or from streamed data. Throws INVALID_REQUEST, MISSING_SCOPE or a `FileControl` error. */
export const shareFile: NodeHandler<'shareFile'> = async ({ control }, requests, call) => {
  const stream = requests[Symbol.asyncIterator]();
  const first = getShareContent(await stream.next());
  checkPathScope(first, call);
  if (first?.$case === 'path') return { file: toFile(await control.files.share(first.value)) };
  if (first?.$case === 'name')
    return { file: toFile(await control.files.shareBytes(first.value, readUploadData(stream, call.signal))) };
  throw invalidRequest(
    'the first request must contain a file path or a file name; after a file name, send the data in subsequent requests',
  );
};

/**
 * Throws MISSING_SCOPE if a caller without the admin scope shares a file by path. Sharing by path is restricted because
 * it reads from the node's file system.
 */
export function checkPathScope(content: ShareFileRequest['content'], call: CallContext): void {
  if (content?.$case === 'path') requireScope(call, 'admin', 'sharing a file by path');
}

export const listFiles: NodeHandler<'listFiles'> = ({ control }, request) => {
  const all = control.query(({ files }) => [...files.localFiles]);
  const { page, nextPageToken } = paginate(all, request, `files of ${control.info.name}`);
  const running = control.query(({ files }) => [...files.running]);
  const downloads = running.map(({ spec: { name, metahash } }) => ({ name, metahash }));
  return { files: page.map(toFile), nextPageToken, downloads };
};

export const deleteFile: NodeHandler<'deleteFile'> = async ({ control }, { metahash, name }) => {
  await control.files.delete(metahash, name === '' ? undefined : name);
  return {};
};

/**
 * Size of a ReadFile response while the server has memory to spare. The node and the client pay mostly per response, but
 * a hundred readers with responses of this size would exhaust the memory budget of calls.
 */
const LARGE_PIECE_BYTES = 524_288;

export const readFile: NodeHandler<'readFile'> = async function* ({ control }, { metahash }, call) {
  const account = findAccount(call);
  const maxPieceBytes = (): number =>
    account?.tryTakeSpare(LARGE_PIECE_BYTES) ? LARGE_PIECE_BYTES : DEFAULT_PIECE_BYTES;
  for await (const data of control.files.content(metahash.toLowerCase(), maxPieceBytes)) yield encodeReadResponse(data);
};

/** Tag of the field `data` of ReadFileResponse: the field number times 8, plus 2 for a length-delimited field. */
const DATA_TAG = 1 * 8 + 2;

/**
 * Encodes a ReadFileResponse in one buffer. The generated code would allocate two, and collecting large buffers is the
 * largest cost of a read.
 */
function encodeReadResponse(data: Uint8Array): Uint8Array {
  const response = new Uint8Array(bytesFieldSize(data.length));
  writeBytesField(response, 0, DATA_TAG, data);
  return response;
}

/**
 * Yields the data of the ShareFile requests that follow the file name. Throws INVALID_REQUEST if a request has other
 * content, and throws the abort reason of `signal` if the call was canceled.
 */
export async function* readUploadData(
  stream: AsyncIterator<ShareFileRequest>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  for (;;) {
    const next = await stream.next();
    // A canceled call also ends the stream, and must not be mistaken for a complete upload.
    if (next.done === true) return signal.throwIfAborted();
    const content = getShareContent(next);
    if (content?.$case !== 'data')
      throw invalidRequest('after the request with the file name, each request must contain only data');
    yield content.value;
  }
}

/** Returns the content of a ShareFile request, or undefined at the end of the stream. */
export function getShareContent({ done, value }: IteratorResult<ShareFileRequest>): ShareFileRequest['content'] {
  return done === true ? undefined : value.content;
}

/**
 * Starts a download, or joins a running one, and streams its progress. The download continues if the call ends. Throws
 * the download's error if it fails, and CLOSED if the node closes.
 */
export const downloadFile: NodeHandler<'downloadFile'> = async function* (context, request, { signal }) {
  const download = startDownload(context.control, request.metahash, request.name, request.sources);
  yield { event: { $case: 'started', value: { name: download.spec.name } } };
  for await (const progress of followDownload(context.control, context.notifier, download, signal))
    yield { event: { $case: 'progress', value: toProgress(progress) } };
  if (download.hasEnded) yield resultOf(download);
};

function resultOf({ error, file }: Download): DownloadFileResponse {
  if (error !== undefined) throw error;
  return { event: { $case: 'file', value: toFile(file as LocalFile) } };
}

function toProgress({
  storedChunkCount,
  chunkCount,
  receivedBytes,
  rate,
  sources,
}: TransferProgress): DownloadProgress {
  return {
    storedChunkCount: BigInt(storedChunkCount),
    chunkCount: BigInt(chunkCount),
    receivedBytes: BigInt(receivedBytes),
    bytesPerSecond: rate,
    sources: sources.map(({ name, unresponsive, blocks }) => ({ name, unresponsive, blockCount: BigInt(blocks) })),
  };
}

/**
 * Starts a search, or joins an existing one, and streams its matches. The search continues if the call ends. Throws
 * INVALID_REQUEST, UNKNOWN_SEARCH, TOO_MANY_SEARCHES, INVALID_STATE or CLOSED.
 */
export const searchFiles: NodeHandler<'searchFiles'> = async function* (context, request, { signal }) {
  const search = startOrFindSearch(context, request);
  yield { event: { $case: 'started', value: { searchId: search.id } } };
  for await (const match of followSearch(context.control, context.notifier, search, signal))
    yield { event: { $case: 'found', value: toSearchMatch(match) } };
  const { endReason, fullMatchCount } = search;
  if (endReason !== undefined)
    yield { event: { $case: 'ended', value: { reason: toSearchEndReason(endReason), fullMatchCount } } };
};

export const cancelSearch: NodeHandler<'cancelSearch'> = ({ control }, { searchId }) => {
  findSearch(control, searchId);
  // Canceling a search that has already finished has no effect.
  control.command(({ services }) => services.searches.cancel(searchId));
  return {};
};

function startOrFindSearch({ control }: ServiceContext, { keywords, budget, searchId }: SearchFilesRequest): Search {
  if (searchId === 0) return control.command(({ services }) => services.searches.start(keywords, Number(budget)));
  return findSearch(control, searchId);
}

function findSearch(control: ServiceContext['control'], id: number): Search {
  const known = control.query(({ services }) => services.searches.find(id));
  if (known === undefined) throw new PeersterError('UNKNOWN_SEARCH', `search ${id} does not exist or has expired`);
  return known;
}
