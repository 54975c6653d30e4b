// NodeService for external nodes, which have no gRPC API of their own. Commands run the external program's client.
// Queries are answered from the packets and output lines that the testbed has observed.

import { createWriteStream } from 'node:fs';
import { realpath, rename, rm } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { isDeepStrictEqual } from 'node:util';
import type { CallContext } from 'nice-grpc';
import { toTimestamp } from '../../../../clients/typescript/src/durations.js';
import { getScope } from '../../../api/access/scope.js';
import { apiError, type ErrorMessageBuilder } from '../../../api/api-error.js';
import { toSearchMatch } from '../../../api/messages/event-messages.js';
import { paginate } from '../../../api/messages/pages.js';
import { encodeResumeToken } from '../../../api/messages/resume-token.js';
import { getNodeIdentity, getVersionVector, toCountersMessage } from '../../../api/methods/describe-node.js';
import { checkPathScope, getShareContent, readUploadData } from '../../../api/methods/files.js';
import { awaitRumors, listMessages, watchRumors } from '../../../api/methods/messages.js';
import { listPeers, listRoutes } from '../../../api/methods/peers.js';
import type { PublishListener } from '../../../api/methods/send.js';
import { readContent } from '../../../api/methods/send-request.js';
import { watchEvents } from '../../../api/methods/watch-events.js';
import type { ServiceHandlers } from '../../../api/rpc-method.js';
import { fitRequestId, IdempotencyCache } from '../../../api/server/idempotency-cache.js';
import type { NodeHandler, ReadonlyServiceContext } from '../../../api/service-context.js';
import { sanitizeFileName } from '../../../core/files/base-name.js';
import { CHUNK_BYTES } from '../../../core/hashing/blocks.js';
import { fingerprint } from '../../../core/hashing/fingerprint.js';
import { fromHex, toHex } from '../../../core/hashing/hash.js';
import { MIN_EVIDENCE_AGE_MS } from '../../../core/peers/reachability.js';
import { createContent, textOf } from '../../../core/protocol/content.js';
import { invalidRequest, PeersterError } from '../../../core/protocol/errors.js';
import { COURSE_MODE } from '../../../core/protocol/node-mode.js';
import { Search } from '../../../core/search/searches.js';
import * as api from '../../../gen/peerster/v1/node.js';
import { Waiter } from '../../../node/control/change-notifier.js';
import type { NodeView, ReadonlyNodeControl } from '../../../node/control/node-control.js';
import { readEntry } from '../../../node/log-reader.js';
import type { ParsedLine } from '../../../node/logging/line-reader.js';
import { resolvePathInDirectory } from '../../../node/storage/blobs/file-store.js';
import { HashTreeBuilder } from '../../../node/storage/blobs/hash-tree-builder.js';
import { splitStreamIntoPieces } from '../../../node/storage/blobs/stored-file.js';
import { ensureDirectory } from '../../../system/ensure-directory.js';
import { makePartialFilePath } from '../../../system/partial-files.js';
import { sha256 } from '../../../system/sha256.js';
import { SYSTEM_CLOCK } from '../../../system/system-clock.js';
import type { Engine } from '../../engines/engine.js';
import type { ExternalNode } from '../../engines/foreign-nodes/external-node.js';
import { openProgramFile, withProgramPath } from '../../supervisor/program-files.js';

