// Measures what the test fixtures cost: the time of a suite of small tests, and the memory that their server retains.

import { Network } from '../../clients/typescript/src/network.js';
import { type Measurement, type Metrics, metricRow, ratioRow } from '../harness/measurement.js';
import { withWorkers } from '../harness/process.js';
import { LANGUAGES, suiteJobs } from '../harness/suites.js';

export const fixtures: Measurement = {
  name: 'fixtures',
  description: 'A suite of 100 small emulated tests, compared with bare gRPC calls',
  repetitions: 3,
  jobs: suiteJobs({
    name: 'small',
    // A test creates a network, sends a message, waits for convergence and deletes the network.
    floor: { tests: 100, callsPerTest: 4 },
    measure: ({ seconds }) => ({ seconds }),
  }),
  rows: Object.entries(LANGUAGES).flatMap(([job, language]) => [
    ratioRow(`fixtures.${job}.ratio`, `100 tests in ${language} ÷ baseline`, 'seconds', [job, `${job}-baseline`]),
    metricRow(`fixtures.${job}`, `100 tests in ${language}`, 's', [job, 'seconds']),
    metricRow(`fixtures.${job}.baseline`, `100 tests in ${language}, baseline`, 's', [`${job}-baseline`, 'seconds']),
  ]),
};

/** Number of tests before the first measurement, during which V8 still compiles the server's code. */
const WARM_UP_TESTS = 500;

async function runTests(address: string, count: number): Promise<void> {
  for (let seed = 1; seed <= count; seed++) {
    const network = await Network.open(address, `test-${seed}`, { nodes: 3, seed, maxOutputLines: 30 });
    const watch = await network.node('n2').watch();
    await network.node('n1').send('hello');
    await watch.next();
    await network.restart('n3');
    await network.awaitConverged();
    await network.delete();
    await network.close();
  }
}

function measureGrowth(): Promise<Metrics> {
  return withWorkers(async (start) => {
    const server = start('network-server', ['--expose-gc']);
    const address = await server.call<string>('start');
    await runTests(address, WARM_UP_TESTS);
    const before = await server.call<number>('liveBytes');
    await runTests(address, 1_000);
    return { megabytes: ((await server.call<number>('liveBytes')) - before) / 1e6 };
  });
}

export const fixturesMemory: Measurement = {
  name: 'fixtures-memory',
  description: 'Memory that a shared network server retains after its networks have been deleted',
  repetitions: 1,
  jobs: [{ name: 'server', toleratesDrops: true, run: measureGrowth }],
  rows: [metricRow('fixtures-memory.growth', 'Heap growth over 1,000 tests', 'MB', ['server', 'megabytes'])],
};
