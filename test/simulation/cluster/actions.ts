// The random actions of a swarm run (swarm.ts): publications, crashes, stops, and faults of disks and clocks.

import { PeersterError } from '../../../src/core/protocol/errors.js';
import { drawFrom, type Feature, MAX_STALL_MS, SEED_NODE } from './features.js';
import { createPayload, damageRecord } from './payloads.js';
import { formatTime } from './report.js';
import type { Swarm } from './swarm-state.js';

/** Number of nodes from which no further node joins. */
const MAX_NODES = 7;
const RETENTION_FEATURES = ['unequal retention', 'age limits', 'changing limits'] as const;
/** Number of messages after which a run publishes no more bursts. It bounds the run's CPU time. */
const MAX_BURST_MESSAGES = 300;
/** Number of concurrent calls with which a burst is published. */
const MAX_CLIENTS = 16;
const WEEK_MS = 7 * 86_400_000;

type RestartKind = 'restart' | 'lost disk' | 'restored backup' | 'damaged last write';

/** An action, its relative frequency, and the feature that enables it. */
type Action = readonly [run: (node: number) => void | Promise<void>, weight: number, feature?: Feature];

/** Returns the actions that the features allow. Each action is repeated according to its weight. */
export function listActions(swarm: Swarm): readonly Action[0][] {
  const actions: readonly Action[] = [
    [(node) => publish(swarm, node, 1 + swarm.random.below(8)), 8],
    [(node) => publishBurst(swarm, node), 2, 'bursts'],
    [(node) => swarm.workloads.sendPrivateBurst(node), 1, 'private bursts'],
    [(node) => swarm.bestEffort.sendToAll(node), 3, 'best-effort messages'],
    [(node) => swarm.workloads.download(node), 1, 'downloads'],
    [(node) => swarm.workloads.search(node), 1, 'searches'],
    [(node) => publish(swarm, node, 1 + swarm.random.below(3), undefined, true), 3, 'replica counts'],
    [(node) => crash(swarm, node), 3, 'crashes'],
    [(node) => stop(swarm, node), 2, 'graceful stops'],
    [(node) => stopWithNeighbors(swarm, node), 2, 'group stops'],
    [(node) => stopInIsolation(swarm, node), 2, 'isolated stops'],
    [(node) => loseReplica(swarm, node), 1, 'lost replicas'],
    [(node) => join(swarm, node), 2, 'joins'],
    [(node) => pause(swarm, node), 1, 'pauses'],
    [(node) => backUp(swarm, node), 2, 'backups'],
    [(node) => stallDisk(swarm, node), 1, 'slow disks'],
    [() => swarm.linkFaults.togglePartition(), 2, 'partitions'],
    [() => age(swarm), 1, 'weeks of age'],
    [(node) => swarm.oracle.readFromBeginning(node), 1, 'disks'],
    [(node) => damage(swarm, node), 3, 'damaged records'],
    [(node) => fillDisk(swarm, node), 1, 'full disks'],
    [(node) => takeDown(swarm, node), 2, 'long downtime'],
    [() => stepClock(swarm, swarm.random.below(swarm.machines.length)), 2, 'clock steps'],
    [(node) => stepDelay(swarm, node), 3, 'delay steps'],
    [(node) => crashRepeatedly(swarm, node), 2, 'crash loops'],
    [(node) => moveLink(swarm, node), 4, 'link moves'],
    [() => swarm.linkFaults.toggleDegradation(), 2, 'degraded networks'],
    [(node) => suspend(swarm, node), 1, 'suspensions'],
    [(node) => failSync(swarm, node), 2, 'sync errors'],
    [(node) => damageLastWrite(swarm, node), 1, 'damaged last writes'],
    [(node) => swarm.workloads.sendPrivateMessage(node), 5, 'damaged private messages'],
  ];
  return actions
    .filter(([, , feature]) => feature === undefined || swarm.features.has(feature))
    .flatMap(([run, weight]) => Array.from({ length: weight }, () => run));
}

