// The streaming calls behind file sharing: uploads, downloads and searches.

import { isUint8Array } from 'node:util/types';
import { Status } from 'nice-grpc-common';
import {
  type DownloadFileResponse,
  type DownloadProgress,
  NodeFile,
  type NodeServiceClient,
  type SearchEnded,
  type SearchFilesResponse,
  type SearchMatch,
  type ShareFileRequest,
} from '../../../src/gen/peerster/v1/node.js';
import { ArgumentTypeError, CLIENT_CLOSED, PeersterError } from './errors.js';
import { type CallOptions, requireWellFormed } from './options.js';

/** The bytes of a file, either whole or in pieces of any size. */
export type FileContent = Uint8Array | Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/** Maximum file data per request. gRPC rejects messages larger than 4 MiB. */
const MAX_REQUEST_BYTES = 262_144;

const LEFT_LOOP_MESSAGE = 'leaving an earlier loop closed the stream; the download or the search continues on the node';

/** Shares a file from the node's shared directory. */
export async function sharePath(rpc: NodeServiceClient, path: string, options: CallOptions): Promise<NodeFile> {
  requireWellFormed(path, 'path');
  return fileOf(await rpc.shareFile(singleRequest({ $case: 'path', value: path }), options));
}

/** Uploads and shares a file. If `content` throws or `signal` aborts, the call is canceled and nothing is shared. */
export async function shareContent(
  rpc: NodeServiceClient,
  name: string,
  content: FileContent,
  signal?: AbortSignal,
): Promise<NodeFile> {
  requireWellFormed(name, 'name');
  const readFailure = new AbortController();
  const canceled = signal === undefined ? readFailure.signal : AbortSignal.any([signal, readFailure.signal]);
  try {
    return fileOf(await rpc.shareFile(uploadRequests(name, content, readFailure), { signal: canceled }));
  } catch (error) {
    throw canceled.aborted ? canceled.reason : error;
  }
}

function fileOf({ file }: { file?: NodeFile | undefined }): NodeFile {
  return NodeFile.fromPartial(file ?? {});
}

/** Yields the requests of an upload. If `content` throws, aborts `readFailure` with that error. */
async function* uploadRequests(
  name: string,
  content: FileContent,
  readFailure: AbortController,
): AsyncGenerator<ShareFileRequest> {
  yield* singleRequest({ $case: 'name', value: name });
  try {
    for await (const bytes of isPieces(content) ? content : [content]) {
      if (!isUint8Array(bytes))
        throw new ArgumentTypeError(
          `content must be a Uint8Array or an iterable of them, but got ${Object.prototype.toString.call(bytes)}`,
        );
      // Copy the data, because gRPC queues requests before it encodes them, and the iterator may reuse its buffer.
      for (let offset = 0; offset < bytes.length; offset += MAX_REQUEST_BYTES)
        yield* singleRequest({ $case: 'data', value: Buffer.from(bytes.subarray(offset, offset + MAX_REQUEST_BYTES)) });
    }
  } catch (error) {
    readFailure.abort(error);
    throw error;
  }
}

function isPieces(content: FileContent): content is Iterable<Uint8Array> | AsyncIterable<Uint8Array> {
  const object = Object(content) as object;
  return (
    object === content && !ArrayBuffer.isView(object) && (Symbol.iterator in object || Symbol.asyncIterator in object)
  );
}

async function* singleRequest(content: ShareFileRequest['content']): AsyncGenerator<ShareFileRequest> {
  yield { content };
}

/** Makes each later iteration fail if a stream has failed or was left, because it would seem to have ended normally. */
function withLastingFailure<Response>(responses: AsyncIterable<Response>): AsyncIterable<Response> {
  let failure: { readonly error: unknown } | undefined;
  return {
    async *[Symbol.asyncIterator]() {
      let isLeft = true;
      try {
        yield* responses;
        isLeft = false;
      } catch (error) {
        failure ??= { error };
      } finally {
        if (isLeft) failure ??= { error: new PeersterError(Status.CANCELLED, CLIENT_CLOSED, LEFT_LOOP_MESSAGE) };
      }
      if (failure !== undefined) throw failure.error;
    },
  };
}

/**
 * A file download. Iterate once to receive about four progress reports per second, or await {@link Download.file}.
 *
 * The node continues the download if the client stops reading. Call `Node.download` again to reattach.
 */
export class Download implements AsyncIterable<DownloadProgress> {
  private result: NodeFile | undefined;
  private readonly responses: AsyncIterable<DownloadFileResponse>;

  constructor(responses: AsyncIterable<DownloadFileResponse>) {
    this.responses = withLastingFailure(responses);
  }

  /** Yields progress reports until the download is complete. */
  async *[Symbol.asyncIterator](): AsyncGenerator<DownloadProgress, void> {
    for await (const { event } of this.responses) {
      if (event?.$case === 'file') this.result = event.value;
      else if (event?.$case === 'progress') yield event.value;
    }
  }

  /**
   * Waits until the download is complete and returns the file's description.
   *
   * @throws {PeersterError} The errors listed for `Node.download`.
   */
  async file(): Promise<NodeFile> {
    if (this.result === undefined) for await (const _ of this) continue;
    if (this.result === undefined)
      throw new PeersterError(Status.INTERNAL, '', 'the download stream ended without a result');
    return this.result;
  }
}

/**
 * A file search. Iterate once to receive the matches. A match is repeated when its list of chunks changes.
 *
 * The node continues the search if the client stops reading.
 */
export class Search implements AsyncIterable<SearchMatch> {
  /** ID for the SearchFiles and CancelSearch RPCs. Zero until the iteration has started. */
  id = 0;
  /** The reason why the search ended and the number of full matches. Undefined until the iteration has finished. */
  ended: SearchEnded | undefined;
  private readonly responses: AsyncIterable<SearchFilesResponse>;

  constructor(responses: AsyncIterable<SearchFilesResponse>) {
    this.responses = withLastingFailure(responses);
  }

  /** Yields matches until the search ends. */
  async *[Symbol.asyncIterator](): AsyncGenerator<SearchMatch, void> {
    for await (const { event } of this.responses) {
      if (event?.$case === 'started') this.id = event.value.searchId;
      else if (event?.$case === 'ended') this.ended = event.value;
      else if (event?.$case === 'found') yield event.value;
    }
  }
}
