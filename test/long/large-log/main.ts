// The check behind `make verify CHECK=large-log`: three real members with large logs are restarted and then replaced,
// one by one, while each member has a client that publishes and a client that reads from the beginning.
//
// The same restarts with small logs are the baseline for the restart time. The clients are paced, so that both clusters
// have the same load. The payloads that these clients receive do not count toward the amount read for a joiner.
//
// Each log has 2 GB from 200 origins by default. The check fails if a message is lost, if a running member is reported
// as failed, or if a measurement exceeds its target:
// - `MAX_MEMORY_MIB` for the peak resident memory of a member.
// - `MAX_RESTART_RATIO` times the baseline for the median time until a restarted member serves calls, and is ready.
// - `MAX_READ_RATIO` times the size of the log for the bytes that all members read while one member is replaced.

import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../../../scripts/lib/free-ports.mjs';
import { MemberState } from '../../../src/gen/peerster/v1/node.js';
import { generateLog, MESSAGE_BYTES, ReadTrace } from './history.js';
import { Member } from './member.js';

const NAMES = ['alice', 'bob', 'carol'];
const BASELINE_MEGABYTES = 100;
const MAX_MEMORY_MIB = 300;
const MAX_RESTART_RATIO = 2;
const MAX_READ_RATIO = 2;
const PUBLISH_INTERVAL_MS = 200;
/** Time that a paced reader spends on each message, in milliseconds. */
const READ_PACE_MS = 20;
const POLL_INTERVAL_MS = 50;
const PROGRESS_INTERVAL_MS = 10_000;
/** Time without any progress after which a wait fails, in milliseconds. */
const STALL_TIMEOUT_MS = 120_000;

/** The time from the start of a process until it serves calls and until it is ready, in milliseconds. */
interface StartTimes {
  readonly serving: number;
  readonly ready: number;
}

class Cluster {
  /** Unexpected errors of clients, and failure reports about running members. */
  readonly problems: string[] = [];
  peakMiB = 0;
  private readonly members = new Map<string, Member>();
  /** What the paced reader of each member has received. The reader resumes after a restart. */
  private readonly traces = new Map<string, ReadTrace>();
  private readonly acknowledged: string[] = [];
  private readonly generatedCount: number;
  private isPublishing = true;

  /** @param ports The gossip ports of the members, followed by their metrics ports. */
  constructor(
    private readonly directory: string,
    private readonly ports: readonly number[],
    private readonly megabytes: number,
  ) {
    this.generatedCount = Math.ceil((megabytes * 1e6) / MESSAGE_BYTES);
  }

  async open(): Promise<void> {
    for (const name of NAMES) {
      print(`generating ${this.megabytes} MB for ${name}`);
      await generateLog(join(this.directory, name), this.generatedCount);
    }
    await Promise.all(NAMES.map((name) => this.start(name)));
  }

  /** Restarts each member, and returns the median times. */
  async restartAll(): Promise<StartTimes> {
    const all: StartTimes[] = [];
    for (const name of NAMES) {
      await sleep(1_000);
      await this.stop(name, 'SIGTERM');
      all.push(await this.start(name));
    }
    return { serving: median(all.map(({ serving }) => serving)), ready: median(all.map(({ ready }) => ready)) };
  }

  /** Kills a member and starts it with an empty disk. Returns how often the cluster has read the size of one log. */
  async replace(name: string): Promise<number> {
    await this.stop(name, 'SIGKILL');
    this.wipe(name);
    const before = this.readBytes;
    await this.start(name);
    const megabytes = (this.readBytes - before) / 1e6;
    print(`replacing ${name} read ${megabytes.toFixed(0)} MB`);
    return megabytes / this.megabytes;
  }

  /** Reads every log at full speed, until it has shown all generated and all acknowledged messages. */
  async checkLogs(): Promise<void> {
    this.isPublishing = false;
    for (const member of this.members.values()) {
      const trace = new ReadTrace();
      this.runClient(member, 'reader', this.read(member, trace, 0));
      await waitUntilResolved(member.name, async () => {
        const unread = this.acknowledged.filter((text) => !trace.published.has(text)).length;
        const missing = this.generatedCount - trace.generatedCount + unread;
        return missing === 0 ? undefined : `${missing} messages are unread`;
      });
      print(`${member.name} has all ${this.generatedCount} old and ${this.acknowledged.length} new messages`);
    }
  }

  async close(): Promise<void> {
    await Promise.all(NAMES.map((name) => this.stop(name, 'SIGKILL')));
    for (const name of NAMES) this.wipe(name);
  }

  /** Number of bytes that the members have read, less the generated payloads that their clients have received. */
  private get readBytes(): number {
    const delivered = [...this.traces.values()].reduce((sum, { generatedCount }) => sum + generatedCount, 0);
    return [...this.members.values()].reduce((sum, { readBytes }) => sum + readBytes, 0) - delivered * MESSAGE_BYTES;
  }

  private async start(name: string): Promise<StartTimes> {
    const index = NAMES.indexOf(name);
    const addresses = this.ports.slice(0, NAMES.length).map((port) => `127.0.0.1:${port}`);
    const flags = [`-gossipAddr=${addresses[index]}`, `-join=${addresses.join()}`];
    const startedAt = performance.now();
    const member = await Member.start(this.directory, name, this.ports[NAMES.length + index] as number, flags);
    const serving = performance.now() - startedAt;
    this.members.set(name, member);
    this.runClient(member, 'member watch', this.watchFailures(member));
    await waitUntilResolved(name, () => member.findReadinessProblem());
    const ready = performance.now() - startedAt;
    print(`${name} served calls after ${serving.toFixed(0)} ms and was ready after ${ready.toFixed(0)} ms`);
    const trace = this.traces.get(name) ?? new ReadTrace();
    this.traces.set(name, trace);
    this.runClient(member, 'reader', this.read(member, trace, READ_PACE_MS));
    this.runClient(member, 'publisher', this.publish(member));
    return { serving, ready };
  }