export function publish(swarm: Swarm, node: number, count: number, bytes?: number, countsReplicas = false): void {
  const { network, report } = swarm;
  const { origin } = network.node(node);
  const texts = Array.from({ length: count }, () =>
    createPayload(++swarm.publishedCount, bytes ?? swarm.features.drawMessageBytes()),
  );
  report.note('publication', `n${node} publishes ${count} messages with ${texts.join('').length} bytes`);
  const queue = texts.values();
  const runClient = async (): Promise<void> => {
    try {
      for (const text of queue) {
        const id = await network.publish(node, text);
        swarm.oracle.onAcknowledged(origin, id, text);
        if (countsReplicas) swarm.workloads.awaitReplicas(node, id, text);
      }
    } catch (error) {
      // A client gives up if the node refuses a message, for example because the node has crashed or is stopping.
      if (!(error instanceof PeersterError)) throw error;
    }
  };
  swarm.pendingMessages += count;
  const clients = Array.from({ length: Math.min(count, MAX_CLIENTS) }, runClient);
  swarm.track(Promise.all(clients).then(() => void (swarm.pendingMessages -= count)));
}

function publishBurst(swarm: Swarm, node: number): void {
  publish(swarm, node, swarm.publishedCount < MAX_BURST_MESSAGES ? 40 + swarm.random.below(160) : 1);
}

/** In half of the cases, lets a node publish just before a fault, so that it has messages in flight. */
async function maybePublish(swarm: Swarm, node: number): Promise<void> {
  if (swarm.random.chance(0.5)) return;
  if (swarm.features.has('bursts') && swarm.random.chance(0.5)) publishBurst(swarm, node);
  else publish(swarm, node, 1 + swarm.random.below(8));
  await swarm.wait(swarm.random.below(30));
}

export async function crash(swarm: Swarm, node: number): Promise<void> {
  await maybePublish(swarm, node);
  await kill(swarm, node);
}

export async function kill(swarm: Swarm, node: number): Promise<void> {
  swarm.report.note('crash', `n${node} crashes`);
  swarm.oracle.onCrashed(node);
  await swarm.network.crash(node);
  swarm.reachability.onFault();
}

/**
 * Restarts a node many times in quick succession. It publishes after each start, so that it leaves many origins
 * behind.
 */
async function crashRepeatedly(swarm: Swarm, node: number): Promise<void> {
  const { random } = swarm;
  swarm.report.note('crash loop', `n${node} enters a crash loop`);
  for (let left = 2 + random.below(15); left > 0; left--) {
    publish(swarm, node, 1 + random.below(2));
    await swarm.wait(random.below(random.chance(0.5) ? 20 : 400));
    await kill(swarm, node);
    await swarm.wait(1 + random.below(20));
    // The publication times of the runs then disagree with their order.
    if (swarm.features.has('clock steps') && random.chance(0.3)) stepClock(swarm, node);
    await restart(swarm, node, 'restart');
  }
}

/** Makes the syncs of a node fail for a while. The node exits at the first error. */
async function failSync(swarm: Swarm, node: number): Promise<void> {
  const { disk } = swarm.machineOf(node);
  const hasExited = (): boolean => swarm.network.state(node) === 'down';
  disk.syncErrors = 0.5;
  publish(swarm, node, 1 + swarm.random.below(8));
  await swarm.wait(1_000, hasExited);
  disk.syncErrors = 0;
  if (!hasExited()) return;
  swarm.report.note('sync error', `n${node} exits after a failed sync`);
  swarm.oracle.onCrashed(node);
  swarm.reachability.onFault();
}

/** Damages the newest saved message in a crash. Recovery may take the damage for an interrupted write. */
async function damageLastWrite(swarm: Swarm, node: number): Promise<void> {
  await crash(swarm, node);
  const label = swarm.oracle.findLastSaved(node);
  if (label === undefined) return;
  damageCopy(swarm, node, label);
  await swarm.wait(1 + swarm.random.below(20));
  await restart(swarm, node, 'damaged last write');
}

/** Suspends a machine. Unlike a paused node, its node misses the datagrams that arrive in the meantime. */
async function suspend(swarm: Swarm, node: number): Promise<void> {
  await maybePublish(swarm, node);
  swarm.report.note('suspension', `n${node} is suspended`);
  await swarm.network.crash(node);
  swarm.reachability.onFault();
  await swarm.wait(swarm.random.below(8_000));
  swarm.report.note('suspension', `n${node} continues with its memory`);
  await swarm.network.restart(node, 'kept');
  swarm.reachability.onFault();
}

