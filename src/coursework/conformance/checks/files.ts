// Conformance checks for file sharing, downloads and search (sections F and Q of docs/reference/protocol.md).
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import {
  type DataRequest,
  dataReply,
  dataRequest,
  rumor,
  type SearchReply,
  searchReply,
  searchRequest,
  searchResult,
} from '../../../core/protocol/packet.js';
import { stripLoggerFormat } from '../../../node/logging/line-reader.js';
import { keepCourseFields } from '../../../wire/course-fields.js';
import { explain } from '../../../wire/explain.js';
import { ALIGNED_FILE, bytesEqual, ChunkedFile, UNALIGNED_FILE } from '../fixtures.js';
import { type Check, expectLine, type Harness, type ScriptedPeer, SETTLE_TIME_MS } from '../harness/harness.js';
import { InconclusiveError, type Requirement, timingViolation, ViolationError } from '../requirement.js';

/** Base interval for repeating a request or polling for a downloaded file, in milliseconds. */
const POLL_INTERVAL_MS = 150;

const serveBlocksCheck: Check = {
  requirements: {
    F1: 'A node must split a file into chunks of 8,192 bytes.',
    F2: 'A node must concatenate the chunk hashes into a metafile and identify the file by the hash of that metafile.',
    F3: 'A node must answer a DataRequest with the requested block.',
    F6: 'A node must not append an empty chunk if the file size is a multiple of 8,192 bytes.',
    F15: 'A node must not answer a request for data that it does not have.',
  },
  needsSockets: true,
  setup: { sharesFiles: true },
  async run(harness) {
    const ann = harness.peer(0);
    await harness.announceRoute(ann, rumor('Ann', 1, 'hello from Ann'));
    await harness.runClient({ file: 'odd.bin' });
    await requestBlock(harness, ann, UNALIGNED_FILE, UNALIGNED_FILE.metahash, 'F2');
    harness.markPassed('F2');
    for (const hash of UNALIGNED_FILE.hashes) await requestBlock(harness, ann, UNALIGNED_FILE, hash, 'F1');
    harness.markPassed('F1', 'F3');
    await harness.runClient({ file: 'even.bin' });
    await requestBlock(harness, ann, ALIGNED_FILE, ALIGNED_FILE.metahash, 'F6');
    harness.markPassed('F6');
    const mark = ann.received.length;
    ann.send(dataRequest('Ann', harness.name, 9, new Uint8Array(32).fill(7)));
    await harness.wait(SETTLE_TIME_MS);
    const unexpected = ann.packets(mark).find((packet) => packet.kind === 'dataReply' && packet.hashValue[0] === 7);
    if (unexpected !== undefined) throw new ViolationError('F15', 'no reply to a request for an unknown hash');
  },
};

/**
 * Requests a metafile or chunk, and verifies that the data in the reply matches the hash. The request is repeated until
 * the reply deadline because the node may still be indexing the file. An empty reply means that the node does not have
 * the block, so it counts as no reply.
 *
 * Wrong data violates F3, except in the request that tests F2. Otherwise, a node that never serves a valid metafile
 * would leave F2 untested.
 */
async function requestBlock(
  harness: Harness,
  ann: ScriptedPeer,
  file: ChunkedFile,
  hash: Uint8Array,
  requirement: Requirement,
): Promise<void> {
  const mark = ann.received.length;
  const expectedPacket = dataReply(harness.name, 'Ann', 9, hash, file.block(hash) as Uint8Array);
  const end = harness.now + harness.deadlines.reply;
  while (harness.now < end) {
    ann.send(dataRequest('Ann', harness.name, 9, hash));
    const reply = await harness.waitFor(
      () =>
        ann.packetsOf('dataReply', mark).find(({ hashValue, data }) => data.length > 0 && bytesEqual(hashValue, hash)),
      2 * POLL_INTERVAL_MS,
    );
    if (reply === undefined) continue;
    if (!bytesEqual(new ChunkedFile(reply.data).hashes[0] ?? new Uint8Array(0), hash))
      throw new ViolationError(requirement === 'F2' ? 'F2' : 'F3', [
        'data that matches the requested hash',
        expectedPacket,
      ]);
    return;
  }
  throw timingViolation(
    requirement,
    ['a DataReply with the requested block', expectedPacket],
    harness.deadlines.reply,
    'no DataReply with data',
  );
}

