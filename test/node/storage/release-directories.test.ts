// Tests the private messages in the directories and the backup that release 1.2 wrote. See
// test/fixtures/data-directories/README.md.

import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { logCommand } from '../../../src/cli/node/log.js';
import { startUdpNode } from '../../api/embedded-node/test-nodes.js';
import { startTestServer } from '../../api/test-server.js';
import { ROOT } from '../../architecture/sources.js';
import { FakeIo } from '../../cli/fake-io.js';
import { newDirectory } from '../../support/test-directory.js';

test.for(['its directory', 'its backup', 'no data'])(
  'after an upgrade, a sender with %s delivers each private message once',
  { tags: ['slow'] },
  async (source) => {
    const root = newDirectory();
    cpSync(join(ROOT, 'test/fixtures/data-directories/release-1.2'), root, { recursive: true });
    const data = join(root, source === 'its directory' ? 'alice' : 'new');
    if (source === 'its backup') await logCommand(['restore', join(root, 'alice-backup'), data], new FakeIo());
    const bob = await startTestServer(await startUdpNode('bob', { directories: { data: join(root, 'bob') } }));
    const alice = await startTestServer(await startUdpNode('alice', { directories: { data } }));
    await alice.client.addPeer({ address: (await bob.client.getNode({})).node?.gossipAddress });

    // Bob has stored the first message without an ID extension. Only an Alice without data sends it again.
    await alice.client.sendMessage({ text: 'increment', destination: 'bob', requestId: 'job-385568', minReplicas: 2 });
    await alice.client.sendMessage({ text: 'new', destination: 'bob', minReplicas: 2 });
    const expected = source === 'no data' ? ['increment', 'new'] : ['increment', 'pending', 'new'];
    for (const { client } of [alice, bob])
      expect((await client.listMessages({})).messages.map(({ text }) => text)).toEqual(expected);
  },
);
