// Provokes every error that node.proto lists through a real gRPC call, and compares the status code and the metadata
// with the comment. An error without an entry in `PROVOCATIONS` fails the test.
//
// Limits that would take too long to reach are lowered. All other failures are injected below the API.

import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, rmSync, truncateSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createChannel, createClientFactory, Metadata, Status } from 'nice-grpc';
import { errorDetailsClientMiddleware } from 'nice-grpc-error-details';
import { expect, onTestFinished, test, vi } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { serveWeb } from '../../../src/api/gateway/web-server.js';
import { LIMITS, type LimitName } from '../../../src/core/protocol/limits.js';
import {
  EventKind,
  MemberState,
  NodeServiceDefinition,
  type ShareFileRequest,
} from '../../../src/gen/peerster/v1/node.js';
import { NetworkEngine } from '../../../src/gen/peerster/v1alpha/network.js';
import { BlockStore } from '../../../src/node/storage/blobs/block-store.js';
import type { UdpNodeOptions } from '../../../src/node/udp/open-udp-node.js';
import { ROOT } from '../../architecture/sources.js';
import { FillingDisk } from '../../node/storage/blobs/filling-disk.js';
import { newDirectory } from '../../support/test-directory.js';
import {
  externalLineRequest,
  STDIO_NODE,
  startTestServer as startNetworkServer,
  startTestNetwork,
} from '../../testbed/server/test-server.js';
import { close } from '../embedded-node/test-nodes.js';
import { type CallError, callError, type NodeClient, stepReader } from '../test-server.js';
import { readAll, SHORT_TIMEOUT, SILENT_PEER, STARTING, serve, UNKNOWN_METAHASH } from './nodes.js';

interface ListedError {
  /** The method, or `Common`, followed by the reason. */
  readonly title: string;
  readonly code: string;
  readonly reason: string;
  readonly metadata: readonly string[];
}

interface JsonError {
  readonly code: string;
  readonly message: string;
  readonly details: readonly [{ readonly debug: { readonly reason: string } }];
}

/** Returns the entries of the form `- CODE (REASON): …` in the comments of node.proto. */
function listErrors(): ListedError[] {
  const proto = readFileSync(join(ROOT, 'proto/peerster/v1/node.proto'), 'utf8');
  return [...proto.matchAll(/^((?:\/\/.*\n)+)(?:message (\w+)Request )?/gm)].flatMap(([, comment = '', method]) =>
    [...comment.matchAll(/^\/\/ - ([A-Z_]+) \(([A-Z_]+)\)(.*(?:\n\/\/ {3}.*)*)/gm)].map(
      ([, code = '', reason = '', text = '']) => {
        const sentence = /metadata\b([^.]*)/i.exec(text.replace(/\([^)]*\)|: The request is a retry.*/gs, ''))?.[1];
        const metadata = [...(sentence ?? '').matchAll(/`(\w+)`/g)].map(([, key = '']) => key);
        return { title: `${method ?? 'Common'} ${reason}`, code, reason, metadata };
      },
    ),
  );
}

/** Makes one call that fails, or several calls if the comment names several causes. */
type Provocation = () => Promise<CallError | CallError[]>;
type Call = (client: NodeClient) => Promise<unknown> | AsyncIterable<unknown>;

function errorOf(result: ReturnType<Call>): Promise<CallError> {
  return callError(result instanceof Promise ? result : readAll(result));
}

/** Returns a provocation that makes each call to a new node with the given options. */
function on(options: Partial<UdpNodeOptions>, ...calls: Call[]): () => Promise<CallError[]> {
  return () => Promise.all(calls.map(async (call) => errorOf(call((await serve(options)).client))));
}

function all(...provocations: Provocation[]): Provocation {
  return async () => {
    const errors: CallError[] = [];
    for (const provoke of provocations) errors.push(...[await provoke()].flat());
    return errors;
  };
}

