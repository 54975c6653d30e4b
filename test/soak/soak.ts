// The soak test behind `make verify CHECK=soak`: five real nodes in a cluster, under a steady load.
//
// One node at a time is killed, and its disk is wiped in a third of the cases. The first node is the witness. It is
// never killed, so a leak accumulates in its memory, and its log shows which messages are on offer. The log limits and
// the expiry of origins scale with the duration, so that every run reaches a steady state in its first half.

import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../../scripts/lib/free-ports.mjs';
import { Random } from '../../src/core/protocol/random.js';
import type { NodeMessage } from '../../src/gen/peerster/v1/node.js';
import { type CheckedMessage, findMissing, HistoryChecker } from '../support/history-checker.js';
import { type SoakHost, SoakNode } from './soak-node.js';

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
  /** Size of the largest data directory, in bytes. */
  readonly disk: number;
}

const NODES = 5;
const PUBLISH_INTERVAL_MS = 100;
/** Mean payload size, in bytes. One message in twenty is several times as large and exceeds a datagram. */
const MEAN_TEXT_BYTES = 500;
const MIN_WRAPS = 10;
/** Number of times that the planned messages fill the log in memory. The margin allows for a slow machine. */
const PLANNED_WRAPS = 12;
/** Mean interval between kills in a long run, in milliseconds. */
const KILL_INTERVAL_MS = 20_000;
/** Limit of the witness's log in memory. In a long run, the witness therefore also serves its peers from disk. */
const MAX_WITNESS_LOG_ENTRIES = 300;
const SAMPLES = 40;
/** Maximum growth of each median from the third quarter of the run to the fourth, as a fraction. */
const MAX_GROWTH: Sample = { heap: 0.03, rss: 0.1, disk: 0.15 };
/** Time for which the witness must have had a message before the message counts as offered, in milliseconds. */
const MIN_OFFER_MS = 10_000;
const SETTLE_TIMEOUT_MS = 120_000;
const MAX_JOIN_LATENCY_MS = 1_000;
/** Number of joiners to try. A loaded machine can delay one joiner, whereas a slow protocol delays all of them. */
const JOIN_ATTEMPTS = 3;

class Soak implements SoakHost {
  readonly directory = mkdtempSync(join(tmpdir(), 'peerster-soak-'));
  readonly checker = new HistoryChecker();
  private readonly random: Random;
  private readonly nodes: SoakNode[] = [];
  private readonly samples: Sample[] = [];
  /** The messages that the witness has received, in order, with their arrival times. */
  private readonly witnessed: (CheckedMessage & { readonly at: number })[] = [];
  private readonly retentionBytes: number;
  private readonly maxLogEntries: number;
  private readonly witnessLogEntries: number;
  private readonly originExpiryMs: number;
  private startedAt = performance.now();
  private published = 0;
  private kills = 0;
  private wipes = 0;
  /** Callbacks for messages that the test is waiting for, by node name and text. */
  private readonly awaited = new Map<string, () => void>();

  constructor(private readonly options: SoakOptions) {
    this.random = new Random(options.seed);
    this.maxLogEntries = Math.round(options.durationMs / PUBLISH_INTERVAL_MS / PLANNED_WRAPS);
    // The history on offer fits in the memory of a wiped node, so catching up does not outrun the node's watcher.
    this.retentionBytes = Math.round((this.maxLogEntries / 2) * MEAN_TEXT_BYTES);
    this.witnessLogEntries = Math.min(this.maxLogEntries, MAX_WITNESS_LOG_ENTRIES);
    this.originExpiryMs = Math.max(30_000, options.durationMs / 6);
  }

  private get witness(): SoakNode {
    return this.nodes[0] as SoakNode;
  }

  private get remainingMs(): number {
    return this.startedAt + this.options.durationMs - performance.now();
  }