/** Begins a graceful stop. Other actions continue meanwhile, so several nodes can stop at once. */
async function stop(swarm: Swarm, node: number): Promise<void> {
  await maybePublish(swarm, node);
  const mayLeave = swarm.reachability.active.length > 2 && !swarm.mustReturn(node);
  beginStop(swarm, node, swarm.random.chance(0.6) && mayLeave);
}

export function beginStop(swarm: Swarm, node: number, isPermanent = false): void {
  swarm.report.note('stop', `n${node} begins a graceful stop`);
  swarm.stops.onStopping(node);
  swarm.reachability.stopping.add(node);
  swarm.reachability.onFault();
  swarm.track(finishStop(swarm, node, isPermanent));
  // The node should refuse this message. If it accepts the message, its stop must account for it.
  publish(swarm, node, 1, 0);
}

async function finishStop(swarm: Swarm, node: number, isPermanent: boolean): Promise<void> {
  const { network, reachability } = swarm;
  await network.control(node)?.leave();
  const { drainReport } = network.node(node);
  const outcome = `${drainReport?.isFailure ? 'a failure' : 'success'} with ${drainReport?.remainingMessages ?? 0} messages left`;
  swarm.report.note('stop', `n${node} has stopped${isPermanent ? ' for good' : ''} and reports ${outcome}`);
  swarm.stops.onStopped(node);
  if (isPermanent) await network.remove(node);
  reachability.stopping.delete(node);
  reachability.onFault();
}

async function awaitStops(swarm: Swarm): Promise<void> {
  await swarm.waitUntil(() => swarm.reachability.stopping.size === 0, 20);
}

/** Stops a node together with one neighbor, with all neighbors or with all nodes, and then restarts them. */
async function stopWithNeighbors(swarm: Swarm, node: number): Promise<void> {
  const neighbors = swarm.listActiveNeighbors(node);
  const others = drawFrom(swarm.random, [neighbors.slice(0, 1), neighbors, swarm.reachability.active]);
  const group = [...new Set([node, ...others])];
  await stopGroup(swarm, group);
  for (const each of group) if (swarm.network.state(each) === 'down') await restart(swarm, each, 'restart');
}

/** Stops nodes at the same time, in quick succession, one after the other, or as a rolling restart does. */
export async function stopGroup(swarm: Swarm, group: readonly number[]): Promise<void> {
  const { random } = swarm;
  const pace = drawFrom(random, ['at once', 'overlapping', 'in turn', 'rolling']);
  if (pace === 'at once') for (const node of group) await maybeSend(swarm, node);
  for (const node of group) {
    if (pace !== 'at once') await maybeSend(swarm, node);
    beginStop(swarm, node);
    if (pace === 'at once') continue;
    await (pace === 'overlapping' ? swarm.wait(random.below(100)) : awaitStops(swarm));
    if (pace !== 'rolling') continue;
    await restart(swarm, node, 'restart');
    await swarm.wait(random.below(1_000));
  }
  await awaitStops(swarm);
}

/**
 * Stops a node whose neighbors have just been cut off, have crashed or have been replaced. The fault may end during
 * the stop.
 */
export async function stopInIsolation(swarm: Swarm, node: number): Promise<void> {
  const { random, reachability } = swarm;
  const to = drawFrom(random, reachability.active);
  // The first private message discovers the route, so that the node accepts the second one despite the fault.
  const sendsPrivately = to !== node && random.chance(0.7);
  if (sendsPrivately) swarm.workloads.sendPrivateMessage(node, to);
  publish(swarm, node, 1 + random.below(3));
  await swarm.wait(random.below(1_500));
  const fault = drawFrom(random, ['partition', 'crash', 'replacement']);
  const victims = fault === 'partition' ? [] : swarm.listActiveNeighbors(node);
  if (fault === 'partition') swarm.linkFaults.isolate(node);
  for (const victim of victims) await kill(swarm, victim);
  if (fault === 'replacement') for (const victim of victims) await restart(swarm, victim, drawRestartKind(swarm));
  if (sendsPrivately) swarm.workloads.sendPrivateMessage(node, to);
  await maybePublish(swarm, node);
  // After the longest time, the node has noticed the fault and has parked its private message.
  await swarm.wait(drawFrom(random, [0, 200, 2_000, sendsPrivately ? 45_000 : 15_000]));
  beginStop(swarm, node);
  await swarm.wait(random.below(10_000), () => !reachability.stopping.has(node));
  if (fault === 'partition') swarm.linkFaults.togglePartition();
  if (fault === 'crash') for (const victim of victims) await restart(swarm, victim, 'restart');
  await awaitStops(swarm);
  await restart(swarm, node, 'restart');
}

