import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import type { ScenarioRun } from '../../src/testbed/report/results.js';
import { runAll } from '../../src/testbed/runner/run-all.js';
import { ENGINE_BY_INTERFACE } from '../../src/testbed/scenario/programs/external-program.js';
import { parseNetworkFile } from '../../src/testbed/scenario/yaml/network-file.js';
import { ROOT } from '../architecture/sources.js';
import { requires } from '../support/requires.js';
import { sampleOf, thoroughly } from '../support/thorough.js';

/** Virtual time every day, and sockets too for `make verify CHECK=extended`. */
const CONNECTIONS = sampleOf(['stdio', 'sockets'] as const, (connection) => connection === 'stdio');

/** ms: the first build fetches and compiles the library. */
const TIMEOUT = 900_000;

/** One run of an example, whose nodes are connected with the network in this way. */
async function play(example: string, connection: 'stdio' | 'sockets'): Promise<ScenarioRun | undefined> {
  const directory = `${ROOT}examples/${example}`;
  const file = parseNetworkFile(readFileSync(`${directory}/network.yaml`, 'utf8'), 'network.yaml');
  const programs = file.programs.map(({ nodes, program }) => ({
    nodes,
    program: { ...program, interface: connection, directory },
  }));
  const engine = ENGINE_BY_INTERFACE[connection];
  return (await runAll({ ...file, programs, engine }, { engine, seed: 1, runs: 1 })).runs[0];
}

test.each(CONNECTIONS)(
  'the members of examples/foca learn who has joined and who has failed, by %s',
  { ...requires('cargo'), timeout: TIMEOUT },
  async (connection) => {
    const run = await play('foca', connection);
    // Three have joined, and three have failed; whom members met in the warm-up does not count.
    expect(run).toMatchObject({ report: { rumors: 6, residue: 0 }, assertionResults: [{ passed: true }] });
    expect(run?.report.lastDelivery).toBeGreaterThan(7_000); // a member that is silent is suspected for 4 s
  },
);

thoroughly(() =>
  test('the nodes of examples/iroh-gossip bring every message to all', {
    ...requires('cargo'),
    timeout: TIMEOUT,
  }, async () => {
    expect(await play('iroh-gossip', 'stdio')).toMatchObject({
      report: { rumors: 200, residue: 0 },
      assertionResults: [{ passed: true }],
    });
  }),
);
