// Runs the checks of files, search and relaying in virtual time against a model node with injected faults. Each fault
// must violate exactly the expected requirements, because several of them carry points.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { sha256 } from '../../../src/core/hashing/sha256.js';
import {
  type DataReply,
  type DataRequest,
  dataReply,
  dataRequest,
  type SearchReply,
  type SearchRequest,
  searchReply,
  searchRequest,
  searchResult,
  status,
  want,
} from '../../../src/core/protocol/packet.js';
import { FILE_CHECKS } from '../../../src/coursework/conformance/checks/files.js';
import { RELAYING_CHECKS } from '../../../src/coursework/conformance/checks/relaying.js';
import { SEARCH_CHECKS } from '../../../src/coursework/conformance/checks/search.js';
import { SHARED_FILES } from '../../../src/coursework/conformance/fixtures.js';
import { InconclusiveError, ViolationError } from '../../../src/coursework/conformance/requirement.js';
import type { ClientCall } from '../../../src/testbed/scenario/programs/commands.js';
import type { WirePacket } from '../../../src/wire/codec.js';
import { ScriptedHarness } from './scripted-harness.js';

/** Maps each deviation of the model node to the requirements that the checks must report as violated. */
const FAULTS = {
  'uses chunks of 4,096 bytes': 'F1',
  'hashes the file instead of the metafile': 'F2',
  'serves only metafiles': 'F3 Q22',
  'does not relay data requests': 'F3',
  'does not relay data replies': 'F3',
  'does not relay search replies': 'Q2',
  'keeps the hop limit of data replies': 'F19',
  'relays search replies with hop limit 0': 'Q23',
  'relays data requests under its own name': 'F3',
  'accepts corrupted metafiles': 'F4',
  'accepts corrupted chunks': 'F4',
  'accepts corrupted chunks, and abandons a download after a corrupted metafile': 'F4',
  'never retransmits': 'F5',
  'saves the chunks in reverse order': 'F10 Q21',
  'requires every keyword to match': 'Q1',
  'does not forward a search that matches': 'Q2',
  'numbers chunks from 0': 'Q2',
  'sends budgets of 0': 'Q13',
  'drops the remainder of the budget': 'Q3',
  'doubles the budget beyond 32': 'Q4',
  'keeps searching after two matches': 'Q4',
  'repeats a search with a given budget': 'Q13',
  'treats all searches of an origin as duplicates': 'Q3 Q6',
  'forgets the sources that a search found': 'Q21',
  'lists chunks that it has not received': 'Q22',
  'ignores search results': 'O16 Q21',
} as const;

/** Behavior that is unusual but correct. */
const VARIANTS = [
  'has no fault',
  'misses every first reply and retransmits after 10 s',
  'takes 3 s to index a file',
  'abandons a download after a corrupted block',
  'lists chunks in descending order',
  'stops a search before the budget reaches 32',
  'gives the sender a share of the budget',
] as const;

type Deviation = keyof typeof FAULTS | (typeof VARIANTS)[number];
type Unicast = DataRequest | DataReply | SearchReply;

const toHex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');

function split(bytes: Uint8Array, size: number): Uint8Array[] {
  return Array.from({ length: Math.ceil(bytes.length / size) }, (_, i) => bytes.subarray(i * size, (i + 1) * size));
}

/** A node that shares, downloads and searches, like examples/guide/search.py. */
class ModelNode extends ScriptedHarness {
  private readonly nextHops = new Map<string, number>();
  /** Blocks, file names, pending requests and sources, each keyed by a hash in hexadecimal. */
  private readonly blocks = new Map<string, Uint8Array>();
  private readonly files = new Map<string, string>();
  private readonly pending = new Map<string, () => void>();
  private readonly sources = new Map<string, string>();
  private readonly abandoned = new Set<string>();
  private readonly acceptedAt = new Map<string, number>();
  private readonly foundLines = new Set<string>();
  private fullMatches = 0;

  constructor(
    private readonly deviation: Deviation,
    private readonly peerCount: number,
    directory: string,
  ) {
    super((packet, from) => this.receive(packet, from), directory);
  }

  override async tryClient(call: ClientCall) {
    const { file = '', request, keywords, budget } = call;
    const source = call.dest ?? this.sources.get(request ?? '');
    if (keywords !== undefined) this.search(keywords.split(','), Number(budget ?? 2), budget === undefined);
    else if (request === undefined)
      this.after(this.has('takes 3 s to index a file') ? 3_000 : 0, () => this.share(file));
    else if (source !== undefined) this.download(file, request, source);
    return super.tryClient(call);
  }

  private has(deviation: Deviation): boolean {
    return this.deviation === deviation;
  }

