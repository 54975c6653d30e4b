// Runs variants of bench/large-network.yaml for the `emulated` benchmark. Requires the Node.js flag --expose-gc.

import { readFileSync } from 'node:fs';
import { parse, stringify } from 'yaml';
import { parseNetworkFile } from '../../src/testbed/network-file/network-file.js';
import { runScenarioRepeatedly } from '../../src/testbed/runner/run-all.js';
import { handleRequests } from '../harness/handle-requests.js';
import type { Metrics } from '../harness/measurement.js';

const NETWORK_PATH = 'bench/large-network.yaml';

handleRequests({
  /**
   * Runs the network with the given keys replaced. Returns the CPU microseconds, the datagrams and the bytes of live
   * heap at the end of the run, each per node and rumor.
   */
  async run({ keys }: { readonly keys: object }) {
    const file = stringify({ ...parse(readFileSync(NETWORK_PATH, 'utf8')), ...keys });
    const scenario = parseNetworkFile(file, NETWORK_PATH);
    const heapBefore = measureLiveHeap();
    const cpuBefore = process.cpuUsage();
    let metrics: Metrics = {};
    await runScenarioRepeatedly(scenario, {
      engine: 'emulated',
      seed: 1,
      runs: 1,
      onRunEnd(_network, { report }) {
        if (report.residue > 0) throw new Error('some rumors did not reach every node');
        const deliveries = report.nodes * report.rumors;
        const datagrams = report.traffic.reduce((sum, { packets }) => sum + packets, 0);
        // Read the CPU time first, so that it excludes the forced garbage collection.
        const { user, system } = process.cpuUsage(cpuBefore);
        const heap = measureLiveHeap() - heapBefore;
        metrics = { cpu: (user + system) / deliveries, heap: heap / deliveries, datagrams: datagrams / deliveries };
      },
    });
    return metrics;
  },
});

/** Returns the size of all reachable objects in bytes, including the contents of typed arrays. */
function measureLiveHeap(): number {
  globalThis.gc?.();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}