  private async stop(name: string, signal: NodeJS.Signals): Promise<void> {
    const member = this.members.get(name) as Member;
    print(`stopping ${name} with ${signal}; its peak memory is ${member.peakMiB.toFixed(0)} MiB`);
    this.peakMiB = Math.max(this.peakMiB, member.peakMiB);
    this.members.delete(name);
    await member.stop(signal);
  }

  private wipe(name: string): void {
    rmSync(join(this.directory, name), { recursive: true });
    this.traces.delete(name);
  }

  private runClient(member: Member, role: string, client: Promise<void>): void {
    client.catch((error: unknown) => {
      if (!member.isStopping) this.report(`the ${role} at ${member.name} failed: ${String(error)}`);
    });
  }

  private async publish(member: Member): Promise<void> {
    for (let count = 1; this.isPublishing && !member.isStopping; count++) {
      const text = `message ${count} of ${member.name}@${member.epoch}`;
      // The second replica lets the message survive the replacement of its publisher.
      await member.connection.node.sendMessage({ text, minReplicas: 2 });
      this.acknowledged.push(text);
      await sleep(PUBLISH_INTERVAL_MS);
    }
  }

  /** Reads until the member stops. The raw RPC is used, because the client library hides duplicates. */
  private async read(member: Member, trace: ReadTrace, paceMs: number): Promise<void> {
    const start = { resumeToken: trace.resumeToken, fromBeginning: true };
    for await (const { event, resumeToken } of member.connection.node.watchRumors(start)) {
      if (member.isStopping) return;
      const messages = event?.$case === 'batch' ? event.value.messages : [];
      for (const message of messages) trace.add(message);
      trace.resumeToken = resumeToken;
      if (paceMs > 0) await sleep(paceMs * messages.length);
    }
  }

  private async watchFailures(observer: Member): Promise<void> {
    for await (const { event } of observer.connection.node.watchMembers({})) {
      const member = event?.$case === 'change' ? event.value.member : undefined;
      if (member?.state === MemberState.MEMBER_STATE_FAILED && this.members.get(member.name)?.epoch === member.epoch)
        this.report(`${observer.name} reported the running member ${member.name} as failed`);
    }
  }

  private report(problem: string): void {
    this.problems.push(problem);
    print(`PROBLEM: ${problem}`);
  }
}

/** Polls until there is no problem, and prints the progress. Throws if the problem stays the same for too long. */
async function waitUntilResolved(name: string, findProblem: () => Promise<string | undefined>): Promise<void> {
  let [previous, changedAt, printedAt] = ['', performance.now(), performance.now()];
  for (let problem = await findProblem(); problem !== undefined; problem = await findProblem()) {
    const now = performance.now();
    if (problem !== previous) [previous, changedAt] = [problem, now];
    if (now - changedAt > STALL_TIMEOUT_MS) throw new Error(`${name} makes no progress: ${problem}`);
    if (now - printedAt > PROGRESS_INTERVAL_MS) {
      printedAt = now;
      print(`${name}: ${problem}`);
    }
    await sleep(POLL_INTERVAL_MS);
  }
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1] as number;
}

function print(line: string): void {
  process.stdout.write(`${(performance.now() / 1_000).toFixed(0).padStart(5)} s  ${line}\n`);
}

function checkTarget(description: string, value: number, max: number): boolean {
  print(`${value <= max ? 'PASS' : 'FAIL'}: ${description}: ${Number(value.toFixed(2))} (at most ${max})`);
  return value <= max;
}

/**
 * Runs the check and returns whether it has passed.
 *
 * @param dist The directory of the built program. The check runs a copy, so that a later build cannot affect it.
 * @param megabytes Size of each member's log.
 */
export async function checkLargeLog(dist: string, megabytes: number): Promise<boolean> {
  const directory = mkdtempSync(join(tmpdir(), 'peerster-large-log-'));
  print(`working in ${directory}, which is kept if the check fails`);
  cpSync(dist, join(directory, 'dist'), { recursive: true });
  const ports = await freePorts(2 * NAMES.length);

  const small = new Cluster(directory, ports, Math.min(BASELINE_MEGABYTES, megabytes));
  await small.open();
  const baseline = await small.restartAll();
  await small.close();

  const large = new Cluster(directory, ports, megabytes);
  await large.open();
  const { serving, ready } = await large.restartAll();
  let readRatio = 0;
  for (const name of NAMES) readRatio = Math.max(readRatio, await large.replace(name));
  await large.checkLogs();
  await large.close();

  const hasPassed = [
    checkTarget('client errors and false failure reports', small.problems.length + large.problems.length, 0),
    checkTarget('peak memory of a member, in MiB', large.peakMiB, MAX_MEMORY_MIB),
    checkTarget('restart until serving, relative to the baseline', serving / baseline.serving, MAX_RESTART_RATIO),
    checkTarget('restart until ready, relative to the baseline', ready / baseline.ready, MAX_RESTART_RATIO),
    checkTarget('bytes read per joiner, relative to the log', readRatio, MAX_READ_RATIO),
  ].every(Boolean);
  if (hasPassed) rmSync(directory, { recursive: true });
  return hasPassed;
}
