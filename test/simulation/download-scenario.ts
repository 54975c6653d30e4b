// A simulation of file downloads under network faults and node crashes. Meanwhile, the nodes search, cancel and resume
// downloads, add sources, and share and delete files. The files have blocks in common. The simulation checks three rules:
//
// 1. A download produces the correct bytes, is canceled, or fails with a timeout that explains the cause.
// 2. Many downloads compete for the name of a file that their node has shared, and replace that file only by completing.
// 3. After the network has healed, a download completes promptly if its node has the file, or if one of its sources is
//    reachable and has the file. Its sources are the nodes that a request has named and, if a request has named none,
//    the nodes that searches have found. Outdated search results and other stalled downloads are no excuse.
//
// "Promptly" means within 30 seconds. Some sources are mistyped, and the first sharer of a file may stop for good.

import type { Download } from '../../src/core/files/download.js';
import type { NodeEvent } from '../../src/core/protocol/events.js';
import { Random } from '../../src/core/protocol/random.js';
import { settings } from '../../src/core/protocol/settings.js';
import type { MemoryDisk } from '../../src/testbed/engines/emulated/memory-disk.js';
import { duplication, loss, uniformDelay } from '../../src/testbed/scenario/faults/fault.js';
import type { Links } from '../../src/testbed/scenario/topology/links.js';
import { makeLinks } from '../../src/testbed/scenario/topology/registry.js';
import { isEqual, seededBytes } from '../support/bytes.js';
import { cut } from '../support/cut.js';
import { LinkRules } from '../support/link-rules.js';
import { MODE_OPTIONS, type ModeName, openSimulator, type Simulator } from '../support/simulator.js';

const SPECS = ['ring', 'tree', 'regular:3', 'small-world:4', 'complete'];
const SIZES = [1, 8_192, 8_193, 40_000, 200_000, 600_000, 2_097_153, 4_300_000];
/**
 * Time within which a download must complete once it can. It covers the backoff of route lookups and requests, the
 * timeouts after which a source counts as unresponsive, and the transfer. It is half of `downloadIdleTimeout`.
 */
const PROMPT_MS = 30_000;
const CHECK_INTERVAL_MS = 250;
/** The name under which every node shares a file of its own, and which half of the downloads also use. */
const CONTESTED_NAME = 'report';

interface SharedFile {
  readonly name: string;
  readonly bytes: Uint8Array;
  readonly metahash: string;
  /** The nodes that shared the file at the start. */
  readonly sharers: readonly number[];
}

interface StartedDownload {
  readonly at: number;
  readonly file: SharedFile;
  readonly download: Download;
  readonly namedSources: Set<number>;
  usesSearches: boolean;
  wasCanceled: boolean;
  /** Time since which the download has been able to complete in the healed network, if it is able to. */
  possibleSince: number | undefined;
}

/** A file that a node has shared or downloaded under `CONTESTED_NAME`. */
type Version = Pick<SharedFile, 'bytes' | 'metahash'>;

