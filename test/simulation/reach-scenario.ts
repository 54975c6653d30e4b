// A randomized test scenario in which searches, private messages and downloads must reach every connected node. The
// nodes have default settings. The links may be slow, lossy or one-way, but some path between any two nodes works in both
// directions. The nodes start without routes, or with routes from rumors that may have crossed one-way links.

import { PeersterError } from '../../src/core/protocol/errors.js';
import { Random } from '../../src/core/protocol/random.js';
import { settings } from '../../src/core/protocol/settings.js';
import type { MemoryDisk } from '../../src/testbed/engines/emulated/memory-disk.js';
import { loss, uniformDelay } from '../../src/testbed/scenario/faults/fault.js';
import { DROP, PASS } from '../../src/testbed/scenario/links/link-rule.js';
import { makeLinks } from '../../src/testbed/scenario/topology/registry.js';
import { LinkRules } from '../support/link-rules.js';
import { openSimulator, type Simulator } from '../support/simulator.js';

const TOPOLOGIES = ['line', 'ring', 'star', 'tree', 'grid', 'regular:3', 'small-world:4', 'complete'];
/** The default timeout of a send. */
const SEND_TIMEOUT_MS = 10_000;
/** Time within which a search must end, and a message or a download must arrive. */
const MAX_DURATION_MS = 120_000;

/** Runs the scenario with a topology and faults derived from the seed, and returns the failures. */
export function runReachScenario(seed: number): readonly string[] {
  const random = new Random(seed).fork('reach');
  const draw = <T>(choices: readonly T[]): T => choices[random.below(choices.length)] as T;
  const plan = {
    topology: draw(TOPOLOGIES),
    size: draw([16, 36]),
    maxDelay: draw([1, 10, 40]),
    loss: draw([0, 0.05, 0.1]),
    oneWayFraction: draw([0, 0.5, 1]),
    hasRoutes: random.chance(0.3),
  };
  const faults = new LinkRules(uniformDelay({ min: 1, max: plan.maxDelay }, random.fork('delay')));
  const simulator = openSimulator({
    links: makeLinks(plan.topology, plan.size, random.fork('topology')),
    seed,
    settings: settings({}),
    linkRule: (...packet) => faults.transitTime(...packet),
    invariants: true,
    encoded: true,
  });
  simulator.run(random.below(3_000));
  const dead = drawDeadDirections(simulator, plan.oneWayFraction, random);
  faults.add((from, to) => (dead.has(`${from} ${to}`) ? DROP : PASS));
  faults.add(loss(plan.loss, random.fork('loss')));
  if (plan.hasRoutes) {
    for (let node = 0; node < plan.size; node++) simulator.act(node, (each) => each.issueRoute());
    simulator.run(5_000);
  }
  const checks = [checkPrivateMessage, checkSearch, checkPrivateMessage, checkSearch];
  if (plan.loss === 0 && dead.size === 0) checks.push(checkRepeatedSearch);
  return checks.flatMap((check, step) => {
    const from = random.below(plan.size);
    const to = (from + 1 + random.below(plan.size - 1)) % plan.size;
    const failure = check(simulator, from, to, `<item ${step}>`);
    return failure === undefined ? [] : [`from ${from} to ${to} with ${JSON.stringify(plan)}: ${failure}`];
  });
}

/** Draws the failed direction of some of the links that are not in a random spanning tree, as `from to`. */
function drawDeadDirections({ network, size }: Simulator, fraction: number, random: Random): ReadonlySet<string> {
  const links = Array.from({ length: size }, (_, from) =>
    [...network.neighbors(from)].filter((to) => to > from).map((to) => ({ from, to, rank: random.fraction() })),
  ).flat();
  let components = Array.from({ length: size }, (_, node) => node);
  const dead = new Set<string>();
  for (const { from, to } of links.sort((a, b) => a.rank - b.rank)) {
    const [kept, merged] = [components[from] as number, components[to] as number];
    if (kept !== merged) components = components.map((component) => (component === merged ? kept : component));
    else if (random.chance(fraction)) dead.add(random.chance(0.5) ? `${from} ${to}` : `${to} ${from}`);
  }
  return dead;
}

/** Sends a private message as SendMessage does. */
function checkPrivateMessage(simulator: Simulator, from: number, to: number, text: string): string | undefined {
  const { name, log } = simulator.node(to);
  const { end } = log;
  let hasEnded = false;
  const cancel = simulator.act(from, ({ services }) => services.findRoute(name, () => void (hasEnded = true)));
  if (cancel) simulator.runUntil(() => hasEnded, SEND_TIMEOUT_MS);
  cancel?.();
  try {
    simulator.act(from, ({ services }) => services.sendPrivate(text, name));
  } catch (error) {
    if (!(error instanceof PeersterError)) throw error;
    return error.message;
  }
  return simulator.runUntil(() => log.end > end, MAX_DURATION_MS) ? undefined : 'a private message did not arrive';
}

/** Searches without a budget, and downloads the file that the search has found. */
function checkSearch(simulator: Simulator, from: number, to: number, name: string): string | undefined {
  const metahash = share(simulator, to, name);
  const search = simulator.act(from, ({ services }) => services.searches.start([name], 0));
  if (!simulator.runUntil(() => search.endReason !== undefined, MAX_DURATION_MS)) return 'a search did not end';
  if (!search.matches.some(({ fileName }) => fileName === name)) return 'a search missed the file';
  const download = simulator.act(from, ({ files }) => files.download(metahash, name, []));
  simulator.runUntil(() => download.state !== 'running', MAX_DURATION_MS);
  return download.state === 'done' ? undefined : `a download failed: ${download.error?.message ?? download.state}`;
}

/** Repeats a search with a budget for a neighbor's file as soon as the file has been found. */
function checkRepeatedSearch(simulator: Simulator, from: number, _to: number, name: string): string | undefined {
  const neighbors = [...simulator.network.neighbors(from)];
  share(simulator, neighbors[0] as number, name);
  for (let count = 0; count < 3; count++) {
    const search = simulator.act(from, ({ services }) => services.searches.start([name], 1 + neighbors.length));
    simulator.runUntil(() => search.matches.length > 0 || search.endReason !== undefined, MAX_DURATION_MS);
    if (search.matches.length === 0) return 'a repeated search missed the file';
  }
  return undefined;
}

function share(simulator: Simulator, node: number, name: string): string {
  const bytes = new TextEncoder().encode(name.repeat(2_500));
  const { network } = simulator;
  return network.act(node, ({ files }) => files.share((network.fileDisk(node) as MemoryDisk).index(name, bytes)))
    .metahash;
}
