// The scenarios that membership must pass in the emulator. `make verify CHECK=membership` runs them at full size, and
// scenarios.test.ts runs a small sample.

import { IP_UDP_HEADER_BYTES } from '../../../src/core/protocol/limits.js';
import type { Settings } from '../../../src/core/protocol/settings.js';
import { EmulatedCluster } from './emulated-cluster.js';

/** The dimensions of a run. */
export interface ScenarioSize {
  readonly nodes: number;
  /** Duration of the fault or of the measurement, in milliseconds. */
  readonly durationMs: number;
  /** Number of messages that a node misses during the fault. */
  readonly messages: number;
}

interface RunOptions extends ScenarioSize {
  readonly seed: number;
  readonly isEncrypted: boolean;
}

interface Scenario {
  /** Number of seeds in a full run. */
  readonly seeds: number;
  readonly size: Partial<ScenarioSize>;
  readonly settings?: (options: RunOptions) => Partial<Settings>;
  /** Injects the fault into a cluster that has formed, and checks the outcome. */
  readonly run: (cluster: EmulatedCluster, options: RunOptions) => void | Promise<void>;
  /** The resources that one run may use. */
  readonly budget?: { readonly cpuSeconds: number; readonly memoryMiB: number };
}

export interface ScenarioResult {
  /** Descriptions of the failed checks. Empty if the run passed. */
  readonly failures: readonly string[];
  readonly figures: Readonly<Record<string, number>>;
}

const DEFAULT_SIZE: ScenarioSize = { nodes: 100, durationMs: 60_000, messages: 1_000 };

/** Time within which all views must be correct after all nodes have started or half have crashed, in milliseconds. */
const MASS_CHANGE_TIMEOUT_MS = 30_000;
/** Time within which views and messages must converge after a fault has ended, in milliseconds. */
const HEAL_TIMEOUT_MS = 15_000;
/** Time within which a member that has lost all its neighbors must be alive in every view, in milliseconds. */
const RECONNECT_TIMEOUT_MS = 5_000;
/** Time within which every member of an overloaded cluster must report a crash, in milliseconds. */
const OVERLOAD_DETECTION_TIMEOUT_MS = 20_000;
/** Maximum idle traffic that any node may send, with IP and UDP headers, in bytes per second. */
const MAX_IDLE_BYTES_PER_SECOND = 800;

export const SCENARIOS = {
  loss: { seeds: 50, size: { durationMs: 300_000 }, run: loseDatagrams },
  deaf: { seeds: 50, size: {}, run: blockIncoming },
  pause: { seeds: 50, size: { durationMs: 10_000 }, run: pauseNode },
  overload: { seeds: 50, size: { nodes: 12 }, run: stallAllNodes },
  partition: {
    seeds: 5,
    size: { durationMs: 3_600_000 },
    // With an odd seed, each side forgets the other side long before the partition ends.
    settings: ({ seed, durationMs }) => ({ memberExpiry: seed % 2 === 1 ? durationMs / 6 : 2 * durationMs }),
    run: partitionCluster,
  },
  'lost-neighbors': { seeds: 50, size: {}, run: crashNeighbors },
  'duplicate-joiner': { seeds: 10, size: {}, run: joinWithLiveName },
  'duplicate-partition': { seeds: 10, size: {}, run: reuseNameAcrossPartition },
  'crash-300': { seeds: 5, size: { nodes: 300 }, run: crashHalf },
  'crash-1000': { seeds: 1, size: { nodes: 1_000 }, run: crashHalf, budget: { cpuSeconds: 600, memoryMiB: 2_048 } },
  'idle-30': { seeds: 5, size: { nodes: 30 }, run: measureIdleTraffic },
  'idle-300': { seeds: 1, size: { nodes: 300 }, run: measureIdleTraffic },
  'idle-1000': { seeds: 1, size: { nodes: 1_000 }, run: measureIdleTraffic },
} as const satisfies Readonly<Record<string, Scenario>>;

export type ScenarioName = keyof typeof SCENARIOS;

