// Tests the attached engine against nodes that are already running with -allow-attach.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Random } from '../../../src/core/protocol/random.js';
import { AttachedEngine } from '../../../src/testbed/engines/attached/attached-engine.js';
import type { EngineOptions } from '../../../src/testbed/engines/options.js';
import type { AttachedNode } from '../../../src/testbed/scenario/attached-node.js';
import { ActiveFaults } from '../../../src/testbed/scenario/faults/active-faults.js';
import { testNodeContract, testSettingsContract } from '../../testbed/engines/engine-contract.js';
import { portOf } from '../../testbed/engines/socket-contract.js';
import { countRumors, openTestEngine, withShortPeriods } from '../../testbed/engines/test-engine.js';
import { TestProcesses } from '../test-processes.js';

const programs = new TestProcesses();
let attached: readonly AttachedNode[];

beforeAll(async () => {
  const names = ['n0', 'n1', 'n2', 'n3', 'late', 'talker', 'a', 'b'];
  const nodes = await Promise.all(
    names.map((name) => programs.localNode(`-name=${name}`, '-allow-attach', '-output=none')),
  );
  attached = nodes.map(({ info }) => ({ name: info.name, api: info.uiAddress, gossip: info.gossipAddress }));
});
afterAll(() => programs.killAll());

function open(options: EngineOptions): Promise<AttachedEngine> {
  const names = options.nodes.map(({ name }) => name);
  const linkFaults = { faults: new ActiveFaults(new Random(options.seed).fork('faults'), names), described: [] };
  return AttachedEngine.open({ linkFaults, attached, ...withShortPeriods(options) });
}

describe('AttachedEngine', () => {
  testNodeContract(open);
  // The tests in test/testbed/engines/attached cover how settings are sent to an attached node.
  describe('settings', { tags: ['extended'] }, () => {
    testSettingsContract(open);
  });

  test("AttachedEngine marks a killed node as down, even if the node's state was reset earlier, and reattaches it after a restart", async () => {
    const program = await programs.node('-name=mortal', '-allow-attach', '-output=none');
    const { uiAddress: api, gossipAddress: gossip } = program.info;
    const openWithMortal: typeof open = (options) =>
      open({ ...options, attached: [...attached, { name: 'mortal', api, gossip }] });
    const engine = await openTestEngine(openWithMortal, { nodes: 2, topology: 'line' });
    const mortal = await engine.add({ name: 'mortal' });
    await engine.crash(mortal);
    await engine.restart(mortal, 'lost');
    await program.stop('SIGKILL');
    expect(await engine.time.until(() => engine.state(mortal) === 'down', 20_000)).toBe(true);
    await programs.localNode(
      '-name=mortal',
      '-allow-attach',
      '-output=none',
      `-UIPort=${api.split(':')[1]}`,
      `--gossip-addr=${gossip}`,
    );
    await engine.restart(mortal, 'lost');
    expect(await engine.publish(mortal, 'here again')).toBe(1);
  });

  test('a restart that fails because the gossip port is taken can be repeated', async () => {
    const engine = await openTestEngine(open, { nodes: 2, topology: 'line' });
    await engine.crash(0);
    const socket = createSocket('udp4').bind(portOf(engine.gossipAddress(0) ?? ''), '127.0.0.1');
    await once(socket, 'listening');
    await expect(engine.restart(0, 'kept').finally(() => socket.close())).rejects.toThrow('in use');
    await engine.restart(0, 'kept');
    expect(await engine.publish(0, 'here again')).toBe(1);
  });

  test('back-to-back runs on the same nodes succeed even if messages are in flight when a run ends', async () => {
    for (let run = 0; run < 2; run++) {
      const engine = await openTestEngine(open, { nodes: 4, topology: 'complete' });
      await Promise.all([0, 1, 2, 3].map(async (node) => engine.publish(node, 'x'.repeat(5_000))));
      await engine.close();
    }
  });

  test('an attached node applies link faults to its outgoing packets and reports the drops', async () => {
    const faults = new ActiveFaults(new Random(1), ['n0', 'n1']);
    const engine = await openTestEngine(open, { nodes: 2, topology: 'line', linkFaults: { faults, described: [] } });
    const lost = new Set<number>();
    engine.observe({
      onPacket: (_at, from, _to, _kind, _bytes, delay) => delay === Number.POSITIVE_INFINITY && lost.add(from),
    });
    const id = faults.add({ on: { links: 'outOf', groups: [['n0']] }, fault: { kind: 'linkFailure' } });
    await engine.publish(0, 'never delivered');
    await engine.publish(1, 'I am heard');
    expect(await engine.time.until(() => countRumors(engine, 0, 'n1') === 1 && lost.has(0), 10_000)).toBe(true);
    expect([countRumors(engine, 1, 'n0'), [...lost]]).toEqual([0, [0]]);
    faults.remove(id);
    expect(await engine.time.until(() => countRumors(engine, 1, 'n0') === 1, 10_000)).toBe(true);
  });
});
