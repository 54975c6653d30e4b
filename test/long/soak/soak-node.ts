// One node of the soak test: a `peerster node` process that can be killed and restarted, and the watcher of its log.

import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, closeSync, openSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { ClientError, Status } from 'nice-grpc-common';
import { type Connection, connect } from '../../../clients/typescript/src/connect.js';
import type { NodeMessage } from '../../../src/gen/peerster/v1/node.js';
import type { CheckedGap, CheckedMessage, TraceChecker, WatchEvent, WatchTrace } from '../../support/trace-checker.js';

/**
 * Runs inside each node. It reports the memory use, and ends the node with the test. The second garbage collection waits
 * until the buffers that the first one found have been freed.
 */
const PRELOAD = `data:text/javascript,
  process.on('message', () => { gc(); gc(); process.send(process.memoryUsage()); });
  process.on('disconnect', () => process.exit(1));`;

/** Number of times that a listing may start. Retention can overtake a listing while the node is catching up. */
const MAX_LIST_ATTEMPTS = 100;

/** A message or a gap, with its offset in a node's log and the time at which it was logged, in Unix milliseconds. */
type LogEntry = WatchEvent & { readonly offset: number; readonly receivedAt: number };

export interface SoakRetention {
  readonly bytes?: number;
  readonly ageMs?: number;
}

export interface SoakTrace extends WatchTrace {
  readonly events: LogEntry[];
  isPartial: boolean;
  /** Time at which the watcher began to read the log, from `performance.now`. */
  readonly startedAt: number;
}

/** The parts of the soak test that a node uses. */
export interface SoakHost {
  /** The directory that contains the copy of `dist`, the data directories and the nodes' diagnostics. */
  readonly directory: string;
  readonly checker: TraceChecker;
  /** Returns the IDs in a node's gap that one of its neighbors is known to offer. */
  listOfferedIds(node: SoakNode, gap: CheckedGap): readonly number[];
  onMessage(node: SoakNode, message: CheckedMessage): void;
}

export class SoakNode {
  /** What the watcher has received, with one trace per disk. A watcher that falls behind starts a new trace too. */
  readonly traces: SoakTrace[] = [];
  /** The offset of the last log entry that the watcher has received. */
  offset = 0;
  /** The running process, which has a connection once it is ready. */
  private instance: { readonly child: ChildProcess; connection?: Connection; last?: CheckedMessage } | undefined;
  private watching: Promise<void> | undefined;
  private resumeToken = '';
  /** The last acknowledged message of the previous process, if the disk has survived. */
  private predecessor: CheckedMessage | undefined;

  constructor(
    readonly name: string,
    readonly retention: SoakRetention,
    private readonly flags: readonly string[],
    private readonly host: SoakHost,
  ) {
    this.startTrace();
  }

  get isReady(): boolean {
    return this.instance?.connection !== undefined;
  }

  get trace(): SoakTrace {
    return this.traces.at(-1) as SoakTrace;
  }

  private get dataDirectory(): string {
    return join(this.host.directory, this.name);
  }

  /** Starts the process and waits until it is ready. Throws if the process exits first. */
  async start(): Promise<void> {
    const { directory, checker } = this.host;
    const logPath = join(directory, `${this.name}.log`);
    appendFileSync(logPath, `--- start at ${new Date().toISOString()}\n`);
    const stderr = openSync(logPath, 'a');
    const program = ['--expose-gc', '--import', PRELOAD, join(directory, 'dist/peerster.cjs'), 'node'];
    const flags = [`-name=${this.name}`, `-data=${this.dataDirectory}`, '-UIPort=0', '-output=none', '-ready'];
    const { bytes, ageMs } = this.retention;
    if (bytes !== undefined) flags.push(`-retention-size=${bytes}B`);
    if (ageMs !== undefined) flags.push(`-retention-age=${ageMs}ms`);
    const child = spawn(process.execPath, [...program, ...flags, ...this.flags], {
      cwd: directory,
      stdio: ['ignore', 'pipe', stderr, 'ipc'],
    });
    closeSync(stderr);
    const instance: NonNullable<SoakNode['instance']> = (this.instance = { child });
    const line = await new Promise<string>((resolve, reject) => {
      createInterface({ input: child.stdout as Readable }).once('line', resolve);
      child.once('exit', (status, signal) => {
        const failure = `${this.name} exited with ${signal ?? `status ${status}`}; see ${logPath}`;
        if (this.instance === instance) checker.failures.add(failure);
        reject(new Error(failure));
      });
    });
    instance.connection = connect((JSON.parse(line) as { uiAddress: string }).uiAddress);
    this.watching = this.watch(instance.connection);
  }

  async kill(): Promise<void> {
    const { instance } = this;
    this.instance = undefined;
    if (instance === undefined || !instance.child.kill('SIGKILL')) return;
    await once(instance.child, 'exit');
    await this.watching;
    instance.connection?.close();
    this.predecessor = instance.last;
  }

  /** Deletes the data directory of a node that is not running. */
  wipe(): void {
    rmSync(this.dataDirectory, { recursive: true });
    this.predecessor = undefined;
    this.startTrace();
  }

