// Executes a scenario with one runner, and makes all checks of the clients' specification.
//
// The client named `main` starts, kills and restarts the node, and sends messages. Each watch has its own client and its
// own proxy. The driver also has a direct connection, on which it reads the clock and controls the network.
//
// No check may fail because the machine is slow. The driver therefore waits for conditions, and compares only the
// fastest of several reads with an upper limit.

import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { connectToServer, type ServerConnection } from '../../../clients/typescript/src/connect.js';
import { fromDuration, toDuration } from '../../../clients/typescript/src/durations.js';
import type { NodeServiceClient } from '../../../src/gen/peerster/v1/node.js';
import {
  type DeepPartial,
  NetworkEngine,
  NodeMemory,
  NodeSelection,
  type TimelineEntry,
} from '../../../src/gen/peerster/v1alpha/network.js';
import { descendantsOf, snapshotSleepingThreads } from '../../support/process-tree.js';
import { WatchProxy } from './proxy.js';
import { type Command, ENVIRONMENT, type Reply, type Runner } from './runner.js';
import { type Scenario, type Setup, type Step, UNPREDICTED_LABELS } from './steps.js';

/** Real time after which a step or a read counts as hung, in addition to the time that the step must take. */
const STEP_TIMEOUT_MS = 45_000;
const CHECK_INTERVAL_MS = 3;
/** Time after which a client has released the stream of a loop that timed out. */
const RELEASE_MS = 1_100;
/** Timers may fire slightly early, because they use a coarser clock than the runner does. */
const TIMER_TOLERANCE_MS = 3;
/** Number of timings that a runner reports. */
const TIMING_COUNT = 5;
/** A read that spins uses the CPU for all of its timeout, and other reads use far less than this. */
const MAX_READ_CPU_MS = 20;
/** A backoff from 50 ms to 1 s, with gRPC's growth factor and jitter, stays within this burst and this interval. */
const MAX_ATTEMPT_BURST = 9;
const MIN_ATTEMPT_INTERVAL_MS = 600;
const MAX_MESSAGE_BYTES = 8_192;
const FLOOD_BATCH_SIZE = 250;
/** More messages than a node sends before its first acknowledgment arrives. */
const HANDOVER_COUNT = 1_000;
/**
 * The warning of `close`, which is due if a scenario has left the main node with messages after its peer has gone or just
 * after a restart. Python adds a line of source code.
 */
const HANDOVER_WARNING = /^.*node "n1" stopped with .* that no remaining neighbor has confirmed.*\n(?: {2}.*\n)?/gm;

const NO_CREDENTIALS = { tls: '', token: '' };
const N1 = NodeSelection.fromPartial({ names: ['n1'] });

/** Values that would prevent a restart if the client used the harness's current environment. */
const BROKEN_VARIABLES = { PEERSTER_PROGRAM: '/no/such/program', PATH: '/no/such/path', NODE_OPTIONS: '--no-such' };
/** Options that would give the node a tag and make it keep its log. */
const SHELL_OPTIONS = { PEERSTER_DATA: 'shell-data', PEERSTER_TAG: 'value=shell' };

type StepOf<Name extends Step['do']> = Extract<Step, { do: Name }>;

/** The server that hosts the networks of all scenarios. */
export interface SharedServer {
  readonly address: string;
  readonly connection: ServerConnection;
  /** A temporary directory. */
  readonly directory: string;
}

/** Runs a scenario. Throws an error that lists the steps up to the first violation. The runner is then unusable. */
export async function runScenario(
  { setup, steps }: Scenario,
  runner: Runner,
  server: SharedServer,
  replayCommand: string,
): Promise<void> {
  const driver = new Driver(setup, runner, server);
  const commandLog: string[] = [];
  const attempt = (description: string, action: () => Promise<unknown>, duration = 0) => {
    commandLog.push(`  ${description}`);
    return driver.limit(action, duration);
  };
  try {
    await attempt(describe({ do: 'set-up', ...setup }), () => driver.setUp());
    for (const step of steps)
      await attempt(describe(step), () => driver.execute(step), step.do === 'time-out' ? step.takes?.[0] : 0);
    await attempt('check that nothing remains', () => driver.finish());
  } catch (error) {
    const lines = [(error as Error).message, 'The last of these steps failed:', ...commandLog];
    throw new Error(`${lines.join('\n')}\n${runner.errorOutput}Replay with: ${replayCommand}`, { cause: error });
  } finally {
    await driver.dispose();
  }
}