/** Checks a download from a peer that responds correctly to every request. */
const downloadCheck: Check = {
  requirements: {
    F10: 'A node must download a file from the source that the user specified.',
    O14: 'A node must print a DOWNLOADING line with the source of each block that it downloads.',
    O15: 'A node must print a RECONSTRUCTED line when a download completes.',
  },
  needsSockets: true,
  async run(harness) {
    const ann = harness.peer(0);
    await harness.announceRoute(ann, rumor('Ann', 1, 'hello from Ann'));
    ann.onPacket = (packet) =>
      packet.kind === 'dataRequest' && respondToRequest(ann, packet, UNALIGNED_FILE, (data) => [data]);
    await harness.runClient({ file: 'odd.bin', request: UNALIGNED_FILE.metahashHex, dest: 'Ann' });
    const hasRequest = () => ann.packetsOf('dataRequest').length > 0;
    await harness.expect('F10', 'a DataRequest sent to the next hop toward Ann', hasRequest);
    const result = await waitForDownload(harness, 'odd.bin', UNALIGNED_FILE.bytes.length, () => false);
    const expected = 'a copy of the shared file in _Downloads/odd.bin';
    if (result === undefined) throw timingViolation('F10', expected, DOWNLOAD_TIMEOUT_MS, 'no complete file');
    if (!bytesEqual(result, UNALIGNED_FILE.bytes)) throw new ViolationError('F10', expected, 'different contents');
    harness.markPassed('F10');
    await expectLine(harness, 'O14', 'DOWNLOADING metafile of odd.bin from Ann');
    await expectLine(harness, 'O14', 'DOWNLOADING odd.bin chunk 1 from Ann');
    await expectLine(harness, 'O14', 'DOWNLOADING odd.bin chunk 3 from Ann');
    await expectLine(harness, 'O15', 'RECONSTRUCTED file odd.bin');
  },
};

/**
 * Checks downloads from a peer that responds to each request with a corrupted block, followed by two copies of the
 * correct block.
 */
const corruptedDownloadCheck: Check = {
  requirements: {
    F4: 'A node must accept a DataReply only if its data matches the requested hash.',
    B4: 'A node must keep running if it receives the final DataReply twice.',
  },
  needsSockets: true,
  async run(harness) {
    const ann = harness.peer(0);
    await harness.announceRoute(ann, rumor('Ann', 1, 'hello from Ann'));
    await downloadWithCorruption(harness, ann, 'odd.bin', UNALIGNED_FILE);
    await downloadWithCorruption(harness, ann, 'even.bin', ALIGNED_FILE);
    harness.markPassed('F4');
    await harness.sendAndAwaitAck(ann, rumor('Bob', 1, 'still there?'));
  },
};