  private receive(packet: WirePacket, from: number): void {
    if (packet.kind === 'rumor') {
      this.nextHops.set(packet.origin, from);
      this.emit(status([want(packet.origin, packet.id + 1)]), from);
    } else if (packet.kind === 'searchRequest') this.onSearch(packet, from);
    else if ('destination' in packet && packet.destination !== this.name) this.relay(packet as Unicast);
    else if (packet.kind === 'dataRequest') this.serve(packet);
    else if (packet.kind === 'dataReply') this.onData(packet);
    else if (packet.kind === 'searchReply' && !this.has('ignores search results')) this.onResults(packet);
  }

  private relay(packet: Unicast): void {
    const { kind, hopLimit } = packet;
    if (kind === 'dataRequest' && this.has('does not relay data requests')) return;
    if (kind === 'dataReply' && this.has('does not relay data replies')) return;
    if (kind === 'searchReply' && this.has('does not relay search replies')) return;
    if (hopLimit === 0 && !(kind === 'searchReply' && this.has('relays search replies with hop limit 0'))) return;
    const isKept = kind === 'dataReply' && this.has('keeps the hop limit of data replies');
    const isRenamed = kind === 'dataRequest' && this.has('relays data requests under its own name');
    const origin = isRenamed ? this.name : packet.origin;
    this.route({ ...packet, origin, hopLimit: isKept ? hopLimit : Math.max(0, hopLimit - 1) });
  }

  private route(packet: Unicast): void {
    const nextHop = this.nextHops.get(packet.destination);
    if (nextHop !== undefined) this.emit(packet, nextHop);
  }

  private share(name: string): void {
    const bytes = Buffer.from(SHARED_FILES[`_SharedFiles/${name}`] as string, 'latin1');
    const chunks = split(bytes, this.has('uses chunks of 4,096 bytes') ? 4_096 : 8_192);
    for (const chunk of chunks) this.blocks.set(toHex(sha256(chunk)), chunk);
    const metafile = Buffer.concat(chunks.map((chunk) => sha256(chunk)));
    const key = toHex(sha256(this.has('hashes the file instead of the metafile') ? bytes : metafile));
    this.blocks.set(key, metafile);
    this.files.set(key, name);
  }

  private serve({ origin, hashValue }: DataRequest): void {
    const key = toHex(hashValue);
    const block = this.blocks.get(key);
    if (block === undefined || (this.has('serves only metafiles') && !this.files.has(key))) return;
    this.route(dataReply(this.name, origin, 9, hashValue, block));
  }

  private listChunks(key: string): string[] {
    return split(this.blocks.get(key) ?? new Uint8Array(), 32).map(toHex);
  }

  /** Requests the first missing block, or saves the file if it is complete. */
  private download(name: string, key: string, source: string): void {
    this.files.set(key, name);
    const keys = [key, ...this.listChunks(key)];
    const missing = keys.findIndex((each) => !this.blocks.has(each));
    if (missing >= 0) {
      this.onLine(`DOWNLOADING ${missing === 0 ? `metafile of ${name}` : `${name} chunk ${missing}`} from ${source}`);
      this.fetch(keys[missing] as string, source, () => this.download(name, key, source));
      return;
    }
    const chunks = keys.slice(1).map((each) => this.blocks.get(each) as Uint8Array);
    if (this.has('saves the chunks in reverse order')) chunks.reverse();
    mkdirSync(join(this.directory, '_Downloads'), { recursive: true });
    writeFileSync(join(this.directory, '_Downloads', name), Buffer.concat(chunks));
    this.onLine(`RECONSTRUCTED file ${name}`);
  }

  private fetch(key: string, source: string, resume: () => void, isFirst = true): void {
    if (this.blocks.has(key) || this.abandoned.has(key)) return;
    const isSlow = this.has('misses every first reply and retransmits after 10 s');
    if (!(isSlow && isFirst)) this.pending.set(key, resume);
    this.route(dataRequest(this.name, source, 9, Buffer.from(key, 'hex')));
    if (!this.has('never retransmits'))
      this.after(isSlow ? 10_000 : 5_000, () => this.fetch(key, source, resume, false));
  }

  private onData({ hashValue, data }: DataReply): void {
    const key = toHex(hashValue);
    const resume = this.pending.get(key);
    const checksOnlyMetafiles = this.has(
      'accepts corrupted chunks, and abandons a download after a corrupted metafile',
    );
    const isTrusted = this.files.has(key)
      ? this.has('accepts corrupted metafiles')
      : this.has('accepts corrupted chunks') || checksOnlyMetafiles;
    if (resume === undefined || this.abandoned.has(key)) return;
    if (!isTrusted && toHex(sha256(data)) !== key) {
      if (checksOnlyMetafiles || this.has('abandons a download after a corrupted block')) this.abandoned.add(key);
      return;
    }
    this.pending.delete(key);
    this.blocks.set(key, data);
    resume();
  }

