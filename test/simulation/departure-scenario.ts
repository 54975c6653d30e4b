// A randomized scenario in which discovered peers leave a hub. It is part of the `unicast` simulation.
//
// A hub has a few permanent leaves, which stay idle for a long time. Short-lived publishers use the hub and then stop
// gracefully or are killed. The departed publishers must cost almost nothing. Afterward, a partition heals, one publisher
// restarts without its peers, and a new node reuses the address of another. All live nodes must get the hub's messages.

import { BUILT_IN_STRATEGIES } from '../../src/core/dissemination/built-in-strategies.js';
import { Random } from '../../src/core/protocol/random.js';
import { cut } from '../support/cut.js';
import { MemoryNetwork, type MemoryNode } from '../support/memory-network.js';

const MINUTE_MS = 60_000;

/** Runs the scenario in the default mode, and returns the failures. */
export function runDepartureScenario(seed: number): readonly string[] {
  return new DepartureScenario(seed).run();
}

class DepartureScenario {
  private readonly failures: string[] = [];
  private readonly random: Random;
  private readonly network: MemoryNetwork;
  private readonly antiEntropy: number;
  private readonly strategy: 'tree' | 'mongering';
  private readonly hub: MemoryNode;
  private readonly leaves: readonly MemoryNode[];
  /** The indexes of the publishers that have announced their stop to the hub. */
  private readonly stopped: number[] = [];
  private datagramsToDeparted = 0;

  constructor(seed: number) {
    const random = (this.random = new Random(seed).fork('departures'));
    const delay = { min: 1, max: 1 + random.below(60) };
    this.network = new MemoryNetwork(seed, { delay, duplication: random.chance(0.5) ? 0.1 : 0 });
    this.antiEntropy = [0, 1_000, 1_000, 5_000][random.below(4)] as number;
    // Without anti-entropy, rumor mongering does not reach every node.
    this.strategy = this.antiEntropy > 0 && random.chance(0.25) ? 'mongering' : 'tree';
    this.hub = this.spawn('hub', 0, []);
    this.leaves = Array.from({ length: 2 + random.below(3) }, (_, at) => this.spawn(`leaf${at}`, 1 + at, [0]));
  }

  run(): readonly string[] {
    const { network, leaves } = this;
    network.run(1_000);
    network.conditions = { ...network.conditions, loss: this.random.chance(0.5) ? 0.2 * this.random.fraction() : 0 };
    for (let left = 5 + this.random.below(30); left > 0; left--) this.runPublisher(100 + left);
    network.conditions = { ...network.conditions, loss: 0, duplication: 0 };
    // Without anti-entropy, only traffic reveals that a peer was killed.
    this.checkBroadcast('after the publishers', leaves);
    // A sender with queued rumors gives up on a killed peer after 30 s.
    network.run(40_000 + 10 * this.antiEntropy);
    this.checkCost();
    const returned = this.checkReturns();
    this.checkPartition();
    this.checkKnownPeers([...leaves, ...returned]);
    this.checkSearches();
    return this.failures;
  }

  private runPublisher(index: number): void {
    const { network } = this;
    const publisher = this.spawn('job', index, [0]);
    network.run(this.random.below(300));
    publisher.publish(`result ${index}`);
    network.run(this.random.below(500));
    const isGraceful = this.random.chance(0.5);
    if (isGraceful) {
      publisher.command((node) => node.drain());
      network.runUntil(() => publisher.node.drainReport !== undefined, MINUTE_MS);
      network.run(0);
    }
    publisher.stop();
    network.attach(publisher.address, () => this.datagramsToDeparted++);
    // If the announcement is lost, a stopped peer is indistinguishable from a killed one.
    if (isGraceful && network.conditions.loss === 0) this.stopped.push(index);
  }

