// Tests that best-effort and binary private messages reach watches on the emulator and on UDP sockets.

import { describe, expect, onTestFinished, test } from 'vitest';
import { MessageKind } from '../../../clients/typescript/src/index.js';
import { startNetwork } from '../../../clients/typescript/src/testing/index.js';
import { toArray } from '../../support/messages.js';

const BYTES = Uint8Array.of(0, 255, 1);

describe.each(['emulated', 'local', 'processes'] as const)('on the %s engine', (engine) => {
  test('watches receive a best-effort message, but only an ordinary private message is logged', async () => {
    const network = await startNetwork({ nodes: 2, join: ['n1'], engine, seed: 1 });
    onTestFinished(() => network.close());
    await network.awaitConverged();
    const [n1, n2] = [network.node('n1'), network.node('n2')];
    const watches = [await n2.watch({ timeout: 20_000 }), await network.watch({ timeout: 20_000 })];
    for (const payload of ['same', 'same', BYTES]) {
      await n1.send(payload, { destination: 'n2', bestEffort: true });
      for (const watch of watches)
        expect((await watch.next()).value).toMatchObject({
          ...(typeof payload === 'string' ? { text: payload } : { data: { length: 3, 1: 255 } }),
          kind: MessageKind.MESSAGE_KIND_PRIVATE,
          origin: 'n1',
          destination: 'n2',
          bestEffort: true,
          offset: 0n,
        });
    }
    await n1.send(BYTES, { destination: 'n2' });
    const logged = { data: { length: 3, 1: 255 }, bestEffort: false, offset: 1n };
    expect((await watches[0]?.next())?.value).toMatchObject(logged);
    for (const node of [n1, n2]) expect(await toArray(node.messages())).toMatchObject([logged]);
    for (const watch of watches) await watch.return();
  });
});