/** Creates the NodeService handlers for an external node. */
export function createExternalNodeService(
  node: ExternalNode,
  context: ReadonlyServiceContext,
  onPublish: PublishListener,
): ServiceHandlers<typeof api.NodeServiceDefinition> {
  const files = new ExternalNodeFiles(node);
  const unsupported = (reason: ErrorMessageBuilder) => () => {
    throw apiError('UNSUPPORTED', (term) => `${node.name} is an external program and ${reason(term)}`);
  };
  const noMembership = unsupported(() => 'does not support cluster membership');
  return {
    getNode: (_, call) => ({ node: describeNode(node, context), scope: getScope(call) }),
    sendMessage: createMessageSender(node, onPublish),
    batchSendMessages: unsupported(() => 'cannot publish a batch atomically; send one message at a time'),
    listMessages: (request, call) => listMessages(context, request, call),
    watchRumors: (request, call) => watchRumors(context, request, call),
    addPeer: unsupported((term) => `does not support adding peers; use ${term('AddLinks')} to link it to another node`),
    removePeer: unsupported(
      (term) => `does not support removing peers; use ${term('RemoveLinks')} to unlink it from a peer`,
    ),
    listPeers: (request, call) => listPeers(context, request, call),
    listMembers: noMembership,
    watchMembers: noMembership,
    join: noMembership,
    updateTags: noMembership,
    forceLeave: noMembership,
    searchFiles: (request, call) => search(node, request, call),
    cancelSearch: unsupported(() => 'does not support canceling a search; wait for the search to finish'),
    listRoutes: (request, call) => listRoutes(context, request, call),
    announceRoute: unsupported(
      () => 'does not support announcing routes on request; start it with -rtimer to announce them periodically',
    ),
    shareFile: (requests, call) => files.share(requests, call),
    listFiles: (request) => {
      const { page, nextPageToken } = paginate(files.list, request, `files of ${node.name}`);
      return { files: [...page], nextPageToken, downloads: [] };
    },
    downloadFile: (request, call) => download(files, request, call),
    readFile: ({ metahash }) => files.read(metahash),
    cancelDownload: unsupported(() => 'does not support canceling a download'),
    giveUpMessages: unsupported(() => 'does not support giving up private messages'),
    deleteFile: unsupported(() => 'does not support deleting a file'),
    getVersionVector: () => getVersionVector(context),
    awaitRumors: (request, call) => awaitRumors(context, request, call),
    watchEvents: (request, call) => watchEvents(context, request, call),
    shutdown: async () => {
      await node.terminate();
      return { notes: [] };
    },
  };
}

function describeNode({ record, startTime }: ExternalNode, context: ReadonlyServiceContext): api.Node {
  const { control, log } = context;
  return {
    ...getNodeIdentity(control),
    version: '',
    commit: '',
    cluster: '',
    course: true,
    stalls: [],
    backlogCount: 0,
    backlogFull: false,
    unconfirmedPrivateMessages: undefined,
    membership: undefined,
    encrypted: false,
    newestOffset: BigInt(log.end),
    currentTime: toTimestamp(control.wallTime(control.clock.now())),
    strategy: record.simple ? 'simple' : 'mongering',
    settings: [],
    startTime: toTimestamp(startTime),
    counters: toCountersMessage(record.counters, 0, undefined),
    resumeToken: context.resumeTokenAt(log.end),
    oldestOffset: BigInt(log.oldest + 1),
    storage: undefined,
  };
}

/**
 * Creates the SendMessage handler for an external node. The handler throws INVALID_TEXT, TEXT_TOO_LONG,
 * INVALID_REQUEST, REQUEST_ID_REUSED, PROGRAM_FAILED or UNSUPPORTED.
 */
function createMessageSender(
  node: ExternalNode,
  onPublish: PublishListener,
): (request: api.SendMessageRequest) => Promise<api.SendMessageResponse> {
  const responses = new IdempotencyCache<api.SendMessageResponse>();
  return async (request) => {
    const { destination, requestId, minReplicas } = request;
    const text = textOf({ content: readContent(request, false) });
    if (minReplicas > 1)
      throw apiError(
        'UNSUPPORTED',
        (term) => `${node.name} is an external program and cannot wait for replicas; omit ${term('min_replicas')}`,
      );
    if (request.bestEffort)
      throw new PeersterError(
        'UNSUPPORTED',
        `${node.name} is an external program and cannot send best-effort messages; send an ordinary private message instead`,
      );
    if (requestId === '') return publish(node, request, onPublish);
    const hash = fingerprint(JSON.stringify([destination, text]));
    return responses.getOrRun(fitRequestId(requestId), hash, () => publish(node, request, onPublish));
  };
}

async function publish(
  node: ExternalNode,
  request: api.SendMessageRequest,
  onPublish: PublishListener,
): Promise<api.SendMessageResponse> {
  const { text, destination } = request;
  if (text.includes('\0'))
    throw new PeersterError(
      'INVALID_TEXT',
      'the message contains a NUL character, which cannot be passed as a command-line argument',
    );
  onPublish({ ...request, messages: [createContent(text)] });
  let id = 0;
  if (destination === '') id = await node.publish(text);
  else await node.callClient({ text, dest: destination });
  return {
    origin: node.name,
    id,
    resumeToken: encodeResumeToken(node.record.log, node.incarnationId, positionAfter(node, id)),
  };
}

/** Returns the log position after the node's own rumor `id`, or the end of the log if there is no such rumor. */
function positionAfter({ name, record: { log } }: ExternalNode, id: number): number {
  for (let position = log.end - 1; id > 0 && position >= log.oldest; position--) {
    const entry = readEntry(log, position);
    if (entry?.id === id && entry.origin === name) return position + 1;
  }
  return log.end;
}