/** Starts all nodes at once with one seed address, and runs a scenario. The same arguments reproduce the same run. */
export async function runScenario(
  name: ScenarioName,
  seed: number,
  isEncrypted: boolean,
  size: Partial<ScenarioSize> = {},
): Promise<ScenarioResult> {
  const scenario: Scenario = SCENARIOS[name];
  const options = { ...DEFAULT_SIZE, ...scenario.size, ...size, seed, isEncrypted };
  const cluster = new EmulatedCluster({ ...options, settings: scenario.settings?.(options) ?? {} });
  cluster.checkConvergence(MASS_CHANGE_TIMEOUT_MS, 'the start');
  cluster.figures['false failure reports while joining'] = cluster.failureReportsSince(0).length;
  // Vary the phase between the fault and the keepalives.
  cluster.run(cluster.random.below(1_000));
  if (cluster.failures.length === 0) await scenario.run(cluster, options);
  await cluster.network.close();
  return { failures: cluster.failures, figures: cluster.figures };
}

/** Packet loss of 30% causes no failure report. */
function loseDatagrams(cluster: EmulatedCluster, { durationMs, messages }: RunOptions): void {
  const start = cluster.now;
  const id = cluster.faults.add({ on: { links: 'all' }, fault: { kind: 'loss', probability: 0.3 } });
  cluster.runPublishing(durationMs, messages, cluster.running);
  cluster.faults.remove(id);
  cluster.checkConvergence(HEAL_TIMEOUT_MS, 'the fault');
  const reports = cluster.failureReportsSince(start);
  cluster.figures['failure reports'] = reports.length;
  for (const { at, observer, name } of reports) cluster.check(false, `n${observer} reported ${name} at ${at} ms`);
}

function blockIncoming(cluster: EmulatedCluster, options: RunOptions): Promise<void> {
  return suspendOneNode(cluster, options, (victim) => {
    const id = cluster.faults.add({ on: { links: 'into', groups: [[`n${victim}`]] }, fault: { kind: 'linkFailure' } });
    return () => cluster.faults.remove(id);
  });
}

function pauseNode(cluster: EmulatedCluster, options: RunOptions): Promise<void> {
  return suspendOneNode(cluster, options, async (victim) => {
    await cluster.network.pause(victim);
    return () => cluster.network.resume(victim);
  });
}

/**
 * Every node alternates between running and pausing, each for 0.1 to 2 s, as on a machine that is short of CPU time.
 * One node crashes after `durationMs`. All other members report the crash in time, and report no other member.
 */
async function stallAllNodes(cluster: EmulatedCluster, { durationMs }: RunOptions): Promise<void> {
  const { network, random } = cluster;
  const start = cluster.now;
  const victim = cluster.draw(1)[0] as number;
  const switchAt = new Map(cluster.running.map((node) => [node, start + random.below(2_000)]));
  const runStalling = async (ms: number): Promise<void> => {
    for (const end = cluster.now + ms; cluster.now < end; cluster.run(10))
      for (const [node, at] of switchAt) {
        if (cluster.now < at) continue;
        await (network.state(node) === 'up' ? network.pause(node) : network.resume(node));
        switchAt.set(node, cluster.now + 100 + random.below(1_900));
      }
  };
  await runStalling(durationMs);
  const crashedAt = cluster.now;
  await network.crash(victim);
  switchAt.delete(victim);
  await runStalling(OVERLOAD_DETECTION_TIMEOUT_MS);
  const reports = cluster.failureReportsSince(start);
  const detections = reports.filter(({ at, name }) => at >= crashedAt && name === `n${victim}`);
  const falseCount = reports.length - detections.length;
  const missedCount = switchAt.size - new Set(detections.map(({ observer }) => observer)).size;
  cluster.check(falseCount === 0, `${falseCount} reports of running members`);
  cluster.check(missedCount === 0, `${missedCount} members have not reported the crash of n${victim}`);
  cluster.figures['false failure reports'] = falseCount;
  cluster.figures['detection (ms)'] = (missedCount > 0 ? cluster.now : (detections.at(-1)?.at ?? 0)) - crashedAt;
  for (const node of switchAt.keys()) if (network.state(node) === 'paused') await network.resume(node);
  cluster.checkConvergence(HEAL_TIMEOUT_MS, 'the fault');
}

