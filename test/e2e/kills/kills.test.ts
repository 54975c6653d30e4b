import { join } from 'node:path';
import { afterAll, test } from 'vitest';
import { type Connection, connect } from '../../../clients/typescript/src/connect.js';
import { freePorts } from '../../../scripts/lib/free-ports.mjs';
import { positionOf } from '../../../src/api/messages/resume-token.js';
import { Random } from '../../../src/core/protocol/random.js';
import type { NodeMessage } from '../../../src/gen/peerster/v1/node.js';
import { seeds } from '../../support/seeds.js';
import { makeTestDirectory } from '../../support/test-directory.js';
import { TestProcesses } from '../test-processes.js';
import { IN_FLIGHT, KilledNode } from './killed-node.js';

/** How often the node of each seed is killed: `make verify CHECK=crash-recovery` asks for more. */
const KILLS = Number(process.env['PEERSTER_KILLS'] || 3);

const programs = new TestProcesses();
const { path: directory } = makeTestDirectory();
afterAll(() => programs.killAll());

async function listMessages({ node }: Connection): Promise<NodeMessage[]> {
  const all: NodeMessage[] = [];
  for (let pageToken = ''; ; ) {
    const { messages, nextPageToken } = await node.listMessages({ pageSize: 1_000, pageToken });
    all.push(...messages);
    if (nextPageToken === '') return all;
    pageToken = nextPageToken;
  }
}

const toLine = ({ origin, id, text }: Pick<NodeMessage, 'origin' | 'id' | 'text'>): string => `${origin} ${id} ${text}`;

test.concurrent.for(seeds(1))(
  'a node that is killed at random moments loses nothing that it has answered, invents nothing, and gives no id or position twice: seed %i',
  async (seed, { expect }) => {
    const [port] = await freePorts(1);
    const bob = await programs.node('-name=bob');
    const flags = [
      '-name=alice',
      `-gossipAddr=127.0.0.1:${port}`,
      `-peers=${bob.is.gossipAddress}`,
      `-data=${join(directory, `${seed}`)}`,
    ];
    const alice = new KilledNode(programs, new Random(seed), flags);
    for (let kills = 0; kills < KILLS; kills++) await alice.live();

    const [client, witness] = [await alice.start(), connect(bob.is.uiAddress)];
    const messages = await listMessages(client);
    const ending = new AbortController();
    const reading = alice.reader.follow(client, ending.signal);
    await alice.reader.until(messages.length);
    expect(alice.reader.messages.map(toLine), 'what readers were shown').toEqual(messages.map(toLine));
    expect([alice.reader.restarts, alice.incarnations.size]).toEqual([0, 1]);

    for (const [text, { origin, id, resumeToken }] of alice.answers)
      expect(toLine(messages[positionOf(resumeToken) - 1] as NodeMessage)).toBe(`${origin} ${id} ${text}`);
    expect(messages.filter(({ text }) => !alice.sent.has(text))).toEqual([]);
    expect(new Set(messages.map(({ text }) => text)).size).toBe(messages.length);
    expect(new Set(messages.map(({ id }) => id)).size).toBe(messages.length);
    await witness.node.awaitRumors({ versionVector: (await client.node.getVersionVector({})).versionVector });
    expect((await listMessages(witness)).map(toLine).sort(), 'what a peer holds').toEqual(messages.map(toLine).sort());

    // Killing a process shows nothing of syncing: the system still writes what it was given. But no sync can cover more answers than were waited for.
    for (const { answers, syncs } of alice.counts) expect(answers).toBeLessThanOrEqual(IN_FLIGHT * syncs);
    const [answers, syncs] = [alice.answers.size, alice.counts.reduce((sum, count) => sum + count.syncs, 0)];
    console.log(`seed ${seed}: ${KILLS} kills, ${answers} answers, ${messages.length} messages, ${syncs} syncs`);
    ending.abort();
    await reading;
    client.close();
    witness.close();
  },
);