  async run(): Promise<boolean> {
    const { checker, directory, nodes, options } = this;
    cpSync(options.dist, join(directory, 'dist'), { recursive: true });
    this.print(`seed ${options.seed}, ${options.durationMs / 60_000} minutes, files in ${directory}`);
    try {
      const addresses = (await freePorts(NODES)).map((port) => `127.0.0.1:${port}`);
      for (const [index, address] of addresses.entries())
        nodes.push(new SoakNode(`n${index}`, this.flagsFor(address, addresses.toSpliced(index, 1)), this));
      await Promise.all(nodes.map((node) => node.start()));
      this.startedAt = performance.now();
      await Promise.all([this.publishSteadily(), this.injectFaults(), this.sampleUsage()]);
      await this.checkComplete();
      this.checkUsage();
      await this.checkJoin(addresses);
    } catch (error) {
      checker.failures.add(String(error));
    }
    await Promise.all(nodes.map((node) => node.kill()));
    return this.report();
  }

  listOfferedIds({ epoch, gap }: NodeMessage): readonly number[] {
    const before = performance.now() - MIN_OFFER_MS;
    // The witness has at least these messages in memory, even if its watcher lags a little.
    return this.witnessed
      .slice(-this.witnessLogEntries)
      .filter((each) => each.epoch === epoch && each.at < before)
      .map(({ id }) => id)
      .filter((id) => gap !== undefined && id >= gap.firstId && id <= gap.lastId);
  }

  onMessage(node: SoakNode, message: CheckedMessage): void {
    if (node === this.witness) this.witnessed.push({ ...message, at: performance.now() });
    this.awaited.get(`${node.name} ${message.text}`)?.();
  }

  private flagsFor(address: string, peers: readonly string[]): readonly string[] {
    return [
      '-cluster=soak',
      '-membership=false',
      `-gossipAddr=${address}`,
      `-peers=${peers.join(',')}`,
      `-retention-size=${this.retentionBytes}B`,
      `-set=maxLogEntries=${this.nodes.length === 0 ? this.witnessLogEntries : this.maxLogEntries},originExpiry=${this.originExpiryMs}`,
    ];
  }

  private async publishSteadily(): Promise<void> {
    const random = this.random.fork('messages');
    while (this.remainingMs > 0) {
      const ready = this.nodes.filter(({ isReady }) => isReady);
      const bytes = random.chance(0.05) ? 3_000 : random.below(740);
      void ready[random.below(ready.length)]?.publish(`${++this.published} `.padEnd(bytes, '.'));
      await sleep(Math.max(0, this.startedAt + this.published * PUBLISH_INTERVAL_MS - performance.now()));
    }
  }

  private async injectFaults(): Promise<void> {
    const random = this.random.fork('faults');
    const intervalMs = Math.min(KILL_INTERVAL_MS, this.options.durationMs / 8);
    while (this.remainingMs > intervalMs) {
      await sleep(random.below(intervalMs));
      const node = this.nodes[1 + random.below(NODES - 1)] as SoakNode;
      await node.kill();
      if (++this.kills % 3 === 0) {
        node.wipe();
        this.wipes++;
      }
      await sleep(random.below(intervalMs));
      await node.start();
    }
  }

  private async sampleUsage(): Promise<void> {
    const { samples, options } = this;
    while (samples.length < SAMPLES) {
      await sleep(Math.max(0, this.remainingMs - options.durationMs * (1 - (samples.length + 1) / SAMPLES)));
      const { heapUsed, external, rss } = await this.witness.measureMemory();
      const sample = {
        heap: heapUsed + external,
        rss,
        disk: Math.max(...this.nodes.map((node) => node.measureDisk())),
      };
      samples.push(sample);
      const usage = Object.entries(sample).map(([name, bytes]) => `${name} ${formatBytes(bytes)}`);
      const faults = `${this.kills} kills, ${this.wipes} wiped disks`;
      this.print(`${this.checker.acknowledged.length} messages, ${faults}, ${usage.join(', ')}`);
    }
  }

  /** Waits until every watcher is up to date, and reports the messages that remain missing. */
  private async checkComplete(): Promise<void> {
    const { nodes, checker } = this;
    const deadline = performance.now() + SETTLE_TIMEOUT_MS;
    do await sleep(1_000);
    while (performance.now() < deadline && nodes.some((node) => findMissing(node.history, this.listOwed(node)).length));
    for (const node of nodes) checker.checkComplete(node.history, this.listOwed(node));
  }

