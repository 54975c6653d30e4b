// Tests the membership methods of the TypeScript client on emulated clusters.

import { describe, expect, test } from 'vitest';
import { MemberChangeReason, MemberState } from '../../src/gen/peerster/v1/node.js';
import { openNetwork, writeNetworkFile } from '../support/open-network.js';

/** Returns a cluster of four nodes whose member lists are complete. */
async function openCluster(file = 'join: n1\nnodes: 4\nencrypted: true') {
  const network = await openNetwork({ file: writeNetworkFile(file), seed: 7 });
  await network.advance(10_000);
  return network;
}

describe('Node membership methods', () => {
  test('watchMembers yields a snapshot and each change with its reason, and advances time only that far', {
    tags: ['slow'],
  }, async () => {
    const network = await openCluster();
    const [n1, n3] = [network.node('n1'), network.node('n3')];
    const watch = n1.watchMembers();
    expect((await watch.next()).value).toMatchObject({ kind: 'snapshot', members: { length: 4 } });
    const steps = [
      [() => n3.updateTags({ role: 'db' }), MemberChangeReason.MEMBER_CHANGE_REASON_UPDATED],
      [() => network.pause(n3), MemberChangeReason.MEMBER_CHANGE_REASON_UNREACHABLE],
      [() => network.resume(n3), MemberChangeReason.MEMBER_CHANGE_REASON_RECOVERED],
      [() => n3.kill(), MemberChangeReason.MEMBER_CHANGE_REASON_UNREACHABLE],
      [() => n3.restart(), MemberChangeReason.MEMBER_CHANGE_REASON_RESTARTED],
      [() => n3.shutdown(), MemberChangeReason.MEMBER_CHANGE_REASON_LEFT],
    ] as const;
    for (const [act, reason] of steps) {
      await act();
      const { value: update } = await watch.next();
      expect(update).toMatchObject({ kind: 'change', reason, member: { name: 'n3' } });
      // A message is accepted at the current virtual time, which must still be the time of the change.
      await n1.send('now');
      const [latest] = (await n1.rpc.listMessages({ newestFirst: true })).messages;
      expect(update).toMatchObject({ time: latest?.acceptTime });
    }
    expect(await n1.members({ states: [MemberState.MEMBER_STATE_LEFT] })).toMatchObject([{ name: 'n3' }]);
    expect(await n1.info()).toMatchObject({ encrypted: true, membership: { aliveCount: 3, leftCount: 1 } });
    await expect(watch.next()).rejects.toMatchObject({ reason: 'TIMED_OUT' });
  });

  test.each([false, true])(
    'watchMembers yields a new snapshot after a restart with keepMemory %s',
    async (keepMemory) => {
      const node = (await openCluster()).node('n2');
      const subscriptions: boolean[] = [];
      const watch = node.watchMembers({ onSubscribed: (isReconnect) => subscriptions.push(isReconnect) });
      await watch.next();
      await node.restart({ keepMemory });
      expect((await watch.next()).value).toMatchObject({ kind: 'snapshot' });
      expect(subscriptions).toEqual([false, true]);
      await watch.return();
    },
  );

  test('join waits in virtual time until the seed responds or the timeout expires', async () => {
    const network = await openCluster();
    const [n2, n3, n4] = [network.node('n2'), network.node('n3'), network.node('n4')];
    await n4.kill();
    await network.advance(10_000);
    await expect(n2.join('n4', { timeout: 30_000 })).rejects.toMatchObject({ reason: 'TIMED_OUT' });
    expect(await n2.join([n3, 'n4'])).toEqual(['n3']);
  });
});
