// A simulation of file downloads under network faults and node crashes. Every download must either produce the
// correct bytes or fail with a timeout that explains the cause.

import type { Download } from '../../src/core/files/download.js';
import { Random } from '../../src/core/protocol/random.js';
import { settings } from '../../src/core/protocol/settings.js';
import type { MemoryDisk } from '../../src/testbed/engines/emulated/memory-disk.js';
import { duplication, loss, uniformDelay } from '../../src/testbed/scenario/faults/fault.js';
import { makeLinks } from '../../src/testbed/scenario/topology/registry.js';
import { isEqual, seededBytes } from '../support/bytes.js';
import { cut } from '../support/cut.js';
import { LinkRules } from '../support/link-rules.js';
import { MODE_OPTIONS, type ModeName, openSimulator, type Simulator } from '../support/simulator.js';

const SPECS = ['ring', 'tree', 'regular:3', 'small-world:4', 'complete'];
const SIZES = [1, 8_192, 8_193, 40_000, 200_000, 2_097_153];
const IDLE_TIMEOUT_MS = 20_000;

interface SharedFile {
  readonly name: string;
  readonly bytes: Uint8Array;
  readonly metahash: string;
  readonly holders: readonly number[];
}

interface StartedDownload {
  readonly at: number;
  readonly file: SharedFile;
  readonly download: Download;
}

/**
 * A network in which nodes download files from each other under packet loss, duplication, reordering, a partition and
 * crashes. Packet loss and the partition are healed at the end.
 */
class DownloadScenario {
  readonly simulator: Simulator;
  readonly downloads: StartedDownload[] = [];
  private readonly random: Random;
  private readonly heals: (() => void)[];
  private readonly files: SharedFile[] = [];

  constructor(seed: number, mode: ModeName) {
    const random = (this.random = new Random(seed).fork('script'));
    const nodes = 6 + random.below(5);
    const rules = new LinkRules(uniformDelay({ min: 1, max: 1 + random.below(40) }, random.fork('delay')));
    this.heals = [rules.add(loss(random.fraction() * 0.3, random.fork('loss')))];
    this.simulator = openSimulator({
      links: makeLinks(SPECS[random.below(SPECS.length)] as string, nodes + (nodes % 2), random.fork('topology')),
      seed,
      ...MODE_OPTIONS[mode],
      settings: settings({ routeRumorInterval: mode === 'course' ? 5_000 : 0, downloadIdleTimeout: IDLE_TIMEOUT_MS }),
      linkRule: (...packet) => rules.transitTime(...packet),
      copies: duplication(random.fraction() * 0.2, random.fork('copies')),
      encoded: random.chance(0.5),
    });
    this.heals.push(rules.add(this.randomPartition()));
  }

  simulate(): void {
    this.simulator.run(2_000);
    for (let count = 1 + this.random.below(4); count > 0; count--) this.share();
    for (let step = 0; step < 10; step++) {
      this.startDownload();
      if (this.random.chance(0.2)) this.simulator.stopNode(this.randomNode());
      if (this.random.chance(0.2)) this.simulator.startNode(this.randomNode(), 'kept');
      this.simulator.run(this.random.below(1_000));
    }
    for (const heal of this.heals) heal();
    for (let node = 0; node < this.simulator.size; node++) this.simulator.startNode(node, 'kept');
    this.simulator.runUntil(() => this.downloads.every(({ download }) => download.hasEnded), 600_000);
  }

  private randomNode(): number {
    return this.random.below(this.simulator.size);
  }

  private share(): void {
    const name = `file ${this.files.length}`;
    const bytes = seededBytes(SIZES[this.random.below(SIZES.length)] as number, this.files.length + 1);
    const holders = [...new Set([this.randomNode(), this.randomNode()])];
    let metahash = '';
    for (const holder of holders)
      ({ metahash } = this.simulator.act(holder, ({ files }) =>
        files.share((this.simulator.network.fileDisk(holder) as MemoryDisk).index(name, bytes)),
      ));
    this.files.push({ name, bytes, metahash, holders });
  }

  private startDownload(): void {
    const at = this.randomNode();
    const file = this.files[this.random.below(this.files.length)] as SharedFile;
    if (!this.simulator.isNodeUp(at) || file.holders.includes(at)) return;
    const from = file.holders.map((holder) => `n${holder + 1}`);
    if (this.random.chance(0.2)) from.push(`n${this.randomNode() + 1}`, 'absent');
    if (this.downloads.some((one) => one.at === at && one.file === file)) return;
    const download = this.simulator.act(at, ({ files }) => files.download(file.metahash, file.name, from));
    this.downloads.push({ at, file, download });
  }

  private randomPartition(): ReturnType<typeof cut> {
    const all = Array.from({ length: this.simulator.size }, (_, node) => node);
    const half = this.random.below(this.simulator.size);
    return cut(new Set(all.slice(0, half)), new Set(all.slice(half)));
  }
}

/** Describes what is wrong with the final state of a download, or returns undefined if the state is acceptable. */
function checkDownload(
  { at, file: { name, bytes }, download }: StartedDownload,
  simulator: Simulator,
): string | undefined {
  if (download.state === 'done')
    return isEqual(simulator.network.fileDisk(at)?.results.get(name), bytes)
      ? undefined
      : `${name} has the wrong contents`;
  if (download.state !== 'failed') return `${name} is still ${download.state}`;
  const reason = download.error?.message ?? '';
  return /^timed out after 20 s waiting for data for .*: (no route to|no reply from)/.test(reason)
    ? undefined
    : `${name} failed: ${reason}`;
}

interface DownloadsResult {
  readonly failures: readonly string[];
  /** The final state of each download. */
  readonly states: readonly Download['state'][];
}

export function simulateDownloads(seed: number, mode: ModeName): DownloadsResult {
  const run = new DownloadScenario(seed, mode);
  run.simulate();
  return {
    failures: run.downloads.flatMap((started) => checkDownload(started, run.simulator) ?? []),
    states: run.downloads.map(({ download }) => download.state),
  };
}