function withLimit(name: LimitName, value: number, provoke: Provocation): Provocation {
  return () => {
    const original = LIMITS[name];
    Object.assign(LIMITS, { [name]: value });
    return provoke().finally(() => Object.assign(LIMITS, { [name]: original }));
  };
}

const PLAIN = {};
const COURSE = { course: true };
const SIMPLE = { strategy: 'simple', settings: {} } as const;
const MEMBER = { cluster: 'c' };
const ISOLATED = { peers: [SILENT_PEER], settings: { idRecoveryTimeout: 0, drainTimeout: 100 } };
const BYTES = Uint8Array.of(1);
const FIRST_RUMOR = [{ origin: 'n1', lastId: 1 }];
const DOWNLOAD = { metahash: UNKNOWN_METAHASH, name: 'file', sources: ['bob'] };

async function* shareRequests(...contents: ShareFileRequest['content'][]) {
  for (const content of contents) yield { content };
}

const sharePath = (client: NodeClient, value: string, metadata = Metadata()) =>
  client.shareFile(shareRequests({ $case: 'path', value }), { metadata });
const upload = (client: NodeClient, name: string, value = BYTES) =>
  client.shareFile(shareRequests({ $case: 'name', value: name }, { $case: 'data', value }));

/** Waits for the first response of a stream, and returns a reader for the others. */
async function begin<Response>(stream: AsyncIterable<Response>) {
  const reader = stepReader(stream);
  await reader.next();
  return reader;
}

/** Starts a node whose disk has just become full. Also returns the error of the call that filled the disk. */
async function serveWithFullDisk() {
  const { client } = await serve({ directories: { data: newDirectory() } });
  await client.sendMessage({ text: 'before' });
  const { resumeToken } = await client.listMessages({});
  const disk = new FillingDisk(1);
  onTestFinished(() => disk.freeSpace());
  return { client, resumeToken, error: await errorOf(client.sendMessage({ text: 'x' })) };
}

/** Starts a node that accepts the bearer token `secret` with the write scope. */
async function serveWithToken() {
  const tokenFile = join(newDirectory(), 'tokens');
  writeFileSync(tokenFile, 'write secret\n');
  return { ...(await serve({}, { tokenFile })), metadata: Metadata({ authorization: 'Bearer secret' }) };
}

async function serveExternalNode(): Promise<NodeClient> {
  const { networks, node } = await startNetworkServer({ programs: { allowsPrograms: true } });
  await networks.createNetwork(externalLineRequest(STDIO_NODE));
  return node('n1');
}

function afterEviction(read: (client: NodeClient, token: string) => ReturnType<Call>): Provocation {
  return on({ settings: { maxLogEntries: 10 } }, async (client) => {
    const { resumeToken } = await client.sendMessage({ text: 'first' });
    await client.batchSendMessages({ texts: Array(20).fill('x') });
    const result = read(client, resumeToken);
    return result instanceof Promise ? result : readAll(result);
  });
}

function untilShutdown(watch: (client: NodeClient) => AsyncIterable<unknown>): Provocation {
  return on(MEMBER, async (client) => {
    const reader = await begin(watch(client));
    await client.shutdown({});
    return reader.rest();
  });
}

interface SendOptions {
  readonly text?: string;
  readonly topic?: string;
  readonly requestId?: string;
  readonly minReplicas?: number;
  readonly timeout?: ReturnType<typeof toDuration>;
}