  private search(keywords: readonly string[], budget: number, isExpanding: boolean): void {
    if (this.fullMatches >= 2 && !this.has('keeps searching after two matches')) return;
    this.spread(searchRequest(this.name, budget, keywords));
    const limit = this.has('stops a search before the budget reaches 32') ? 16 : 32;
    const canDouble = budget < limit || this.has('doubles the budget beyond 32');
    if (canDouble && (isExpanding || this.has('repeats a search with a given budget')))
      this.after(1_000, () => this.search(keywords, 2 * budget, isExpanding));
  }

  private spread(request: SearchRequest, sender?: number): void {
    const excluded = this.has('gives the sender a share of the budget') ? undefined : sender;
    const others = [0, 1, 2].filter((peer) => peer < this.peerCount && peer !== excluded);
    for (const [i, peer] of others.entries()) {
      const extra = this.has('drops the remainder of the budget') ? 0 : i;
      const budget = Math.floor((request.budget - 1 + extra) / others.length);
      if (budget > 0 || this.has('sends budgets of 0')) this.emit({ ...request, budget }, peer);
    }
  }

  private onSearch(request: SearchRequest, sender: number): void {
    const { origin, keywords } = request;
    const id = this.has('treats all searches of an origin as duplicates') ? origin : `${origin} ${keywords.join()}`;
    if (this.now - (this.acceptedAt.get(id) ?? -Infinity) < 500) return;
    this.acceptedAt.set(id, this.now);
    const results = [...this.files].flatMap(([key, name]) => {
      const matches = keywords.filter((keyword) => name.includes(keyword));
      if (matches.length < (this.has('requires every keyword to match') ? keywords.length : 1)) return [];
      const chunks = this.listChunks(key);
      const isListed = (chunk: string) => this.blocks.has(chunk) || this.has('lists chunks that it has not received');
      const first = this.has('numbers chunks from 0') ? 0 : 1;
      const map = chunks.flatMap((chunk, i) => (isListed(chunk) ? first + i : []));
      if (this.has('lists chunks in descending order')) map.reverse();
      return searchResult(name, Buffer.from(key, 'hex'), map, chunks.length);
    });
    if (results.length > 0) this.route(searchReply(this.name, origin, 9, results));
    if (results.length === 0 || !this.has('does not forward a search that matches')) this.spread(request, sender);
  }

  private onResults({ origin, results }: SearchReply): void {
    for (const { fileName, metafileHash, chunkMap, chunkCount } of results) {
      const line = `FOUND match ${fileName} at ${origin} metafile=${toHex(metafileHash)} chunks=${chunkMap.join()}`;
      if (this.foundLines.has(line)) continue;
      this.foundLines.add(line);
      this.onLine(line);
      if (!this.has('forgets the sources that a search found')) this.sources.set(toHex(metafileHash), origin);
      if (chunkMap.length === chunkCount && ++this.fullMatches === 2) this.onLine('SEARCH FINISHED');
    }
  }
}

const root = mkdtempSync(join(tmpdir(), 'peerster-file-checks-'));
afterAll(() => rmSync(root, { recursive: true }));

/** Runs every check on a new node. Returns the violated requirements and the notes of the inconclusive checks. */
async function runChecks(deviation: Deviation): Promise<{ violated: string; inconclusive: string[] }> {
  const violated = new Set<string>();
  const inconclusive: string[] = [];
  for (const check of [...FILE_CHECKS, ...SEARCH_CHECKS, ...RELAYING_CHECKS]) {
    const node = new ModelNode(deviation, check.setup?.configuredPeers ?? 3, mkdtempSync(join(root, 'node-')));
    await check.run(node).catch((error: unknown) => {
      if (error instanceof ViolationError) violated.add(error.requirement);
      else if (error instanceof InconclusiveError) inconclusive.push(error.message);
      else throw error;
    });
  }
  return { violated: [...violated].sort().join(' '), inconclusive };
}

test.for(VARIANTS)('a node that %s passes every check of files and search', { tags: ['slow'] }, async (variant) => {
  expect(await runChecks(variant)).toEqual({ violated: '', inconclusive: [] });
});

test.for(Object.entries(FAULTS))(
  'a node that %s violates exactly "%s"',
  { tags: ['slow'] },
  async ([fault, expected]) => {
    expect((await runChecks(fault as Deviation)).violated).toBe(expected);
  },
);
