// Checks that the emulator runs the encryption layer reproducibly and with the true datagram sizes.

import { describe, expect, test } from 'vitest';
import { Random } from '../../src/core/protocol/random.js';
import { settings } from '../../src/core/protocol/settings.js';
import { EmulatedEngine } from '../../src/testbed/engines/emulated/emulated-engine.js';
import { ActiveFaults } from '../../src/testbed/scenario/faults/active-faults.js';
import { encryptedKindOf } from '../../src/wire/cluster-header.js';
import { linksBetween } from '../support/graphs.js';
import { replayHint, seeds } from '../support/seeds.js';

const NAMES = ['first', 'middle', 'last'];
const LARGE_TEXT = 'confidential '.repeat(300);

/** Publishes along a lossy chain, before and after its middle node restarts. */
async function runChain(seed: number) {
  const network = EmulatedEngine.open({
    seed,
    cluster: 'default',
    encrypted: true,
    settings: settings({}),
    nodes: NAMES.map((name) => ({ name })),
    links: linksBetween(3, [0, 1, 1, 2]),
    behavior: new ActiveFaults(new Random(seed), NAMES, [
      { on: { links: 'all' }, fault: { kind: 'delay', distribution: 'uniform', min: 1, max: 20 } },
      { on: { links: 'all' }, fault: { kind: 'loss', probability: 0.1 } },
    ]),
  });
  const before = network.sent.bytes;
  const datagrams: Uint8Array[] = [];
  network.observeDatagrams({ sent: (_at, _from, _to, bytes) => void datagrams.push(bytes) });
  const deliver = async (text: string): Promise<boolean> => {
    const id = await network.publish(0, text);
    return network.runUntil(() => network.nextId(2, network.node(0).origin) > id, 60_000);
  };
  const delivered = [await deliver(LARGE_TEXT)];
  await network.crash(1);
  await network.restart(1, 'lost');
  delivered.push(await deliver('after the restart'));
  await network.close();
  return { delivered, datagrams, bytes: network.sent.bytes - before };
}

describe('an encrypted emulated cluster', () => {
  test('delivers across a restart, and sends only encrypted datagrams of the counted size', async () => {
    for (const seed of seeds(5)) {
      const { delivered, datagrams, bytes } = await runChain(seed);
      const traffic = Buffer.concat(datagrams);
      expect([delivered, traffic.length], replayHint(seed)).toEqual([[true, true], bytes]);
      expect(datagrams.filter((datagram) => encryptedKindOf(datagram) === undefined)).toEqual([]);
      expect(traffic.includes('confidential')).toBe(false);
    }
  });

  test('sends the same bytes for the same seed', async () => {
    expect(await runChain(1)).toEqual(await runChain(1));
  });
});
