// The program that interleaving.test.ts runs. Usage: node PROGRAM SEED DIRECTORY persistent|temporary
//
// Several clients upload, download, read and delete files on one node at the same time, and cancel some of their calls.
// Each client has its own file names, so the expected content of every name is known. The files have chunks in common,
// so one client reuses the chunks that another client frees. The program prints a dot for each operation. It prints
// "passed" and exits on its own if all checks pass and the node stops.

import assert from 'node:assert/strict';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { CHUNK_BYTES } from '../../../../src/core/hashing/blocks.js';
import { Random } from '../../../../src/core/protocol/random.js';
import { EmbeddedNode } from '../../../../src/index.js';
import { seededBytes } from '../../../support/bytes.js';

const CLIENTS = 5;
const NAMES_PER_CLIENT = 3;
const OPERATIONS_PER_CLIENT = 12;
const ROUNDS = 2;
/** File sizes in chunks: less than a page, more than a page, more than one read of an upload, and a hash tree. */
const CHUNK_COUNTS = [1, 3, 20, 70, 140, 300];
const COMMON_BYTES = seededBytes(400 * CHUNK_BYTES);
const SETTINGS = { antiEntropy: 100, idRecoveryTimeout: 20 };

const [seed = '', directory = '', mode] = process.argv.slice(2);
const data = mode === 'persistent' ? join(directory, 'data') : undefined;
const downloads = join(directory, 'downloads');

interface File {
  readonly metahash: string;
  readonly bytes: Buffer;
}

/** Returns content with a unique first chunk. The other chunks are either unique or common to many files. */
function makeContent(random: Random): Buffer {
  const length = (CHUNK_COUNTS[random.below(CHUNK_COUNTS.length)] as number) * CHUNK_BYTES - random.below(100);
  const bytes = Buffer.from(seededBytes(length, random.below(2 ** 30)));
  const from = random.below(100) * CHUNK_BYTES;
  if (length > CHUNK_BYTES && random.chance(0.5))
    bytes.set(COMMON_BYTES.subarray(from, from + length - CHUNK_BYTES), CHUNK_BYTES);
  return bytes;
}

/** Lets other clients run for a few event-loop iterations and microtasks. */
async function pause(random: Random): Promise<void> {
  for (let count = random.below(4); count > 0; count--) await nextIteration();
  for (let count = random.below(8); count > 0; count--) await Promise.resolve();
}

class Client {
  /** The expected state of each name: a file, or undefined if deleted. Names with an unknown state are absent. */
  readonly expected = new Map<string, File | undefined>();

  constructor(
    private readonly id: number,
    private readonly random: Random,
    private readonly source: EmbeddedNode,
  ) {}

  async runOperation(node: EmbeddedNode): Promise<void> {
    const { random } = this;
    const name = `file-${this.id}-${random.below(NAMES_PER_CLIENT)}`;
    const file = this.expected.get(name);
    const choice = random.below(10);
    process.stdout.write('.');
    await pause(random);
    if (file !== undefined && choice < 3) return this.delete(node, name, file);
    if (file !== undefined && choice < 5) return this.read(node, name, file);
    if (choice < 8) return random.chance(0.3) ? this.cancelUpload(node, name) : this.upload(node, name);
    return this.download(node, name);
  }

  async check(node: EmbeddedNode): Promise<void> {
    for (const [name, file] of this.expected) {
      assert.equal(node.files.list().find((each) => each.name === name)?.metahash, file?.metahash, name);
      if (file === undefined) continue;
      assert((await buffer(node.files.read(file.metahash))).equals(file.bytes), `${name} has the wrong content`);
    }
  }

  private async *stream(bytes: Buffer, error?: Error): AsyncGenerator<Uint8Array> {
    for (let at = 0; at < bytes.length; at += 500_000) {
      await pause(this.random);
      yield bytes.subarray(at, at + 500_000);
    }
    if (error !== undefined) throw error;
  }

  private async upload(node: EmbeddedNode, name: string): Promise<void> {
    const bytes = makeContent(this.random);
    this.expected.delete(name);
    const { metahash } = await node.files.shareBytes(name, this.stream(bytes));
    this.expected.set(name, { metahash, bytes });
  }

  private async cancelUpload(node: EmbeddedNode, name: string): Promise<void> {
    const canceled = new Error('canceled');
    await node.files.shareBytes(name, this.stream(makeContent(this.random), canceled)).then(
      () => assert.fail('a canceled upload succeeded'),
      (error: Error) => (error === canceled ? undefined : Promise.reject(error)),
    );
  }