async function downloadWithCorruption(
  harness: Harness,
  ann: ScriptedPeer,
  name: string,
  file: ChunkedFile,
): Promise<void> {
  const toReplies = (data: Uint8Array) => [data.map((byte, i) => (i === 0 ? byte ^ 1 : byte)), data, data];
  ann.onPacket = (packet) => packet.kind === 'dataRequest' && respondToRequest(ann, packet, file, toReplies);
  const mark = ann.received.length;
  const hasUnknownRequest = () =>
    ann.packetsOf('dataRequest', mark).some(({ hashValue }) => file.block(hashValue) === undefined);
  await harness.runClient({ file: name, request: file.metahashHex, dest: 'Ann' });
  if ((await harness.waitFor(() => ann.packetsOf('dataRequest', mark)[0])) === undefined)
    throw new InconclusiveError('the node sent no DataRequest (F10)');
  harness.violatedByCrash = 'B4';
  const result = await waitForDownload(harness, name, file.bytes.length, hasUnknownRequest);
  if (hasUnknownRequest())
    throw new ViolationError(
      'F4',
      'requests only for the hashes in the correct metafile',
      'a request for a hash from a corrupted metafile',
    );
  if (result === undefined) throw new InconclusiveError('the download did not finish');
  if (!bytesEqual(result, file.bytes))
    throw new ViolationError('F4', 'a download identical to the shared file', 'a file that contains corrupted data');
}

/** Sends one DataReply for each payload that `toReplies` derives from the requested block. */
function respondToRequest(
  ann: ScriptedPeer,
  { origin, destination, hashValue }: DataRequest,
  file: ChunkedFile,
  toReplies: (block: Uint8Array) => readonly Uint8Array[],
): void {
  const data = file.block(hashValue);
  if (data === undefined) return;
  for (const each of toReplies(data)) ann.send(dataReply(destination, origin, 9, hashValue, each));
}

/**
 * Polls until the downloaded file has `length` bytes, and returns its contents. Returns undefined on timeout or if
 * `shouldAbort` returns true.
 */
async function waitForDownload(
  harness: Harness,
  name: string,
  length: number,
  shouldAbort: () => boolean,
): Promise<Uint8Array | undefined> {
  const end = harness.now + DOWNLOAD_TIMEOUT_MS;
  while (harness.now < end && !shouldAbort()) {
    const bytes = await readFile(join(harness.directory, '_Downloads', name)).catch(() => undefined);
    if (bytes?.length === length) return bytes;
    await harness.wait(POLL_INTERVAL_MS / 3);
  }
  return undefined;
}

/**
 * Timeout for downloading a file of three chunks, in milliseconds. The timeout allows for one retransmission, which
 * nodes of the EPFL course send after 5 s.
 */
const DOWNLOAD_TIMEOUT_MS = 8_000;

/** Time during which a repeated search request counts as a duplicate (Q6), in milliseconds. */
const DUPLICATE_WINDOW_MS = 500;
/** Delay after which a repeated search request is certain to be treated as a new request, in milliseconds. */
const SEARCH_RETRY_DELAY_MS = DUPLICATE_WINDOW_MS + 200;

const searchResponseCheck: Check = {
  requirements: {
    Q1: 'A node must match keywords anywhere in a file name. Matching is case-sensitive, and * is a wildcard.',
    Q2: 'A node must both answer and forward a matching search. The reply must contain the file name, metahash, 1-based chunk map and chunk count.',
    Q3: 'A node must decrement the search budget and split the remainder as evenly as possible among its other neighbors.',
    Q6: 'A node must drop a duplicate search request that arrives within 0.5 s.',
  },
  needsSockets: true,
  setup: { sharesFiles: true },
  async run(harness) {
    const [ann, b, c] = [harness.peer(0), harness.peer(1), harness.peer(2)];
    checkResult(await shareAndSearch(harness, ann), expectedReply(harness));
    await checkBudgets(harness, [b, c], ['2, 2']);
    harness.markPassed('Q2', 'Q3');
    await checkDuplicates(harness, ann, b);
    harness.markPassed('Q6');
    await checkPatterns(harness, ann);
  },
};

/** Checks the encoding of a search reply. The check is separate so that a violation of W7 cannot hide one of Q2. */
const chunkMapCheck: Check = {
  requirements: { W7: 'A node must encode chunk maps as packed repeated fields.' },
  needsSockets: true,
  setup: { sharesFiles: true },
  async run(harness) {
    await shareAndSearch(harness, harness.peer(0));
    checkPackedMaps(harness.peer(0));
  },
};

