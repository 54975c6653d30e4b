// Schedules the client programs of external nodes.
//
// Some clients bind a fixed local port, and some of those ignore a failure to bind it. Clients therefore start in order,
// and each one normally waits for the previous one to exit. However, a slow client delays the next one by only
// `HEAD_START_MS`, because slow clients that run one at a time would outlast the run. If a client fails while another one
// is running, it is retried alone. If that helps, all later clients run alone too.
//
// Up to ten slow clients can run at once. A client that prints `address already in use` counts as failed, and its retry
// comes after the clients that are already waiting.

import type { ProcessExit } from './protocol.js';

/** Maximum time for which a client delays the next one, in milliseconds. A typical client exits well before that. */
const HEAD_START_MS = 250;
/** Maximum number of running clients. More clients could compete for the CPU until they all exceed their time limit. */
const MAX_RUNNING_CLIENTS = 10;
/** Maximum number of attempts to run a client whose port is in use by another program. */
const MAX_ATTEMPTS = 5;
const RETRY_DELAY_MS = 500;

/** Matches the output of a program that could not bind its port. */
export const PORT_IN_USE = /address already in use|EADDRINUSE/i;

/** Unlike `node:timers/promises`, the global timer lets this file's tests run in virtual time. */
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

/** Starts a client, and resolves when it has exited. Must not reject. */
type Launch = () => Promise<ProcessExit>;

interface RunningClient {
  readonly exited: Promise<ProcessExit>;
  /** Whether another client has been running at the same time. */
  hasOverlapped: boolean;
}

/** Runs clients in the order of their requests. */
export class ClientQueue {
  private readonly running = new Set<RunningClient>();
  /** Resolves when the next client may try to start. */
  private turn: Promise<unknown> = Promise.resolve();
  /** Whether clients have been seen to interfere with each other. */
  private hasConflicts = false;

  /** Runs a client to completion, and returns the exit of its last attempt. */
  async run(launch: Launch): Promise<ProcessExit> {
    for (let attempt = 1; ; attempt++) {
      const client = await this.start(launch, attempt > 1);
      const exit = await client.exited;
      const isPortTaken = exit.lines.some(({ text }) => PORT_IN_USE.test(text));
      const hasFailed = exit.status !== 0;
      this.hasConflicts ||= isPortTaken || (attempt > 1 && !hasFailed);
      // A client can report the conflict and exit with status 0, or crash without reporting it.
      if (client.hasOverlapped && (isPortTaken || hasFailed) && exit.timedOut !== true) continue;
      if (!isPortTaken || !hasFailed || attempt === MAX_ATTEMPTS) return exit;
      await sleep(RETRY_DELAY_MS);
    }
  }

  private start(launch: Launch, isRetry: boolean): Promise<RunningClient> {
    const { running } = this;
    const mustRunAlone = () => isRetry || this.hasConflicts;
    const started = this.turn.then(async () => {
      while (running.size >= (mustRunAlone() ? 1 : MAX_RUNNING_CLIENTS))
        await Promise.race([...running].map(({ exited }) => exited));
      const client: RunningClient = { exited: launch().finally(() => running.delete(client)), hasOverlapped: false };
      running.add(client);
      if (running.size > 1) for (const each of running) each.hasOverlapped = true;
      return client;
    });
    this.turn = started.then(({ exited }) => (mustRunAlone() ? exited : Promise.race([exited, sleep(HEAD_START_MS)])));
    return started;
  }
}