/** Returns the provocations that SendMessage and BatchSendMessages have in common. */
function sendProvocations(method: string, send: (client: NodeClient, options: SendOptions) => Promise<unknown>) {
  const replicated = { minReplicas: 2, timeout: SHORT_TIMEOUT };
  const sending = (options: SendOptions) => (client: NodeClient) => send(client, options);
  const provocations: Record<string, Provocation> = {
    INVALID_TEXT: on(PLAIN, sending({ text: '' })),
    TEXT_TOO_LONG: on(PLAIN, sending({ text: 'é'.repeat(4_097) })),
    REQUEST_ID_REUSED: on(PLAIN, async (client) => {
      await send(client, { requestId: 'r' });
      return send(client, { requestId: 'r', text: 'other' });
    }),
    INVALID_REQUEST: all(
      on(PLAIN, sending({ requestId: 'r'.repeat(129) }), sending({ requestId: '🦎'.repeat(129) })),
      on(PLAIN, sending({ topic: 'a b' })),
      on(SIMPLE, sending(replicated)),
    ),
    INVALID_STATE: on(COURSE, sending({ topic: 't' })),
    TOO_FEW_PEERS: all(on(PLAIN, sending(replicated)), on(MEMBER, sending({ minReplicas: 9 }))),
    REPLICAS_UNAVAILABLE: on(MEMBER, sending(replicated)),
    MESSAGE_DISCARDED: async () => {
      const client = (await startTestNetwork('line', 2, { settings: { maxLogEntries: 10 } })).node('n1');
      await send(client, { minReplicas: 2, requestId: 'r' });
      for (let count = 0; count < 12; count++) await send(client, { minReplicas: 2 });
      return errorOf(send(client, { minReplicas: 2, requestId: 'r' }));
    },
    IDS_EXHAUSTED: withLimit('maxRumorId', 0, on(PLAIN, sending({}))),
    BACKLOG_FULL: async () => {
      const { networks, node } = await startTestNetwork('line', 2, { settings: { maxLogEntries: 200 } });
      await send(node('n1'), { minReplicas: 2 });
      await networks.pauseNodes({ nodes: { names: ['n2'] } });
      await node('n1').batchSendMessages({ texts: Array(50).fill('x') });
      return errorOf(send(node('n1'), { timeout: SHORT_TIMEOUT }));
    },
    CLOSED: async () => {
      const { networks, node } = await startTestNetwork('line', 2, { engine: NetworkEngine.NETWORK_ENGINE_LOCAL });
      await send(node('n1'), { minReplicas: 2 });
      await networks.pauseNodes({ nodes: { names: ['n2'] } });
      const watch = await begin(node('n1').watchRumors({}));
      const error = errorOf(send(node('n1'), { minReplicas: 2 }));
      await watch.next();
      node('n1')
        .shutdown({})
        .catch(() => {});
      return error;
    },
    TIMED_OUT: all(on(STARTING, sending({ timeout: SHORT_TIMEOUT })), on(ISOLATED, sending(replicated))),
  };
  return Object.entries(provocations).map(([reason, provoke]) => [`${method} ${reason}`, provoke] as const);
}

