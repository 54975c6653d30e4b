// A simulation of file downloads under network faults and node crashes. Every download must either produce the
// correct bytes, be canceled, or fail with a timeout that explains the cause. Many downloads compete for the name of a
// file that their node has shared, and may replace that file only by completing.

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
/** The name under which every node shares a file of its own, and which half of the downloads also use. */
const CONTESTED_NAME = 'report';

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
  wasCanceled: boolean;
}

/** A file that a node has shared or downloaded under `CONTESTED_NAME`. */
type Version = Pick<SharedFile, 'bytes' | 'metahash'>;

/**
 * A network in which nodes download files from each other under packet loss, duplication, reordering, a partition and
 * crashes. Packet loss and the partition are healed at the end.
 */
class DownloadScenario {
  readonly simulator: Simulator;
  readonly downloads: StartedDownload[] = [];
  readonly failures = new Set<string>();
  private readonly random: Random;
  /** For each node, the file that was last shared or completely downloaded under `CONTESTED_NAME`. */
  private readonly versions = new Map<number, Version>();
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
      settings: settings(
        { routeRumorInterval: mode === 'course' ? 5_000 : 0, downloadIdleTimeout: IDLE_TIMEOUT_MS },
        MODE_OPTIONS[mode].mode,
      ),
      linkRule: (...packet) => rules.transitTime(...packet),
      copies: duplication(random.fraction() * 0.2, random.fork('copies')),
      encoded: random.chance(0.5),
      observer: {
        wants: (kind) => kind === 'reconstructed',
        onEvent: (_at, node, event) => {
          if (event.kind === 'reconstructed') this.onDownloaded(node, event.file, event.metahash);
        },
      },
    });
    this.heals.push(rules.add(this.randomPartition()));
  }

  simulate(): void {
    this.simulator.run(2_000);
    for (let count = 1 + this.random.below(4); count > 0; count--) this.share();
    for (let node = 0; node < this.simulator.size; node++) this.shareOwnFile(node);
    for (let step = 0; step < 10; step++) {
      this.startDownload();
      this.simulator.run(this.random.below(200));
      if (this.random.chance(0.4)) this.disturbDownload();
      if (this.random.chance(0.2)) this.simulator.stopNode(this.randomNode());
      if (this.random.chance(0.2)) this.simulator.startNode(this.randomNode(), 'kept');
      this.simulator.run(this.random.below(800));
      this.checkVersions();
    }
    for (const heal of this.heals) heal();
    for (let node = 0; node < this.simulator.size; node++) this.simulator.startNode(node, 'kept');
    this.simulator.runUntil(() => this.downloads.every(({ download }) => download.hasEnded), 600_000);
    this.checkVersions();
  }

  private shareOwnFile(node: number): void {
    const bytes = seededBytes(10_000, 100 + this.random.below(1_000_000));
    const { metahash } = this.simulator.act(node, ({ files }) =>
      files.share(this.diskOf(node).index(CONTESTED_NAME, bytes)),
    );
    this.versions.set(node, { bytes, metahash });
  }

  /** Cancels a running download, or makes its node share or download another file. */
  private disturbDownload(): void {
    const running = this.downloads.filter(({ at, download }) => !download.hasEnded && this.simulator.isNodeUp(at));
    if (running.length === 0) return;
    const started = running[this.random.below(running.length)] as StartedDownload;
    const choice = this.random.below(3);
    if (choice === 0) this.shareOwnFile(started.at);
    else if (choice === 1) this.startDownload(started.at);
    else started.wasCanceled = this.simulator.act(started.at, ({ files }) => files.cancel(started.file.metahash));
  }

  private onDownloaded(node: number, name: string, metahash: string): void {
    const file = this.files.find((each) => each.metahash === metahash) as SharedFile;
    if (!isEqual(this.diskOf(node).results.get(name), file.bytes)) this.failures.add(`${name} has the wrong contents`);
    if (name === CONTESTED_NAME) this.versions.set(node, file);
  }

  private checkVersions(): void {
    for (const [node, { bytes, metahash }] of this.versions) {
      const file = [...this.simulator.node(node).files.localFiles].find(({ name }) => name === CONTESTED_NAME);
      if (file?.metahash !== metahash || !file.isComplete || !isEqual(this.diskOf(node).bytesOf(metahash), bytes))
        this.failures.add(`n${node + 1} has lost its last complete version of ${CONTESTED_NAME}`);
    }
  }

  private diskOf(node: number): MemoryDisk {
    return this.simulator.network.fileDisk(node) as MemoryDisk;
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
      ({ metahash } = this.simulator.act(holder, ({ files }) => files.share(this.diskOf(holder).index(name, bytes))));
    this.files.push({ name, bytes, metahash, holders });
  }

  private startDownload(at = this.randomNode()): void {
    const file = this.files[this.random.below(this.files.length)] as SharedFile;
    if (!this.simulator.isNodeUp(at) || file.holders.includes(at)) return;
    const from = file.holders.map((holder) => `n${holder + 1}`);
    if (this.random.chance(0.2)) from.push(`n${this.randomNode() + 1}`, 'absent');
    if (this.downloads.some((one) => one.at === at && one.file === file)) return;
    const name = this.random.chance(0.5) ? CONTESTED_NAME : file.name;
    const download = this.simulator.act(at, ({ files }) => files.download(file.metahash, name, from));
    this.downloads.push({ at, file, download, wasCanceled: false });
  }

  private randomPartition(): ReturnType<typeof cut> {
    const all = Array.from({ length: this.simulator.size }, (_, node) => node);
    const half = this.random.below(this.simulator.size);
    return cut(new Set(all.slice(0, half)), new Set(all.slice(half)));
  }
}

/** Describes what is wrong with the final state of a download, or returns undefined if the state is acceptable. */
function checkDownload({ file: { name }, download, wasCanceled }: StartedDownload): string | undefined {
  if (wasCanceled) return download.error?.code === 'DOWNLOAD_CANCELED' ? undefined : `${name} was not canceled`;
  if (download.state === 'done') return undefined;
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
    failures: [...run.failures, ...run.downloads.flatMap((started) => checkDownload(started) ?? [])],
    states: run.downloads.map(({ download }) => download.state),
  };
}
