// The baseline for the emulator: rumor mongering and anti-entropy for a single rumor, modeled in typed arrays.
//
// The model has the topology, delays and warm-up of bench/large-network.yaml. It has no payloads, version vectors,
// timeouts or faults, and it allocates no object per node or datagram. Its cost is therefore a floor for any simulator.
//
// Node `n` owns the ports `n * DEGREE` to `n * DEGREE + DEGREE - 1`, one for each of its links. An event is a single
// integer that combines its kind with the port at which it occurs.

import { handleRequests } from '../harness/handle-requests.js';

const DEGREE = 8;
const MIN_DELAY_MS = 10;
const MAX_DELAY_MS = 100;
const WARM_UP_MS = 300;
const ANTI_ENTROPY_INTERVAL_MS = 1_000;
/** Number of one-millisecond slots in the timing wheel. It must exceed every delay. */
const WHEEL_SLOTS = 1_024;

// The kinds of events. With a single rumor, a Status only reports whether its sender has that rumor.
const ANTI_ENTROPY_TIMER = 0;
const RUMOR = 1;
const STATUS_WITH_RUMOR = 2;
const STATUS_WITHOUT_RUMOR = 3;
const EVENT_KINDS = 4;

class FlatModel {
  /** Number of datagrams sent since the end of the warm-up. */
  datagrams = 0;
  /** For each port, the port at the other end of its link. */
  private readonly remotePorts: Int32Array;
  /** For each port, the number of copies of the rumor that await an acknowledgment. */
  private readonly unacknowledged: Uint8Array;
  /** For each node, 1 if the node has the rumor. */
  private readonly hasRumor: Uint8Array;
  private readonly wheel: number[][] = Array.from({ length: WHEEL_SLOTS }, () => []);
  private now = 0;
  private delivered = 0;
  private randomState = 12_345;

  constructor(private readonly nodes: number) {
    this.remotePorts = new Int32Array(nodes * DEGREE);
    this.unacknowledged = new Uint8Array(nodes * DEGREE);
    this.hasRumor = new Uint8Array(nodes);
    for (let link = 0; link < DEGREE; link += 2) this.addRandomRing(link);
    for (let node = 0; node < nodes; node++)
      this.schedule(this.randomBelow(ANTI_ENTROPY_INTERVAL_MS), ANTI_ENTROPY_TIMER, node * DEGREE);
  }

  /** Publishes the rumor at node 0 after the warm-up, and runs until every node has the rumor. */
  run(): void {
    for (; this.delivered < this.nodes; this.now++) {
      if (this.now === WARM_UP_MS) this.accept(0, 0);
      const events = this.wheel[this.now % WHEEL_SLOTS] as number[];
      for (const event of events) this.handle(event % EVENT_KINDS, Math.floor(event / EVENT_KINDS));
      events.length = 0;
    }
  }

  private handle(kind: number, port: number): void {
    const node = Math.floor(port / DEGREE);
    const hasRumor = this.hasRumor[node] === 1;
    switch (kind) {
      case ANTI_ENTROPY_TIMER:
        this.send(hasRumor ? STATUS_WITH_RUMOR : STATUS_WITHOUT_RUMOR, port + this.randomBelow(DEGREE));
        this.schedule(ANTI_ENTROPY_INTERVAL_MS, ANTI_ENTROPY_TIMER, port);
        break;
      case RUMOR:
        if (!hasRumor) this.accept(node, port);
        this.send(STATUS_WITH_RUMOR, port);
        break;
      case STATUS_WITH_RUMOR:
        if (hasRumor) this.acknowledge(port);
        else this.send(STATUS_WITHOUT_RUMOR, port);
        break;
      case STATUS_WITHOUT_RUMOR:
        if (hasRumor && this.unacknowledged[port] === 0) this.monger(port);
        break;
    }
  }

  /** Stores the rumor, which arrived at `port`, and forwards it to another neighbor. */
  private accept(node: number, port: number): void {
    this.hasRumor[node] = 1;
    this.delivered++;
    this.monger(this.pickOtherPort(port));
  }

  /** Flips a coin for each acknowledged copy of the rumor. On heads, the node sends the rumor to another neighbor. */
  private acknowledge(port: number): void {
    for (let copies = this.unacknowledged[port] as number; copies > 0; copies--)
      if (this.randomBelow(2) === 1) this.monger(this.pickOtherPort(port));
    this.unacknowledged[port] = 0;
  }

  private monger(port: number): void {
    this.unacknowledged[port] = (this.unacknowledged[port] as number) + 1;
    this.send(RUMOR, port);
  }

  private send(kind: number, port: number): void {
    if (this.now >= WARM_UP_MS) this.datagrams++;
    const delay = MIN_DELAY_MS + this.randomBelow(MAX_DELAY_MS - MIN_DELAY_MS + 1);
    this.schedule(delay, kind, this.remotePorts[port] as number);
  }

  private schedule(delay: number, kind: number, port: number): void {
    this.wheel[(this.now + delay) % WHEEL_SLOTS]?.push(port * EVENT_KINDS + kind);
  }

  /** Returns a random other port of the node that owns `port`. */
  private pickOtherPort(port: number): number {
    const link = port % DEGREE;
    return port - link + ((link + 1 + this.randomBelow(DEGREE - 1)) % DEGREE);
  }

  /** Connects all nodes in a ring of random order, using the links `link` and `link + 1` of each node. */
  private addRandomRing(link: number): void {
    const order = new Int32Array(this.nodes);
    // This is the "inside-out" variant of the Fisher-Yates shuffle.
    for (let node = 0; node < this.nodes; node++) {
      const position = this.randomBelow(node + 1);
      order[node] = order[position] as number;
      order[position] = node;
    }
    let previous = order.at(-1) as number;
    for (const node of order) {
      const from = previous * DEGREE + link;
      const to = node * DEGREE + link + 1;
      this.remotePorts[from] = to;
      this.remotePorts[to] = from;
      previous = node;
    }
  }

  /** Returns a pseudorandom integer in [0, limit), using the xorshift32 generator. */
  private randomBelow(limit: number): number {
    this.randomState ^= this.randomState << 13;
    this.randomState ^= this.randomState >>> 17;
    this.randomState ^= this.randomState << 5;
    return Math.floor(((this.randomState >>> 0) / 2 ** 32) * limit);
  }
}

handleRequests({
  /** Returns the CPU microseconds and the datagrams per delivery. A single run is too short to time. */
  run({ nodes, runs }: { readonly nodes: number; readonly runs: number }) {
    const before = process.cpuUsage();
    let datagrams = 0;
    for (let run = 0; run < runs; run++) {
      const model = new FlatModel(nodes);
      model.run();
      datagrams += model.datagrams;
    }
    const { user, system } = process.cpuUsage(before);
    return { cpu: (user + system) / (nodes * runs), datagrams: datagrams / (nodes * runs) };
  },
});
