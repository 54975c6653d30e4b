// The specification that all clients share. A model generates scenarios of watches, timeouts, lost connections and
// restarts, and each client must produce the expected results. See test/clients/contract for the model, the driver and
// the runners. `make verify CHECK=clients` runs new seeds.

import { afterAll, beforeAll, describe, test } from 'vitest';
import { connectToServer } from '../../../clients/typescript/src/connect.js';
import { Program } from '../../../clients/typescript/src/testing/program.js';
import { requires } from '../../support/requires.js';
import { seeds } from '../../support/seeds.js';
import { runScenario, type SharedServer } from '../contract/driver.js';
import { generateScenario } from '../contract/model.js';
import { BUILDERS, Runner } from '../contract/runner.js';
import type { Scenario } from '../contract/steps.js';

const SAMPLE_SIZE = 25;
const HANDOVER_SCENARIO: Scenario = {
  setup: { target: 'standalone', hasStorage: false, hasPeer: false, anyPort: '0', hasShellOptions: false },
  steps: [{ do: 'hand-over' }, { do: 'fail-handover' }],
};

let server: SharedServer;
beforeAll(async () => {
  const program = new Program(['network', 'serve', '--port=0', '--ready']);
  const address = (await program.ready())['address'] as string;
  server = { address, connection: connectToServer(address, { tls: '', token: '' }), directory: program.directory };
  return async () => {
    await server.connection.close();
    await program.stop();
  };
});

for (const [client, prerequisites] of [
  ['typescript', requires('linux')],
  ['go', requires('linux', 'go')],
  ['python-sync', requires('linux', 'python')],
  ['python-asyncio', requires('linux', 'python')],
] as const)
  describe(`the ${client} client`, prerequisites, () => {
    const idleRunners: Runner[] = [];
    let command: readonly string[];
    beforeAll(async () => void (command = await BUILDERS[client]()), 600_000);
    afterAll(() => idleRunners.forEach((runner) => runner.kill()));

    async function run(scenario: Scenario, replay: string): Promise<void> {
      const runner = idleRunners.pop() ?? new Runner(command);
      try {
        await runScenario(scenario, runner, server, replay);
        idleRunners.push(runner);
      } catch (error) {
        runner.kill();
        throw error;
      }
    }

    test.concurrent.each(seeds(SAMPLE_SIZE))('keeps the contract in scenario %i', (seed) =>
      run(
        generateScenario(seed, client === 'typescript', seed > SAMPLE_SIZE),
        `make verify CHECK=clients ARGS="--client=${client} --seed=${seed}"`,
      ),
    );

    test.concurrent('hands messages over in close, and warns if the peer is down', () =>
      run(HANDOVER_SCENARIO, `npx vitest run test/clients/live/contract.test.ts -t "${client} client hands"`));
  });