/** Crashes a neighbor that may have just confirmed a replica, and restarts it before or after the confirmation expires. */
export async function loseReplica(swarm: Swarm, node: number): Promise<void> {
  const { random } = swarm;
  publish(swarm, node, 1, undefined, true);
  await swarm.wait(random.below(1_000));
  const [neighbor] = swarm.listActiveNeighbors(node);
  if (neighbor === undefined) return;
  await kill(swarm, neighbor);
  await swarm.wait(drawFrom(random, [10, 2_000]));
  await restart(swarm, neighbor, drawRestartKind(swarm));
}

/** Sometimes lets a node send a private message or publish just before its stop. */
async function maybeSend(swarm: Swarm, node: number): Promise<void> {
  if (swarm.random.chance(0.3)) swarm.workloads.sendPrivateMessage(node);
  await maybePublish(swarm, node);
}

function drawRestartKind(swarm: Swarm): RestartKind {
  return swarm.features.has('lost disks') && swarm.random.chance(0.5) ? 'lost disk' : 'restart';
}

/** Keeps a node down for longer than its age limit. Afterward, a new node may fetch the history from it. */
async function takeDown(swarm: Swarm, node: number): Promise<void> {
  const ms = (swarm.machineOf(node).disk.retentionAge ?? 0) + 2_000;
  await crash(swarm, node);
  swarm.report.note('downtime', `n${node} stays down for ${formatTime(ms)}`);
  await swarm.wait(ms);
  await restart(swarm, node, 'restart');
  if (swarm.features.has('joins') && swarm.random.chance(0.5)) await join(swarm, node);
}

async function pause(swarm: Swarm, node: number): Promise<void> {
  swarm.report.note('pause', `n${node} is paused`);
  await swarm.network.pause(node);
  swarm.reachability.onFault();
}

/** Resumes a paused node, or restarts a crashed node. Rarely, the crashed node is removed for good instead. */
export async function recoverNode(swarm: Swarm): Promise<void> {
  const { random } = swarm;
  const nodes = swarm.listNodes('paused', 'down');
  if (nodes.length === 0) return;
  const node = drawFrom(random, nodes);
  if (swarm.network.state(node) === 'paused') return resume(swarm, node);
  if (random.chance(0.1) && !swarm.mustReturn(node) && swarm.reachability.active.length >= 2) {
    swarm.report.note('crash', `n${node} is removed and never returns`);
    return swarm.network.remove(node);
  }
  if (swarm.backups.has(node) && random.chance(0.5)) return restart(swarm, node, 'restored backup');
  return restart(swarm, node, drawRestartKind(swarm));
}

export async function resume(swarm: Swarm, node: number): Promise<void> {
  swarm.report.note('pause', `n${node} resumes`);
  swarm.reachability.onFault();
  await swarm.network.resume(node);
  swarm.reachability.update();
}

export async function restart(swarm: Swarm, node: number, kind: RestartKind): Promise<void> {
  const disk = swarm.network.logDisks?.diskOf(node);
  const backup = kind === 'restored backup' ? swarm.backups.get(node) : undefined;
  swarm.report.note(kind, `n${node} restarts${kind === 'restart' ? '' : ` with a ${kind}`}`);
  const marker = disk?.progress;
  const isReplaced = kind === 'lost disk' || kind === 'restored backup';
  if (isReplaced) disk?.replace(backup?.disk ?? new Map());
  if (swarm.features.has('changing limits') && swarm.random.chance(0.5)) changeLimits(swarm, node);
  // In the course mode, the progress marker lists the used IDs. It survives only if just the log was replaced.
  const mayKeepMarker = isReplaced && swarm.features.has('course mode');
  const keepsMarker = disk !== undefined && mayKeepMarker && !swarm.random.chance(0.5);
  // Retention can delete the lost messages everywhere. The node then reports no gap for them, but the oracle requires one.
  const hasRetention = RETENTION_FEATURES.some((feature) => swarm.features.has(feature));
  if (keepsMarker && !hasRetention) disk.progress = marker;
  await swarm.network.restart(node, 'lost');
  const entries = kind === 'damaged last write' ? swarm.oracle.copyEntries(node) : (backup?.entries ?? []);
  swarm.onStarted(node, kind === 'restart' && disk !== undefined ? undefined : entries);
  swarm.reachability.onFault();
}

