// Checks that `min_replicas` protects acknowledged messages when the publishing node loses its data directory.

import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { type Connection, connect } from '../../../../clients/typescript/src/connect.js';
import { Node } from '../../../../clients/typescript/src/node.js';
import { freePorts } from '../../../../scripts/lib/free-ports.mjs';
import type { SendMessageResponse } from '../../../../src/gen/peerster/v1/node.js';
import { makeTestDirectory } from '../../../support/test-directory.js';
import { TestProcesses } from '../../test-processes.js';

/** Number of times that the data directory is deleted. `make verify CHECK=crash-recovery` uses 200. */
const DISKS = 2 * Number(process.env['PEERSTER_KILLS'] || 2);

/** Number of concurrent SendMessage calls that wait for replication. */
const IN_FLIGHT = 4;

const programs = new TestProcesses();
const { path: directory } = makeTestDirectory();
afterAll(() => programs.killAll());

const toLine = ({ id, text }: { readonly id: number; readonly text: string }): string => `${id} ${text}`;

test.for([false, true])(
  "a message sent with min_replicas=2 survives the loss of the publishing node's disk (course: %s)",
  async (course) => {
    const [port] = await freePorts(1);
    const mode = `--course=${course}`;
    const bob = await programs.node('-name=bob', mode);
    const carol = await programs.node('-name=carol', mode, `-peers=${bob.info.gossipAddress}`);
    const data = join(directory, `alice-${course}`);
    const flags = [
      '-name=alice',
      mode,
      `--gossip-addr=127.0.0.1:${port}`,
      `-peers=${bob.info.gossipAddress},${carol.info.gossipAddress}`,
      `-data=${data}`,
    ];
    const responses = new Map<string, SendMessageResponse>();
    const publish = async ({ node }: Connection, text: string): Promise<void> => {
      responses.set(text, await node.sendMessage({ text, minReplicas: 2 }));
    };

    for (let disk = 0; disk < DISKS;) {
      const alice = await programs.node(...flags);
      const client = connect(alice.info.uiAddress);
      const sending = Array.from({ length: IN_FLIGHT }, (_, at) => publish(client, `text ${disk}.${at}`));
      const isAcknowledged = await Promise.any(sending).then(
        () => true,
        () => false, // All calls can fail on a busy machine. Try again in that case.
      );
      if (isAcknowledged) disk++;
      await alice.stop('SIGKILL');
      rmSync(data, { recursive: true });
      await Promise.allSettled(sending);
      client.close();
    }

    const alice = await programs.node(...flags);
    for (const { info } of [alice, bob, carol]) {
      await using node = Node.connect(info.uiAddress);
      for (const sent of responses.values()) await node.awaitMessage(sent, { timeout: 60_000 });
      const stored = new Set<string>();
      for await (const message of node.messages()) stored.add(toLine(message));
      expect([...responses].map(([text, { id }]) => toLine({ id, text })).filter((line) => !stored.has(line))).toEqual(
        [],
      );
    }
    expect(responses.size).toBeGreaterThanOrEqual(DISKS);
    console.log(`${DISKS} disks lost, ${responses.size} messages acknowledged, none lost`);
  },
);