const OTHER_PROVOCATIONS: Record<string, Provocation> = {
  'Common INVALID_REQUEST': on(
    PLAIN,
    (client) => client.listPeers({ pageSize: -1 }),
    (client) => client.listFiles({ pageToken: '?' }),
  ),
  'Common UNAUTHENTICATED': async () => errorOf((await serveWithToken()).client.getNode({})),
  'Common MISSING_SCOPE': async () => {
    const { client, metadata } = await serveWithToken();
    return errorOf(client.shutdown({}, { metadata }));
  },
  'Common TOO_MANY_CONNECTIONS': async () => {
    const { client, server } = await serve({}, { maxConnections: 1 });
    await begin(client.watchRumors({}));
    const channel = createChannel(server.address, undefined, { 'grpc.use_local_subchannel_pool': 1 });
    onTestFinished(() => channel.close());
    return errorOf(
      createClientFactory().use(errorDetailsClientMiddleware).create(NodeServiceDefinition, channel).getNode({}),
    );
  },
  'Common TOO_MANY_STREAMS': withLimit(
    'streamsPerConnection',
    1,
    on(PLAIN, (client) => begin(client.watchRumors({})).then(() => begin(client.watchRumors({})))),
  ),
  'Common MEMORY_BUDGET_EXCEEDED': async () => {
    const { client, server } = await serve();
    Object.assign(server.memory.budget, { limitBytes: 1 });
    return errorOf(client.listMessages({}));
  },
  'Common REQUEST_TOO_LARGE': async () => {
    const { client, server } = await serve();
    const request = { texts: Array(600).fill('x'.repeat(8_000)) };
    await expect(client.batchSendMessages(request)).rejects.toMatchObject({ code: Status.RESOURCE_EXHAUSTED });
    const web = await serveWeb(server, { page: '', port: 0 });
    onTestFinished(() => web.close());
    const response = await fetch(`${web.url}/peerster.v1.NodeService/BatchSendMessages`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(request),
    });
    const { code, message, details } = (await response.json()) as JsonError;
    return { code: Status[code.toUpperCase() as keyof typeof Status], message, metadata: {}, ...details[0].debug };
  },
  'Common CLOSED': async () => {
    const { networks, node } = await startTestNetwork('line', 2);
    await networks.crashNodes({ nodes: { names: ['n1'] } });
    await networks.pauseNodes({ nodes: { names: ['n2'] } });
    return Promise.all(['n1', 'n2'].map((name) => errorOf(node(name).sendMessage({ text: 'x' }))));
  },
  'Common UNSUPPORTED': async () => errorOf((await serveExternalNode()).announceRoute({})),
  'Common DISK_FAILED': async () => errorOf((await serveWithFullDisk()).client.sendMessage({ text: 'x' })),
  'Common WRITE_FAILED': async () => (await serveWithFullDisk()).error,
  'Common PROGRAM_FAILED': async () =>
    errorOf((await serveExternalNode()).sendMessage({ text: 'x', destination: 'n2' })),
  'Common INTERNAL': async () => {
    const { client, node } = await serve();
    vi.spyOn(node, 'addPeer').mockRejectedValue(new TypeError('a bug'));
    return errorOf(client.addPeer({ address: SILENT_PEER }));
  },

  'SendMessage INVALID_REQUEST': on(
    PLAIN,
    (client) => client.sendMessage({ text: 'x', data: BYTES }),
    (client) => client.sendMessage({ text: 'x', destination: 'bob', topic: 't' }),
    (client) => client.sendMessage({ text: 'x', destination: 'bob', minReplicas: 3 }),
    (client) => client.sendMessage({ text: 'x', bestEffort: true }),
    (client) => client.sendMessage({ text: 'x', bestEffort: true, destination: 'bob', requestId: 'r' }),
  ),
  'SendMessage INVALID_STATE': all(
    on(COURSE, (client) => client.sendMessage({ data: BYTES })),
    on(SIMPLE, (client) => client.sendMessage({ text: 'x', destination: 'bob', bestEffort: true })),
  ),
  'SendMessage REQUEST_ID_REUSED': on(
    PLAIN,
    async (client) => {
      await client.sendMessage({ text: 'bob\0hi', requestId: 'r' });
      return client.sendMessage({ text: 'hi', destination: 'bob', requestId: 'r' });
    },
    async (client) => {
      // These IDs have 128 characters each, and differ only in the last one.
      for (const last of '🦎🐢') await client.sendMessage({ text: last, requestId: '🦎'.repeat(127) + last });
      return client.sendMessage({ text: 'other', requestId: '🦎'.repeat(128) });
    },
  ),
  'SendMessage NO_ROUTE': all(
    on(PLAIN, (client) => client.sendMessage({ text: 'x', destination: 'bob', timeout: SHORT_TIMEOUT })),
    async () => {
      const { networks, node } = await startTestNetwork('line', 2, { membership: true });
      await networks.advance({ duration: toDuration(5_000) });
      await networks.crashNodes({ nodes: { names: ['n2'] } });
      await networks.advance({ duration: toDuration(30_000) });
      return errorOf(node('n1').sendMessage({ text: 'x', destination: 'n2', timeout: SHORT_TIMEOUT }));
    },
  ),
  'SendMessage BACKLOG_FULL': async () => {
    const { networks, node } = await startTestNetwork('line', 2);
    const send = () => node('n1').sendMessage({ text: 'x'.repeat(8_000), destination: 'n2', timeout: SHORT_TIMEOUT });
    await send();
    await networks.crashNodes({ nodes: { names: ['n2'] } });
    return errorOf(Array.from({ length: 100 }).reduce<Promise<unknown>>((sent) => sent.then(send), send()));
  },

  'BatchSendMessages INVALID_REQUEST': on(
    PLAIN,
    (client) => client.batchSendMessages({}),
    (client) => client.batchSendMessages({ texts: Array(1_001).fill('x') }),
    (client) => client.batchSendMessages({ texts: ['x'], data: [BYTES] }),
  ),
  'BatchSendMessages IDS_EXHAUSTED': withLimit(
    'maxRumorId',
    1,
    on(PLAIN, (client) => client.batchSendMessages({ texts: ['a', 'b'] })),
  ),
  'BatchSendMessages WRITE_FAILED': async () => {
    const directories = { data: newDirectory() };
    const request = { texts: ['saved', 'torn text'], requestId: 'r' };
    const first = await serve({ directories });
    await first.client.sendMessage({ text: 'before' });
    await first.client.batchSendMessages(request);
    await close(first.node);
    for (const file of readdirSync(directories.data, { recursive: true, withFileTypes: true })) {
      const path = join(file.parentPath, file.name);
      const tornAt = file.isFile() ? readFileSync(path).indexOf('torn text') : -1;
      if (tornAt >= 0) truncateSync(path, tornAt);
      if (path.endsWith('.index')) rmSync(path);
    }
    return errorOf((await serve({ directories })).client.batchSendMessages(request));
  },
  'BatchSendMessages UNSUPPORTED': async () =>
    errorOf((await serveExternalNode()).batchSendMessages({ texts: ['a', 'b'] })),

  'ListMessages INVALID_REQUEST': on(
    PLAIN,
    (client) => client.listMessages({ pageToken: '?' }),
    (client) => client.listMessages({ filter: { topic: 't', conversation: 'bob' } }),
    (client) => client.listMessages({ newestFirst: true, waitTimeout: SHORT_TIMEOUT }),
  ),
  'ListMessages RESUME_TOKEN_EXPIRED': all(
    afterEviction((client, pageToken) => client.listMessages({ pageToken })),
    on(PLAIN, async (client) => {
      const { resumeToken } = await (await serve()).client.listMessages({});
      return client.listMessages({ pageToken: resumeToken });
    }),
  ),
  'ListMessages DISK_FULL': async () => {
    const { client, resumeToken } = await serveWithFullDisk();
    return errorOf(client.listMessages({ pageToken: resumeToken, waitTimeout: SHORT_TIMEOUT }));
  },
  'ListMessages INVALID_STATE': on(COURSE, (client) => client.listMessages({ filter: { topic: 't' } })),

  'WatchRumors INVALID_REQUEST': on(
    PLAIN,
    (client) => client.watchRumors({ resumeToken: '?' }),
    (client) => client.watchRumors({ filter: { topic: 'a b' } }),
    (client) => client.watchRumors({ progressInterval: toDuration(99) }),
  ),
  'WatchRumors RESUME_TOKEN_EXPIRED': afterEviction((client, resumeToken) => client.watchRumors({ resumeToken })),
  'WatchRumors CLOSED': untilShutdown((client) => client.watchRumors({})),
  'WatchRumors DISK_FULL': async () => errorOf((await serveWithFullDisk()).client.watchRumors({})),
  'WatchRumors INVALID_STATE': on(COURSE, (client) => client.watchRumors({ filter: { topic: 't' } })),

  'AddPeer INVALID_ADDRESS': on(
    PLAIN,
    (client) => client.addPeer({ address: 'no port' }),
    async (client) => client.addPeer({ address: (await client.getNode({})).node?.gossipAddress ?? '' }),
  ),
  'AddPeer TOO_MANY_PEERS': withLimit(
    'configuredPeers',
    1,
    on(ISOLATED, (client) => client.addPeer({ address: '127.0.0.1:7' })),
  ),
  'RemovePeer INVALID_ADDRESS': on(PLAIN, (client) => client.removePeer({ address: 'no port' })),

  'ListMembers INVALID_STATE': on(PLAIN, (client) => client.listMembers({})),
  'ListMembers INVALID_REQUEST': on(
    MEMBER,
    (client) => client.listMembers({ pageToken: '?' }),
    (client) => client.listMembers({ filter: { states: [MemberState.MEMBER_STATE_UNSPECIFIED] } }),
    (client) => client.listMembers({ revision: 'r' }),
    (client) => client.listMembers({ waitTimeout: SHORT_TIMEOUT }),
  ),
  'WatchMembers INVALID_STATE': on(PLAIN, (client) => client.watchMembers({})),
  'WatchMembers CLOSED': untilShutdown((client) => client.watchMembers({})),
  'Join INVALID_STATE': all(
    on(PLAIN, (client) => client.join({ addresses: [SILENT_PEER] })),
    on(MEMBER, async (client) => {
      const { node } = await serve({ ...MEMBER, name: 'bob', membership: false });
      return client.join({ addresses: [node.info.gossipAddress] });
    }),
  ),
  'Join INVALID_REQUEST': on(
    MEMBER,
    (client) => client.join({}),
    (client) => client.join({ addresses: Array(65).fill(SILENT_PEER) }),
  ),
  'Join INVALID_ADDRESS': on(MEMBER, (client) => client.join({ addresses: ['no port'] })),
  'Join NAME_IN_USE': async () => {
    const options = { ...MEMBER, settings: { keepaliveInterval: 50, linkTimeout: 200, failureDelay: 100 } };
    const [first, second] = [await serve(options), await serve(options)];
    return errorOf(second.client.join({ addresses: [first.node.info.gossipAddress] }));
  },
  'Join TIMED_OUT': on(MEMBER, (client) => client.join({ addresses: [SILENT_PEER], timeout: SHORT_TIMEOUT })),
  'UpdateTags INVALID_STATE': on(PLAIN, (client) => client.updateTags({})),
  'UpdateTags INVALID_REQUEST': on(
    MEMBER,
    (client) => client.updateTags({ tags: { 'a b': '' } }),
    (client) => client.updateTags({ tags: { a: '' }, removeKeys: ['a'] }),
    (client) => client.updateTags({ tags: { a: 'x'.repeat(510) } }),
  ),
  'ForceLeave INVALID_STATE': all(
    on(PLAIN, (client) => client.forceLeave({ name: 'bob' })),
    on(MEMBER, (client) => client.forceLeave({ name: 'ann' })),
  ),
  'ForceLeave INVALID_REQUEST': on(MEMBER, (client) => client.forceLeave({})),
  'ForceLeave UNKNOWN_NODE': on(MEMBER, (client) => client.forceLeave({ name: 'bob' })),

  'SearchFiles INVALID_REQUEST': on(
    PLAIN,
    (client) => client.searchFiles({}),
    (client) => client.searchFiles({ keywords: Array(65).fill('x') }),
    (client) => client.searchFiles({ keywords: ['x'.repeat(8_193)] }),
    (client) => client.searchFiles({ keywords: ['x'], budget: 2n ** 63n }),
  ),
  'SearchFiles UNKNOWN_SEARCH': on(PLAIN, (client) => client.searchFiles({ searchId: 7 })),
  'SearchFiles TOO_MANY_SEARCHES': async () => {
    const client = (await startTestNetwork('line', 2)).node('n1');
    const search = () => begin(client.searchFiles({ keywords: ['x'] }));
    return withLimit('searches', 0, () => errorOf(search()))();
  },
  'SearchFiles INVALID_STATE': on(SIMPLE, (client) => client.searchFiles({ keywords: ['x'] })),
  'CancelSearch UNKNOWN_SEARCH': on(PLAIN, (client) => client.cancelSearch({ searchId: 7 })),
  'GiveUpMessages INVALID_REQUEST': on(PLAIN, (client) => client.giveUpMessages({})),
  'AnnounceRoute INVALID_STATE': on(SIMPLE, (client) => client.announceRoute({})),

  'ShareFile INVALID_REQUEST': on(
    PLAIN,
    (client) => client.shareFile(shareRequests({ $case: 'data', value: BYTES })),
    (client) => client.shareFile(shareRequests({ $case: 'name', value: 'a' }, { $case: 'name', value: 'b' })),
  ),
  'ShareFile INVALID_FILE': on(
    PLAIN,
    (client) => upload(client, '..'),
    (client) => upload(client, 'empty', new Uint8Array()),
    (client) => sharePath(client, '../outside'),
  ),
  'ShareFile UNKNOWN_FILE': on(PLAIN, (client) => sharePath(client, 'missing')),
  'ShareFile UNREADABLE_FILE': on(PLAIN, (client) => sharePath(client, `${'x'.repeat(300)}/file`)),
  'ShareFile FILE_CHANGED': async () => {
    const { client, directories } = await serve();
    const path = join(directories.shared, 'file');
    writeFileSync(path, 'x');
    const sync = vi.spyOn(BlockStore.prototype, 'sync').mockImplementation(async () => utimesSync(path, 1, 1));
    return errorOf(sharePath(client, 'file')).finally(() => sync.mockRestore());
  },
  'ShareFile TOO_MANY_FILES': withLimit(
    'sharedFiles',
    1,
    on(PLAIN, (client) => upload(client, 'a').then(() => upload(client, 'b'))),
  ),
  'ShareFile MISSING_SCOPE': async () => {
    const { client, metadata } = await serveWithToken();
    return errorOf(sharePath(client, 'file', metadata));
  },

  'DownloadFile INVALID_REQUEST': on(PLAIN, (client) => client.downloadFile({ ...DOWNLOAD, metahash: 'ab' })),
  'DownloadFile INVALID_FILE': on(PLAIN, (client) => client.downloadFile({ ...DOWNLOAD, name: '' })),
  'DownloadFile NO_SOURCE': on(PLAIN, (client) => client.downloadFile({ ...DOWNLOAD, sources: [] })),
  'DownloadFile INVALID_STATE': on(PLAIN, async (client) => {
    await begin(client.downloadFile(DOWNLOAD));
    return begin(client.downloadFile({ ...DOWNLOAD, name: 'other' }));
  }),
  'DownloadFile TOO_MANY_FILES': all(
    ...(['concurrentDownloads', 'sharedFiles'] as const).map((limit) =>
      withLimit(
        limit,
        0,
        on(PLAIN, (client) => client.downloadFile(DOWNLOAD)),
      ),
    ),
  ),
  'DownloadFile SOURCES_UNRESPONSIVE': async () =>
    errorOf((await startTestNetwork('line', 2)).node('n1').downloadFile({ ...DOWNLOAD, sources: ['n2'] })),
  'DownloadFile DOWNLOAD_CANCELED': on(PLAIN, async (client) => {
    const download = await begin(client.downloadFile(DOWNLOAD));
    await client.cancelDownload(DOWNLOAD);
    return download.rest();
  }),
  'DownloadFile CORRUPT_FILE': async () => {
    const { node } = await startTestNetwork('line', 2);
    await upload(node('n2'), 'file');
    // The hash of a chunk identifies a block that is not a metafile.
    const metahash = createHash('sha256').update(BYTES).digest('hex');
    return errorOf(node('n1').downloadFile({ metahash, name: 'copy', sources: ['n2'] }));
  },
  'ReadFile UNKNOWN_FILE': on(PLAIN, (client) => client.readFile(DOWNLOAD)),
  'ReadFile INVALID_STATE': async () => {
    const { networks, node } = await startTestNetwork('line', 2);
    const metahash = (await upload(node('n2'), 'file', new Uint8Array(8_192))).file?.metahash ?? '';
    // The metafile fits in a datagram of this size, but the chunk does not.
    await networks.addFaults({ faults: [{ kind: { $case: 'mtu', value: 500n } }] });
    await errorOf(node('n1').downloadFile({ metahash, name: 'copy', sources: ['n2'] }));
    return errorOf(node('n1').readFile({ metahash }));
  },
  'CancelDownload UNKNOWN_FILE': on(PLAIN, (client) => client.cancelDownload(DOWNLOAD)),
  'DeleteFile INVALID_REQUEST': on(PLAIN, (client) => client.deleteFile({ metahash: 'ab' })),
  'DeleteFile UNKNOWN_FILE': on(PLAIN, (client) => client.deleteFile(DOWNLOAD)),

  'AwaitRumors INVALID_REQUEST': on(
    PLAIN,
    (client) => client.awaitRumors({ versionVector: [{ lastId: 1 }] }),
    (client) => client.awaitRumors({ versionVector: [{ origin: 'x'.repeat(256), lastId: 1 }] }),
    (client) => client.awaitRumors({ versionVector: [{ origin: 'bob' }] }),
  ),
  'AwaitRumors TIMED_OUT': on(PLAIN, (client) =>
    client.awaitRumors({ versionVector: FIRST_RUMOR, timeout: SHORT_TIMEOUT }),
  ),
  'AwaitRumors MESSAGE_SKIPPED': async () => {
    const { networks, node } = await startTestNetwork('line', 1, { settings: { maxLogEntries: 10 } });
    for (let count = 0; count < 30; count++) await node('n1').sendMessage({ text: 'x' });
    await networks.addNodes({ nodes: [{ name: 'n2', neighbors: ['n1'] }] });
    return errorOf(node('n2').awaitRumors({ versionVector: [{ origin: 'n1', lastId: 1 }], failIfSkipped: true }));
  },
  'AwaitRumors INVALID_STATE': async () => {
    const { networks, node } = await startTestNetwork('line', 2, COURSE);
    await node('n1').sendMessage({ text: 'old', minReplicas: 2 });
    await networks.addFaults({ faults: [{ kind: { $case: 'linkFailure', value: {} } }] });
    await networks.restartNodes({ nodes: { names: ['n1'] } });
    await node('n1').sendMessage({ text: 'new' });
    return errorOf(node('n2').awaitRumors({ versionVector: FIRST_RUMOR }));
  },
  'WatchEvents INVALID_REQUEST': on(PLAIN, (client) =>
    client.watchEvents({ kinds: [EventKind.EVENT_KIND_UNSPECIFIED] }),
  ),
  'WatchEvents CLOSED': untilShutdown((client) => client.watchEvents({})),
  'Shutdown HANDOVER_FAILED': on(ISOLATED, (client) =>
    client.sendMessage({ text: 'x' }).then(() => client.shutdown({})),
  ),
  'Shutdown CLOSED': async () => {
    const { client, node } = await serve(PLAIN);
    node.pause();
    return errorOf(client.shutdown({}));
  },
};

