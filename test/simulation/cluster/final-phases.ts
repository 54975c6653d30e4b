// The phases that follow the random actions of a swarm run. swarm.ts describes them.

import { epochOf } from '../../../src/core/protocol/epoch.js';
import { findReadinessProblem } from '../../../src/node/control/readiness.js';
import {
  beginStop,
  crash,
  kill,
  loseReplica,
  publish,
  restart,
  resume,
  stopGroup,
  stopInIsolation,
} from './actions.js';
import { drawFrom } from './features.js';
import { labelOf } from './payloads.js';
import { HEAL_TIMEOUT_MS, type Swarm } from './swarm-state.js';

/** Interval at which the clients read their logs again while they wait for a repair, in milliseconds. */
const REREAD_INTERVAL_MS = 20_000;

/** Ends all faults, and reconnects a fixed topology from which nodes have departed or in which links have moved. */
export async function heal(swarm: Swarm): Promise<void> {
  const { network } = swarm;
  const deadline = network.now + HEAL_TIMEOUT_MS;
  while (swarm.reachability.stopping.size > 0 && network.now < deadline) await swarm.wait(500);
  swarm.report.note('healing', 'all faults end');
  swarm.linkFaults.heal();
  swarm.traffic.endSmallQueues();
  for (const node of swarm.listNodes('paused')) await resume(swarm, node);
  const dead = swarm.features.has('dead nodes') ? await chooseDeadNodes(swarm) : [];
  for (const node of swarm.listNodes('down')) {
    if (dead.includes(node)) swarm.report.note('dead node', `n${node} stays down, and its peers keep it configured`);
    else await restart(swarm, node, 'restart');
  }
  const { active } = swarm.reachability;
  // An origin that has expired in the meantime must come back with its next message.
  if (swarm.features.has('origin expiry')) for (const node of active) publish(swarm, node, 1);
  const mayBeSplit = active.length < network.names.length || swarm.linkFaults.hasMovedLinks;
  if (swarm.features.has('self-organization') || !mayBeSplit) return;
  for (const [at, node] of active.slice(1).entries())
    if (!network.areLinked(active[at] as number, node)) await network.link(active[at] as number, node);
}

/** Returns the nodes that never restart. Crashes one more node if none is down. At least two nodes survive. */
async function chooseDeadNodes(swarm: Swarm): Promise<readonly number[]> {
  const mayDie = (node: number): boolean => !swarm.mustReturn(node);
  const spareCount = swarm.listNodes('up', 'down').length - 2;
  if (spareCount <= 0) return [];
  if (!swarm.listNodes('down').some(mayDie))
    await crash(swarm, drawFrom(swarm.random, swarm.listNodes('up').filter(mayDie)));
  return swarm
    .listNodes('down')
    .filter(mayDie)
    .slice(0, 1 + swarm.random.below(spareCount));
}

export async function checkConvergence(swarm: Swarm): Promise<void> {
  const { network, oracle, report } = swarm;
  const healedAt = network.now;
  const hasConverged = (): boolean =>
    swarm.pendingCalls === 0 &&
    swarm.workloads.listOwed().length === 0 &&
    oracle.listUndelivered(healedAt).every(({ exemption }) => exemption !== undefined) &&
    listWrongViews(swarm).length === 0;
  await swarm.waitUntil(hasConverged, 2_000);
  const isPeerOfSurvivor = (dead: number): boolean =>
    swarm.reachability.active.some((node) => swarm.network.areLinked(node, dead));
  if (swarm.listNodes('down').some(isPeerOfSurvivor)) report.count('the survivors converge next to a dead peer');
  if (swarm.pendingCalls > 0) report.fail('progress', `${swarm.pendingCalls} publications or stops never returned`);
  for (const operation of swarm.workloads.listOwed()) report.fail(operation.property, operation.describe());
  if (swarm.features.has('membership'))
    report.count('a member lists exactly the survivors', swarm.reachability.active.length);
  for (const problem of listWrongViews(swarm)) report.fail('membership', problem);
  for (const { problem, exemption } of oracle.listUndelivered(healedAt))
    if (exemption === undefined) report.fail('delivery', problem);
    else report.exemptions.add(exemption);
  for (const node of swarm.reachability.active) oracle.readFromBeginning(node);
  await swarm.waitUntil(() => oracle.listUnread().length === 0, 500);
  for (const problem of oracle.listUnread()) report.fail('reading', problem);
}

/**
 * Requires a private message, a search, a download and a wait for replicas to succeed, one after the other. The wait comes last
 * because its message would refresh the routes that the faults have left behind. Then requires retries of all earlier
 * waits to end.
 */