function changeLimits(swarm: Swarm, node: number): void {
  swarm.features.redrawLimits(swarm.machineOf(node));
  const { retentionSize, retentionAge = Number.POSITIVE_INFINITY } = swarm.machineOf(node).disk;
  swarm.report.note('new limits', `n${node} now retains ${retentionSize} bytes for ${formatTime(retentionAge)}`);
}

function backUp(swarm: Swarm, node: number): void {
  const disk = swarm.diskOf(node).backUp();
  swarm.report.note('backup', `a backup of n${node} is taken`);
  swarm.backups.set(node, { disk, entries: swarm.oracle.copyEntries(node) });
}

/** Makes the syncs that start within the next second take several seconds. */
function stallDisk(swarm: Swarm, node: number): void {
  const { disk } = swarm.machineOf(node);
  const { syncLatency } = disk;
  if (syncLatency.min === syncLatency.max) return;
  const ms = MAX_STALL_MS - swarm.random.below(6_000);
  swarm.report.note('stalled disk', `the disk of n${node} stalls for ${formatTime(ms)}`);
  disk.syncLatency = { min: ms, max: ms };
  swarm.network.time.at(swarm.network.now + 1_000, () => void (disk.syncLatency = syncLatency));
}

function fillDisk(swarm: Swarm, node: number): void {
  swarm.report.note('full disk', `the disk of n${node} fills up`);
  swarm.diskOf(node).fill();
}

/** Damages one record of a node, and sometimes also the copies of the other nodes. */
function damage(swarm: Swarm, node: number): void {
  const { oracle, random } = swarm;
  const labels = oracle.listDamageable(node);
  if (labels.length === 0) return;
  const label = drawFrom(random, labels);
  for (const each of random.chance(0.25) ? swarm.reachability.active : [node])
    if (oracle.listDamageable(each).includes(label)) damageCopy(swarm, each, label);
}

function damageCopy(swarm: Swarm, node: number, label: string): void {
  swarm.report.note(
    label.startsWith('<private') ? 'private damage' : 'damage',
    `${label} is damaged on the disk of n${node}`,
  );
  damageRecord(swarm.diskOf(node), label, swarm.random.below(8));
  swarm.oracle.onDamaged(node, label);
}

/** Moves all wall clocks forward, because simulating weeks of keepalives would take too long. */
function age(swarm: Swarm): void {
  const weeks = 2 + swarm.random.below(4);
  swarm.report.note('aging', `${weeks} weeks pass`);
  swarm.oracle.agedMs = swarm.agedMs += weeks * WEEK_MS;
  for (const node of swarm.machines.keys()) swarm.retention.onClockStep(node, weeks * WEEK_MS);
}

/** Sets the wall clock of one machine forward or back. Its node may be down. */
function stepClock(swarm: Swarm, node: number): void {
  const ms = swarm.features.drawClockOffset() - swarm.machineOf(node).clockOffsetMs;
  swarm.report.note('clock step', `the clock of n${node} steps by ${formatTime(ms)}`);
  swarm.machineOf(node).clockOffsetMs += ms;
  if (ms < 0) swarm.rewoundNodes.add(node);
  swarm.retention.onClockStep(node, ms);
}

async function stepDelay(swarm: Swarm, node: number): Promise<void> {
  await maybePublish(swarm, node);
  swarm.delays.step(swarm.network.names);
}

async function moveLink(swarm: Swarm, node: number): Promise<void> {
  await maybePublish(swarm, node);
  await swarm.linkFaults.moveLink(node);
}

async function join(swarm: Swarm, neighbor: number): Promise<void> {
  if (swarm.machines.length >= MAX_NODES) return;
  const { node: scenarioNode } = swarm.addMachine();
  swarm.traffic.addNode(scenarioNode.name);
  const node = await swarm.network.add(scenarioNode);
  swarm.onCreated(node);
  const isFixed = !swarm.features.has('self-organization');
  swarm.report.note('join', `n${node} joins through n${isFixed ? neighbor : SEED_NODE}`);
  if (isFixed) await swarm.network.link(node, neighbor);
}
