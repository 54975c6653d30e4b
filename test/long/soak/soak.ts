// The soak test behind `make verify CHECK=soak`: six real nodes with unequal retention in a cluster, under a steady load.
//
// Five nodes form a full mesh and publish:
// - `archive` has no limit and is never killed. It offers the full history, so the mesh has no reason to skip a message.
// - `witness` has a size limit and is never killed, so a leak accumulates in its memory.
// - `by-age`, `by-size` and `by-both` have the limits that their names state. They are killed and wiped.
//
// The sixth node, `leaf`, has no limit and is also killed and wiped. Its only neighbor is `by-age`, so it must report a
// gap for whatever that node has deleted, and the archive cannot mask a wrong reply.
//
// The limits and the expiry of origins scale with the duration, so that every run reaches a steady state in its first half.
// The cache of decoded log entries has a fixed size, so a short run cannot fill it and does not check memory growth.
//
// In every fourth fault, a node stays down for longer than its age limit. Two wiped nodes then fetch the history. The
// test watches every log, and lists a node's messages before each kill and at the end. It fails in these cases:
// - The archive does not list an acknowledged message, unless a wiped disk may have had the only copy.
// - A node passes a message without a gap, repeats a message, or skips a message that a neighbor offers.
// - A listing differs from the watch, or omits a message that the node's age limit requires it to keep.
// - At the end, a log exceeds its age limit by half or its size limit by more than a segment, or retention by size has
//   left less than the limit.
// - Memory use or disk use grows by more than `MAX_GROWTH` from the third quarter of the run to the fourth.
//
// A cache that is still filling would look like a leak, so the test lists the witness's log before each sample. If the
// first half of the run has not filled the cache, the run ends with `PARTIAL PASS` and exits with status 0.

import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../../../scripts/lib/free-ports.mjs';
import { Random } from '../../../src/core/protocol/random.js';
import { DECODED_ENTRIES } from '../../../src/node/storage/log/segment-reader.js';
import { type CheckedGap, type CheckedMessage, findMissing, TraceChecker } from '../../support/trace-checker.js';
import { checkListing, findRetentionViolations } from './listing.js';
import { type SoakHost, SoakNode, type SoakRetention } from './soak-node.js';

interface SoakOptions {
  /** The directory of the built program. The test runs a copy, so that a later build cannot affect it. */
  readonly dist: string;
  readonly durationMs: number;
  /** Seed of the workload and the faults. The timing of a real network still differs between runs. */
  readonly seed: number;
}

interface Sample {
  /** Size of the witness's live objects and buffers, in bytes. */
  readonly heap: number;
  readonly rss: number;
  /** Size of the largest data directory with a size limit, in bytes. */
  readonly disk: number;
}

const MESH = ['archive', 'witness', 'by-age', 'by-size', 'by-both'] as const;
type Role = (typeof MESH)[number] | 'leaf';

const PUBLISH_INTERVAL_MS = 100;
/** Mean payload size, in bytes. One message in twenty is several times as large and exceeds a datagram. */
const MEAN_TEXT_BYTES = 500;
const MIN_WRAPS = 10;
/** Number of times that the planned messages fill the log in memory. The margin allows for a slow machine. */
const PLANNED_WRAPS = 12;
/** Mean interval between kills in a long run, in milliseconds. */
const KILL_INTERVAL_MS = 20_000;
/** Every fourth fault is an outage that exceeds the age limit of `by-age`. */
const FAULTS_PER_OUTAGE = 4;
/**
 * Limit of the witness's log in memory. In a long run, the witness therefore also serves its peers from disk. In a run
 * of 30 minutes, one listing reads enough entries from disk to replace the whole cache of decoded entries.
 */
const MAX_WITNESS_LOG_ENTRIES = 100;
const SAMPLES = 40;
/** Maximum growth of each measurement from the third quarter of the run to the fourth, as a fraction. */
const MAX_GROWTH: Sample = { heap: 0.03, rss: 0.1, disk: 0.15 };
/** Time for which the archive must have had a message before the message counts as offered, in milliseconds. */
const MIN_OFFER_MS = 10_000;
/** Time for the nodes to catch up and apply their limits. A restarted node can postpone retention by 30 seconds. */
const SETTLE_TIMEOUT_MS = 60_000;