type EndFault = () => void | Promise<void>;

/** Every other member reports a node that cannot take part exactly once, and reports no healthy member. */
async function suspendOneNode(
  cluster: EmulatedCluster,
  { seed, durationMs, messages }: RunOptions,
  inject: (victim: number) => EndFault | Promise<EndFault>,
): Promise<void> {
  const start = cluster.now;
  // In every fifth run, the victim is the cluster's only seed node.
  const victim = seed % 5 === 0 ? 0 : (cluster.draw(1)[0] as number);
  const others = cluster.running.filter((node) => node !== victim);
  const endFault = await inject(victim);
  cluster.runPublishing(durationMs, messages, others);
  cluster.checkViews(others);
  await endFault();
  cluster.checkConvergence(HEAL_TIMEOUT_MS, 'the fault');
  const reports = cluster.failureReportsSince(start).filter(({ observer }) => observer !== victim);
  for (const node of others) {
    const names = reports.filter(({ observer }) => observer === node).map(({ name }) => name);
    cluster.check(names.join() === `n${victim}`, `n${node} reported [${names.join(', ')}] instead of n${victim} once`);
  }
  cluster.figures['detection (ms)'] = (reports.at(-1)?.at ?? start) - start;
}

/** Both sides of a partition keep working, and merge when it ends. The sides are equal in every other pair of runs. */
function partitionCluster(cluster: EmulatedCluster, { seed, nodes, durationMs, messages }: RunOptions): void {
  const side = cluster.draw(Math.ceil(nodes * (seed % 4 < 2 ? 0.5 : 0.2)));
  const sides = [side, cluster.running.filter((node) => !side.includes(node))];
  const isolated = sides.map((own) =>
    own.filter((node) => !cluster.neighborsOf(node).some((neighbor) => own.includes(neighbor))),
  );
  const heal = cluster.partition(side);
  checkReconnection(
    cluster,
    sides.flatMap((own, at) => (isolated[at] as number[]).map((node) => ({ node, observers: own }))),
  );
  for (const own of sides) cluster.runPublishing((durationMs - RECONNECT_TIMEOUT_MS) / 2, messages, own);
  for (const own of sides) cluster.checkViews(own);
  heal();
  cluster.checkConvergence(HEAL_TIMEOUT_MS, 'the fault');
}

/** A member finds new neighbors after all of its neighbors have crashed at once. */
async function crashNeighbors(cluster: EmulatedCluster): Promise<void> {
  const node = cluster.draw(1)[0] as number;
  for (const neighbor of cluster.neighborsOf(node)) await cluster.network.crash(neighbor);
  checkReconnection(cluster, [{ node, observers: cluster.running }]);
  cluster.checkConvergence(HEAL_TIMEOUT_MS, 'the reconnection');
}

/** Checks that members that have just lost all their neighbors are soon alive again for the nodes they can reach. */
function checkReconnection(
  cluster: EmulatedCluster,
  isolated: readonly { readonly node: number; readonly observers: readonly number[] }[],
): void {
  const start = cluster.now;
  cluster.run(RECONNECT_TIMEOUT_MS);
  let aliveAt = start;
  for (const { node, observers } of isolated)
    for (const observer of observers) {
      const member = cluster.membershipOf(observer).find(`n${node}`);
      cluster.check(member?.state === 'alive', `n${node} lost all its neighbors and is not yet alive for n${observer}`);
      aliveAt = Math.max(aliveAt, member?.changedAt ?? 0);
    }
  cluster.figures['members without neighbors'] = isolated.length;
  cluster.figures['alive again after (ms)'] = aliveAt - start;
}

