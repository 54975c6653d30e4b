// Tests that a watch in virtual time can read what a node had streamed before it stopped.
import { expect, test } from 'vitest';
import { toDuration } from '../../../clients/typescript/src/durations.js';
import { WATCH_METADATA_KEY, WATCH_READY_TRAILER_KEY } from '../../../clients/typescript/src/watch-metadata.js';
import { startTestNetwork } from './test-server.js';

test.for(['crashNodes', 'pauseNodes', 'removeNodes'] as const)(
  'after %s, a poll reports that its stream has unread responses',
  async (stop) => {
    const { networks, node, nodes } = await startTestNetwork('line', 2);
    const watching = nodes({ 'peerster-node': 'n1', [WATCH_METADATA_KEY]: 'watch:0' });
    const stream = watching.watchRumors({})[Symbol.asyncIterator]();
    const pageToken = (await stream.next()).value.resumeToken;
    await node('n1').sendMessage({ text: 'last' });
    await stream.next();
    await networks[stop]({ nodes: { names: ['n1'] } });
    let isReady = false;
    await watching.listMessages(
      { pageToken, waitTimeout: toDuration(1_000) },
      { onTrailer: (trailer) => void (isReady = trailer.has(WATCH_READY_TRAILER_KEY)) },
    );
    expect(isReady).toBe(true);
    await stream.return?.();
  },
);