export async function checkServices(swarm: Swarm): Promise<void> {
  const { workloads, report } = swarm;
  // A disk stays full until some time after its first failed write, which may not have happened yet.
  const { active } = swarm.reachability;
  if (swarm.features.has('full disks')) {
    for (const node of active) swarm.diskOf(node).freeSpace();
    await swarm.waitUntil(() => active.every((node) => swarm.network.logDisks?.of(node)?.full === undefined), 100);
  }
  workloads.requireSuccess();
  for (const start of [
    (node: number) => workloads.sendPrivateMessage(node),
    (node: number) => workloads.search(node),
    (node: number) => workloads.download(node),
    (node: number) => publish(swarm, node, 1, undefined, true),
  ]) {
    const goal = workloads.completedCount + 1;
    start(drawFrom(swarm.random, active));
    report.count('an operation succeeds after healing');
    await swarm.waitUntil(() => workloads.completedCount === goal, 100);
    if (workloads.completedCount === goal) continue;
    const [operation] = workloads.listOwed();
    return report.fail('after healing', operation?.describe() ?? 'an operation could not start');
  }
  workloads.retryReplicaWaits();
  await swarm.waitUntil(() => workloads.listOwed().length === 0, 500);
  for (const operation of workloads.listOwed()) report.fail('replicas', `a retry never ends: ${operation.describe()}`);
}

/** Requires the acknowledgment of every private message whose sender has kept running and whose destination runs. */
export async function checkPrivateMessages(swarm: Swarm): Promise<void> {
  const { privateMessages, report } = swarm;
  const { active } = swarm.reachability;
  if (active.some((node) => privateMessages.count(node).parked > 0))
    report.count('a parked message arrives after healing');
  if (privateMessages.listUnacknowledged(active).length === 0) return;
  await swarm.waitUntil(() => privateMessages.listUnacknowledged(active).length === 0, 500);
  for (const { text, destination } of privateMessages.listUnacknowledged(active))
    report.fail('private messages', `${destination} never acknowledges ${labelOf(text)}`);
}

/** Cuts off or crashes the destination of private messages for so long that their senders park them. */
async function outlastOutage(swarm: Swarm, to: number): Promise<void> {
  const { random, workloads } = swarm;
  const senders = swarm.reachability.active.filter((node) => node !== to);
  if (senders.length === 0) return;
  const from = drawFrom(random, senders);
  // The first message discovers the route. The outage may begin before the acknowledgment has returned.
  workloads.sendPrivateMessage(from, to);
  await swarm.wait(random.below(drawFrom(random, [100, 1_500])));
  const isCrash = random.chance(0.4);
  if (isCrash) await kill(swarm, to);
  else swarm.linkFaults.isolate(to);
  for (const pauseMs of [random.below(1_000), 40_000, random.below(5_000)]) {
    workloads.sendPrivateMessage(random.chance(0.8) ? from : drawFrom(random, senders), to);
    await swarm.wait(pauseMs);
  }
  if (isCrash) await restart(swarm, to, 'restart');
  else swarm.linkFaults.togglePartition();
  await checkPrivateMessages(swarm);
}

/**
 * Ends a run with the faults that the checks of replicas, stops and private messages need, and then stops the last
 * nodes. These faults come last so that they excuse nothing in the other checks.
 */
export async function stopAll(swarm: Swarm): Promise<void> {
  const { random } = swarm;
  const { active } = swarm.reachability;
  if (!swarm.features.has('course mode') && random.chance(0.5)) await outlastOutage(swarm, drawFrom(random, active));
  if (random.chance(0.5)) await loseReplica(swarm, drawFrom(random, active));
  if (random.chance(0.8)) await stopInIsolation(swarm, drawFrom(random, active));
  const findHolder = (): number | undefined => active.find((node) => swarm.privateMessages.count(node).held > 0);
  await swarm.waitUntil(() => findHolder() === undefined, 100);
  const holder = findHolder();
  if (holder !== undefined) swarm.report.fail('private messages', `n${holder} holds a private message forever`);
  await stopGroup(swarm, active);
  for (const node of swarm.reachability.stopping) swarm.report.fail('progress', `the stop of n${node} never returned`);
}

/** Requires each damaged message to become readable again if a neighbor has an intact copy. */
export async function checkRepairs(swarm: Swarm): Promise<void> {
  const { oracle, report } = swarm;
  const { active } = swarm.reachability;
  const deadline = swarm.network.now + HEAL_TIMEOUT_MS;
  for (const node of active)
    report.count('a damaged record is repaired from a neighbor', oracle.listRepairable(node).length);
  while (oracle.listUnrepaired().length > 0 && swarm.network.now < deadline) {
    for (const node of active) oracle.readFromBeginning(node);
    await swarm.wait(REREAD_INTERVAL_MS);
  }
  for (const problem of oracle.listUnrepaired()) report.fail('reading', problem);
}

