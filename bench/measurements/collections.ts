// Counts the full garbage collections of a `peerster node` process that publishes batches. The command reduces them
// with an internal flag of V8 (src/cli/node/heap-growth.ts), so the benchmark runs on every supported Node.js version.

import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { installNode, NODE_MAJORS } from '../../scripts/lib/node-versions.mjs';
import { type Measurement, type Metrics, metricRow, ratioRow } from '../harness/measurement.js';
import { withWorkers } from '../harness/process.js';
import { programArgs, startNode } from '../harness/program.js';

const LOAD = { batches: 1_500, batchSize: 100, inFlight: 4, minReplicas: 2 };
/** V8 chooses this limit in a container with 512 MiB. An explicit limit makes the counts independent of the machine. */
const HEAP_LIMIT = '--max-old-space-size=256';
const NODE_FLAGS = ['--ui-port=0', '--gossip-addr=127.0.0.1:0', '--ready', '--output=none', '--log-level=error'];

/** A module that prints the number of full collections when its process exits. */
const COUNTER = `
  import { writeSync } from 'node:fs';
  import { constants, PerformanceObserver } from 'node:perf_hooks';
  let count = 0;
  new PerformanceObserver((list) => {
    count += list.getEntries().filter(({ detail }) => detail.kind === constants.NODE_PERFORMANCE_GC_MAJOR).length;
  }).observe({ type: 'gc' });
  process.on('exit', () => writeSync(1, count + '\\n'));`;

function run(major: number, ...v8Flags: readonly string[]): Promise<Metrics> {
  return withWorkers(async (start) => {
    const counter = `--import=data:text/javascript,${encodeURIComponent(COUNTER)}`;
    const args = [HEAP_LIMIT, ...v8Flags, counter, ...programArgs('node', '--name=publisher', ...NODE_FLAGS)];
    const node = spawn(installNode(major), args, { stdio: ['ignore', 'pipe', 'inherit'] });
    const lines = createInterface({ input: node.stdout })[Symbol.asyncIterator]();
    const readLine = async (): Promise<string> => {
      const line = await lines.next();
      if (line.done === true) throw new Error(`peerster exited unexpectedly on Node.js ${major}`);
      return line.value;
    };
    let peer: Awaited<ReturnType<typeof startNode>> | undefined;
    try {
      const client = start('call');
      const { uiAddress, gossipAddress } = JSON.parse(await readLine()) as { uiAddress: string; gossipAddress: string };
      peer = await startNode(`--peers=${gossipAddress}`, '--output=none', '--log-level=error');
      await client.call('connect', { address: uiAddress });
      await client.call('publish', LOAD);
    } finally {
      node.kill('SIGTERM');
      await peer?.stop();
    }
    return { collections: Number(await readLine()) };
  });
}

export const collections: Measurement = {
  name: 'collections',
  description: `Full garbage collections of a peerster node process that publishes ${LOAD.batches} batches of ${LOAD.batchSize} messages to one peer`,
  // Unlike times, the counts hardly depend on the load of the machine.
  repetitions: 1,
  checkPrerequisites() {
    for (const major of NODE_MAJORS) installNode(major);
    return undefined;
  },
  jobs: NODE_MAJORS.flatMap((major) => [
    { name: `node-${major}`, toleratesDrops: true, run: () => run(major) },
    // The command respects this flag, and 0 is its default value.
    { name: `default-${major}`, toleratesDrops: true, run: () => run(major, '--heap-growing-percent=0') },
  ]),
  rows: NODE_MAJORS.flatMap((major) => {
    const [id, description] = [`collections.node-${major}`, `Batches on Node.js ${major}: full garbage collections`];
    return [
      ratioRow(`${id}.ratio`, `${description} ÷ V8's default`, 'collections', [`node-${major}`, `default-${major}`]),
      metricRow(`${id}.count`, description, '', [`node-${major}`, 'collections']),
    ];
  }),
};