const PROVOCATIONS = [
  ...sendProvocations('SendMessage', (client, options) => client.sendMessage({ text: 'x', ...options })),
  ...sendProvocations('BatchSendMessages', (client, { text = 'x', ...options }) =>
    client.batchSendMessages({ texts: [text], ...options }),
  ),
  ...Object.entries(OTHER_PROVOCATIONS),
];

const LISTED_ERRORS = listErrors();

test('every error that node.proto lists has a provocation, and every provocation is listed', () => {
  expect(new Set(PROVOCATIONS.map(([title]) => title))).toEqual(new Set(LISTED_ERRORS.map(({ title }) => title)));
});

test.each(LISTED_ERRORS.map((error) => [error.title, error] as const))(
  '%s has the listed status code and metadata',
  { tags: ['slow'] },
  async (title, { code, reason, metadata }) => {
    const provocations = PROVOCATIONS.filter(([each]) => each === title).map(([, provoke]) => provoke);
    const errors = [await all(...provocations)()].flat();
    for (const error of errors) expect([Status[error.code], error.reason], error.message).toEqual([code, reason]);
    // Some keys apply to only one of the causes.
    expect(errors.flatMap((error) => Object.keys(error.metadata))).toEqual(expect.arrayContaining([...metadata]));
  },
);