/**
 * Shares a file, searches for it by its full name because partial matches belong to Q1, and returns the reply. The node
 * may still be indexing the file, so the request is repeated once after the duplicate window has passed.
 */
async function shareAndSearch(harness: Harness, ann: ScriptedPeer): Promise<SearchReply> {
  await harness.announceRoute(ann, rumor('Ann', 1, 'hello from Ann'));
  await harness.runClient({ file: 'reading-list.txt' });
  ann.send(searchRequest('Ann', 5, ['reading-list.txt']));
  const first = await harness.waitFor(() => ann.packetsOf('searchReply')[0], SEARCH_RETRY_DELAY_MS);
  if (first !== undefined) return first;
  ann.send(searchRequest('Ann', 5, ['reading-list.txt']));
  const expected = ['a SearchReply that lists the file', expectedReply(harness)] as const;
  return harness.expect('Q2', expected, () => ann.packetsOf('searchReply')[0]);
}

function expectedReply(harness: Harness): SearchReply {
  return searchReply(harness.name, 'Ann', 9, [searchResult('reading-list.txt', UNALIGNED_FILE.metahash, [1, 2, 3], 3)]);
}

function checkResult({ destination, results }: SearchReply, expectedPacket: SearchReply): void {
  const [result] = results;
  const map = result?.chunkMap.join(',');
  if (destination !== 'Ann')
    throw new ViolationError('Q2', ['destination Ann', expectedPacket], `destination ${destination}`);
  if (result?.fileName !== 'reading-list.txt')
    throw new ViolationError('Q2', ['the file name reading-list.txt', expectedPacket], result?.fileName ?? 'no result');
  if (Buffer.compare(result.metafileHash, UNALIGNED_FILE.metahash) !== 0)
    throw new ViolationError('Q2', ['the metahash of the file', expectedPacket]);
  if (map !== '1,2,3' || result.chunkCount !== 3)
    throw new ViolationError('Q2', ['chunks 1,2,3 of 3', expectedPacket], `chunks ${map} of ${result.chunkCount}`);
}

/** Verifies that each search result encodes its chunk map as a single packed field (W7). */
function checkPackedMaps(ann: ScriptedPeer): void {
  const reply = ann.received.find(({ packet }) => packet?.kind === 'searchReply');
  if (reply === undefined) return;
  const message = explain(keepCourseFields(reply.bytes), 'course').fields[0]?.value;
  const results =
    message !== undefined && 'message' in message ? message.fields.filter(({ name }) => name === 'results') : [];
  for (const { value } of results) {
    const maps = 'message' in value ? value.fields.filter(({ name }) => name === 'chunk_map') : [];
    if (maps.length !== 1 || maps[0]?.wireType !== 'bytes')
      throw new ViolationError('W7', 'chunk_map encoded as a single packed field', `${maps.length} chunk_map fields`);
  }
}

/**
 * Waits for the first search request at each of `peers`, and verifies how the node split the budget.
 *
 * @param acceptable The valid splits, each as a comma-separated list of budgets in ascending order.
 */
async function checkBudgets(
  harness: Harness,
  peers: readonly ScriptedPeer[],
  acceptable: readonly string[],
): Promise<void> {
  const budgets = () =>
    peers.flatMap((peer) => peer.packetsOf('searchRequest').slice(0, 1)).map(({ budget }) => budget);
  await harness.waitFor(() => budgets().length === peers.length);
  const got = budgets()
    .toSorted((one, other) => one - other)
    .join(', ');
  if (got === '') throw new InconclusiveError('the node sent no search request', { kind: 'silent' });
  if (!acceptable.includes(got))
    throw timingViolation(
      'Q3',
      `budgets ${acceptable.join(' or ')} sent to ${peers.length} neighbors`,
      harness.deadlines.reply,
      got,
    );
}