class Soak implements SoakHost {
  readonly directory = mkdtempSync(join(tmpdir(), 'peerster-soak-'));
  readonly checker = new TraceChecker();
  private readonly random: Random;
  private readonly nodes: SoakNode[] = [];
  private readonly samples: Sample[] = [];
  /** The messages that the archive has received, in order, with their arrival times. */
  private readonly archived: (CheckedMessage & { readonly at: number })[] = [];
  /** The time at which each message was sent to its publisher, by text. */
  private readonly sendTimes = new Map<string, number>();
  /** The texts of the acknowledged messages whose only copy may have been on a wiped disk. */
  private readonly possiblyLost = new Set<string>();
  /** The slots of the witness's cache of decoded entries that were filled in the first half of the run. */
  private readonly filledSlots = new Set<number>();
  /** Size limit of the witness. */
  private readonly retentionBytes: number;
  /** Mean interval between faults, which is also the age limit of `by-age`. */
  private readonly intervalMs: number;
  private readonly maxLogEntries: number;
  private readonly witnessLogEntries: number;
  private readonly originExpiryMs: number;
  private startedAt = performance.now();
  private published = 0;
  private kills = 0;
  private wipes = 0;
  private outages = 0;

  constructor(private readonly options: SoakOptions) {
    this.random = new Random(options.seed);
    this.maxLogEntries = Math.round(options.durationMs / PUBLISH_INTERVAL_MS / PLANNED_WRAPS);
    this.intervalMs = Math.min(KILL_INTERVAL_MS, options.durationMs / 12);
    this.retentionBytes = Math.round((this.maxLogEntries / 2) * MEAN_TEXT_BYTES);
    this.witnessLogEntries = Math.min(this.maxLogEntries, MAX_WITNESS_LOG_ENTRIES);
    this.originExpiryMs = Math.max(30_000, options.durationMs / 6);
  }

  private node(role: Role): SoakNode {
    return this.nodes.find(({ name }) => name === role) as SoakNode;
  }

  private readonly ageOf = (text: string): number => performance.now() - (this.sendTimes.get(text) ?? 0);

  private get remainingMs(): number {
    return this.startedAt + this.options.durationMs - performance.now();
  }

  private get wereCachesFull(): boolean {
    return this.filledSlots.size === DECODED_ENTRIES;
  }

  async run(): Promise<boolean> {
    const { checker, directory, nodes, options } = this;
    cpSync(options.dist, join(directory, 'dist'), { recursive: true });
    this.print(`seed ${options.seed}, ${options.durationMs / 60_000} minutes, files in ${directory}`);
    try {
      await this.createNodes();
      await Promise.all(nodes.map((node) => node.start()));
      this.startedAt = performance.now();
      await Promise.all([this.publishSteadily(), this.injectFaults(), this.sampleUsage()]);
      await this.checkSettled();
      await this.checkArchive();
      this.checkUsage();
    } catch (error) {
      checker.failures.add(String(error));
    }
    await Promise.all(nodes.map((node) => node.kill()));
    return this.report();
  }

  listOfferedIds(node: SoakNode, { epoch, firstId, lastId }: CheckedGap): readonly number[] {
    const skipped = this.archived.filter((each) => each.epoch === epoch && each.id >= firstId && each.id <= lastId);
    const offered =
      node === this.node('leaf')
        ? skipped.filter(({ text }) => this.ageOf(text) < this.intervalMs)
        : skipped.filter(({ at }) => at < performance.now() - MIN_OFFER_MS);
    return offered.map(({ id }) => id);
  }

  onMessage(node: SoakNode, message: CheckedMessage): void {
    if (node === this.node('archive')) this.archived.push({ ...message, at: performance.now() });
  }

  private async createNodes(): Promise<void> {
    const { nodes, retentionBytes, intervalMs } = this;
    const limits: Record<Role, SoakRetention> = {
      archive: {},
      witness: { bytes: retentionBytes },
      'by-age': { ageMs: intervalMs },
      'by-size': { bytes: Math.round(retentionBytes * 1.5) },
      'by-both': { bytes: Math.round(retentionBytes * 0.75), ageMs: 2 * intervalMs },
      leaf: {},
    };
    const roles = [...MESH, 'leaf'] as const;
    const ports = await freePorts(roles.length);
    const addressOf = (role: Role): string => `127.0.0.1:${ports[roles.indexOf(role)]}`;
    for (const role of roles) {
      const peers: Role[] = role === 'leaf' ? ['by-age'] : MESH.filter((other) => other !== role);
      if (role === 'by-age') peers.push('leaf');
      const entries = role === 'witness' ? this.witnessLogEntries : this.maxLogEntries;
      nodes.push(new SoakNode(role, limits[role], this.flagsFor(addressOf(role), peers.map(addressOf), entries), this));
    }
  }

  private flagsFor(address: string, peers: readonly string[], maxLogEntries: number): readonly string[] {
    return [
      '-cluster=soak',
      '-membership=false',
      `-gossipAddr=${address}`,
      `-peers=${peers.join(',')}`,
      '-log-level=info',
      `-set=maxLogEntries=${maxLogEntries},originExpiry=${this.originExpiryMs}ms`,
    ];
  }