  private async delete(node: EmbeddedNode, name: string, { metahash }: File): Promise<void> {
    this.expected.delete(name);
    await node.files.delete(metahash);
    this.expected.set(name, undefined);
  }

  /** Reads a file, and sometimes stops early or deletes the file after the first piece. */
  private async read(node: EmbeddedNode, name: string, file: File): Promise<void> {
    const [stopsEarly, deletes] = [this.random.chance(0.25), this.random.chance(0.4)];
    const pieces: Uint8Array[] = [];
    for await (const piece of node.files.read(file.metahash)) {
      if (pieces.push(piece) === 1 && deletes) await this.delete(node, name, file);
      if (stopsEarly) return;
    }
    assert(Buffer.concat(pieces).equals(file.bytes), `${name} has the wrong content`);
  }

  /** Downloads a file, and sometimes cancels the download and then resumes it. */
  private async download(node: EmbeddedNode, name: string): Promise<void> {
    const bytes = makeContent(this.random);
    const { metahash } = await this.source.files.shareBytes(name, bytes);
    const run = async (): Promise<void> => {
      for await (const _ of node.files.download(metahash, { as: name, from: 'source' }));
    };
    this.expected.delete(name);
    if (this.random.chance(0.4)) {
      const cancel = async (): Promise<void> => {
        await pause(this.random);
        node.files.cancel(metahash);
      };
      // The download can finish before it is canceled.
      await Promise.all([run().catch(ignoreReason('DOWNLOAD_CANCELED')), cancel().catch(ignoreReason('UNKNOWN_FILE'))]);
      if (this.random.chance(0.5)) return;
    }
    await run();
    assert(readFileSync(join(downloads, name)).equals(bytes), `the downloaded copy of ${name} has the wrong content`);
    this.expected.set(name, { metahash, bytes });
  }
}

function ignoreReason(...reasons: readonly string[]): (error: Error & { readonly reason?: string }) => void {
  return (error) => {
    if (!reasons.includes(error.reason ?? '')) throw error;
  };
}

/** Starts the node under test, and waits until it and the source of the downloads have routes to each other. */
async function openNode(source: EmbeddedNode): Promise<EmbeddedNode> {
  const node = await EmbeddedNode.open({
    name: 'node',
    peers: [source],
    directories: { data, downloads },
    settings: SETTINGS,
  });
  await Promise.all([node.send('hello'), source.send('hello')]);
  await Promise.all([node.awaitRumors(source.versionVector()), source.awaitRumors(node.versionVector())]);
  return node;
}

/** Runs the clients until the node has closed. The node closes after `count` operations, while others are running. */
async function runUntilClosed(node: EmbeddedNode, clients: readonly Client[], count: number): Promise<void> {
  let remaining = count;
  let closed: Promise<void> | undefined;
  const run = async (client: Client): Promise<void> => {
    try {
      for (;;) {
        await client.runOperation(node);
        if (--remaining === 0) closed = node.close();
      }
    } catch (error) {
      if (closed === undefined) throw error;
      ignoreReason('CLOSED', 'DISK_FAILED')(error as Error);
    }
  };
  await Promise.all(clients.map(run));
  await closed;
}

async function main(): Promise<void> {
  const random = new Random(Number(seed));
  const source = await EmbeddedNode.open({ name: 'source', settings: SETTINGS });
  const clients = Array.from({ length: CLIENTS }, (_, id) => new Client(id, random.fork(`client ${id}`), source));
  let node = await openNode(source);
  for (let round = 0; round < ROUNDS; round++) {
    await Promise.all(
      clients.map(async (client) => {
        for (let count = 0; count < OPERATIONS_PER_CLIENT; count++) await client.runOperation(node);
        await client.check(node);
      }),
    );
    await runUntilClosed(node, clients, 1 + random.below(20));
    node = await openNode(source);
    if (data === undefined) for (const client of clients) client.expected.clear();
    for (const client of clients) await client.check(node);
  }
  for (const { metahash } of node.files.list()) await node.files.delete(metahash);
  if (data !== undefined) assert.equal(statSync(join(data, 'chunks')).size, 0, 'unused chunks were not freed');
  await Promise.all([node.close(), source.close()]);
  console.log('passed');
}

void main();