async function checkDuplicates(harness: Harness, ann: ScriptedPeer, other: ScriptedPeer): Promise<void> {
  const forwarded = () => other.packetsOf('searchRequest').filter(({ keywords }) => keywords[0] === 'twice').length;
  for (let i = 0; i < 2; i++) ann.send(searchRequest('Ann', 5, ['twice']));
  await harness.expect('Q2', 'a forwarded search request', () => forwarded() > 0);
  await harness.wait(SETTLE_TIME_MS);
  if (forwarded() > 1)
    throw timingViolation(
      'Q6',
      'the node to drop the duplicate request',
      DUPLICATE_WINDOW_MS,
      `${forwarded()} copies were forwarded`,
    );
}

async function checkPatterns(harness: Harness, ann: ScriptedPeer): Promise<void> {
  const start = ann.received.length;
  ann.send(searchRequest('Ann', 2, ['list']));
  await harness.expect('Q1', 'a reply to the search for "list"', () => ann.packetsOf('searchReply', start)[0]);
  const mark = ann.received.length;
  ann.send(searchRequest('Ann', 2, ['LIST']));
  ann.send(searchRequest('Ann', 2, ['read*list']));
  const hits = () => ann.packetsOf('searchReply', mark).length;
  await harness.expect('Q1', 'a reply to the search for "read*list"', () => hits() > 0);
  await harness.wait(SETTLE_TIME_MS);
  if (hits() > 1) throw new ViolationError('Q1', 'no reply to the search for "LIST"');
}

const originBudgetCheck: Check = {
  requirements: {
    Q3: 'A node must decrement the budget of its own searches too. For example, a budget of 5 leaves 4 for its neighbors.',
  },
  needsSockets: true,
  async run(harness) {
    const peers = [harness.peer(0), harness.peer(1), harness.peer(2)];
    await harness.runClient({ keywords: 'list', budget: '5' });
    // In 2018, some nodes did not subtract their own hop from the budget.
    await checkBudgets(
      harness,
      peers,
      harness.deadlines.course.decrementsAtOrigin ? ['1, 1, 2'] : ['1, 1, 2', '1, 2, 2'],
    );
  },
};

/**
 * Checks the output of a search. The two matches are different files on different nodes, so the search finishes
 * regardless of how the node counts full matches (Q5).
 */
const searchOutputCheck: Check = {
  requirements: {
    Q7: 'A node must print each match once per replying node, and print SEARCH FINISHED only once.',
    O16: 'A node must print a FOUND line for each search result.',
    O17: 'A node must print SEARCH FINISHED when a search completes.',
  },
  needsSockets: true,
  async run(harness) {
    await startSearch(harness);
    for (let i = 0; i < 2; i++) sendMatch(harness, 'Ann', UNALIGNED_FILE);
    await expectLine(
      harness,
      'O16',
      `FOUND match reading-list.txt at Ann metafile=${UNALIGNED_FILE.metahashHex} chunks=1,2,3`,
    );
    sendMatch(harness, 'Bob', ALIGNED_FILE);
    await expectLine(harness, 'O17', 'SEARCH FINISHED');
    sendMatch(harness, 'Bob', ALIGNED_FILE);
    await harness.wait(SETTLE_TIME_MS);
    const found = countLines(harness, /^FOUND match reading-list\.txt at Ann/);
    const finished = countLines(harness, FINISHED_LINE);
    if (found > 1 || finished > 1)
      throw new ViolationError(
        'Q7',
        'each FOUND line once and SEARCH FINISHED once',
        `FOUND lines: ${found}, SEARCH FINISHED lines: ${finished}`,
      );
  },
};