  private async publishSteadily(): Promise<void> {
    const random = this.random.fork('messages');
    while (this.remainingMs > 0) {
      const ready = MESH.map((role) => this.node(role)).filter(({ isReady }) => isReady);
      const bytes = random.chance(0.05) ? 3_000 : random.below(740);
      const text = `${++this.published} `.padEnd(bytes, '.');
      this.sendTimes.set(text, performance.now());
      void ready[random.below(ready.length)]?.publish(text);
      await sleep(Math.max(0, this.startedAt + this.published * PUBLISH_INTERVAL_MS - performance.now()));
    }
  }

  private async injectFaults(): Promise<void> {
    const random = this.random.fork('faults');
    const { intervalMs } = this;
    const victims = (['by-age', 'by-size', 'by-both', 'leaf'] as const).map((role) => this.node(role));
    for (let fault = 1; this.remainingMs > intervalMs; fault++) {
      await sleep(random.below(intervalMs));
      if (fault % FAULTS_PER_OUTAGE === 0) await this.injectOutage(random);
      else {
        const node = victims[random.below(victims.length)] as SoakNode;
        await this.kill(node);
        if (random.chance(1 / 3)) this.wipe(node);
        await sleep(random.below(intervalMs));
        await node.start();
      }
    }
  }

  /** Stops `by-age` until its whole log has expired. Two wiped nodes start right after it and fetch the history. */
  private async injectOutage(random: Random): Promise<void> {
    const supplier = this.node('by-age');
    const wiped = [this.node('leaf'), this.node(random.chance(0.5) ? 'by-size' : 'by-both')];
    await this.kill(supplier);
    await sleep(this.intervalMs);
    for (const node of wiped) {
      await this.kill(node);
      this.wipe(node);
    }
    await supplier.start();
    await Promise.all(wiped.map((node) => node.start()));
    this.outages++;
  }

  /** Checks a node's listing, and then kills the node. */
  private async kill(node: SoakNode): Promise<void> {
    await checkListing(node, this.checker, this.ageOf);
    await node.kill();
    this.kills++;
  }

  private wipe(node: SoakNode): void {
    for (const { origin, text } of this.listNotArchived()) if (origin === node.name) this.possiblyLost.add(text);
    node.wipe();
    this.wipes++;
  }

  /** Returns the acknowledged messages that the archive has not received. */
  private listNotArchived(): readonly CheckedMessage[] {
    const texts = new Set(this.archived.map(({ text }) => text));
    return this.checker.acknowledged.filter(({ text }) => !texts.has(text));
  }

  private async sampleUsage(): Promise<void> {
    const { samples, options } = this;
    while (samples.length < SAMPLES) {
      await sleep(Math.max(0, this.remainingMs - options.durationMs * (1 - (samples.length + 1) / SAMPLES)));
      await this.fillCaches();
      const { heapUsed, external, rss } = await this.node('witness').measureMemory();
      const sample = {
        heap: heapUsed + external,
        rss,
        disk: Math.max(
          ...this.nodes.filter(({ retention }) => retention.bytes !== undefined).map((node) => node.measureDisk()),
        ),
      };
      samples.push(sample);
      const usage = Object.entries(sample).map(([name, bytes]) => `${name} ${formatBytes(bytes)}`);
      const faults = `${this.kills} kills, ${this.wipes} wiped disks, ${this.outages} outages`;
      this.print(`${this.checker.acknowledged.length} messages, ${faults}, ${usage.join(', ')}`);
    }
  }

  /**
   * Lists the witness's log, which fills its cache of decoded entries and its smaller page cache. Otherwise, the memory
   * use of these caches would depend on the entries that restarted peers happen to fetch. The listing also evicts old
   * entries that were sent to a peer, each of which can keep a slab alive.
   */
  private async fillCaches(): Promise<void> {
    const { entries } = await this.node('witness').list();
    if (this.samples.length >= SAMPLES / 2) return;
    // The newest entries are still in memory, and bypass the caches.
    for (const { offset } of entries.slice(0, -this.witnessLogEntries)) this.filledSlots.add(offset % DECODED_ENTRIES);
  }

  /** Waits until every node is up to date and within its limits, and reports the violations that remain. */
  private async checkSettled(): Promise<void> {
    const { nodes, checker } = this;
    const deadline = performance.now() + SETTLE_TIMEOUT_MS;
    const isBehind = (node: SoakNode): boolean => findMissing(node.trace, this.listOwed(node)).length > 0;
    let violations: readonly string[];
    do {
      await sleep(1_000);
      violations = (await Promise.all(nodes.map(findRetentionViolations))).flat();
    } while (performance.now() < deadline && (violations.length > 0 || nodes.some(isBehind)));
    for (const violation of violations) checker.failures.add(violation);
    for (const node of nodes) {
      checker.checkComplete(node.trace, this.listOwed(node));
      await checkListing(node, checker, this.ageOf);
    }
  }

