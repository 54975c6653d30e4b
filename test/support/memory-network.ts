import type { FileSharing } from '../../src/core/files/files.js';
import type { Node, NodeOptions, PositionedEntry } from '../../src/core/node.js';
import type { Peer } from '../../src/core/protocol/context.js';
import type { NodeEvent } from '../../src/core/protocol/events.js';
import { LIMITS } from '../../src/core/protocol/limits.js';
import { Random } from '../../src/core/protocol/random.js';
import { type Settings, settings } from '../../src/core/protocol/settings.js';
import { MemoryDisk } from '../../src/testbed/engines/emulated/memory-disk.js';
import { EmulatedSignatures } from '../../src/testbed/engines/emulated/node-options.js';
import { TimeQueue } from '../../src/testbed/engines/time-queue.js';
import { DROP } from '../../src/testbed/scenario/links/link-rule.js';
import { Endpoint } from '../../src/wire/endpoint.js';
import { PacketCounters } from '../../src/wire/packet-counters.js';
import { LinkRules } from './link-rules.js';

/** What happens to datagrams. Probabilities 0 to 1; delays in ms. */
export interface LinkConditions {
  readonly loss: number;
  readonly duplication: number;
  /** Every datagram takes `least` to `most` ms, so that later ones overtake earlier ones. */
  readonly delay: { readonly least: number; readonly most: number };
}

const IDEAL_CONDITIONS: LinkConditions = { loss: 0, duplication: 0, delay: { least: 1, most: 1 } };

export interface MemoryPeer extends Peer {
  readonly index: number;
}

/** Reads datagrams that arrive at an address. */
type Receiver = (bytes: Uint8Array, from: MemoryPeer) => void;

/** Nodes in one process on virtual time. The same seed and the same calls give the same run, byte for byte. */
export class MemoryNetwork {
  /** Virtual ms. */
  now = 0;
  /** What is to happen in virtual time. */
  readonly queue = new TimeQueue<() => void>();
  /** Cuts and the like, over the weather. By the peers' indices. */
  readonly rules = new LinkRules();
  conditions: LinkConditions;
  /** The keys of all nodes. */
  readonly signatures: EmulatedSignatures;
  private readonly random: Random;
  private readonly peers: MemoryPeer[] = [];
  private readonly receivers = new Map<MemoryPeer, Receiver>();

  constructor(
    readonly seed: number,
    conditions: Partial<LinkConditions> = {},
  ) {
    this.conditions = { ...IDEAL_CONDITIONS, ...conditions };
    this.random = new Random(seed).fork('weather');
    this.signatures = new EmulatedSignatures(seed);
  }

  /** The peer number `index`: one object each. */
  peer(index: number): MemoryPeer {
    for (let next = this.peers.length; next <= index; next++)
      this.peers.push({ host: `10.${next >> 16}.${(next >> 8) & 255}.${next & 255}`, port: 5000, index: next });
    return this.peers[index] as MemoryPeer;
  }

  spawn(options: MemoryNodeOptions): MemoryNode {
    return new MemoryNode(this, options);
  }

  attach(at: MemoryPeer, receiver: Receiver): void {
    this.receivers.set(at, receiver);
  }

  detach(at: MemoryPeer): void {
    this.receivers.delete(at);
  }

  /** Throws where a socket would refuse the datagram: whoever writes one so large has lost it. */
  send(bytes: Uint8Array, from: MemoryPeer, to: MemoryPeer): void {
    if (bytes.length > LIMITS.datagramBytes) throw new Error(`${bytes.length} bytes are no datagram`);
    const { loss, duplication } = this.conditions;
    const ruleDelay = this.rules.transitTime(from.index, to.index, bytes.length, this.now);
    const isLost = this.random.chance(loss) || ruleDelay === DROP;
    if (isLost) return;
    this.deliver(bytes, from, to, ruleDelay);
    if (this.random.chance(duplication)) this.deliver(bytes, from, to, ruleDelay);
  }

  /** Lets virtual time pass until the fact holds. False if it does not within so many ms. */
  runUntil(condition: () => boolean, within: number): boolean {
    const end = this.now + within;
    while (!condition()) {
      if (this.queue.next > end) {
        this.now = end;
        return condition();
      }
      this.step();
    }
    return true;
  }

  run(duration: number): void {
    this.runUntil(() => false, duration);
  }

  private step(): void {
    this.now = this.queue.next;
    this.queue.take(this.now)?.();
  }