const fullMatchCheck: Check = {
  requirements: {
    Q5: 'A node must count a search result as a full match if the replying node has every chunk of the file.',
  },
  needsSockets: true,
  async run(harness) {
    const isFinished = () => countLines(harness, FINISHED_LINE) > 0;
    await startSearch(harness);
    sendMatch(harness, 'Ann', UNALIGNED_FILE);
    sendMatch(harness, 'Cat', ALIGNED_FILE, 1);
    sendMatch(harness, 'Ann', UNALIGNED_FILE);
    await harness.wait(2 * SETTLE_TIME_MS);
    if (isFinished()) throw new ViolationError('Q5', 'the search to continue after only one full match');
    sendMatch(harness, 'Bob', UNALIGNED_FILE);
    if (await harness.waitFor(isFinished)) return;
    // A second file shows whether the node counts matches differently or never prints the line.
    sendMatch(harness, 'Cat', ALIGNED_FILE);
    if (!(await harness.waitFor(isFinished)))
      throw new InconclusiveError('the node did not print SEARCH FINISHED (O17)');
    throw timingViolation('Q5', 'the same file on two nodes to count as two full matches', harness.deadlines.reply);
  },
};

const FINISHED_LINE = /^SEARCH FINISHED\s*$/;

/** Starts a search for "list", and waits until the node has sent a request. */
async function startSearch(harness: Harness): Promise<void> {
  await harness.runClient({ keywords: 'list', budget: '5' });
  const hasRequest = () => harness.peers.some((peer) => peer.packetsOf('searchRequest').length > 0);
  if (!(await harness.waitFor(hasRequest)))
    throw new InconclusiveError('the node sent no search request', { kind: 'silent' });
}

/** Sends a search reply in which `origin` reports that it has the first `chunks` chunks of a file. */
function sendMatch(
  harness: Harness,
  origin: 'Ann' | 'Bob' | 'Cat',
  file: ChunkedFile,
  chunks = file.hashes.length,
): void {
  const name = file === UNALIGNED_FILE ? 'reading-list.txt' : 'shopping-list.txt';
  const map = Array.from({ length: chunks }, (_, i) => i + 1);
  const peer = harness.peer(['Ann', 'Bob', 'Cat'].indexOf(origin));
  peer.send(searchReply(origin, harness.name, 9, [searchResult(name, file.metahash, map, file.hashes.length)]));
}

/** Counts the output lines that match `pattern`. A line that the node both prints and logs counts only once. */
function countLines({ transcript }: Harness, pattern: RegExp): number {
  const lines = transcript.flatMap((entry) =>
    entry.kind === 'line' && pattern.test(stripLoggerFormat(entry.text)) ? entry.text : [],
  );
  const plain = lines.filter((line) => pattern.test(line)).length;
  return Math.max(plain, lines.length - plain);
}

const expandingRingCheck: Check = {
  requirements: {
    Q4: 'A node must start a search with a budget of 2 if no budget is given, and double the budget on each retry.',
  },
  setup: { configuredPeers: 1 },
  async run(harness) {
    const only = harness.peer(0);
    await harness.runClient({ keywords: 'list' });
    const budgets = () => only.packetsOf('searchRequest').map(({ budget }) => budget);
    if ((await harness.waitFor(() => budgets().length > 0)) === undefined)
      throw new InconclusiveError('the node sent no search request', { kind: 'silent' });
    await harness.waitFor(() => budgets().length > 2, 2 * harness.deadlines.reply);
    // Q3 covers whether the node subtracts its own hop.
    const acceptable = ['1, 3, 7', '2, 4, 8'];
    if (!acceptable.includes(budgets().slice(0, 3).join(', ')))
      throw timingViolation(
        'Q4',
        `budgets ${acceptable.join(' or ')} sent to the only neighbor`,
        1_000,
        budgets().join(', '),
      );
  },
  needsSockets: true,
};

export const FILE_CHECKS: readonly Check[] = [
  corruptedDownloadCheck,
  downloadCheck,
  serveBlocksCheck,
  expandingRingCheck,
  searchResponseCheck,
  chunkMapCheck,
  originBudgetCheck,
  searchOutputCheck,
  fullMatchCheck,
];
