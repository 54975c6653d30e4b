// One node of the upgrade check. It keeps its data directory, its publisher and its watcher while its program changes.

import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Connection, connect } from '../../../clients/typescript/src/connect.js';
import type {
  DeepPartial,
  NodeMessage,
  SendMessageRequest,
  SendMessageResponse,
} from '../../../src/gen/peerster/v1/node.js';

/** Pause between the requests of a node's publisher. */
const PUBLISH_INTERVAL_MS = 5;

/** Pause between a node's private messages to one destination. */
const PRIVATE_INTERVAL_MS = 100;

/** Start of the text of the private messages that the nodes send throughout. */
export const FLOW_PREFIX = 'flow ';

type Request = DeepPartial<SendMessageRequest>;

interface Run {
  readonly child: ChildProcess;
  readonly connection: Connection;
  /** Whether the check has begun to stop the process. From then on, calls may fail. */
  isStopping: boolean;
}

/** Returns all entries of a node's log, or those after a resume token. */
export async function listAllMessages(api: Connection['node'], resumeToken = ''): Promise<NodeMessage[]> {
  const entries: NodeMessage[] = [];
  let pageToken = resumeToken;
  do {
    const page = await api.listMessages({ pageSize: 1_000, pageToken });
    entries.push(...page.messages);
    pageToken = page.nextPageToken;
  } while (pageToken !== '');
  return entries;
}

export class UpgradeNode {
  /** The entries that the watcher has received in all runs. The raw RPC is used, because the client hides duplicates. */
  readonly watched: NodeMessage[] = [];
  readonly acknowledged: { readonly request: Request; readonly response: SendMessageResponse }[] = [];
  /** The private messages that the node has accepted while it was publishing. */
  readonly sentPrivately: { readonly text: string; readonly destination: string }[] = [];
  private run: Run | undefined;
  private watching: Promise<void> | undefined;
  private publishing: Promise<unknown> | undefined;
  private isPublishing = false;
  /** The publisher's unacknowledged request. If a stop interrupts the request, the next program receives the retry. */
  private pending: Request | undefined;
  private requestCount = 0;
  private resumeToken = '';

  /** @param onFailure Called if the process, the publisher or the watcher fails. */
  constructor(
    readonly name: string,
    private readonly directory: string,
    private readonly flags: readonly string[],
    private readonly onFailure: (problem: string) => void,
  ) {}

  get api(): Connection['node'] {
    return (this.run as Run).connection.node;
  }

  /** Starts a program on the node's data directory, and resumes the watch. */
  async start(program: string): Promise<void> {
    const { name, directory } = this;
    const flags = [`--name=${name}`, `--data=${name}`, '--ui-port=0', '--ready', ...this.flags];
    const child = spawn(process.execPath, [program, 'node', ...flags], { cwd: directory });
    const kill = (): void => void child.kill('SIGKILL');
    process.once('exit', kill);
    let lastLine = '';
    createInterface(child.stderr).on('line', (line) => {
      appendFileSync(join(directory, `${name}.log`), `${line}\n`);
      lastLine = line;
      // A node repairs an unreadable record from its peers, which would hide an incompatible format from clients.
      if (/damaged|data loss/.test(line)) this.onFailure(`${name} logged: ${line}`);
    });
    child.once('close', (status, signal) => {
      process.off('exit', kill);
      if (status !== 0) this.onFailure(`${name} exited with ${signal ?? `status ${status}`}: ${lastLine}`);
    });
    const [line] = (await once(createInterface(child.stdout), 'line')) as [string];
    this.run = { child, connection: connect((JSON.parse(line) as { uiAddress: string }).uiAddress), isStopping: false };
    this.watching = this.supervise('watcher', this.watch());
  }

  /** Stops the process while its publisher and its watcher are still active. */
  async stop(): Promise<void> {
    const run = this.run as Run;
    run.isStopping = true;
    run.child.kill('SIGTERM');
    await Promise.all([once(run.child, 'close'), this.watching, this.publishing]);
    run.connection.close();
  }

  kill(): void {
    this.run?.child.kill('SIGKILL');
  }

  /** Also sends private messages to `destinations`, even while they are down. */
  startPublishing(destinations: readonly UpgradeNode[]): void {
    this.isPublishing = true;
    const tasks = [this.publish(), ...destinations.map(({ name }) => this.sendPrivately(name))];
    this.publishing = Promise.all(tasks.map((task) => this.supervise('publisher', task)));
  }

  async stopPublishing(): Promise<void> {
    this.isPublishing = false;
    await this.publishing;
  }

  /** Returns a new request with each form of content that has its own hash (T13). */
  createRequests(): Request[] {
    return [false, true].flatMap((isBinary) =>
      ['', 'news'].map((topic) => {
        const requestId = `${this.name}-${++this.requestCount}`;
        return { requestId, topic, ...(isBinary ? { data: Buffer.from(requestId) } : { text: requestId }) };
      }),
    );
  }

  async send(request: Request, minReplicas: number): Promise<void> {
    this.acknowledged.push({ request, response: await this.api.sendMessage({ ...request, minReplicas }) });
  }

  private async publish(): Promise<void> {
    while (this.isPublishing)
      for (const request of this.pending === undefined ? this.createRequests() : [this.pending]) {
        this.pending = request;
        await this.send(request, 2);
        this.pending = undefined;
        await sleep(PUBLISH_INTERVAL_MS);
      }
  }

  private async sendPrivately(destination: string): Promise<void> {
    while (this.isPublishing) {
      const message = { text: `${FLOW_PREFIX}${this.name}-${++this.requestCount}`, destination };
      try {
        await this.api.sendMessage(message);
        this.sentPrivately.push(message);
      } catch (error) {
        // A node refuses messages to a member that has left, and to a destination for which too many are parked.
        if (!String(error).includes('no route to')) throw error;
      }
      await sleep(PRIVATE_INTERVAL_MS);
    }
  }

  private async watch(): Promise<void> {
    const start = { resumeToken: this.resumeToken, fromBeginning: true };
    for await (const { event, resumeToken } of this.api.watchRumors(start)) {
      if (event?.$case === 'subscribed') assert.ok(!event.value.logReset, 'the resume token is no longer valid');
      if (event?.$case === 'batch') this.watched.push(...event.value.messages);
      this.resumeToken = resumeToken;
    }
  }

  private supervise(role: string, task: Promise<void>): Promise<void> {
    return task.catch((error: unknown) => {
      if (!this.run?.isStopping) this.onFailure(`the ${role} of ${this.name} failed: ${String(error)}`);
    });
  }
}