  /** Checks that the departed peers share one Status ping per period, while the live nodes publish and search. */
  private checkCost(): void {
    const { network } = this;
    const startedAt = network.now;
    this.datagramsToDeparted = 0;
    for (let round = 0; round < 3; round++) this.checkBroadcast(`in round ${round}`, this.leaves);
    this.checkSearches();
    // The period has a jitter of 10%. Without anti-entropy, traffic causes at most one Status ping per second.
    const limit = 1 + (network.now - startedAt) / (0.9 * (this.antiEntropy || 1_000));
    if (this.datagramsToDeparted > limit)
      this.failures.push(`the departed peers got ${this.datagramsToDeparted} datagrams (limit: ${Math.floor(limit)})`);
  }

  /** Checks that a budget that covers the live nodes finds a file, which requires that no part of it is wasted. */
  private checkSearches(): void {
    const [seeker, provider] = this.leaves as [MemoryNode, MemoryNode];
    for (let round = 0; round < 3; round++) {
      const name = `file at ${this.network.now};`;
      provider.share(name, new TextEncoder().encode(name));
      const search = seeker.command(({ services }) => services.searches.start([name], this.leaves.length + 4));
      this.network.run(1_000);
      if (search.fullMatchCount === 0) this.failures.push(`a search did not find ${name}`);
    }
  }

  /** Restarts one departed node without its peers, and starts a new node at the address of another. */
  private checkReturns(): readonly MemoryNode[] {
    // The amplification limit soon ends the Status pings to a publisher that was killed before it proved its address.
    const isValidated = (index: number): boolean => this.hub.node.peers.isValidated(this.network.peer(index));
    const [first, second] = this.listKnown().filter((index) => index >= 100 && isValidated(index));
    if (first === undefined || second === undefined) return [];
    const returned = [this.spawn('job', first, [], 1), this.spawn('successor', second, [0], 1)];
    this.checkBroadcast('after the restarts', returned, 2 * this.listKnown().length);
    return returned;
  }

  /** Cuts off a leaf for so long that the hub forgets the stopped peers. */
  private checkPartition(): void {
    const [leaf] = this.leaves as [MemoryNode];
    const heal = this.network.rules.add(cut(new Set([0]), new Set([leaf.address.index])));
    this.hub.publish('during the partition');
    this.network.run(11 * MINUTE_MS);
    if (!this.listKnown().includes(leaf.address.index)) this.failures.push('the hub has forgotten a partitioned leaf');
    heal();
    this.checkBroadcast('after the partition', this.leaves, this.listKnown().length);
    if (!leaf.texts().includes('during the partition')) this.failures.push('the leaf has not caught up');
  }

  private checkKnownPeers(live: readonly MemoryNode[]): void {
    const known = this.listKnown();
    const liveIndexes = live.map(({ address }) => address.index);
    for (const index of liveIndexes)
      if (!known.includes(index)) this.failures.push(`the live peer ${index} is unknown`);
    for (const index of this.stopped)
      if (known.includes(index) && !liveIndexes.includes(index))
        this.failures.push(`the stopped peer ${index} is still known`);
  }

  /** Checks that a message of the hub reaches some nodes, allowing for `pings` Status pings. */
  private checkBroadcast(text: string, nodes: readonly MemoryNode[], pings = 0): void {
    this.hub.publish(text);
    const hasArrived = (): boolean => nodes.every((node) => node.texts().includes(text));
    const deadline = this.network.now + (10 + pings) * 1.1 * (this.antiEntropy || 1_000);
    do this.network.run(1_000);
    while (!hasArrived() && this.network.now < deadline);
    if (!hasArrived()) this.failures.push(`the message "${text}" did not reach every live node`);
  }

  private listKnown(): readonly number[] {
    return Array.from(this.hub.node.neighbors, (peer) => (peer as MemoryNode['address']).index);
  }

  private spawn(name: string, index: number, peers: readonly number[], start = 0): MemoryNode {
    const { antiEntropy, strategy } = this;
    const settings = { antiEntropy };
    return this.network.spawn({ name, index, peers, start, settings, strategy: BUILT_IN_STRATEGIES[strategy] });
  }
}
