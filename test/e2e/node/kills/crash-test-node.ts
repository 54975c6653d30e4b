// Test driver that repeatedly kills a node under load and records which messages the node acknowledged.

import { setTimeout as sleep } from 'node:timers/promises';
import { type Connection, connect } from '../../../../clients/typescript/src/connect.js';
import type { Random } from '../../../../src/core/protocol/random.js';
import type { SendMessageResponse } from '../../../../src/gen/peerster/v1/node.js';
import type { ReadyMessage, TestProcess, TestProcesses } from '../../test-processes.js';
import { LogReader } from './log-reader.js';

const CLIENTS = 4;
const REQUESTS_PER_CLIENT = 8;

/** Number of concurrent SendMessage requests. */
export const IN_FLIGHT = CLIENTS * REQUESTS_PER_CLIENT;

/** A node with an on-disk log that is repeatedly killed and restarted while several clients publish messages. */
export class CrashTestNode {
  readonly sent = new Set<string>();
  /** SendMessage responses, keyed by message text. */
  readonly responses = new Map<string, SendMessageResponse>();
  readonly reader = new LogReader();
  readonly incarnations = new Set<string>();
  /**
   * For each process that was killed while publishing, the number of responses and the number of disk syncs. The sync
   * count is read after the response count.
   */
  readonly counts: { readonly responses: number; readonly syncs: number }[] = [];
  /** Duration of the most recent startup, in milliseconds. */
  private startupMs = 100;

  constructor(
    private readonly programs: TestProcesses,
    private readonly random: Random,
    private readonly flags: readonly string[],
  ) {}

  async start(): Promise<Connection> {
    const { uiAddress } = await this.awaitReady(this.spawn());
    return connect(uiAddress);
  }

  /** Starts the node and kills it at a random time. One time in ten, the node is killed during startup. */
  async runUntilKilled(): Promise<void> {
    const { random } = this;
    const node = this.spawn();
    if (random.chance(0.1)) {
      await sleep(random.below(this.startupMs));
      return void (await node.stop('SIGKILL'));
    }
    const { uiAddress, metricsUrl: metrics } = await this.awaitReady(node);
    const clients = Array.from({ length: CLIENTS }, () => connect(uiAddress));
    const ending = new AbortController();
    const reading = this.reader.follow(clients[0] as Connection, ending.signal);
    await this.publishUntilKilled(clients, node, metrics as string);
    ending.abort();
    await reading;
    for (const client of clients) client.close();
  }

  private spawn(): TestProcess {
    return this.programs.start(['node', '-UIPort=0', '-ready', '-metrics=0', ...this.flags]);
  }

  private async awaitReady(node: TestProcess): Promise<ReadyMessage> {
    const start = performance.now();
    const message = await node.ready();
    this.startupMs = Math.ceil(performance.now() - start);
    this.incarnations.add(message.incarnation);
    return message;
  }

  private async publishUntilKilled(clients: readonly Connection[], node: TestProcess, metrics: string): Promise<void> {
    const { random } = this;
    const enough = 1 + random.below(200);
    const before = this.responses.size;
    const kill = async (): Promise<void> => {
      const responses = this.responses.size - before;
      this.counts.push({ responses, syncs: await countSyncs(metrics) });
      await sleep(random.fraction() * 10);
      await node.stop('SIGKILL');
    };
    let killing: Promise<void> | undefined;
    const publish = async ({ node: api }: Connection): Promise<void> => {
      for (;;) {
        const text = `text ${this.sent.size}`;
        this.sent.add(text);
        this.responses.set(text, await api.sendMessage({ text }));
        if (this.responses.size - before >= enough) killing ??= kill();
      }
    };
    await Promise.allSettled(
      Array.from({ length: IN_FLIGHT }, (_, at) => publish(clients[at % CLIENTS] as Connection)),
    );
    await killing;
  }
}

async function countSyncs(metrics: string): Promise<number> {
  const text = await (await fetch(metrics)).text();
  return Number(/^peerster_log_sync_duration_seconds_count\S* (\d+)$/m.exec(text)?.[1]);
}