/**
 * A network in which nodes download files from each other under packet loss, duplication, reordering, a partition and
 * crashes. Packet loss and the partition are then healed, and all nodes return, except sometimes a file's first sharer.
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
  private readonly links: Links;
  /** For each node and metahash, the nodes that searches have reported. */
  private readonly found = new Map<string, Set<number>>();
  private isHealed = false;

  constructor(seed: number, mode: ModeName) {
    const random = (this.random = new Random(seed).fork('script'));
    const nodes = 6 + random.below(5);
    const rules = new LinkRules(uniformDelay({ min: 1, max: 1 + random.below(40) }, random.fork('delay')));
    this.heals = [rules.add(loss(random.fraction() * 0.3, random.fork('loss')))];
    this.links = makeLinks(this.pick(SPECS), nodes + (nodes % 2), random.fork('topology'));
    this.simulator = openSimulator({
      links: this.links,
      seed,
      ...MODE_OPTIONS[mode],
      settings: settings({ routeRumorInterval: mode === 'course' ? 5_000 : 0 }, MODE_OPTIONS[mode].mode),
      linkRule: (...packet) => rules.transitTime(...packet),
      copies: duplication(random.fraction() * 0.2, random.fork('copies')),
      encoded: random.chance(0.5),
      observer: {
        wants: (kind) => kind === 'reconstructed' || kind === 'found',
        onEvent: (_at, node, event) => this.onEvent(node, event),
      },
    });
    this.heals.push(rules.add(this.randomPartition()));
  }

  simulate(): void {
    const { simulator, random } = this;
    simulator.run(2_000);
    for (let count = 1 + random.below(3); count > 0; count--) this.addFile();
    for (let node = 0; node < simulator.size; node++) this.shareOwnFile(node);
    for (let step = 0; step < 10; step++) {
      this.useFiles();
      if (random.chance(0.2)) simulator.stopNode(this.randomNode());
      if (random.chance(0.2)) simulator.startNode(this.randomNode(), 'kept');
      this.run(random.below(800));
    }
    // A long outage lets all timeouts back off.
    if (random.chance(0.3)) this.run(random.below(15_000));
    for (const heal of this.heals) heal();
    for (let node = 0; node < simulator.size; node++) simulator.startNode(node, 'kept');
    this.isHealed = true;
    if (random.chance(0.6)) this.outdateSearch();
    for (let step = random.below(6); step > 0; step--) this.useFiles();
    for (let ms = 0; ms < 600_000 && this.running.length > 0; ms += 1_000) this.run(1_000);
    this.checkVersions();
  }

  private get running(): readonly StartedDownload[] {
    return this.downloads.filter(({ download }) => !download.hasEnded);
  }

  private run(ms: number): void {
    for (let left = ms; left > 0; left -= CHECK_INTERVAL_MS) {
      this.simulator.run(Math.min(left, CHECK_INTERVAL_MS));
      if (this.isHealed) for (const started of this.running) this.checkPromptness(started);
    }
  }

  private checkPromptness(started: StartedDownload): void {
    const { now } = this.simulator;
    const { at, file, namedSources, usesSearches } = started;
    const reachable = this.reachableFrom(at);
    const provider = [at, ...namedSources, ...(usesSearches ? this.foundBy(at, file.metahash) : [])].find(
      (node) => reachable.has(node) && this.hasFile(node, file),
    );
    started.possibleSince = provider === undefined ? undefined : (started.possibleSince ?? now);
    if (provider !== undefined && now - (started.possibleSince ?? now) > PROMPT_MS)
      this.failures.add(
        `the download of ${file.name} at ${nameOf(at)} stalls although ${nameOf(provider)} has the file`,
      );
  }

  private reachableFrom(start: number): ReadonlySet<number> {
    const reached = new Set(this.simulator.isNodeUp(start) ? [start] : []);
    for (const node of reached)
      for (let at = 0; at < this.links.degree(node); at++) {
        const neighbor = this.links.neighbor(node, at);
        if (this.simulator.isNodeUp(neighbor)) reached.add(neighbor);
      }
    return reached;
  }

  /** Starts a download, and sometimes searches, deletes a file or interferes with a running download. */
  private useFiles(): void {
    const { random } = this;
    this.download(this.randomNode(), this.pick(this.files));
    this.run(random.below(200));
    if (random.chance(0.4)) this.search(this.randomNode());
    if (random.chance(0.15)) this.delete(this.randomNode(), this.pick(this.files));
    if (random.chance(0.6)) this.disturbDownload();
    this.checkVersions();
  }

  /** Lets a search find a node that has part of a file. That node then gets the rest, and the first sharer stops. */
  private outdateSearch(): void {
    const file = this.pick(this.files);
    const [partial, searcher] = [this.randomNode(), this.randomNode()];
    const started = this.download(partial, file, file.sharers);
    if (started === undefined) return;
    const { download } = started;
    const isHalfDone = (): boolean => 2 * (download.file?.storedChunkCount ?? 0) >= (download.chunkCount ?? 1);
    this.simulator.runUntil(() => download.hasEnded || isHalfDone(), 2_000);
    this.cancel(started);
    this.search(searcher);
    this.run(3_000);
    if (this.random.chance(0.5)) this.share(partial, file);
    else this.download(partial, file, file.sharers);
    this.run(this.random.below(2_000));
    this.simulator.stopNode(file.sharers[0] as number);
    // The downloads of a stopped node would never end.
    for (const [index, { at }] of [...this.downloads.entries()].reverse())
      if (!this.simulator.isNodeUp(at)) this.downloads.splice(index, 1);
    this.download(searcher, file, []);
  }

  private shareOwnFile(node: number): void {
    const bytes = seededBytes(10_000, 100 + this.random.below(1_000_000));
    const { metahash } = this.simulator.act(node, ({ files }) =>
      files.share(this.diskOf(node).index(CONTESTED_NAME, bytes)),
    );
    this.versions.set(node, { bytes, metahash });
  }

  /** Cancels a running download or adds sources to it, or makes its node share or download a file. */
  private disturbDownload(): void {
    const running = this.running.filter(({ at }) => this.simulator.isNodeUp(at));
    if (running.length === 0) return;
    const started = this.pick(running);
    const { at, file } = started;
    this.pick([
      () => this.shareOwnFile(at),
      () => this.share(at, file),
      () => this.download(at, this.pick(this.files)),
      () => this.download(at, file),
      () => this.cancel(started),
    ])();
  }

  private cancel(started: StartedDownload): void {
    if (started.download.hasEnded) return;
    started.wasCanceled = this.simulator.act(started.at, ({ files }) => files.cancel(started.file.metahash));
  }

  private search(at: number): void {
    if (this.simulator.isNodeUp(at)) this.simulator.act(at, ({ services }) => services.searches.start(['file'], 0));
  }

  private delete(at: number, file: SharedFile): void {
    if (!this.simulator.isNodeUp(at) || this.simulator.node(at).files.find(file.metahash) === undefined) return;
    const started = this.findRunning(at, file);
    if (started !== undefined) started.wasCanceled = true;
    if (this.versions.get(at) === file) this.versions.delete(at);
    this.simulator.act(at, ({ files }) => files.delete(file.metahash));
  }

  private onEvent(node: number, event: NodeEvent): void {
    if (event.kind === 'reconstructed') this.onDownloaded(node, event.file, event.metahash);
    if (event.kind !== 'found') return;
    this.foundBy(node, event.match.metahash).add(this.simulator.network.names.indexOf(event.match.node));
  }

  private foundBy(node: number, metahash: string): Set<number> {
    const key = `${node} ${metahash}`;
    const found = this.found.get(key) ?? new Set();
    this.found.set(key, found);
    return found;
  }

  private hasFile(node: number, { metahash }: SharedFile): boolean {
    return this.simulator.node(node).files.find(metahash)?.isComplete === true;
  }

  private findRunning(at: number, file: SharedFile): StartedDownload | undefined {
    return this.running.find((started) => started.at === at && started.file === file);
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
        this.failures.add(`${nameOf(node)} has lost its last complete version of ${CONTESTED_NAME}`);
    }
  }

  private diskOf(node: number): MemoryDisk {
    return this.simulator.network.fileDisk(node) as MemoryDisk;
  }

  private randomNode(): number {
    return this.random.below(this.simulator.size);
  }

  private pick<T>(choices: readonly T[]): T {
    return choices[this.random.below(choices.length)] as T;
  }

  /** Shares a new file. All files start with the same bytes, like versions of a growing log. */
  private addFile(): void {
    const name = `file ${this.files.length}`;
    const bytes = seededBytes(
      this.pick(SIZES.filter((size) => this.files.every((file) => file.bytes.length !== size))),
    );
    const sharers = [...new Set([this.randomNode(), ...(this.random.chance(0.5) ? [this.randomNode()] : [])])];
    let metahash = '';
    for (const sharer of sharers) metahash = this.share(sharer, { name, bytes });
    this.files.push({ name, bytes, metahash, sharers });
  }

  private share(at: number, { name, bytes }: Pick<SharedFile, 'name' | 'bytes'>): string {
    return this.simulator.act(at, ({ files }) => files.share(this.diskOf(at).index(name, bytes))).metahash;
  }

  /** Draws the sources of a request. The index `size` stands for a mistyped name. */
  private drawSources({ sharers }: SharedFile): readonly number[] {
    const { size } = this.simulator;
    const all = Array.from({ length: size + 1 }, (_, node) => node);
    return this.pick([
      sharers,
      sharers,
      [],
      [],
      [size],
      [this.randomNode()],
      [this.randomNode(), size, ...sharers],
      all,
    ]);
  }

  /** Starts a download or adds sources to the running one, unless the node would have to refuse the request. */
  private download(at: number, file: SharedFile, from = this.drawSources(file)): StartedDownload | undefined {
    const sources = from.length > 0 ? from : [...this.foundBy(at, file.metahash)];
    if (!this.simulator.isNodeUp(at) || (sources.every((node) => node === at) && !this.hasFile(at, file)))
      return undefined;
    let started = this.findRunning(at, file);
    const name = started?.download.spec.name ?? this.pick([CONTESTED_NAME, file.name]);
    const download = this.simulator.act(at, ({ files }) => files.download(file.metahash, name, from.map(nameOf)));
    if (started === undefined) {
      started = {
        at,
        file,
        download,
        namedSources: new Set(),
        usesSearches: false,
        wasCanceled: false,
        possibleSince: undefined,
      };
      this.downloads.push(started);
    }
    for (const node of from) started.namedSources.add(node);
    started.usesSearches ||= from.length === 0;
    return started;
  }

  private randomPartition(): ReturnType<typeof cut> {
    const all = Array.from({ length: this.simulator.size }, (_, node) => node);
    const half = this.random.below(this.simulator.size);
    return cut(new Set(all.slice(0, half)), new Set(all.slice(half)));
  }
}

function nameOf(node: number): string {
  return `n${node + 1}`;
}

/** Describes what is wrong with the final state of a download, or returns undefined if the state is acceptable. */
function checkDownload({ file: { name }, download, wasCanceled }: StartedDownload): string | undefined {
  if (wasCanceled) return download.error?.code === 'DOWNLOAD_CANCELED' ? undefined : `${name} was not canceled`;
  if (download.state === 'done') return undefined;
  if (download.state !== 'failed') return `${name} is still ${download.state}`;
  const reason = download.error?.message ?? '';
  return /^timed out after [\d.]+ s waiting for data for .*: (no route to|no reply from)/.test(reason)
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
