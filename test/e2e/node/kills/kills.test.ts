// Crash recovery test: kills a node with SIGKILL at random times, then checks its log against the acknowledged
// messages.

import { join } from 'node:path';
import { afterAll, test } from 'vitest';
import { type Connection, connect } from '../../../../clients/typescript/src/connect.js';
import { freePorts } from '../../../../scripts/lib/free-ports.mjs';
import { decodePosition } from '../../../../src/api/messages/resume-token.js';
import { Random } from '../../../../src/core/protocol/random.js';
import type { NodeMessage } from '../../../../src/gen/peerster/v1/node.js';
import { seeds } from '../../../support/seeds.js';
import { makeTestDirectory } from '../../../support/test-directory.js';
import { TestProcesses } from '../../test-processes.js';
import { CrashTestNode, IN_FLIGHT } from './crash-test-node.js';

/** Number of times that the node is killed for each seed. `make verify CHECK=crash-recovery` uses a higher number. */
const KILLS = Number(process.env['PEERSTER_KILLS'] || 3);

const programs = new TestProcesses();
const { path: directory } = makeTestDirectory();
afterAll(() => programs.killAll());

async function listMessages({ node }: Connection): Promise<NodeMessage[]> {
  const all: NodeMessage[] = [];
  for (let pageToken = ''; ;) {
    const { messages, nextPageToken } = await node.listMessages({ pageSize: 1_000, pageToken });
    all.push(...messages);
    if (nextPageToken === '') return all;
    pageToken = nextPageToken;
  }
}

const toLine = ({ origin, epoch, id, text }: Pick<NodeMessage, 'origin' | 'epoch' | 'id' | 'text'>): string =>
  `${origin} ${epoch} ${id} ${text}`;

test.concurrent.for(seeds(1).flatMap((seed) => [false, true].map((course) => ({ seed, course }))))(
  'a randomly killed node keeps every acknowledged message, adds no spurious ones and never reuses an ID or offset (seed $seed, course: $course)',
  async ({ seed, course }, { expect }) => {
    const [port] = await freePorts(1);
    const bob = await programs.node('-name=bob', `--course=${course}`);
    const flags = [
      '-name=alice',
      `--course=${course}`,
      `--gossip-addr=127.0.0.1:${port}`,
      `-peers=${bob.info.gossipAddress}`,
      `-data=${join(directory, `${seed}-${course}`)}`,
    ];
    const alice = new CrashTestNode(programs, new Random(seed), flags);
    for (let kills = 0; kills < KILLS; kills++) await alice.runUntilKilled();

    const [client, witness] = [await alice.start(), connect(bob.info.uiAddress)];
    const messages = await listMessages(client);
    const ending = new AbortController();
    const reading = alice.reader.follow(client, ending.signal);
    await alice.reader.until(messages.length);
    expect(alice.reader.messages.map(toLine), 'messages received by the watch').toEqual(messages.map(toLine));
    expect([alice.reader.logResets, alice.incarnations.size]).toEqual([0, 1]);

    for (const [text, sent] of alice.responses)
      expect(toLine(messages[decodePosition(sent.resumeToken) - 1] as NodeMessage)).toBe(toLine({ ...sent, text }));
    expect(messages.filter(({ text }) => !alice.sent.has(text))).toEqual([]);
    expect(new Set(messages.map(({ text }) => text)).size).toBe(messages.length);
    expect(new Set(messages.map(({ epoch, id }) => `${epoch} ${id}`)).size).toBe(messages.length);
    await witness.node.awaitRumors({ versionVector: (await client.node.getVersionVector({})).versionVector });
    expect((await listMessages(witness)).map(toLine).sort(), 'messages stored by the peer').toEqual(
      messages.map(toLine).sort(),
    );

    // Killing a process does not test syncing, because the kernel still flushes the written data. Instead, check that
    // there were enough syncs: one sync can cover at most IN_FLIGHT responses.
    for (const { responses, syncs } of alice.counts) expect(responses).toBeLessThanOrEqual(IN_FLIGHT * syncs);
    const [responses, syncs] = [alice.responses.size, alice.counts.reduce((sum, count) => sum + count.syncs, 0)];
    console.log(`seed ${seed}: ${KILLS} kills, ${responses} responses, ${messages.length} messages, ${syncs} syncs`);
    ending.abort();
    await reading;
    client.close();
    witness.close();
  },
);
