// Conformance checks for file search (section Q of docs/reference/protocol.md).
//
// As in files.ts, a requirement that carries points in the default grade is tested before any other requirement of the
// same check, so that another violation cannot hide it.
import { type SearchReply, searchReply, searchRequest, searchResult } from '../../../core/protocol/packet.js';
import { stripLoggerFormat } from '../../../node/logging/line-reader.js';
import { keepCourseFields } from '../../../wire/course-fields.js';
import { explain } from '../../../wire/explain.js';
import { ALIGNED_FILE, type ChunkedFile, UNALIGNED_FILE } from '../fixtures.js';
import { type Check, expectLine, type Harness, type ScriptedPeer, SETTLE_TIME_MS } from '../harness/harness.js';
import { InconclusiveError, timingViolation, ViolationError } from '../requirement.js';
import { announceAnn } from './files.js';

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
  await announceAnn(harness);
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

export const SEARCH_CHECKS: readonly Check[] = [
  expandingRingCheck,
  searchResponseCheck,
  chunkMapCheck,
  originBudgetCheck,
  searchOutputCheck,
  fullMatchCheck,
];