function describe({ do: name, ...fields }: { readonly do: string }): string {
  const pairs = Object.entries(fields).filter(([, value]) => value !== undefined && value !== false);
  return [name, ...pairs.map(([key, value]) => `${key}=${JSON.stringify(value)}`)].join(' ').slice(0, 200);
}

function check(condition: boolean, violation: string): void {
  if (!condition) throw new Error(violation);
}

let networkCount = 0;

class Driver {
  private readonly directory: string;
  private readonly network: string | undefined;
  private readonly proxies = new Map<number, WatchProxy>();
  private readonly pendingReads = new Map<number, Promise<Reply>>();
  /**
   * For each watch in virtual time, the number of reads that may each have begun an attempt to subscribe. Reads during
   * an outage do not count, because they must wait for the backoff.
   */
  private readonly readCounts = new Map<number, number>();
  private address: string;
  private gossipAddress = '';
  /** The violation to report if the current step hangs. */
  private hangViolation = '';
  private hangTimer: NodeJS.Timeout | undefined;
  private isDisposed = false;

  constructor(
    private readonly setup: Setup,
    private readonly runner: Runner,
    private readonly server: SharedServer,
  ) {
    this.directory = mkdtempSync(join(server.directory, 'harness-'));
    this.network = setup.target === 'standalone' ? undefined : `network-${++networkCount}`;
    this.address = server.address;
  }