  private deliver(bytes: Uint8Array, from: MemoryPeer, to: MemoryPeer, ruleDelay: number): void {
    const { least, most } = this.conditions.delay;
    const delay = least + this.random.below(most - least + 1) + ruleDelay;
    this.queue.put(this.now + delay, () => this.receivers.get(to)?.(bytes, from));
  }
}

interface MemoryNodeOptions {
  readonly name: string;
  /** Its address is the network's peer of this number. */
  readonly index: number;
  readonly peers?: readonly number[];
  readonly settings?: Partial<Settings>;
  /** How often it was started before, from 0: its random choices are others each time. Unset: it never starts again, and so signs the texts of a turn together. */
  readonly start?: number;
  readonly strategy?: NodeOptions['strategy'];
}

/** A node of a memory network: the endpoint, with a virtual host around it. */
export class MemoryNode {
  readonly address: MemoryPeer;
  readonly counters = new PacketCounters();
  /** What files it has and gets; made with the first one. */
  disk: MemoryDisk | undefined;
  /** Called with every event. */
  onEvent: ((event: NodeEvent) => void) | undefined;
  private readonly endpoint: Endpoint;
  private isFlushScheduled = false;
  private isStopped = false;
  /** The wake-up that counts: an earlier one that was put down for nothing is ignored. */
  private wakeTime = Number.POSITIVE_INFINITY;

  constructor(
    private readonly network: MemoryNetwork,
    options: MemoryNodeOptions,
  ) {
    this.address = network.peer(options.index);
    this.endpoint = this.makeEndpoint(options);
    network.attach(this.address, (bytes, from) => this.receive(bytes, from));
    this.scheduleFlush();
  }

  get node(): Node {
    return this.endpoint.node;
  }

  /** Runs a command as a step of the node. */
  command<T>(act: (node: Node) => T): T {
    const value = this.endpoint.execute(this.network.now, act);
    this.scheduleFlush();
    return value;
  }

  publish(text: string): PositionedEntry {
    return this.command((node) => node.publish(text));
  }

  share(name: string, bytes: Uint8Array): string {
    return this.command(({ files }) => files.share((this.disk as MemoryDisk).index(name, bytes)).metahash);
  }

  texts(): readonly string[] {
    const { log } = this.node;
    return Array.from({ length: log.end - log.oldest }, (_, index) => log.at(log.oldest + index).text);
  }

  /** As if its process had been killed. */
  stop(): void {
    this.isStopped = true;
    this.network.detach(this.address);
  }

  private receive(bytes: Uint8Array, from: MemoryPeer): void {
    this.endpoint.onDatagram(bytes, from, this.network.now);
    this.scheduleFlush();
  }

  /** A turn is everything that happens at one time. */
  private scheduleFlush(): void {
    if (this.isFlushScheduled) return;
    this.isFlushScheduled = true;
    this.network.queue.put(this.network.now, () => {
      this.isFlushScheduled = false;
      if (!this.isStopped) this.endpoint.flush();
    });
  }

  private wakeAt(deadline: number): void {
    if (deadline === this.wakeTime || this.isStopped) return;
    this.wakeTime = deadline;
    if (deadline === Number.POSITIVE_INFINITY) return;
    this.network.queue.put(Math.max(deadline, this.network.now), () => this.wake(deadline));
  }

  private wake(deadline: number): void {
    if (deadline !== this.wakeTime || this.isStopped) return;
    this.wakeTime = Number.POSITIVE_INFINITY;
    this.endpoint.wake(this.network.now);
    this.scheduleFlush();
  }

  private makeEndpoint({ name, index, peers, settings: changes, strategy, start }: MemoryNodeOptions): Endpoint {
    const { network, address } = this;
    return new Endpoint({
      name,
      simple: false,
      settings: settings(changes ?? {}),
      peers: (peers ?? []).map((peer) => network.peer(peer)),
      random: new Random(network.seed + 1_000 * (start ?? 0), index + 1),
      address: `${address.host}:${address.port}`,
      now: network.now,
      counters: this.counters,
      isSelf: (peer) => peer === address,
      wants: () => this.onEvent !== undefined,
      emit: (event) => this.onEvent?.(event),
      host: {
        send: (bytes, to) => network.send(bytes, address, to as MemoryPeer),
        wakeAt: (deadline) => this.wakeAt(deadline),
      },
      signing: start === undefined ? network.signatures.openNew : network.signatures.open,
      fileHost: () => (this.disk = new MemoryDisk((command) => this.runLater(command))),
      ...(strategy === undefined ? {} : { strategy }),
    });
  }

  private runLater(command: (files: FileSharing) => void): void {
    this.network.queue.put(
      this.network.now,
      () => void (this.isStopped || this.command(({ files }) => command(files))),
    );
  }
}