/** Creates a read-only `NodeControl` from the observed and inferred state of an external node. */
export function createExternalNodeControl(engine: Engine, node: ExternalNode): ReadonlyNodeControl {
  const { time } = engine;
  const { name, incarnationId: incarnation, gossipAddress, startTime, inferredState, record } = node;
  const view: NodeView = {
    mode: COURSE_MODE,
    log: record.log,
    vector: () => inferredState.vector(),
    nextId: (origin) => inferredState.nextId(origin),
    listPeers: (now) =>
      record.peers().map((peer) => ({
        ...peer,
        dialect: undefined,
        capabilities: 0,
        // The settings of an external node are unknown, so silence does not show that a peer is unreachable.
        reachability: peer.heardAt !== undefined && now - peer.heardAt <= MIN_EVIDENCE_AGE_MS ? 'reachable' : 'unknown',
      })),
    routes: { list: () => record.routeList() },
  };
  return {
    info: { name, incarnation, gossipAddress, uiAddress: '', startTime },
    clock: {
      isVirtual: time.isVirtual,
      now: () => time.now,
      after: (ms, act) => (Number.isFinite(ms) ? time.at(time.now + ms, act) : () => {}),
      beginWait: () => node.beginWait(),
    },
    closing: node.ending,
    query: (read) => read(view),
    onChange: (listener) => node.onChange(listener),
    onEvent: (kinds, listener) => {
      const number = engine.find(name);
      return engine.observe({
        wants: (kind) => kinds.has(kind),
        onEvent: (_at, at, event) => {
          if (at === number) listener(event);
        },
      });
    },
    wallTime: (at) => time.toWall(at),
  };
}

/** Maximum amount of data in one ReadFile response, in bytes. */
const READ_CHUNK_BYTES = 64 * 1_024;

/** Error codes that indicate that a path does not refer to a regular file. */
const NOT_A_FILE = ['UNKNOWN_FILE', 'INVALID_FILE'];

/** The files of an external node, which the EPFL course (CS-438) places in `_SharedFiles` and `_Downloads`. */
class ExternalNodeFiles {
  /** Files that were shared or downloaded through this API, by their path within the node's directory. */
  private readonly filesByPath = new Map<string, api.NodeFile>();

  constructor(readonly node: ExternalNode) {}

  get list(): api.NodeFile[] {
    return [...this.filesByPath.values()];
  }

  /**
   * Shares a file. Throws INVALID_REQUEST, MISSING_SCOPE, INVALID_FILE, UNKNOWN_FILE, PROGRAM_FAILED or UNSUPPORTED.
   */
  async share(requests: AsyncIterable<api.ShareFileRequest>, call: CallContext): Promise<api.ShareFileResponse> {
    // If the client program cannot share files, this call throws UNSUPPORTED before any file is written.
    if (!this.node.supports('file')) await this.node.callClient({ file: '' });
    const stream = requests[Symbol.asyncIterator]();
    const first = getShareContent(await stream.next());
    checkPathScope(first, call);
    const shared = join(this.node.directory, '_SharedFiles');
    if (first?.$case === 'name')
      await this.writeShared(sanitizeFileName(first.value), readUploadData(stream, call.signal));
    else if (first?.$case !== 'path')
      throw invalidRequest('the first request must contain either a file path, or a file name followed by data');
    const name = first.$case === 'name' ? sanitizeFileName(first.value) : first.value;
    const path = relative(await realpath(shared).catch(() => shared), await resolvePathInDirectory(shared, name));
    const file = await this.indexFile(join('_SharedFiles', path), name);
    if (file === undefined) throw new PeersterError('UNKNOWN_FILE', `file ${name} in ${shared} is missing or empty`);
    await this.node.callClient({ file: name });
    return { file };
  }

  /** Streams the contents of a file. Throws UNKNOWN_FILE unless it was shared or downloaded through this API. */
  async *read(metahash: string): AsyncGenerator<api.ReadFileResponse> {
    const [path] = [...this.filesByPath].find(([, file]) => file.metahash === metahash.toLowerCase()) ?? [];
    if (path === undefined)
      throw new PeersterError('UNKNOWN_FILE', 'no file with this metahash was shared or downloaded through this API');
    const file = await openProgramFile(this.node.directory, path);
    for await (const data of file.createReadStream({ highWaterMark: READ_CHUNK_BYTES })) yield { data: data as Buffer };
  }

