// Tests that a network without options survives restarts, and how a network selects the course mode.

import { describe, expect, test } from 'vitest';
import type { NetworkOptions } from '../../clients/typescript/src/index.js';
import { parseNetworkFile } from '../../src/testbed/network-file/network-file.js';
import { modeOf } from '../../src/testbed/scenario/scenario.js';
import { collectScenarioNotes } from '../../src/testbed/scenario/strategy.js';
import { openNetwork } from '../support/open-network.js';

describe('the default mode', () => {
  test.for([
    { situation: 'a node restarts in a partition', restarted: ['n1'], isIsolated: true },
    { situation: 'two neighbors restart together', restarted: ['n1', 'n2'], isIsolated: false },
  ])(
    'delivers the messages from before and after a restart to every node if $situation',
    async ({ restarted, isIsolated }) => {
      const network = await openNetwork({ nodes: 5 });
      for (const name of restarted) await network.node(name).send(`old ${name}`);
      await network.awaitConverged();
      if (isIsolated) await network.partition(restarted);
      await network.restart(restarted);
      for (const name of restarted) await network.node(name).send(`new ${name}`);
      await network.advance(2_000);
      await network.heal();
      await network.awaitConverged();
      const expected = restarted.flatMap((name) => [`old ${name}`, `new ${name}`]).sort();
      for (const name of ['n1', 'n2', 'n3', 'n4', 'n5']) {
        const texts = [];
        for await (const { text } of network.node(name).messages()) texts.push(text);
        expect(texts.sort(), name).toEqual(expected);
      }
    },
  );

  test('names the course option if a node that needs the course mode is added', async () => {
    const { rpc, name } = await openNetwork({ nodes: 2 });
    await expect(rpc.addNodes({ network: name, nodes: [{ strategy: 'simple' }] })).rejects.toThrow('"course" option');
  });
});

describe('the choice of the mode', () => {
  test.for<[NetworkOptions, boolean, string]>([
    [{}, false, 'tree'],
    [{ strategy: 'mongering' }, false, 'mongering'],
    [{ course: true }, true, 'mongering'],
    [{ course: true, strategy: 'tree' }, true, 'tree'],
    [{ strategy: 'simple' }, true, 'simple'],
    [{ settings: { extensions: 0 } }, true, 'mongering'],
  ])('the options %j select course %s and strategy %s', async ([options, course, strategy]) => {
    const network = await openNetwork({ nodes: 2, ...options });
    expect(await network.node('n1').info()).toMatchObject({ course, strategy, cluster: '' });
  });

  test.for([
    ['', false],
    ['course: true', true],
    ['profile: 2019', true],
    ['overrides: [{ nodes: n2, settings: { extensions: false } }]', true],
  ] as const)('the network file key "%s" selects course %s', ([key, course]) => {
    expect(modeOf(parseNetworkFile(`nodes: 2\ntopology: line\n${key}`, 'file')).kind === 'course').toBe(course);
  });

  test('a network file in which a setting implies the course mode gets a note, or an error if it refuses that mode', () => {
    const file = 'nodes: 2\ntopology: line\nsettings: { extensions: false }\n';
    expect(collectScenarioNotes(parseNetworkFile(file, 'file'))).toEqual([expect.stringContaining('course mode')]);
    expect(() => parseNetworkFile(`${file}course: false`, 'file')).toThrow('require the course mode');
  });

  test.for<NetworkOptions>([{ cluster: 'red' }, { join: ['n1'] }, { membership: true }, { encrypted: true }])(
    'rejects the course option together with %j',
    async (options) => {
      await expect(openNetwork({ nodes: 2, course: true, ...options })).rejects.toThrow('cannot be combined');
    },
  );
});