/** A joiner whose name is alive is refused after one detection time, and the name's owner is not disturbed. */
async function joinWithLiveName(cluster: EmulatedCluster): Promise<void> {
  const [owner, twin] = cluster.draw(2, cluster.running.slice(1)) as [number, number];
  await cluster.network.crash(twin);
  cluster.run(HEAL_TIMEOUT_MS);
  const start = cluster.now;
  await cluster.restartAs(twin, `n${owner}`);
  cluster.checkConvergence(HEAL_TIMEOUT_MS, 'the second join');
  checkOnlyRefused(cluster, twin, start);
  const { linkTimeout, failureDelay } = cluster.network.node(twin).settings;
  const waited = (cluster.refusedAt.get(twin) ?? Number.POSITIVE_INFINITY) - start;
  cluster.check(waited >= linkTimeout + failureDelay, `the joiner was refused after only ${waited} ms`);
  cluster.check(waited < 2 * (linkTimeout + failureDelay), `the joiner was refused only after ${waited} ms`);
  for (const { at, observer, name, reason } of cluster.reports)
    if (at >= start && observer !== twin) cluster.check(false, `n${observer} reported ${name} as ${reason}`);
}

/** If two members with one name meet after a partition, the member that started later leaves. */
async function reuseNameAcrossPartition(cluster: EmulatedCluster, { nodes }: RunOptions): Promise<void> {
  const [twin, owner, ...others] = cluster.draw(Math.ceil(nodes / 2), cluster.running.slice(1)) as [number, number];
  await cluster.network.crash(twin);
  const heal = cluster.partition([owner, ...others]);
  cluster.run(HEAL_TIMEOUT_MS);
  await cluster.restartAs(twin, `n${owner}`);
  cluster.run(HEAL_TIMEOUT_MS);
  cluster.checkViews(cluster.running.filter((node) => ![owner, ...others].includes(node)));
  const start = cluster.now;
  heal();
  cluster.checkConvergence(HEAL_TIMEOUT_MS, 'the fault');
  checkOnlyRefused(cluster, twin, start);
}

function checkOnlyRefused(cluster: EmulatedCluster, twin: number, since: number): void {
  const refused = [...cluster.refusedAt.keys()];
  cluster.check(refused.join() === `${twin}`, `nodes [${refused.join(', ')}] were refused instead of node ${twin}`);
  cluster.figures['refusal (ms)'] = (cluster.refusedAt.get(twin) ?? since) - since;
}

/** All views are correct soon after a random half of the nodes has crashed. With an odd seed, the seed node crashes. */
async function crashHalf(cluster: EmulatedCluster, { seed, nodes }: RunOptions): Promise<void> {
  const start = cluster.now;
  const [first, ...others] = cluster.draw(Math.floor(nodes / 2), cluster.running.slice(1));
  for (const node of [seed % 2 === 1 ? 0 : (first as number), ...others]) await cluster.network.crash(node);
  cluster.checkConvergence(MASS_CHANGE_TIMEOUT_MS, 'the crash');
  const running = new Set(cluster.running.map((node) => `n${node}`));
  const falseReports = cluster.failureReportsSince(start).filter(({ name }) => running.has(name));
  cluster.figures['false failure reports after the crash'] = falseReports.length;
}

/**
 * After every node has published, no node sends more than a small, constant amount of traffic. With an even seed, one
 * member has failed, so the traffic includes the attempts to reach it.
 */
async function measureIdleTraffic(cluster: EmulatedCluster, { seed, nodes, durationMs }: RunOptions): Promise<void> {
  if (seed % 2 === 0) await cluster.network.crash(cluster.draw(1)[0] as number);
  for (const node of cluster.running) {
    cluster.publish(node);
    cluster.run(10);
  }
  cluster.checkConvergence(HEAL_TIMEOUT_MS, 'publishing');
  const rates = new Float64Array(nodes);
  const seconds = durationMs / 1_000;
  const packetsBefore = cluster.network.sent.packets;
  cluster.network.observe({
    onPacket: (_at, from, _to, _kind, bytes) => void (rates[from]! += (bytes + IP_UDP_HEADER_BYTES) / seconds),
  });
  cluster.run(durationMs);
  const max = Math.max(...rates);
  cluster.figures['busiest node (B/s)'] = max;
  cluster.figures['mean per node (B/s)'] = rates.reduce((sum, rate) => sum + rate) / nodes;
  cluster.figures['mean per node (packets/s)'] = (cluster.network.sent.packets - packetsBefore) / seconds / nodes;
  cluster.check(max <= MAX_IDLE_BYTES_PER_SECOND, `n${rates.indexOf(max)} sent ${Math.round(max)} B/s while idle`);
}
