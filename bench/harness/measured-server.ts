// Measures the SendMessage throughput and CPU cost of several servers that one client calls alternately.

import type { Metrics } from './measurement.js';
import { type Worker, withWorkers } from './process.js';

const WARM_UP = { inFlight: 16, ms: 800 };

/** The method and parameters that start a server in a worker process. */
export interface ServerKind {
  readonly method: 'bare' | 'node';
  readonly params: object;
}

/** A SendMessage load that keeps `inFlight` calls in progress for `ms` milliseconds. */
export interface Calls {
  readonly inFlight: number;
  readonly ms: number;
  /** Number of messages per call. If set, the client calls BatchSendMessages. */
  readonly batchSize?: number;
}

/** Running totals for one server under one load. */
export class CallTally {
  calls = 0;
  seconds = 0;
  microseconds = 0;
}

/** A server in its own process, together with the client process that calls it. */
class MeasuredServer {
  constructor(
    readonly name: string,
    private readonly worker: Worker,
    private readonly client: Worker,
  ) {}

  async open({ method, params }: ServerKind): Promise<void> {
    await this.client.call('connect', { name: this.name, ...(await this.worker.call<object>(method, params)) });
    await this.runSlice(WARM_UP, new CallTally());
  }

  /** Applies the load once and adds the results to `tally`. */
  async runSlice(calls: Calls, tally: CallTally): Promise<void> {
    const before = await this.cpu();
    const done = await this.client.call<Metrics>('send', { name: this.name, ...calls });
    tally.calls += done['calls'] as number;
    tally.seconds += done['seconds'] as number;
    tally.microseconds += (await this.cpu()) - before;
  }

  private async cpu(): Promise<number> {
    return (await this.worker.call<{ microseconds: number }>('cpu')).microseconds;
  }
}

/**
 * Starts each server in its own process and passes the servers to `measure`. One client calls all servers. `measure`
 * should alternate between them in short time slices, so that changes in the machine's speed affect all servers
 * equally.
 */
export function withServers(
  kinds: Readonly<Record<string, ServerKind>>,
  measure: (...servers: readonly MeasuredServer[]) => Promise<Metrics>,
): Promise<Metrics> {
  return withWorkers(async (start) => {
    const client = start('call');
    const servers = Object.keys(kinds).map((name) => new MeasuredServer(name, start('serve'), client));
    for (const server of servers) await server.open(kinds[server.name] as ServerKind);
    return measure(...servers);
  });
}
