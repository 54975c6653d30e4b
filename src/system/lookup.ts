// Host name lookups that can be abandoned.
//
// getaddrinfo(3) is the only resolver that honors the whole system configuration: the hosts file, search domains and
// name service modules. However, Node.js runs it on the thread pool that also serves the file system, cannot cancel it,
// and waits for it even in `process.exit`. An unresponsive DNS server would therefore delay shutdown. Lookups run in a
// helper process instead, like Erlang's inet_gethost. The helper starts on first use and exits with its parent.

import { type ChildProcess, spawn } from 'node:child_process';
import { lookup } from 'node:dns/promises';
import { setMaxListeners } from 'node:events';

/** Timeout for one lookup. It allows the system resolver to fail over from two unresponsive DNS servers. */
const LOOKUP_TIMEOUT_MS = 15_000;
/** Time without a lookup after which the helper process is stopped. */
const IDLE_TIMEOUT_MS = 60_000;
/** Size of the helper's thread pool. Node.js uses up to half of the threads for lookups. */
const HELPER_THREADS = 32;

/** The helper uses SIGKILL because a normal exit would wait for pending lookups. */
const HELPER_SOURCE = `
process.title = 'peerster-resolver';
const exit = () => process.kill(process.pid, 'SIGKILL');
process.on('disconnect', exit).on('error', exit).on('message', ({ host, family }) =>
  require('node:dns').lookup(host, { family, all: true }, (error, all) =>
    process.send({ host, family, code: error?.code, hosts: all?.map(({ address }) => address) })));
if (!process.connected) exit();`;

interface Query {
  readonly host: string;
  /** The address family to look up, or 0 for both. */
  readonly family: 0 | 4 | 6;
}

/** The addresses of a host, or the error code of a failed lookup. */
type Result = { readonly hosts: readonly string[] } | { readonly hosts?: undefined; readonly code: string };

let helper: LookupProcess | undefined;

/** Looks up all addresses of a host. The code is ETIMEDOUT if the lookup times out or `signal` is aborted. */
export function lookUpHost(query: Query, signal?: AbortSignal): Promise<Result> {
  if (signal?.aborted) return Promise.resolve({ code: 'ETIMEDOUT' });
  return new Promise((resolve) => {
    const finish = (result: Result): void => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', cancel);
      resolve(result);
    };
    const cancel = (): void => finish({ code: 'ETIMEDOUT' });
    // This timer also keeps the event loop alive, which the helper does not.
    const timer = setTimeout(cancel, LOOKUP_TIMEOUT_MS);
    if (signal !== undefined) setMaxListeners(0, signal); // A node looks up all of its names at once.
    signal?.addEventListener('abort', cancel);
    // The hosts file normally has this name, so the lookup is not worth a process.
    if (query.host === 'localhost') return void lookUpInProcess(query).then(finish);
    try {
      helper ??= new LookupProcess();
      helper.request(query, finish);
    } catch {
      // The process may not be allowed to have children.
      void lookUpInProcess(query).then(finish);
    }
  });
}

function lookUpInProcess({ host, family }: Query): Promise<Result> {
  return lookup(host, { family, all: true }).then(
    (all) => ({ hosts: all.map(({ address }) => address) }),
    (error: NodeJS.ErrnoException) => ({ code: error.code ?? error.message }),
  );
}

/** The helper process. Concurrent lookups of the same name share one request. */
class LookupProcess {
  private readonly child: ChildProcess = spawn(process.execPath, ['--eval', HELPER_SOURCE], {
    stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    env: { ...process.env, NODE_OPTIONS: '', UV_THREADPOOL_SIZE: String(HELPER_THREADS) },
    detached: true, // Signals from the terminal are meant for the parent.
    windowsHide: true,
  });
  private readonly pending = new Map<string, { query: Query; callbacks: ((result: Result) => void)[] }>();
  private readonly idleTimer = setTimeout(() => {
    this.pending.clear(); // These lookups have timed out, so they must not be repeated in this process.
    this.stop();
  }, IDLE_TIMEOUT_MS).unref();

  constructor() {
    this.child.on('message', (response: Query & Result) => this.finish(response, response));
    this.child.on('error', () => this.stop()).on('exit', () => this.stop());
    this.child.unref();
    this.child.channel?.unref();
  }

  request(query: Query, callback: (result: Result) => void): void {
    this.idleTimer.refresh();
    const running = this.pending.get(keyOf(query));
    if (running !== undefined) return void running.callbacks.push(callback);
    this.child.send(query);
    this.pending.set(keyOf(query), { query, callbacks: [callback] });
  }

  private finish(query: Query, result: Result): void {
    for (const callback of this.pending.get(keyOf(query))?.callbacks ?? []) callback(result);
    this.pending.delete(keyOf(query));
  }

  /** Stops the helper. Unanswered lookups run in this process, because the helper may be unable to start. */
  private stop(): void {
    if (helper !== this) return;
    helper = undefined;
    clearTimeout(this.idleTimer);
    if (this.child.pid !== undefined) this.child.kill('SIGKILL');
    for (const { query } of this.pending.values()) void lookUpInProcess(query).then((got) => this.finish(query, got));
  }
}

function keyOf({ host, family }: Query): string {
  return `${family} ${host}`;
}