  /** Checks that the archive lists every surviving message. A gap is not enough. */
  private async checkArchive(): Promise<void> {
    const archive = this.node('archive');
    const { entries } = await archive.list();
    const texts = new Set(entries.flatMap((entry) => ('text' in entry ? [entry.text] : [])));
    const lost = this.listOwed(archive).find(({ text }) => !texts.has(text));
    if (lost !== undefined) this.checker.failures.add(`archive does not list ${lost.origin}@${lost.epoch}:${lost.id}`);
    this.print(`the archive lists ${texts.size} messages, and ${this.checker.acknowledged.length} were acknowledged`);
  }

  /** Returns the surviving messages that a node's current trace must account for. */
  private listOwed(node: SoakNode): readonly CheckedMessage[] {
    if (node === this.node('archive')) {
      // A message can only vanish if its publisher's disk is wiped before another node of the mesh has received it.
      const received = MESH.flatMap((role) => this.node(role).trace.events.filter((event) => 'text' in event));
      return [...received, ...this.checker.acknowledged.filter(({ text }) => !this.possiblyLost.has(text))];
    }
    const { startedAt, isPartial } = node.trace;
    // A partial trace may have missed any message that the node accepted before the first recorded one.
    if (isPartial) return this.archived.filter(({ at }) => at >= startedAt + MIN_OFFER_MS);
    // The leaf's neighbor does not replicate the origins that had expired before the trace began.
    if (node === this.node('leaf')) return this.archived.filter(({ at }) => at >= startedAt - this.originExpiryMs / 2);
    return this.archived;
  }

  private checkUsage(): void {
    const { samples, archived, checker } = this;
    const bytes = archived.reduce((sum, { text }) => sum + text.length, 0);
    const wraps = Math.floor(Math.min(bytes / this.retentionBytes, archived.length / this.maxLogEntries));
    this.print(`the witness's log wrapped at least ${wraps} times`);
    if (wraps < MIN_WRAPS) checker.failures.add(`the witness's log wrapped only ${wraps} times`);
    const filled = `the first half of the run filled ${this.filledSlots.size} of ${DECODED_ENTRIES} cache slots`;
    this.print(filled);
    const isLongRun = this.retentionBytes / MEAN_TEXT_BYTES >= this.witnessLogEntries + DECODED_ENTRIES;
    if (isLongRun && !this.wereCachesFull) checker.failures.add(`cannot measure memory growth, because ${filled}`);
    for (const name of this.wereCachesFull ? (['heap', 'rss', 'disk'] as const) : (['disk'] as const)) {
      const values = samples.map((sample) => sample[name]);
      // Pending calls and slabs enlarge the heap only temporarily, whereas a leak also raises its minimum.
      const levelOf = (quarter: readonly number[]): number =>
        name === 'heap' ? Math.min(...quarter) : median(quarter);
      const [third, fourth] = [levelOf(values.slice(SAMPLES / 2, -SAMPLES / 4)), levelOf(values.slice(-SAMPLES / 4))];
      const change = `${formatBytes(third)} in the third quarter, ${formatBytes(fourth)} in the fourth`;
      this.print(`${name}: ${change}`);
      if (fourth > third * (1 + MAX_GROWTH[name])) checker.failures.add(`${name} is not flat: ${change}`);
    }
  }

  private report(): boolean {
    const { checker, directory } = this;
    const traces = this.nodes.flatMap((node) => node.traces);
    checker.checkTraces(traces);
    const events = traces.flatMap((trace) => trace.events);
    const gaps = events.filter((event) => !('text' in event)).length;
    const partial = traces.filter(({ isPartial }) => isPartial).length;
    this.print(`${events.length - gaps} deliveries and ${gaps} gaps in ${traces.length} traces (${partial} partial)`);
    for (const failure of checker.failures) this.print(`FAIL: ${failure}`);
    const hasPassed = checker.failures.size === 0;
    if (hasPassed) rmSync(directory, { recursive: true });
    const success = this.wereCachesFull
      ? 'PASS'
      : 'PARTIAL PASS: the run was too short to fill the caches, so memory growth was not measured; omit --minutes to measure it';
    this.print(hasPassed ? success : `FAIL: the nodes' data and diagnostics are in ${directory}`);
    return hasPassed;
  }

  private print(line: string): void {
    console.log(`${String(Math.round((performance.now() - this.startedAt) / 1_000)).padStart(5)} s  ${line}`);
  }
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] as number;
}

function formatBytes(bytes: number): string {
  return `${Math.round(bytes / 1_024).toLocaleString('en-US')} KiB`;
}

/** Runs the soak test, prints its progress, and returns whether it passed. */
export function soak(options: SoakOptions): Promise<boolean> {
  return new Soak(options).run();
}
