// A randomized network of correct nodes, used to verify that the traffic checker reports no false positives.

import { COURSE_MODE } from '../../../../src/core/protocol/node-mode.js';
import { Random } from '../../../../src/core/protocol/random.js';
import type { TrafficChecker } from '../../../../src/testbed/checker/traffic/traffic-checker.js';
import { cut } from '../../../support/cut.js';
import { GoNode } from '../../../support/go-node.js';
import { MemoryNetwork, type MemoryNode } from '../../../support/memory-network.js';
import { attachChecker } from './attach-checker.js';

type NodeKind = 'extended' | 'plain' | 'course' | 'reference';
const NODE_KINDS: readonly NodeKind[] = ['extended', 'plain', 'course', 'reference'];

interface StormNode {
  readonly kind: NodeKind;
  readonly peers: readonly number[];
  readonly publish: (text: string) => void;
  /** The Peerster node, or undefined if this network member simulates a Go implementation instead. */
  node: MemoryNode | undefined;
}

/** Duration of the fault phase, in milliseconds of virtual time. */
const DURATION_MS = 40_000;

/**
 * Runs a network of correct nodes of mixed implementations and returns its traffic checker. The seed determines the
 * topology, link conditions, message bursts, private messages, searches, partitions and restarts. Any reported
 * violation is a false positive.
 */
export function runCheckedStorm(seed: number): TrafficChecker {
  const random = new Random(seed).fork('judged storm');
  const max = random.below(2) === 0 ? 5 : 150;
  const conditions = { loss: random.below(5) / 10, duplication: random.below(2) / 10, delay: { min: 1, max } };
  const network = new MemoryNetwork(seed, conditions, COURSE_MODE);
  const size = 3 + random.below(6);
  const checker = attachChecker(network);
  const kinds = NODE_KINDS.filter(() => random.below(2) === 0);
  const members = Array.from({ length: size }, (_, index) =>
    addNode(network, random, index, size, kinds[index % Math.max(1, kinds.length)]),
  );
  for (const [index, { peers }] of members.entries())
    for (const peer of peers) checker.onLinkChange(0, index, peer, true);
  while (network.now < DURATION_MS) {
    network.run(random.below(4_000));
    performRandomAction(network, random, members, checker);
  }
  network.conditions = { loss: 0, duplication: 0, delay: { min: 1, max: 5 } };
  network.run(20_000);
  return checker;
}

function addNode(
  network: MemoryNetwork,
  random: Random,
  index: number,
  size: number,
  kind: NodeKind = 'extended',
): StormNode {
  const peers = [(index + 1) % size, random.below(size)].filter((peer) => peer !== index);
  const name = `n${index}`;
  if (kind === 'course' || kind === 'reference') {
    const goNode = new GoNode(network, {
      name,
      index,
      peers,
      reference: kind === 'reference',
      routeEvery: kind === 'reference' ? 3_000 : 0,
    });
    return { kind, peers, node: undefined, publish: (text) => goNode.publish(text) };
  }
  const member: StormNode = {
    kind,
    peers,
    node: spawnNode(network, random, index, kind, peers),
    publish: (text) => void member.node?.publish(text),
  };
  return member;
}

function spawnNode(
  network: MemoryNetwork,
  random: Random,
  index: number,
  kind: NodeKind,
  peers: readonly number[],
): MemoryNode {
  const routeRumorInterval = random.below(2) * 5_000;
  return network.spawn({
    name: `n${index}`,
    index,
    peers,
    settings: { extensions: kind === 'extended', routeRumorInterval },
  });
}

function performRandomAction(
  network: MemoryNetwork,
  random: Random,
  members: readonly StormNode[],
  checker: TrafficChecker,
): void {
  const index = random.below(members.length);
  const member = members[index] as StormNode;
  const draw = random.below(10);
  if (draw < 5)
    for (let text = random.below(10) === 0 ? 40 : 3; text > 0; text--) member.publish(`${network.now} ${text}`);
  else if (draw < 6) partition(network, random, members.length);
  else if (draw < 8) sendOrSearch(network, random, members, member);
  else if (draw < 9) restartEmpty(network, random, index, member, checker);
}

function partition(network: MemoryNetwork, random: Random, size: number): void {
  const sides = [new Set<number>(), new Set<number>()] as const;
  for (let node = 0; node < size; node++) sides[random.below(2) as 0 | 1].add(node);
  const heal = network.rules.add(cut(...sides));
  network.queue.put(network.now + random.below(8_000), heal);
}

function sendOrSearch(network: MemoryNetwork, random: Random, members: readonly StormNode[], member: StormNode): void {
  const to = `n${random.below(members.length)}`;
  try {
    if (random.below(2) === 0) member.node?.command((node) => node.services.sendPrivate(`psst ${network.now}`, to));
    else member.node?.command((node) => node.services.searches.start(['a'], random.below(2) * 8));
  } catch {
    // The node has no route to the destination yet.
  }
}

function restartEmpty(
  network: MemoryNetwork,
  random: Random,
  index: number,
  member: StormNode,
  checker: TrafficChecker,
): void {
  if (member.node === undefined) return;
  member.node.stop();
  checker.onNodeChange(network.now, index, 'crashed');
  network.run(random.below(3_000));
  checker.onNodeChange(network.now, index, 'restarted-without-state');
  member.node = spawnNode(network, random, index, member.kind, member.peers);
}
