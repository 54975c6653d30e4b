// Tests how a server applies PEERSTER_FAULTS and records the faults for `peerster network shrink`.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { EventLoop, Network, type RandomFaultOptions } from '../../clients/typescript/src/index.js';
import { type ShrinkRecord, ShrinkSupport } from '../../src/testbed/server/shrink-support.js';
import { newDirectory } from '../support/test-directory.js';
import { startTestServer } from '../testbed/server/test-server.js';

/** A seed that aims at races if the kinds allow it. */
const SEED = 27;

/** Runs two schedules in each of two networks, in which n2 replies to n1. Returns the faults and the digests. */
async function run(selection: string, options: RandomFaultOptions) {
  const log = join(newDirectory(), 'log');
  const shrinking = new ShrinkSupport({ PEERSTER_FAULTS: selection, PEERSTER_SHRINK_LOG: log }, 'shrink --');
  const { address } = await startTestServer({ shrinking });
  const digests: string[] = [];
  for (const name of ['first', 'second']) {
    await using network = await Network.open(address, name, { nodes: 2, join: ['n1'], seed: SEED });
    await network.awaitConverged();
    await using loop = new EventLoop(network);
    await loop.start((app) => {
      const send = (destination: string) => app.node.send('hello', { destination, bestEffort: true });
      if (app.name === 'n1') app.callEvery(200, () => send('n2'));
      else app.onMessage(() => send('n1'));
    });
    expect(await network.rpc.getFailureReport({ network: name })).toMatchObject({ shrinkCommand: '' });
    for (const durationMs of [2_000, 1_000]) {
      await network.injectRandomFaults(durationMs, options);
      await loop.runFor(durationMs);
    }
    const { digest, shrinkCommand } = await network.rpc.getFailureReport({ network: name });
    expect(shrinkCommand).toBe('shrink --');
    digests.push(digest);
  }
  const records = readFileSync(log, 'utf8').trim().split('\n');
  const faults = records.map((line) => JSON.parse(line) as ShrinkRecord).filter((record) => record.kind === 'fault');
  return { digests, faults, first: faults.filter(({ network }) => network === `${SEED}/1`) };
}

describe('the selection of random faults', { tags: ['slow'] }, () => {
  test('removing a fault changes neither the later faults nor another network', async () => {
    const options = { kinds: ['partition', 'loss', 'pause'] } as const;
    const all = await run('', options);
    const fewer = await run(
      `${SEED}/1:${all.first
        .slice(1)
        .map(({ id }) => id)
        .join()}`,
      options,
    );
    expect(fewer.faults).toEqual(all.faults.slice(1));
    expect(fewer.first.at(-1)?.id).toMatch(/^2\./);
    expect(fewer.digests[0]).not.toBe(all.digests[0]);
    expect(fewer.digests[1]).toBe(all.digests[1]);
  });

  test('a race schedule repeats with all its faults selected, and restarts only after the selected replies', async () => {
    const all = await run('', {});
    const ids = all.first.map(({ id }) => id);
    expect(await run(`${SEED}/1:${ids.join()}`, {})).toEqual(all);
    const [, restart] = ids.filter((id) => id.startsWith('r'));
    expect((await run(`${SEED}/1:${restart}`, {})).first.map(({ id }) => id)).toEqual([restart]);
  });
});