  /** Describes a file, and registers it unless its metahash is not `wanted`. Returns undefined if it is missing or empty. */
  async indexFile(path: string, name: string, wanted?: string): Promise<api.NodeFile | undefined> {
    const indexer = new HashTreeBuilder(sha256, () => {});
    let isEmpty = true;
    try {
      const content = (await openProgramFile(this.node.directory, path)).createReadStream();
      for await (const chunk of splitStreamIntoPieces(content, CHUNK_BYTES)) isEmpty = indexer.add(chunk).length === 0;
    } catch (error) {
      if (!(error instanceof PeersterError) || !NOT_A_FILE.includes(error.code)) throw error;
    }
    if (isEmpty) return void this.filesByPath.delete(path);
    const { metahash, size, chunkCount } = indexer.finish();
    const file = {
      name,
      metahash: toHex(metahash),
      sizeBytes: BigInt(size),
      chunkCount: BigInt(chunkCount),
      storedChunkCount: BigInt(chunkCount),
    };
    if ((wanted ?? file.metahash) === file.metahash) this.filesByPath.set(path, file);
    else if (this.filesByPath.get(path)?.metahash !== file.metahash) this.filesByPath.delete(path);
    return file;
  }

  /** Writes a shared file atomically, by renaming a temporary file once it is complete. */
  private async writeShared(name: string, pieces: AsyncIterable<Uint8Array>): Promise<void> {
    ensureDirectory(join(this.node.directory, '_SharedFiles'));
    const partialPath = makePartialFilePath(this.node.directory);
    try {
      await pipeline(Readable.from(pieces, { objectMode: false }), createWriteStream(partialPath, { flags: 'wx' }));
      await withProgramPath(this.node.directory, join('_SharedFiles', name), (path) => rename(partialPath, path));
    } finally {
      await rm(partialPath, { force: true });
    }
  }
}

/** A queue of the output lines that a node prints after the queue is created. */
class OutputLineQueue {
  private readonly waiter = new Waiter();
  private lines: ParsedLine[] = [];
  readonly stop: () => void;

  constructor(node: ExternalNode) {
    this.stop = node.onPrinted((line) => {
      this.lines.push(line);
      this.waiter.wake();
    });
  }

  /** Waits up to `ms` milliseconds for a line, then returns all lines that have arrived since the previous call. */
  async take(ms: number): Promise<readonly ParsedLine[]> {
    const cancelTimer = SYSTEM_CLOCK.after(ms, () => this.waiter.wake());
    await this.waiter.wait();
    cancelTimer();
    return this.lines.splice(0);
  }
}

/** Interval between checks for the downloaded file and for the node's exit, in milliseconds. */
const POLL_INTERVAL_MS = 250;
/** Time without progress after which a download fails, in milliseconds. */
const DOWNLOAD_IDLE_TIMEOUT_MS = 30_000;

/**
 * Starts a download with the node's client, and derives progress from the node's output lines. The download is complete
 * when the file appears in `_Downloads` with the requested metahash. Throws INVALID_REQUEST, INVALID_FILE,
 * CORRUPT_FILE, SOURCES_UNRESPONSIVE or PROGRAM_FAILED.
 */
const download: NodeHandler<'downloadFile', ExternalNodeFiles> = async function* (files, request, { signal }) {
  const { node } = files;
  const metahash = request.metahash.toLowerCase();
  const name = sanitizeFileName(request.name);
  checkRequest(metahash, request);
  const lines = new OutputLineQueue(node);
  let [last, progressAt]: [DownloadLine | undefined, number] = [undefined, performance.now()];
  try {
    await node.callClient({ file: name, request: metahash, dest: request.sources[0] });
    yield { event: { $case: 'started', value: { name } } };
    while (!signal.aborted) {
      node.ending.throwIfAborted();
      const file = await files.indexFile(join('_Downloads', name), name, metahash);
      if (file?.metahash === metahash) return yield { event: { $case: 'file', value: file } };
      if (last?.kind === 'reconstructed') throw corruptFileError(name, file?.metahash);
      if (performance.now() - progressAt > DOWNLOAD_IDLE_TIMEOUT_MS)
        throw unresponsiveSourceError(node, name, request.sources[0]);
      const printed = (await lines.take(POLL_INTERVAL_MS)).filter((line) => isDownloadLine(line, name)).at(-1);
      // Many nodes print the same line again whenever they repeat an unanswered request.
      if (printed === undefined || isDeepStrictEqual(printed, last)) continue;
      [last, progressAt] = [printed, performance.now()];
      if (last.kind === 'downloading') yield progressTo(last.chunk);
    }
  } finally {
    lines.stop();
  }
};

type DownloadLine = Extract<ParsedLine, { readonly kind: 'downloading' | 'reconstructed' }>;

