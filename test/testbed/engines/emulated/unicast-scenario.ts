// A randomized test scenario for routing, private messages and searches. The scenario has a phase with packet loss, a
// partition and crashes, followed by a fault-free phase in which delivery must succeed.

import { Random } from '../../../../src/core/protocol/random.js';
import { settings } from '../../../../src/core/protocol/settings.js';
import type { Digest } from '../../../../src/testbed/engines/digest.js';
import { duplication, loss, uniformDelay } from '../../../../src/testbed/scenario/faults/fault.js';
import { makeLinks } from '../../../../src/testbed/scenario/topology/registry.js';
import { cut } from '../../../support/cut.js';
import { LinkRules } from '../../../support/link-rules.js';
import { MODE_OPTIONS, type ModeName, openSimulator, type Simulator } from '../../../support/simulator.js';
import { UnicastChecker } from './unicast-checker.js';

interface UnicastResult {
  readonly failures: readonly string[];
  /** Number of private messages sent during the fault phase, and how many of them arrived. */
  readonly messages: { readonly sent: number; readonly arrived: number };
}

const TOPOLOGIES = [
  'line',
  'ring',
  'star',
  'tree',
  'regular:3',
  'torus:5',
  'small-world:4',
  'preferential:2',
  'complete',
];
const ROUTE_PERIOD_MS = 2_000;
const STEPS = 16;
/** Upper bound on a packet's travel time, including the repair of a stale route (R18), in milliseconds. */
const MAX_TRANSIT_MS = 3_000;

/**
 * The variant of the scenario. For half of the seeds, restarted nodes lose their state. For the other half, nodes keep
 * their state and links duplicate datagrams.
 */
interface UnicastPlan {
  readonly size: number;
  readonly losesMemory: boolean;
}

/** Runs the scenario on a small network with a topology and faults derived from the seed. */
export function runUnicastScenario(
  seed: number,
  mode: ModeName,
  options: { readonly digest?: Digest; readonly encoded?: boolean } = {},
): UnicastResult {
  const random = new Random(seed).fork('errands');
  const plan = { size: 10 * (1 + random.below(2)), losesMemory: random.chance(0.5) };
  const faults = new LinkRules(uniformDelay({ min: 1, max: 1 + random.below(60) }, random.fork('delay')));
  const duplicates = duplication(plan.losesMemory ? 0 : 0.2, random.fork('copies'));
  const conditions = { isFaultFree: true };
  const nodeSettings = settings({ routeRumorInterval: ROUTE_PERIOD_MS }, MODE_OPTIONS[mode].mode);
  const checker = new UnicastChecker(nodeSettings.hopLimit);
  const simulator = openSimulator({
    links: makeLinks(TOPOLOGIES[random.below(TOPOLOGIES.length)] as string, plan.size, random.fork('topology')),
    seed,
    settings: nodeSettings,
    linkRule: (...packet) => faults.transitTime(...packet),
    copies: (...ends) => (conditions.isFaultFree ? 0 : duplicates(...ends)),
    ...MODE_OPTIONS[mode],
    ...options,
    observer: checker,
    onDeparture: (datagram) => checker.onDeparture(datagram),
    // In the course mode, a node that lost its state may reuse a rumor ID, which violates the rumor invariants.
    invariants: mode !== 'course' || !plan.losesMemory,
  });
  checker.watch(simulator);
  checker.forbidsLoops = !plan.losesMemory;
  checker.allowsLostIds = mode === 'course' && plan.losesMemory;
  waitForRoutes(simulator, checker);
  conditions.isFaultFree = false;
  const heals = [
    faults.add(loss(random.fraction() * 0.3, random.fork('loss'))),
    faults.add(randomPartition(plan.size, random)),
  ];
  runWithFaults(simulator, checker, plan, random);
  for (const heal of heals) heal();
  conditions.isFaultFree = true;
  for (let node = 0; node < plan.size; node++) simulator.startNode(node, plan.losesMemory ? 'lost' : 'kept');
  simulator.run(3 * ROUTE_PERIOD_MS); // Give every node time to advertise a new route.
  const messages = { sent: checker.sentCount, arrived: checker.arrivedCount };
  waitForRoutes(simulator, checker);
  checker.forbidsLoops = true;
  checkWithoutFaults(simulator, checker, random);
  checker.checkSearches();
  return { failures: checker.failures, messages };
}

