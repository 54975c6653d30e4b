// A node in its own process that shares and downloads files for the `files` benchmark.

import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { openUdpNode } from '../../src/node/udp/open-udp-node.js';
import type { UdpNode } from '../../src/node/udp/udp-node.js';
import { handleRequests } from '../harness/handle-requests.js';

/**
 * Returns the peak resident set size of this process in bytes. The kernel tracks the peak, so no sampling disturbs the
 * measurement. `maxRSS` is not used because it includes the peak of the parent process.
 */
const readPeakRss = (): number => 1_024 * Number(/VmHWM:\s*(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))?.[1]);

let node: UdpNode;
/** Resident set size before the download, in bytes. */
let before = 0;

handleRequests({
  async open({ name, peers, directory }: { name: string; peers: readonly string[]; directory: string }) {
    const directories = { shared: directory, downloads: `${directory}/${name}` };
    node = await openUdpNode({
      name,
      peers,
      gossipAddress: '127.0.0.1:0',
      settings: { routeRumorInterval: 60_000 },
      directories,
    });
    before = process.memoryUsage.rss();
    return { address: node.info.gossipAddress };
  },

  /** Waits until this node has a route to the node `name`. */
  async waitForRoute({ name }: { name: string }) {
    while (!node.query(({ routes }) => routes.list().some(({ destination }) => destination === name))) await sleep(10);
  },

  async share({ path }: { path: string }) {
    const { metahash } = await node.files.share(path);
    return { metahash };
  },

  async fetch({ metahash, name, from }: { metahash: string; name: string; from: string }) {
    const download = node.command(({ files }) => files.download(metahash, name, [from]));
    await new Promise<void>((resolve) => node.onEvent(new Set(['reconstructed', 'download-failed']), () => resolve()));
    if (download.error !== undefined) throw download.error;
    return { rssGrowth: readPeakRss() - before };
  },
});
