// Tests that the readers of a network learn that retention has deleted the beginning of a log.

import { expect, onTestFinished, test } from 'vitest';
import { EventLoop } from '../../clients/typescript/src/event-loop.js';
import { Network } from '../../clients/typescript/src/network.js';
import { toCreateRequest } from '../../clients/typescript/src/network-options.js';
import { MessageKind } from '../../src/gen/peerster/v1/node.js';
import { connectToRegistry } from '../../src/testbed/server/in-process-connection.js';
import { NetworkRegistry } from '../../src/testbed/server/network-registry.js';

const TRUNCATED = MessageKind.MESSAGE_KIND_TRUNCATED;

test.each(['emulated', 'local'] as const)(
  'applications and watches of all nodes receive a notice on the %s engine',
  async (engine) => {
    const request = toCreateRequest({
      topology: 'line',
      nodes: 1,
      engine,
      cluster: 'c',
      settings: { maxLogEntries: 10 },
    });
    const network = await Network.create(connectToRegistry(new NetworkRegistry(undefined, [engine])), request, {});
    onTestFinished(() => network.close());
    for (let count = 0; count < 40; count++) await network.node('n1').send('x');
    const watch = network.watch({ from: 'beginning' });
    expect((await watch.next()).value).toMatchObject({ kind: TRUNCATED, node: 'n1' });
    await watch.return();

    const loop = new EventLoop(network);
    onTestFinished(() => loop.close());
    const kinds: MessageKind[] = [];
    await loop.start((app) => app.onMessage(({ kind }) => kinds.push(kind), { topic: 'other' }));
    await loop.runUntil(() => kinds.length > 0);
    expect(kinds).toEqual([TRUNCATED]);
  },
);