  /** Returns the surviving messages that a node's current history must account for. */
  private listOwed(node: SoakNode): readonly CheckedMessage[] {
    if (node === this.witness) {
      // A message can only vanish if its publisher's disk is wiped before any other node has received the message.
      const received = this.nodes.flatMap(({ history }) => history.events.filter((event) => 'text' in event));
      return [...received, ...this.checker.acknowledged.filter(({ origin }) => origin === node.name)];
    }
    // Origins that had expired before the history began are not replicated any more. A partial history may also have
    // missed any message that the node accepted before the first recorded one.
    const { startedAt, isPartial } = node.history;
    const since = isPartial ? startedAt + MIN_OFFER_MS : startedAt - this.originExpiryMs / 2;
    return this.witnessed.filter(({ at }) => at >= since);
  }

  private checkUsage(): void {
    const { samples, witnessed, checker } = this;
    const bytes = witnessed.reduce((sum, { text }) => sum + text.length, 0);
    const wraps = Math.floor(Math.min(bytes / this.retentionBytes, witnessed.length / this.maxLogEntries));
    this.print(`the logs wrapped at least ${wraps} times`);
    if (wraps < MIN_WRAPS) checker.failures.add(`the logs wrapped only ${wraps} times`);
    for (const name of ['heap', 'rss', 'disk'] as const) {
      const values = samples.map((sample) => sample[name]);
      const [third, fourth] = [median(values.slice(SAMPLES / 2, -SAMPLES / 4)), median(values.slice(-SAMPLES / 4))];
      const change = `${formatBytes(third)} in the third quarter, ${formatBytes(fourth)} in the fourth`;
      this.print(`${name}: ${change}`);
      if (fourth > third * (1 + MAX_GROWTH[name])) checker.failures.add(`${name} is not flat: ${change}`);
    }
  }

  /** Checks that a node that joins without history promptly receives a message that is published when it is ready. */
  private async checkJoin(addresses: readonly string[]): Promise<void> {
    for (let attempt = 1; attempt <= JOIN_ATTEMPTS; attempt++) {
      const flags = [...this.flagsFor('127.0.0.1:0', addresses), '-set=joinHistory=0'];
      const joiner = new SoakNode(`joiner${attempt}`, flags, this, true);
      this.nodes.push(joiner);
      await joiner.start();
      const text = `welcome, ${joiner.name}`;
      const arrival = new Promise<void>((resolve) => this.awaited.set(`${joiner.name} ${text}`, resolve));
      const sentAt = performance.now();
      await this.witness.publish(text);
      const hasArrived = await Promise.race([arrival.then(() => true), sleep(30_000, false, { ref: false })]);
      const latencyMs = Math.round(performance.now() - sentAt);
      if (!hasArrived) throw new Error(`${joiner.name} did not receive a new message within ${latencyMs} ms`);
      this.print(`${joiner.name} received a new message after ${latencyMs} ms`);
      if (latencyMs <= MAX_JOIN_LATENCY_MS) return;
      await joiner.kill();
    }
    this.checker.failures.add(`no joiner received a new message within ${MAX_JOIN_LATENCY_MS} ms`);
  }

  private report(): boolean {
    const { checker, directory } = this;
    const histories = this.nodes.flatMap((node) => node.histories);
    checker.checkHistories(histories);
    const events = histories.flatMap((history) => history.events);
    const gaps = events.filter((event) => !('text' in event)).length;
    const partial = histories.filter(({ isPartial }) => isPartial).length;
    this.print(
      `${events.length - gaps} deliveries and ${gaps} gaps in ${histories.length} histories (${partial} partial)`,
    );
    for (const failure of checker.failures) this.print(`FAIL: ${failure}`);
    const hasPassed = checker.failures.size === 0;
    if (hasPassed) rmSync(directory, { recursive: true });
    this.print(hasPassed ? 'PASS' : `FAIL: the nodes' data and diagnostics are in ${directory}`);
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