function isDownloadLine(line: ParsedLine, name: string): line is DownloadLine {
  return (line.kind === 'downloading' || line.kind === 'reconstructed') && line.file === name;
}

/** Returns a progress response. `chunk` is the 1-based index of the chunk being requested, or 0 for the metafile. */
function progressTo(chunk: number): api.DownloadFileResponse {
  const storedChunkCount = BigInt(Math.max(chunk - 1, 0));
  return {
    event: {
      $case: 'progress',
      value: { storedChunkCount, chunkCount: 0n, receivedBytes: 0n, bytesPerSecond: 0, sources: [] },
    },
  };
}

function corruptFileError(name: string, metahashOnDisk: string | undefined): PeersterError {
  const found = metahashOnDisk === undefined ? 'does not exist' : `has the wrong metahash (${metahashOnDisk})`;
  return new PeersterError('CORRUPT_FILE', `the node printed RECONSTRUCTED, but _Downloads/${name} ${found}`);
}

/**
 * Creates the error for a stalled download. The message suggests that a route may be missing, because course nodes
 * learn routes only from rumors.
 */
function unresponsiveSourceError(
  { name: own, record }: ExternalNode,
  name: string,
  source: string | undefined,
): PeersterError {
  const hasRoute = source === undefined || record.routeList().some(({ destination }) => destination === source);
  const hint = hasRoute
    ? ''
    : `; ${own} may have no route to ${source} because it has received no rumors from that node. Publish a message on ${source} first`;
  return new PeersterError(
    'SOURCES_UNRESPONSIVE',
    `timed out after ${DOWNLOAD_IDLE_TIMEOUT_MS / 1_000} s waiting for the download of ${name} to make progress${hint}`,
  );
}

function checkRequest(metahash: string, { sources }: api.DownloadFileRequest): void {
  if (fromHex(metahash) === undefined) throw invalidRequest('metahash must be 64 hexadecimal digits');
  if (sources.length > 1)
    throw invalidRequest(
      'EPFL course nodes can download from only one source; specify a single source, or omit it if a search has already found the file',
    );
}

/**
 * A search ends if it finds no new match for this long, in milliseconds. The value exceeds the 4 s that a node takes to
 * expand a search to its maximum budget with the default settings.
 */
const SEARCH_IDLE_TIMEOUT_MS = 8_000;

/**
 * Starts a search with the node's client, and derives matches from the node's output lines. Chunk counts come from the
 * search replies that the node received. Throws INVALID_REQUEST, UNKNOWN_SEARCH, UNSUPPORTED or PROGRAM_FAILED.
 */
const search: NodeHandler<'searchFiles', ExternalNode> = async function* (
  node,
  { keywords, budget, searchId },
  { signal },
) {
  if (searchId !== 0)
    throw new PeersterError(
      'UNKNOWN_SEARCH',
      'cannot watch an existing search on an external node; start a new search',
    );
  if (keywords.length === 0) throw invalidRequest('a search requires at least one keyword');
  const lines = new OutputLineQueue(node);
  const results = new Search(0, keywords, undefined);
  const end = (reason: api.SearchEndReason): api.SearchFilesResponse => ({
    event: { $case: 'ended', value: { reason, fullMatchCount: results.fullMatchCount } },
  });
  try {
    await node.callClient({ keywords: keywords.join(','), budget: budget === 0n ? undefined : String(budget) });
    yield { event: { $case: 'started', value: { searchId: 0 } } };
    let idleDeadline = performance.now() + SEARCH_IDLE_TIMEOUT_MS;
    while (!signal.aborted && performance.now() < idleDeadline) {
      for (const line of await lines.take(POLL_INTERVAL_MS)) {
        if (line.kind === 'search-finished') return yield end(api.SearchEndReason.SEARCH_END_REASON_FOUND);
        if (line.kind !== 'found') continue;
        const chunkCount = node.record.chunkCount(line.metahash);
        // An unknown chunk count becomes Infinity, so that the file does not count as a full match.
        const match = { ...line, chunkCount: chunkCount || Infinity };
        // A node may print a match again in each round of the search.
        if (results.has(match)) continue;
        results.add(match);
        idleDeadline = performance.now() + SEARCH_IDLE_TIMEOUT_MS;
        yield { event: { $case: 'found', value: toSearchMatch({ ...line, chunkCount }) } };
      }
      node.ending.throwIfAborted();
    }
    if (!signal.aborted) yield end(api.SearchEndReason.SEARCH_END_REASON_EXHAUSTED);
  } finally {
    lines.stop();
  }
};