/** Requires one of a series of best-effort messages to arrive, whatever routes the faults have left behind. */
export async function checkBestEffort(swarm: Swarm): Promise<void> {
  const { active } = swarm.reachability;
  const from = drawFrom(swarm.random, active);
  const to = active.findLast((node) => node !== from) ?? from;
  const sent = [swarm.bestEffort.send(from, to)];
  const hasArrived = (): boolean => sent.some((each) => each.hasArrived);
  await swarm.waitUntil(() => {
    sent.push(swarm.bestEffort.send(from, to));
    return hasArrived();
  }, 500);
  if (!hasArrived()) swarm.report.fail('after healing', `no best-effort message from n${from} has reached n${to}`);
}

export async function checkAgeLimits(swarm: Swarm): Promise<void> {
  const listOverdue = swarm.retention.awaitExpiry(swarm.reachability.active);
  await swarm.waitUntil(() => listOverdue().length === 0, 2_000);
  for (const node of listOverdue()) swarm.report.fail('retention', `n${node} keeps entries beyond its age limit`);
}

/** Replaces each member with an empty one as soon as the previous replacement is ready, as a rolling update does. */
export async function replaceEveryMember(swarm: Swarm): Promise<void> {
  const { network, oracle, report } = swarm;
  const members = swarm.reachability.active;
  const intact = members.map((node) => new Set(oracle.listIntact(node)));
  for (const node of members) {
    await kill(swarm, node);
    await restart(swarm, node, 'lost disk');
    network.control(node)?.command((core) => core.checkStartup(() => true));
    const findProblem = (): string | undefined => findReadinessProblem(network.node(node));
    await swarm.waitUntil(() => findProblem() === undefined, 100);
    if (findProblem() !== undefined) report.fail('replacement', `n${node} is not ready: ${findProblem()}`);
    // The only seed node and a node without seed nodes can be ready without the history.
    if (!swarm.features.has('self-organization') || swarm.mustReturn(node)) await checkConvergence(swarm);
  }
  await checkConvergence(swarm);
  if (members.length < 2 || !members.every((node) => swarm.machineOf(node).keepsAll)) return;
  const owed = [...(intact[0] ?? [])].filter((label) => intact.every((labels) => labels.has(label)));
  for (const node of members) {
    if (owed.length > 0) report.count('a replaced member regains the history');
    const readable = oracle.listReadable(node);
    const lost = owed.filter((label) => !readable.has(label) && !oracle.hasReusedId(label));
    if (lost.length > 0) report.fail('replacement', `n${node} has lost ${lost.length} messages, including ${lost[0]}`);
  }
}

/**
 * Stops and restarts every node without a pause. Some node keeps each message, unless a datagram is lost meanwhile or a
 * handover that is still making progress reaches `drainTimeout`.
 */
export async function restartInTurn(swarm: Swarm): Promise<void> {
  const { network, oracle, reachability, report } = swarm;
  const nodes = [...reachability.active];
  if (nodes.length < 2 || !nodes.every((node) => swarm.machineOf(node).keepsAll)) return;
  const listKept = (): readonly string[] => nodes.flatMap((node) => oracle.listIntact(node));
  const [owed, startedAt] = [new Set(listKept()), network.now];
  let hasTimedOut = false;
  for (const left = [...nodes]; left.length > 0;) {
    const node = left.splice(swarm.random.below(left.length), 1)[0] as number;
    const timeoutAt = network.now + network.node(node).settings.drainTimeout;
    beginStop(swarm, node);
    await swarm.wait(HEAL_TIMEOUT_MS, () => !reachability.stopping.has(node));
    hasTimedOut ||= network.now >= timeoutAt;
    await restart(swarm, node, 'restart');
  }
  if (!hasTimedOut && !nodes.some((node) => swarm.traffic.hasLostDatagram(node, startedAt))) {
    report.count('a rolling restart keeps the log');
    for (const label of listKept()) owed.delete(label);
    const [first] = owed;
    if (owed.size > 0) report.fail('rolling restart', `${owed.size} messages are lost, including ${first}`);
  }
  await checkConvergence(swarm);
}

/** Describes the survivors whose live members are not exactly the survivors. */
function listWrongViews(swarm: Swarm): readonly string[] {
  const cores = swarm.reachability.active.map((node) => swarm.network.node(node));
  return cores.flatMap(({ name: observer, membership: view }) => {
    if (view === undefined) return [];
    const missing = cores.find(({ name, origin }) => {
      const member = view.find(name);
      return member?.state !== 'alive' || member.epoch !== epochOf(origin);
    });
    if (missing !== undefined) return `${observer} does not list ${missing.name} as alive`;
    const count = view.count('alive');
    return count === cores.length ? [] : `${observer} lists ${count} live members instead of ${cores.length}`;
  });
}
