// Builds and runs the examples that wrap third-party Rust gossip libraries (foca and iroh-gossip).
// @module-tag extended

import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parseNetworkFile } from '../../../src/testbed/network-file/network-file.js';
import type { ScenarioRun } from '../../../src/testbed/report/results.js';
import { runScenarioRepeatedly } from '../../../src/testbed/runner/run-all.js';
import { ENGINE_BY_INTERFACE } from '../../../src/testbed/scenario/programs/external-program.js';
import { ROOT } from '../../architecture/sources.js';
import { requires } from '../../support/requires.js';

/** Runs an example's network file once, with its nodes connected through the given interface. */
async function runExample(example: string, connection: 'stdio' | 'sockets'): Promise<ScenarioRun | undefined> {
  const directory = `${ROOT}examples/${example}`;
  const file = parseNetworkFile(readFileSync(`${directory}/network.yaml`, 'utf8'), 'network.yaml');
  const programs = file.programs.map(({ nodes, program }) => ({
    nodes,
    program: { ...program, interface: connection, directory },
  }));
  const engine = ENGINE_BY_INTERFACE[connection];
  return (await runScenarioRepeatedly({ ...file, programs, engine }, { engine, seed: 1, runs: 1 })).runs[0];
}

test.each(['stdio', 'sockets'] as const)(
  'the members of examples/foca detect every join and failure over %s',
  requires('cargo'),
  async (connection) => {
    const run = await runExample('foca', connection);
    // The six rumors are three joins and three failures. Members discovered during the warm-up are not counted.
    expect(run).toMatchObject({ report: { rumors: 6, residue: 0 }, assertionResults: [{ passed: true }] });
    // foca suspects a silent member for 4 s before it declares the member down.
    expect(run?.report.lastDelivery).toBeGreaterThan(7_000);
  },
);

test('examples/iroh-gossip delivers every message to every node', requires('cargo'), async () => {
  expect(await runExample('iroh-gossip', 'stdio')).toMatchObject({
    report: { rumors: 200, residue: 0 },
    assertionResults: [{ passed: true }],
  });
});