  /** Fails if a step hangs. */
  limit(step: () => Promise<unknown>, duration: number): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.hangTimer = setTimeout(() => reject(new Error(this.hangViolation)), duration + STEP_TIMEOUT_MS);
      step()
        .finally(() => clearTimeout(this.hangTimer))
        .then(resolve, reject);
    });
  }

  async setUp(): Promise<void> {
    const { target, hasStorage, hasPeer, anyPort, hasShellOptions } = this.setup;
    const { network, runner } = this;
    const names = Object.keys({ ...BROKEN_VARIABLES, ...SHELL_OPTIONS, ...this.expectedVariables() });
    const variables = Object.fromEntries(names.map((name) => [name, ENVIRONMENT[name] ?? null]));
    if (hasShellOptions) Object.assign(variables, SHELL_OPTIONS);
    await this.call({ do: 'configure', directory: this.directory, variables });
    if (network === undefined) {
      const ports = ['--ui-port', anyPort, `--gossip-addr=${runner.host}:${anyPort}`];
      const flags = ['--cluster=test', `--ui-addr=${runner.host}`, ...ports, ...(hasStorage ? ['--data=data'] : [])];
      this.address = (await this.call({ do: 'start', client: 'main', flags })).address as string;
      this.gossipAddress = (await this.callNode((node) => node.getNode({}))).node?.gossipAddress as string;
      return;
    }
    await this.server.connection.networks.createNetwork({
      name: network,
      seed: 1n,
      engine: target === 'local' ? NetworkEngine.NETWORK_ENGINE_LOCAL : NetworkEngine.NETWORK_ENGINE_EMULATED,
      shape: { $case: 'topology', value: { name: 'line', nodes: hasPeer ? 2 : 1 } },
      membership: !hasPeer,
      storage: hasStorage,
    });
    await this.call({ do: 'connect', client: 'main', address: this.address, network });
  }

  async execute(step: Step): Promise<void> {
    this.hangViolation = 'the step does not end';
    await this.dispatch(step);
    for (const [watch, proxy] of this.proxies) this.checkAttempts(watch, proxy);
  }

  /** Checks that nothing remains of the watches while their clients are open, and nothing at all afterward. */
  async finish(): Promise<void> {
    await this.awaitNoResources('watches');
    for (const watch of this.proxies.keys()) await this.awaitEnd({ watch }, 'a closed watch has subscribed again');
    for (const watch of this.proxies.keys()) await this.closeClient({ watch });
    await this.call({ do: 'close', client: 'main' });
    await this.awaitNoResources('all');
    check(this.countProcesses() === 0, 'a process remains');
    check(this.runner.errorOutput.replaceAll(HANDOVER_WARNING, '') === '', 'the client has written to standard error');
  }

  async dispose(): Promise<void> {
    this.isDisposed = true;
    for (const proxy of this.proxies.values()) proxy.close();
    const { network } = this;
    if (network !== undefined) await this.server.connection.networks.deleteNetwork({ network }).catch(() => {});
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 3 });
  }

  private dispatch(step: Step): unknown {
    const { networks } = this.server.connection;
    const { network = '' } = this;
    switch (step.do) {
      case 'send':
        return this.send(step);
      case 'open':
        return this.open(step);
      case 'refuse':
        return this.refuse(step);
      case 'read':
        return this.measure(step, () => this.readItems(step));
      case 'time-out':
        return this.measure(step, () => this.timeOut(step));
      case 'read-backlog':
        return this.readBacklog(step);
      case 'fail-read':
        return this.failRead(step);
      case 'begin-read':
        this.pendingReads.set(step.watch, this.read(step, 1));
        return this.awaitIdle();
      case 'end-read':
        return this.pendingReads.get(step.watch)?.then((reply) => checkResult(reply, step.result));
      case 'release':
        return this.release(step);
      case 'close':
        return this.close(step);
      case 'control':
        return this.control(step);
      case 'cancel-restart':
        return this.runner.call({ do: 'restart', client: 'main', cancelAfter: step.after });
      case 'fail-restart':
        return this.failRestart();
      case 'readd-peer':
        return this.readdPeer();
      case 'rejoin':
        return this.rejoin();
      case 'await-new-epoch':
        return this.awaitNewEpoch();
      case 'hand-over':
        return this.handOver();
      case 'fail-handover':
        return this.failHandover();
      case 'slow-clock':
        return networks.setSpeed({ network, speed: 1 });
      case 'await-poll':
        return this.waitFor(
          step.isPending ? 'a foreground wait does not poll' : 'a closed watch keeps its poll',
          () => this.proxyOf(step).pendingPollCount > 0 === step.isPending,
        );
      case 'change-harness':
        return this.changeHarness(step);
      case 'sync':
        return this.sync(step);
      case 'cut':
        return this.cut(step);
      case 'restore':
        return this.proxyOf(step).restore();
      case 'identify':
        return this.identify(step);
      case 'flood':
        return this.flood(step);
      case 'tag':
        return this.callNode((node) => node.updateTags({ tags: { value: step.value } }));
      case 'pause':
        return networks.pauseNodes({ network, nodes: N1 });
      case 'resume':
        return networks.resumeNodes({ network, nodes: N1 });
      case 'converge':
        return networks.awaitConverged({ network, timeout: toDuration(60_000) });
      case 'remove-node':
        return networks.removeNodes({ network, nodes: N1 });
      case 'delete-network':
        return networks.deleteNetwork({ network });
      case 'wait':
        return sleep(step.ms);
      case 'advance':
        return networks.advance({ network, duration: toDuration(step.ms) });
      case 'schedule':
        return networks.runTimeline({ network, entries: toTimeline(step) });
    }
  }

  // Watches

  private async send({ texts, as }: StepOf<'send'>): Promise<void> {
    const isBestEffort = as === 'best-effort';
    const node = this.setup.hasPeer && !isBestEffort ? 'n2' : 'n1';
    for (const batch of as === 'batch' ? [texts] : texts.map((text) => [text]))
      await this.call({ do: 'send', client: 'main', node, texts: batch, isBestEffort });
  }

  private async flood({ kind, count }: StepOf<'flood'>): Promise<void> {
    const values = Array.from({ length: count }, (_, index) => `f${index}`);
    await this.callNode(async (node) => {
      if (kind === 'members') for (const value of values) await node.updateTags({ tags: { value } });
      else
        while (values.length > 0) {
          const texts = values.splice(0, FLOOD_BATCH_SIZE).map((text) => text.padEnd(MAX_MESSAGE_BYTES));
          await node.batchSendMessages({ texts });
        }
    });
    await this.awaitIdle();
  }

  private async open({ watch, delays, timeout, isFromEnv, ...settings }: StepOf<'open'>): Promise<void> {
    const proxy = new WatchProxy(this.address, delays, this.setup.target === 'emulated');
    this.proxies.set(watch, proxy);
    const client = String(watch);
    // A proxy on the runner's own address could take the port of a node that is down.
    const address = await proxy.start('127.0.0.1');
    if (isFromEnv) await this.connectFromEnv(client, address);
    else await this.call({ do: 'connect', client, address, network: this.network });
    await this.call({ ...settings, do: 'watch', client, timeout: timeout?.toString() });
  }

  /** The variables stay set for the rest of the scenario, because the other constructors must ignore them. */
  private async connectFromEnv(client: string, proxyAddress: string): Promise<void> {
    const { variables } = await this.call({ do: 'env', client: 'main' });
    const expected = this.expectedVariables();
    check(isDeepStrictEqual(variables, expected), `the node's variables are wrong: ${JSON.stringify(variables)}`);
    await this.call({ do: 'configure', variables: { ...variables, PEERSTER_ADDRESS: proxyAddress } });
    await this.call({ do: 'connect-from-env', client });
  }

  private expectedVariables(): Record<string, string> {
    const { address, network = '' } = this;
    const target = { PEERSTER_ADDRESS: address, PEERSTER_NETWORK: network, PEERSTER_NODE: network && 'n1' };
    return { ...target, PEERSTER_TLS: '', PEERSTER_TOKEN_FILE: '' };
  }

  private async refuse({ kind, timeout }: StepOf<'refuse'>): Promise<void> {
    const { error, message = '' } = await this.runner.call({ do: 'watch', client: 'main', kind, timeout });
    check(error !== undefined, 'the client accepts an invalid timeout');
    check(/timeout/i.test(message), `the error does not name the invalid option: ${message}`);
  }

  private async read({ watch, isLoop }: { watch: number; isLoop: boolean }, attempts: number): Promise<Reply> {
    this.hangTimer?.refresh(); // A step can make a thousand reads.
    for (;;) {
      const reply = await this.runner.call({ do: 'read', client: String(watch), isLoop, attempts });
      if (reply.error !== undefined || !UNPREDICTED_LABELS.includes(reply.item)) return reply;
    }
  }

  private async failRead(step: StepOf<'fail-read'>): Promise<void> {
    this.hangViolation = `the watch never fails with ${step.reason}`;
    this.readCounts.set(step.watch, (this.readCounts.get(step.watch) ?? 0) + 1);
    checkResult(await this.read(step, 1e9), step.reason);
  }

  /** Runs reads, and checks their effect on the clock and their number of polls. */
  private async measure(step: StepOf<'read' | 'time-out'>, read: () => Promise<void>): Promise<void> {
    const { watch, advances, maxPolls = Number.POSITIVE_INFINITY } = step;
    const proxy = this.proxyOf(step);
    const [startTime, startPollCount] = [advances === undefined ? 0 : await this.readClock(), proxy.pollCount];
    if (this.setup.target === 'emulated' && !proxy.hasOutage)
      this.readCounts.set(watch, (this.readCounts.get(watch) ?? 0) + (step.do === 'read' ? 1 : step.count));
    await read();
    const pollCount = proxy.pollCount - startPollCount;
    check(pollCount <= maxPolls, `the client polls too often: ${pollCount} times`);
    if (advances === undefined) return;
    const elapsed = (await this.readClock()) - startTime;
    check(Math.abs(elapsed - advances) < 0.001, `the reads advance virtual time by a wrong amount: ${elapsed} ms`);
  }

  private async readItems(step: StepOf<'read'>): Promise<void> {
    for (const item of step.items) {
      this.hangViolation = `the watch never delivers an item: ${item}`;
      checkResult(await this.read(step, step.retries ? 1e9 : 1), item);
    }
  }

  private async readBacklog({ watch, items }: StepOf<'read-backlog'>): Promise<void> {
    let isPaused = true;
    for (const item of items) {
      this.hangViolation = `the watch never delivers an item: ${item}`;
      let reply = await this.read({ watch, isLoop: false }, 1);
      if (isPaused && item !== items[0] && reply.error === 'TIMED_OUT') {
        await this.dispatch({ do: 'resume' });
        isPaused = false;
        reply = await this.read({ watch, isLoop: false }, 1);
      }
      checkResult(reply, item);
    }
    if (isPaused) await this.dispatch({ do: 'resume' });
  }

  private async timeOut(step: StepOf<'time-out'>): Promise<void> {
    this.hangViolation = 'a read does not time out';
    const reply = await this.read(step, step.count);
    checkResult(reply, 'TIMED_OUT');
    if (step.takes === undefined) return;
    const { timings = [] } = reply;
    const [elapsed = 0, cpu = 0] = [0, 1].map((index) => Math.min(...timings.map((timing) => timing[index] as number)));
    check(elapsed >= step.takes[0] - TIMER_TOLERANCE_MS, `a read times out early: after ${elapsed} ms`);
    if (timings.length < TIMING_COUNT) return;
    check(elapsed <= step.takes[1], `reads outlast their timeout: the fastest took ${elapsed} ms`);
    check(cpu <= MAX_READ_CPU_MS, `reads spin: the cheapest used the CPU for ${cpu} ms`);
  }

  private async sync(step: StepOf<'sync'>): Promise<void> {
    const { subscriptions, streamed } = step;
    const proxy = this.proxyOf(step);
    await this.waitFor('the watch does not resubscribe', () => proxy.subscriptions.length >= subscriptions);
    const checkCount = () => this.checkSubscriptions(proxy, subscriptions);
    await this.waitFor(streamed ? 'the stream has ended or lacks an item' : 'the stream stays open', () => {
      checkCount();
      const open = proxy.openSubscriptions;
      if (streamed === undefined) return open.length === 0;
      return open.length === 1 && isSubsequence(streamed, open[0]?.items ?? []);
    });
    await proxy.flush();
    await this.awaitIdle();
    checkCount();
  }

  private async cut(step: StepOf<'cut'>): Promise<void> {
    this.proxyOf(step).cut(step.outage);
    this.readCounts.delete(step.watch);
    await this.waitFor('the stream stays open', () => this.proxyOf(step).openSubscriptions.length === 0);
    await this.awaitIdle();
  }

  private async release(step: StepOf<'release'>): Promise<void> {
    await this.call({ do: 'sleep', ms: RELEASE_MS });
    await this.awaitEnd(step, 'an idle loop keeps its stream');
  }

  private async close(step: StepOf<'close'>): Promise<void> {
    await (step.what === 'client' ? this.closeClient(step) : this.call({ do: 'unwatch', client: String(step.watch) }));
    await this.awaitEnd(step, 'a closed watch keeps its stream');
    this.checkSubscriptions(this.proxyOf(step), step.subscriptions);
  }

  private closeClient(step: { watch: number }): Promise<Reply> {
    // A grpc-js channel that is closed during its backoff connects once more. That connection is idle, and does not keep
    // the process alive.
    if (!this.proxyOf(step).isConnected) this.proxyOf(step).cut('drop');
    return this.call({ do: 'close', client: String(step.watch) });
  }

  private async awaitEnd(step: { watch: number }, violation: string): Promise<void> {
    await this.awaitIdle();
    await this.waitFor(violation, () => this.proxyOf(step).openSubscriptions.length === 0);
  }

  private checkSubscriptions({ subscriptions: { length } }: WatchProxy, limit: number): void {
    check(length <= limit, `the watch subscribes too often: ${length} times instead of ${limit}`);
  }

  private checkAttempts(watch: number, proxy: WatchProxy): void {
    const limitOf = (times: readonly number[]) =>
      MAX_ATTEMPT_BURST + ((times.at(-1) ?? 0) - (times[0] ?? 0)) / MIN_ATTEMPT_INTERVAL_MS;
    const { attemptTimes, refusalTimes, connectionCount, cutCount } = proxy;
    check(
      attemptTimes.length <= limitOf(attemptTimes) + 2 * (this.readCounts.get(watch) ?? 0),
      `the client does not back off: watch ${watch} has made ${attemptTimes.length} attempts to subscribe`,
    );
    check(
      refusalTimes.length <= limitOf(refusalTimes),
      `the client does not back off: watch ${watch} has made ${refusalTimes.length} attempts to connect`,
    );
    check(
      connectionCount <= cutCount + 1,
      `the client connects too often: ${connectionCount} times for watch ${watch}`,
    );
  }

  private proxyOf({ watch }: { watch: number }): WatchProxy {
    return this.proxies.get(watch) as WatchProxy;
  }

  // The lifecycle

  private async control({ calls, stagger, legal }: StepOf<'control'>): Promise<void> {
    const commands = calls.map((call) => ({ do: call, client: 'main' }));
    const pending = stagger
      ? commands.map((command, index) => sleep(index * stagger).then(() => this.runner.call(command)))
      : this.runner.callAll(commands);
    const replies = await Promise.all(
      pending.map(async (promise, index) => {
        const reply = await promise;
        if (calls[index] === 'close') check(this.countProcesses() === 0, 'a process remains after close has returned');
        return reply;
      }),
    );
    const results = replies.map(({ error = 'OK' }) => error);
    const matches = legal.filter((outcome) => isDeepStrictEqual(outcome.results, results));
    check(matches.length > 0, `the results match no serial order: ${JSON.stringify(replies)}`);
    if (this.network !== undefined) return;
    const count = this.countProcesses();
    check(
      matches.some(({ isRunning }) => count === Number(isRunning)),
      `a wrong number of processes is running: ${count} after ${results.join(', ')}`,
    );
  }

  private async failRestart(): Promise<void> {
    const [host, port] = this.address.split(':');
    const squatter = createServer((socket) => socket.destroy()).listen(Number(port), host);
    try {
      await once(squatter, 'listening');
      const { error = 'OK' } = await this.runner.call({ do: 'restart', client: 'main' });
      check(error === 'NOT_STARTED', `a restart without its port does not fail with NOT_STARTED: ${error}`);
    } finally {
      squatter.close();
    }
  }

  /** Starts the node `n2` as the client `second`, and returns its gossip address. */
  private async startSecondNode(membership: boolean): Promise<string> {
    const { host } = this.runner;
    const variables = Object.fromEntries(
      Object.keys(BROKEN_VARIABLES).map((name) => [name, ENVIRONMENT[name] ?? null]),
    );
    await this.call({ do: 'configure', variables });
    const flags = [
      '--name=n2',
      '--cluster=test',
      `--membership=${membership}`,
      `--gossip-addr=${host}:0`,
      `--ui-addr=${host}`,
    ];
    const { address = '' } = await this.call({ do: 'start', client: 'second', flags });
    return (await callStandalone(address, (node) => node.getNode({}))).node?.gossipAddress as string;
  }

  private async readdPeer(): Promise<void> {
    const address = await this.startSecondNode(false);
    await this.call({ do: 'close', client: 'second' });
    for (const call of ['add-peer', 'remove-peer'] as const) {
      await this.call({ do: call, client: 'main', address });
      await this.call({ do: 'restart', client: 'main' });
      const { peers } = await this.callNode((node) => node.listPeers({}));
      const isRestored = peers.some((peer) => peer.configured && peer.address === address);
      check(isRestored === (call === 'add-peer'), `a restart undoes a call: ${call}`);
    }
  }

  private async rejoin(): Promise<void> {
    await this.call({ do: 'join', client: 'main', address: await this.startSecondNode(true) });
    await this.call({ do: 'kill', client: 'second' });
    for (const client of ['main', 'second']) await this.call({ do: 'restart', client });
    this.hangViolation = 'a restart undoes a call: join';
    const listMembers = async () => (await this.callNode((node) => node.listMembers({}))).members;
    while (!this.isDisposed && !(await listMembers()).some(({ name }) => name === 'n2'))
      await sleep(10 * CHECK_INTERVAL_MS);
    await this.call({ do: 'close', client: 'second' });
  }

  private async awaitNewEpoch(): Promise<void> {
    const send = () => this.call({ do: 'send', client: 'second', node: 'n2', texts: ['hello'], isBestEffort: false });
    const wait = { do: 'await-vector', client: 'main', node: 'second' } as const;
    await this.startSecondNode(false);
    await send();
    await this.call({ do: 'add-peer', client: 'second', address: this.gossipAddress });
    await this.call({ ...wait, timeout: String(STEP_TIMEOUT_MS) });
    await this.call({ do: 'close', client: 'second' });
    await this.startSecondNode(false); // This process has another port and no peers.
    await send();
    const { error = 'OK' } = await this.runner.call({ ...wait, timeout: '30' });
    check(error === 'TIMED_OUT', `a wait for a version vector matches an earlier epoch: ${error}`);
    await this.call({ do: 'close', client: 'second' });
  }

  private async closeAfterSending(count: number): Promise<void> {
    await this.startSecondNode(false);
    await this.call({ do: 'add-peer', client: 'second', address: this.gossipAddress });
    const texts = Array.from({ length: count }, (_, index) => `m${index}`.padEnd(40));
    await this.call({ do: 'send', client: 'second', node: 'n2', texts, isBestEffort: false });
    await this.call({ do: 'close', client: 'second' });
  }

  private async handOver(): Promise<void> {
    await this.closeAfterSending(HANDOVER_COUNT);
    await this.identify({ do: 'identify', rumorCount: HANDOVER_COUNT });
  }

  private async failHandover(): Promise<void> {
    await this.call({ do: 'kill', client: 'main' });
    await this.closeAfterSending(1);
    await this.waitFor('close does not warn', () => this.runner.errorOutput.includes('stopped with 1 message that'));
    await this.awaitIdle();
    this.runner.errorOutput = '';
  }

  private changeHarness({ what }: StepOf<'change-harness'>): Promise<Reply> {
    if (what !== 'directory') return this.call({ do: 'configure', variables: { [what]: BROKEN_VARIABLES[what] } });
    const directory = join(this.directory, 'elsewhere');
    mkdirSync(directory, { recursive: true });
    return this.call({ do: 'configure', directory });
  }

  private async identify({ rumorCount }: StepOf<'identify'>): Promise<void> {
    const found = await this.callNode(async (node) => {
      const { name, gossipAddress } = (await node.getNode({})).node ?? {};
      return { name, gossipAddress, rumorCount: (await node.listMessages({ pageSize: 1_000 })).messages.length };
    }).catch(String);
    const expected = { name: 'n1', gossipAddress: this.gossipAddress, rumorCount };
    const difference = `${JSON.stringify(found)} instead of ${JSON.stringify(expected)}`;
    check(isDeepStrictEqual(found, expected), `the restart has started a different node: ${difference}`);
  }

  private countProcesses(): number {
    return descendantsOf(this.runner.pid).length;
  }

  private async awaitNoResources(group: 'watches' | 'all'): Promise<void> {
    while (!this.isDisposed) {
      const resources = [...((await this.runner.call({ do: 'resources' }))[group] ?? [])];
      for (const [watch, { isConnected }] of this.proxies)
        if (group === 'all' && isConnected) resources.push(`the connection of watch ${watch}`);
      if (resources.length === 0) return;
      this.hangViolation = `resources remain after closing ${group}: ${resources.join('\n')}`;
      await sleep(10 * CHECK_INTERVAL_MS);
    }
  }

  // Helpers

  /** Runs a command that must succeed. */
  private async call(command: Command): Promise<Reply> {
    this.hangViolation = `a call does not return: ${command.do}`;
    const reply = await this.runner.call(command);
    check(reply.error === undefined, `a call fails: ${command.do} reports ${reply.error} (${reply.message})`);
    return reply;
  }

  /** Calls `n1` directly. A standalone node gets a new connection, because an old one may be backing off. */
  private async callNode<Result>(call: (node: NodeServiceClient) => Promise<Result>): Promise<Result> {
    const { network } = this;
    if (network !== undefined) return call(this.server.connection.node({ network, node: 'n1' }));
    return callStandalone(this.address, call);
  }

  private async readClock(): Promise<number> {
    const { network } = await this.server.connection.networks.getNetwork({ network: this.network as string });
    return fromDuration(network?.time);
  }

  /** Waits until no thread of the runner can run, so that the client has processed what it has been sent. */
  private awaitIdle(): Promise<void> {
    let previous: string | undefined;
    return this.waitFor('the client spins', () => {
      const [before, now] = [previous, snapshotSleepingThreads(this.runner.pid)];
      previous = now;
      return now !== undefined && now === before;
    });
  }

  private async waitFor(violation: string, condition: () => boolean): Promise<void> {
    this.hangViolation = violation;
    while (!this.isDisposed && !condition()) await sleep(CHECK_INTERVAL_MS);
  }
}

function callStandalone<Result>(address: string, call: (node: NodeServiceClient) => Promise<Result>): Promise<Result> {
  const connection = connectToServer(address, NO_CREDENTIALS);
  return call(connection.node({})).finally(() => void connection.close());
}

function checkResult({ item, error, message }: Reply, expected: string): void {
  const result = error ?? item;
  check(
    result === expected,
    `a read has a wrong result: ${result} instead of ${expected}${message ? ` (${message})` : ''}`,
  );
}

function isSubsequence(wanted: readonly string[], items: readonly string[]): boolean {
  return items.reduce((count, item) => count + Number(item === wanted[count]), 0) === wanted.length;
}

function toTimeline({ after, recovery, text }: StepOf<'schedule'>): DeepPartial<TimelineEntry>[] {
  const actions: DeepPartial<TimelineEntry['action']>[] = [];
  if (recovery === 'resume') actions.push({ $case: 'resume', value: N1 });
  if (recovery === 'restart')
    actions.push({ $case: 'restart', value: { nodes: N1, memory: NodeMemory.NODE_MEMORY_LOST } });
  if (text !== undefined) actions.push({ $case: 'publish', value: { node: 'n1', text } });
  return actions.map((action) => ({ at: toDuration(after), action }));
}