/**
 * Runs until every node has a loop-free route to every other node. If a node has reused a rumor ID, routes can be
 * inconsistent until that node's next rumor.
 */
function waitForRoutes(simulator: Simulator, checker: UnicastChecker): void {
  const nodes = allNodes(simulator);
  const missingRoutes = (): string[] =>
    nodes.flatMap((from) =>
      nodes.flatMap((to) => (checker.hops(from, to) === undefined ? [`no route from ${from} to ${to}`] : [])),
    );
  const isKnown = (): boolean =>
    nodes.every((node) => simulator.node(node).routes.list().length === simulator.size - 1);
  if (!simulator.runUntil(() => isKnown() && missingRoutes().length === 0, 60_000))
    checker.failures.push('the routing tables are incomplete after 60 s');
  checker.failures.push(...missingRoutes());
}

function runWithFaults(
  simulator: Simulator,
  checker: UnicastChecker,
  { size, losesMemory }: UnicastPlan,
  random: Random,
): void {
  const anyNode = (): number => random.below(size);
  for (let step = 0; step < STEPS; step++) {
    const node = anyNode();
    if (random.chance(0.3)) simulator.stopNode(anyNode());
    if (random.chance(0.3)) simulator.startNode(anyNode(), losesMemory ? 'lost' : 'kept');
    if (simulator.isNodeUp(node) && simulator.node(node).isSettled) {
      simulator.publish(node, `text ${step}`);
      for (let messages = random.below(4); messages > 0; messages--) checker.send(node, otherThan(node, size, random));
      if (random.chance(0.3)) checker.search(node, random.below(40), upNodes(simulator, [anyNode(), anyNode(), node]));
    }
    simulator.run(random.below(400));
  }
}

/**
 * Sends a private message between every pair of nodes and floods one search. Each message must arrive or be counted as
 * dropped, and routes within the hop limit must work.
 */
function checkWithoutFaults(simulator: Simulator, checker: UnicastChecker, random: Random): void {
  const before = { sent: checker.sentCount, arrived: checker.arrivedCount, dropped: checker.dropped };
  const isWithinLimit = (from: number, to: number): boolean =>
    (checker.hops(from, to) ?? Number.POSITIVE_INFINITY) <= checker.hopLimit;
  let reachablePairs = 0;
  for (const from of allNodes(simulator)) {
    for (const to of allNodes(simulator)) {
      if (from === to) continue;
      if (!checker.send(from, to)) checker.failures.push(`${from} has no route to ${to}`);
      if (isWithinLimit(from, to)) reachablePairs++;
    }
  }
  const providers = [random.below(simulator.size), random.below(simulator.size)];
  const from = otherThan(providers[0] as number, simulator.size, random);
  const search = checker.search(from, 1_000_000, providers);
  const reachable = new Set(providers.filter((provider) => provider !== from && isWithinLimit(provider, from)));
  simulator.run(MAX_TRANSIT_MS);
  const sent = checker.sentCount - before.sent;
  const arrived = checker.arrivedCount - before.arrived;
  const dropped = checker.dropped - before.dropped;
  if (arrived < reachablePairs - dropped)
    checker.failures.push(`only ${arrived} of ${reachablePairs} messages to reachable nodes arrived`);
  if (arrived + dropped < sent)
    checker.failures.push(`of ${sent} messages ${arrived} arrived and ${dropped} are counted as dropped`);
  if (search.matches.length + dropped < reachable.size)
    checker.failures.push(`a flood found ${search.matches.length} of ${reachable.size}`);
  simulator.run(5_700);
  if (search.endReason === undefined) checker.failures.push('the search did not end');
}

function allNodes(simulator: Simulator): readonly number[] {
  return Array.from({ length: simulator.size }, (_, node) => node);
}

function upNodes(simulator: Simulator, nodes: readonly number[]): readonly number[] {
  return nodes.filter((node) => simulator.isNodeUp(node));
}

function otherThan(than: number, size: number, random: Random): number {
  return (than + 1 + random.below(size - 1)) % size;
}

function randomPartition(size: number, random: Random): ReturnType<typeof cut> {
  const sides = [new Set<number>(), new Set<number>()] as const;
  for (let node = 0; node < size; node++) sides[random.chance(0.5) ? 0 : 1].add(node);
  return cut(...sides);
}
