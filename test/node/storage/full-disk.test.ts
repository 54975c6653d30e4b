import { expect, onTestFinished, test, vi } from 'vitest';
import { findReadinessProblem } from '../../../src/node/control/readiness.js';
import { startUdpNode } from '../../api/embedded-node/test-nodes.js';
import { type NodeClient, startTestServer } from '../../api/test-server.js';
import { newDirectory } from '../../support/test-directory.js';
import { FillingDisk } from './blobs/filling-disk.js';

const textsAt = async (client: NodeClient) => (await client.listMessages({})).messages.map(({ text }) => text);

test('a node with a full disk keeps serving reads and receiving rumors, and resumes writing when space is freed', {
  tags: ['slow'],
}, async () => {
  const reports: string[] = [];
  const settings = { antiEntropy: 100, idRecoveryTimeout: 20 };
  const { control, client: bob } = await startTestServer(await startUdpNode('Bob', { settings }));
  const options = {
    settings,
    directories: { data: newDirectory() },
    onDiagnostic: (level: string, message: string) => void reports.push(`${level}: ${message}`),
  };
  const { client: ann, control: annControl } = await startTestServer(
    await startUdpNode('Ann', { ...options, peers: [control.info.gossipAddress] }),
  );
  await ann.sendMessage({ text: 'one' });

  const disk = new FillingDisk(1);
  onTestFinished(() => disk.freeSpace());
  const unready = annControl.until((node) => findReadinessProblem(node) !== undefined);
  const request = { text: 'two', requestId: 'r2' };
  await expect(ann.sendMessage(request)).rejects.toThrow(
    /UNKNOWN: the write is buffered in memory.* the disk is full.*; free up disk space/,
  );
  await expect(ann.sendMessage(request)).rejects.toThrow(/UNKNOWN: the write is buffered in memory/);
  await expect(ann.sendMessage({ text: 'three' })).rejects.toThrow(
    /FAILED_PRECONDITION: cannot write the log because the disk is full.* cannot publish/,
  );
  await bob.sendMessage({ text: 'from Bob' });
  await ann.awaitRumors({ versionVector: [{ origin: 'Bob', lastId: 1 }], timeout: { seconds: 60n } });
  expect([await textsAt(ann), await textsAt(bob)]).toEqual([['one'], ['one', 'from Bob']]);

  await unready;
  expect(annControl.query(findReadinessProblem)).toMatch(/the disk is full/);

  disk.freeSpace();
  await annControl.until((node) => findReadinessProblem(node) === undefined);
  await vi.waitFor(async () => expect(await ann.sendMessage(request)).toMatchObject({ id: 2 }), 30_000);
  await bob.awaitRumors({ versionVector: [{ origin: 'Ann', lastId: 2 }], timeout: { seconds: 60n } });
  expect([await textsAt(ann), await textsAt(bob)]).toEqual([
    ['one', 'two', 'from Bob'],
    ['one', 'from Bob', 'two'],
  ]);
  expect(reports).toEqual([
    expect.stringMatching(/^warn: cannot write the log because the disk is full/),
    'warn: disk space is available again, and all pending writes are stored',
  ]);
});