  /** Publishes a message. Returns undefined if the node was killed before it acknowledged the message. */
  async publish(text: string): Promise<CheckedMessage | undefined> {
    const { instance, predecessor } = this;
    const { checker } = this.host;
    if (instance?.connection === undefined) return undefined;
    try {
      const { origin, epoch = '', id } = await instance.connection.node.sendMessage({ text });
      const message = { origin, epoch, id, text };
      checker.onAcknowledged(message);
      if (predecessor !== undefined) checker.onEpochStarted(message, predecessor);
      if (id > (instance.last?.id ?? 0)) instance.last = message;
      return message;
    } catch (error) {
      if (this.instance === instance) checker.failures.add(`${this.name} refused a message: ${String(error)}`);
      return undefined;
    }
  }

  /** Returns the whole log of a running node, and whether retention has deleted older entries. */
  async list(attempt = 1): Promise<{ readonly entries: readonly LogEntry[]; readonly isTruncated: boolean }> {
    const connection = this.instance?.connection as Connection;
    const entries: LogEntry[] = [];
    let isTruncated = false;
    let pageToken = '';
    try {
      do {
        const page = await connection.node.listMessages({ pageSize: 1_000, pageToken });
        entries.push(...page.messages.map(toLogEntry));
        isTruncated ||= page.truncated === true;
        pageToken = page.nextPageToken;
      } while (pageToken !== '');
    } catch (error) {
      if (isOvertaken(error) && pageToken !== '' && attempt < MAX_LIST_ATTEMPTS) return this.list(attempt + 1);
      throw error;
    }
    return { entries, isTruncated };
  }

  /** Returns the memory use of a running node after a full garbage collection. */
  async measureMemory(): Promise<NodeJS.MemoryUsage> {
    const child = this.instance?.child as ChildProcess;
    child.send('measure');
    return (await once(child, 'message', { signal: AbortSignal.timeout(60_000) }))[0] as NodeJS.MemoryUsage;
  }

  /** Returns the total size of the files in the data directory, in bytes. */
  measureDisk(): number {
    if (!this.isReady) return 0;
    return this.measureFiles(/./).reduce((sum, size) => sum + size, 0);
  }

  /** Returns the size of each segment of the log in bytes, oldest first. */
  measureSegments(): readonly number[] {
    return this.measureFiles(/\.segment$/);
  }

  private measureFiles(pattern: RegExp): readonly number[] {
    return readdirSync(this.dataDirectory, { recursive: true, encoding: 'utf8' })
      .filter((name) => pattern.test(name))
      .toSorted()
      .map((name) => statSync(join(this.dataDirectory, name), { throwIfNoEntry: false }))
      .flatMap((stats) => (stats?.isFile() ? [stats.size] : []));
  }

  private startTrace(): void {
    const name = `${this.name} (trace ${this.traces.length + 1})`;
    this.traces.push({ name, events: [], isPartial: false, startedAt: performance.now() });
    this.resumeToken = '';
    this.offset = 0;
  }

  /** Reads the log until the process is killed. The raw RPC is used, because the client library hides duplicates. */
  private async watch(connection: Connection): Promise<void> {
    const { failures } = this.host.checker;
    while (this.instance?.connection === connection) {
      try {
        const start = { resumeToken: this.resumeToken, fromBeginning: true };
        for await (const { event, resumeToken } of connection.node.watchRumors(start)) {
          if (event?.$case === 'subscribed' && event.value.logReset) failures.add(`${this.name} reset its log`);
          if (event?.$case === 'batch') for (const message of event.value.messages) this.record(toLogEntry(message));
          this.resumeToken = resumeToken;
        }
      } catch (error) {
        // A node with a size limit that is catching up can outrun its watcher.
        if (isOvertaken(error)) this.startTrace();
        else await sleep(100);
      }
    }
  }

  private record(entry: LogEntry): void {
    const { trace, host } = this;
    const { offset } = entry;
    if (this.offset === 0) trace.isPartial = offset > 1;
    else if (offset !== this.offset + 1) host.checker.failures.add(`${trace.name} jumped to offset ${offset}`);
    this.offset = offset;
    if ('text' in entry) {
      trace.events.push(entry);
      host.onMessage(this, entry);
    } else trace.events.push({ ...entry, offeredIds: host.listOfferedIds(this, entry) });
  }
}

function toLogEntry({ origin, epoch = '', id, text, gap, offset, acceptTime }: NodeMessage): LogEntry {
  const receivedAt = Number(acceptTime?.seconds) * 1_000 + (acceptTime?.nanos ?? 0) / 1e6;
  const common = { origin, epoch, offset: Number(offset), receivedAt };
  if (gap === undefined) return { ...common, id, text };
  const { firstId, lastId } = gap;
  return { ...common, firstId, lastId, offeredIds: [] };
}

/** Returns whether a read failed because retention had deleted the next entry. */
function isOvertaken(error: unknown): boolean {
  return error instanceof ClientError && error.code === Status.OUT_OF_RANGE;
}
