import type { Figures } from './measurement.js';
import { type Worker, withWorkers } from './process.js';

const WARM_UP = { inFlight: 16, ms: 800 };

/** What a serving process is asked for. */
export interface ServerKind {
  readonly question: 'bare' | 'node';
  readonly facts: object;
}

/** Calls of SendMessage, so many at a time, for so many ms. */
export interface Calls {
  readonly inFlight: number;
  readonly ms: number;
  /** Over HTTP with JSON in place of gRPC. */
  readonly http?: boolean;
  /** How many nodes are to hold each text before it is answered. */
  readonly minReplicas?: number;
}

/** What a server has done for its client so far, for one kind of calls. */
export class CallTally {
  calls = 0;
  seconds = 0;
  microseconds = 0;
  drainMilliseconds = 0;
  missing = 0;
}

/** A server in a process of its own, and the client's channel to it. */
class MeasuredServer {
  constructor(
    readonly name: string,
    private readonly worker: Worker,
    private readonly client: Worker,
  ) {}

  async open({ question, facts }: ServerKind): Promise<void> {
    await this.client.ask('connect', { name: this.name, ...(await this.worker.ask<object>(question, facts)) });
    await this.slice(WARM_UP, new CallTally());
  }

  async slice(calls: Calls, tally: CallTally): Promise<void> {
    const before = await this.cpu();
    const done = await this.client.ask<Figures>('send', { name: this.name, ...calls });
    const { milliseconds, missing } = await this.worker.ask<Figures>('drain');
    tally.calls += done['calls'] as number;
    tally.seconds += done['seconds'] as number;
    tally.microseconds += (await this.cpu()) - before;
    tally.drainMilliseconds = Math.max(tally.drainMilliseconds, milliseconds as number);
    tally.missing += missing as number;
  }

  private async cpu(): Promise<number> {
    return (await this.worker.ask<{ microseconds: number }>('cpu')).microseconds;
  }
}

/** Servers that are there at once, each in its process; one client calls them by turns, in slices too short for the machine's moods. */
export function withServers(
  kinds: Readonly<Record<string, ServerKind>>,
  measure: (...servers: readonly MeasuredServer[]) => Promise<Figures>,
): Promise<Figures> {
  return withWorkers(async (start) => {
    const client = start('call');
    const servers = Object.keys(kinds).map((name) => new MeasuredServer(name, start('serve'), client));
    for (const server of servers) await server.open(kinds[server.name] as ServerKind);
    return measure(...servers);
  });
}
