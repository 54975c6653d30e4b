// The methods of a node for files: sharing, reading, searching and downloading.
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
import { followDownload, followSearch, type TransferProgress } from '../../node/control/follow-files.js';
import { requireScope } from '../access/scope.js';
import { toMatch, toSearchEndReason } from '../messages/event-messages.js';
import { pageOf } from '../messages/pages.js';
import type { NodeMethod, ServiceContext } from '../service-context.js';

function toFile({ name, metahash, size = 0, chunkCount, storedChunkCount }: LocalFile): NodeFile {
  return {
    name,
    metahash,
    sizeBytes: BigInt(size),
    chunkCount: BigInt(chunkCount),
    storedChunkCount: BigInt(storedChunkCount),
  };
}

/** Throws INVALID_REQUEST, MISSING_SCOPE and what `FileControl` throws. */
export const shareFile: NodeMethod<'shareFile'> = async ({ control }, requests, call) => {
  const stream = requests[Symbol.asyncIterator]();
  const first = contentOf(await stream.next());
  checkPathScope(first, call);
  if (first?.$case === 'path') return { file: toFile(await control.files.share(first.value)) };
  if (first?.$case === 'name')
    return { file: toFile(await control.files.shareBytes(first.value, dataOf(stream, call.signal))) };
  throw invalidRequest(
    'the first request must contain a file path or a file name; after a file name, send the data in subsequent requests',
  );
};

/** A path is of the machine that the node runs on. Throws MISSING_SCOPE. */
export function checkPathScope(content: ShareFileRequest['content'], call: CallContext): void {
  if (content?.$case === 'path') requireScope(call, 'admin', 'sharing a file by path');
}

export const listFiles: NodeMethod<'listFiles'> = ({ control }, request) => {
  const all = control.query(({ files }) => [...files.localFiles]);
  const { page, nextPageToken } = pageOf(all, request, `files of ${control.info.name}`);
  return { files: page.map(toFile), nextPageToken };
};

export const readFile: NodeMethod<'readFile'> = async function* ({ control }, { metahash }) {
  for await (const data of control.files.content(metahash.toLowerCase())) yield { data };
};

/** What follows a name. `signal`: of the call. Throws INVALID_REQUEST. */
export async function* dataOf(
  stream: AsyncIterator<ShareFileRequest>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array> {
  for (;;) {
    const next = await stream.next();
    if (next.done === true) return signal.throwIfAborted(); // a call that breaks off ends its stream too
    const content = contentOf(next);
    if (content?.$case !== 'data')
      throw invalidRequest('after the request with the file name, each request must contain only data');
    yield content.value;
  }
}

/** Undefined at the end of the stream. */
export function contentOf({ done, value }: IteratorResult<ShareFileRequest>): ShareFileRequest['content'] {
  return done === true ? undefined : value.content;
}

/** The end of the call is not that of the download. Throws why the download failed, and CLOSED. */
export const downloadFile: NodeMethod<'downloadFile'> = async function* (context, request, { signal }) {
  const download = context.control.command(({ files, routes }) =>
    files.download(request.metahash, request.name, routes.resolveDestinations(request.sources)),
  );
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

/** The end of the call is not that of the search. Throws INVALID_REQUEST, UNKNOWN_SEARCH, TOO_MANY_SEARCHES, INVALID_STATE and CLOSED. */
export const searchFiles: NodeMethod<'searchFiles'> = async function* (context, request, { signal }) {
  const search = begin(context, request);
  yield { event: { $case: 'started', value: { searchId: search.id } } };
  for await (const match of followSearch(context.control, context.notifier, search, signal))
    yield { event: { $case: 'found', value: toMatch(match) } };
  const { endReason, fullMatchCount } = search;
  if (endReason !== undefined)
    yield { event: { $case: 'ended', value: { reason: toSearchEndReason(endReason), fullMatchCount } } };
};

export const cancelSearch: NodeMethod<'cancelSearch'> = ({ control }, { searchId }) => {
  findSearch(control, searchId);
  control.command(({ services }) => services.searches.cancel(searchId)); // without effect where it is over
  return {};
};

function begin({ control }: ServiceContext, { keywords, budget, searchId }: SearchFilesRequest): Search {
  if (searchId === 0) return control.command(({ services }) => services.searches.start(keywords, Number(budget)));
  return findSearch(control, searchId);
}

function findSearch(control: ServiceContext['control'], id: number): Search {
  const known = control.query(({ services }) => services.searches.find(id));
  if (known === undefined) throw new PeersterError('UNKNOWN_SEARCH', `search ${id} does not exist or has expired`);
  return known;
}
