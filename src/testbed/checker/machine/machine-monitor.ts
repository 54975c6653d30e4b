// Whether the machine was too busy for a fair judgment: late timers, full sockets, floods of datagrams. Then the checker pauses, or says that it
// cannot tell, and a run ends as INVALID instead of FAIL.
import { availableParallelism } from 'node:os';
import type { Packet } from '../../../core/protocol/packet.js';
import { escapeInvisible } from '../../../node/logging/line-formatter.js';
import { readProcFile } from '../../../node/proc-file.js';
import { parseAddress } from '../../../node/udp/addresses/address.js';
import type { Engine } from '../../engines/engine.js';
import type { ObservedDatagram, PacketObserver } from '../../engines/network-observer.js';
import { percentile } from '../../recording/statistics.js';
import { ProcessorWatch } from './processor-watch.js';

/** ms between two beats, and beats between two runs of the busy task and between two samples of the sockets. */
export const BEAT = 50;
const [BEATS_PER_TASK, BEATS_PER_SOCKET_CHECK] = [10, 20];

/** Measurements of each kind that are kept: a stall excuses nothing that a node does 17 minutes later. */
const MOST_KEPT = 20_000;

/** Characters of a command that are shown. */
const SHOWN_COMMAND = 200;

/** Monitors the machine and its sockets, from before a network is there until its end. */
export class MachineMonitor {
  private readonly sockets = new SocketWatch((port) => this.ownerOf(port));
  private readonly processors = new ProcessorWatch();
  private readonly lateness: number[] = [];
  private readonly slowdowns: number[] = [];
  private readonly began = performance.now();
  private readonly ticks = readCpuTicks();
  private readonly pressed = readCpuPressure();
  private engine: Engine | undefined;
  private eventLoop: EventLoopLag | undefined;
  private beats = 0;

  /** `ackTimeout`: of the network, ms. */
  constructor(private readonly ackTimeout: number) {
    measureSlowdown(); // the first time it finds out what is fast here
  }

  /** To be called when the network is up. `onBeat`: called every BEAT ms; `isLate`: so late that no node can be held to its times. */
  start(engine: Engine, onBeat: (isLate: boolean) => void): void {
    this.engine = engine;
    this.sockets.sample();
    this.eventLoop = new EventLoopLag(BEAT, (late) => {
      note(this.lateness, late);
      if (this.beats % BEATS_PER_TASK === 0) note(this.slowdowns, measureSlowdown());
      this.processors.readNext(performance.now());
      if (this.beats++ % BEATS_PER_SOCKET_CHECK === 0) this.sockets.sample();
      onBeat(late > LIMITS.late * this.ackTimeout);
    });
  }

  /** `isFlooded`: nodes filled the buffers by themselves. */
  report(isFlooded: boolean): MachineReport {
    this.sockets.sample();
    const { names } = this.engine as Engine;
    const nodes = Object.fromEntries([...this.sockets.nodes].map(([node, drops]) => [names[node] as string, drops]));
    const { starved, restless } = this.processors.report();
    const [pressed, ticks] = [readCpuPressure(), readCpuTicks()];
    const machine = {
      cores: availableParallelism(),
      timerLag: { max: Math.max(0, ...this.lateness) },
      slowdown: { p90: percentile(Float64Array.from(this.slowdowns).sort(), 0.9) || 1 },
      cpuPressure:
        pressed === undefined
          ? undefined
          : Math.min(1, (pressed - (this.pressed ?? 0)) / 1_000 / (performance.now() - this.began)),
      cpuSteal: ticks && this.ticks && (ticks.stolen - this.ticks.stolen) / Math.max(1, ticks.total - this.ticks.total),
      cpuStarvation: starved,
      busyProcesses: restless.map(describeProcess),
      drops: { proxy: this.sockets.proxy, nodes },
    };
    return { ...machine, overloadReasons: unfitReasons(machine, this.ackTimeout, isFlooded) };
  }

  stop(): void {
    this.eventLoop?.stop();
  }

  private ownerOf(port: number): SocketOwner | undefined {
    const engine = this.engine as Engine;
    if (engine.nodeOf({ host: '127.0.0.1', port }) !== undefined) return 'proxy';
    const node = engine.names.findIndex((_, each) => portOf(engine.gossipAddress(each)) === port);
    return node < 0 ? undefined : node;
  }
}

function note(values: number[], value: number): void {
  values.push(value);
  if (values.length > MOST_KEPT) values.shift();
}

/** Its command, which for a node has its name or address. */
function describeProcess(pid: number): string {
  return escapeInvisible(readProcFile(`/proc/${pid}/cmdline`).replaceAll('\0', ' ').trim().slice(0, SHOWN_COMMAND));
}

function portOf(address: string | undefined): number | undefined {
  return address === undefined ? undefined : parseAddress(address, 'peer').port;
}

/** The proxy, or the number of a node. */
type SocketOwner = 'proxy' | number;

/** Counts the datagrams that were lost in the full socket buffers of one network. */
export class SocketWatch {
  /** At the proxy's. */
  proxy = 0;
  readonly nodes = new Map<number, number>();
  private readonly seen = new Map<string, number>();

  /** `ownerOf`: the owner of a port; undefined: not of this network. `sockets`: those of the machine. */
  constructor(
    private readonly ownerOf: (port: number) => SocketOwner | undefined,
    private readonly sockets: () => readonly SocketDrops[] = readUdpSockets,
  ) {}

  sample(): void {
    for (const { port, inode, drops } of this.sockets()) {
      const owner = this.ownerOf(port);
      if (owner === undefined) continue;
      const before = this.seen.get(inode) ?? 0;
      this.seen.set(inode, drops);
      const lost = Math.max(0, drops - before);
      if (owner === 'proxy') this.proxy += lost;
      else if (lost > 0) this.nodes.set(owner, (this.nodes.get(owner) ?? 0) + lost);
    }
  }
}

/** Packets that a node sends in a second before they are a flood, and their number for each rumor that is new to the network then. */
const FLOOD = { packets: 2_000, perRumor: 50 };
/** Ms in which packets are counted together. */
const WINDOW = 1_000;

/** Finds nodes that send far more than they have to say: they fill the buffers of all sockets, their own included. */
export class FloodWatch implements PacketObserver {
  /** By node: the most packets that it sent in a second of flood. */
  readonly floods = new Map<number, number>();
  private readonly sentPackets = new Map<number, number>();
  private readonly rumors = new Set<string>();
  /** When the present window began, and the rumors that were known then. */
  private window = { began: 0, rumors: 0 };

  sent(packet: Packet, { at, from }: ObservedDatagram): void {
    if (at - this.window.began > WINDOW) {
      this.window = { began: at, rumors: this.rumors.size };
      this.sentPackets.clear();
    }
    if (packet.kind === 'rumor') this.rumors.add(`${packet.id} ${packet.origin}`);
    const count = (this.sentPackets.get(from) ?? 0) + 1;
    this.sentPackets.set(from, count);
    const allowed = Math.max(FLOOD.packets, FLOOD.perRumor * (this.rumors.size - this.window.rumors));
    if (count > allowed && count > (this.floods.get(from) ?? 0)) this.floods.set(from, count);
  }
}

/** The load of the machine while a network ran. Times are ms, shares 0 to 1; undefined: not known. */
export interface MachineReport {
  readonly cores: number;
  /** By how much a sleep of 50 ms of this process, which carries all datagrams, was longer. */
  readonly timerLag: { readonly max: number };
  /** The duration of a constant task, divided by its shortest one. */
  readonly slowdown: { readonly p90: number };
  /** The share of time in which some task waited for a processor. */
  readonly cpuPressure: number | undefined;
  /** The share of the processors' time that other machines took. */
  readonly cpuSteal: number | undefined;
  /** The largest share of the time, in nine of ten measurements, for which other programs kept a processor from one thread of the network. */
  readonly cpuStarvation: number;
  /** Commands of the network's processes that never slept, if the network itself took most of the processors. */
  readonly busyProcesses: readonly string[];
  /** Datagrams lost in full buffers: of the proxy, and of each node. */
  readonly drops: { readonly proxy: number; readonly nodes: Readonly<Record<string, number>> };
  /** Why it was not fit to say that a node failed; empty where it was. */
  readonly overloadReasons: readonly string[];
}

/** Turns of the loop: about half a ms on an idle machine of today. */
const TURNS = 200_000;

/** The shortest time of the busy task in this process, ms; Infinity: it has not run. */
let bestTime = Number.POSITIVE_INFINITY;

/** Runs a task of constant work, whose duration shows how slow the machine is. Returns it divided by the shortest one: 1 on an idle machine. */
function measureSlowdown(): number {
  let took = 0;
  // So often that it is compiled and its best time is known: 15 ms, once in a process.
  for (let runs = bestTime === Number.POSITIVE_INFINITY ? 20 : 1; runs > 0; runs--) {
    const began = performance.now();
    let value = 1;
    for (let turn = 0; turn < TURNS; turn++) value = (value * 48_271) % 2_147_483_647;
    took = value === 0 ? 0 : performance.now() - began;
    bestTime = Math.min(bestTime, took);
  }
  return took / bestTime;
}

/** Limits above which a machine is not fit to hold nodes to their times. */
const LIMITS = {
  /** Lateness of this process, as a share of the acknowledgment timeout. */
  late: 0.25,
  /** Slowdown in nine of ten measurements: above it nodes get less than a twentieth of a processor. */
  slowdown: 20,
  /** The share of the processors' time that other machines take. */
  stolen: 0.1,
  /** The share of the time for which others kept a processor from one thread of the network: above it, all may take twice as long. */
  starved: 0.5,
} as const;

/**
 * Why a machine was not fit to hold nodes to their times; `ackTimeout`: ms. `isFlooded`: nodes filled the buffers by themselves, so that what
 * was lost there says nothing of the machine. Nor does its slowness where nodes never sleep.
 */
export function unfitReasons(
  machine: Omit<MachineReport, 'overloadReasons'>,
  ackTimeout: number,
  isFlooded = false,
): string[] {
  const { timerLag, slowdown, cpuSteal = 0, cpuStarvation, busyProcesses } = machine;
  const isBurned = busyProcesses.length > 0;
  return [
    ...(timerLag.max > LIMITS.late * ackTimeout && !isBurned
      ? [`the testbed process stalled for ${Math.round(timerLag.max)} ms`]
      : []),
    ...(slowdown.p90 > LIMITS.slowdown && !isBurned
      ? [`a CPU benchmark ran ${slowdown.p90.toFixed(1)} times slower than its best time`]
      : []),
    ...(cpuSteal > LIMITS.stolen
      ? [`other virtual machines stole ${Math.round(cpuSteal * 100)}% of the CPU time`]
      : []),
    ...(cpuStarvation > LIMITS.starved
      ? [`other programs starved nodes or clients of CPU for ${Math.round(cpuStarvation * 100)}% of the time`]
      : []),
    ...(isFlooded || isBurned ? [] : lostDatagrams(machine)),
  ];
}

function lostDatagrams({ drops: { proxy, nodes } }: Omit<MachineReport, 'overloadReasons'>): string[] {
  return [
    ...(proxy > 0 ? [`the kernel dropped ${proxy} datagrams before the proxy could forward them`] : []),
    ...Object.entries(nodes).map(
      ([node, count]) => `the kernel dropped ${count} datagrams because the receive buffer of ${node} was full`,
    ),
  ];
}

/** Measures how late the timers of this process fire. On a busy machine a late reply is no violation. */
export class EventLoopLag {
  private last = performance.now();
  private max = 0;
  private readonly timer: NodeJS.Timeout;

  /** `interval`: ms between two samples. `onSample` is called with the lag of each, ms. */
  constructor(
    private readonly interval: number,
    onSample: (lag: number) => void = () => {},
  ) {
    this.timer = setInterval(() => onSample(this.sample()), interval).unref();
  }

  /** The longest lag so far, ms. */
  longest(): number {
    this.sample();
    return this.max;
  }

  stop(): void {
    clearInterval(this.timer);
  }

  private sample(): number {
    const now = performance.now();
    const lag = Math.max(0, now - this.last - this.interval);
    this.last = now;
    this.max = Math.max(this.max, lag);
    return lag;
  }
}

/** A UDP socket of this machine, as /proc/net/udp has it. */
interface SocketDrops {
  readonly port: number;
  /** Of the socket: a port may be used again. */
  readonly inode: string;
  /** Datagrams lost because its buffer was full. */
  readonly drops: number;
}

/** The use of the processors since boot, in ticks. */
interface CpuTicks {
  readonly total: number;
  /** Taken by other machines on the same hardware. */
  readonly stolen: number;
}

/** Every IPv4 UDP socket; empty on systems without /proc. */
export function readUdpSockets(text = readProcFile('/proc/net/udp')): SocketDrops[] {
  return text.split('\n').flatMap((line) => {
    const columns = line.trim().split(/\s+/);
    const port = /:([0-9A-F]{4})$/.exec(columns[1] ?? '')?.[1];
    if (port === undefined || columns.length < 13) return [];
    return [{ port: Number.parseInt(port, 16), inode: columns[9] as string, drops: Number(columns[12]) }];
  });
}

/** undefined on systems without /proc. */
export function readCpuTicks(text = readProcFile('/proc/stat')): CpuTicks | undefined {
  const line = /^cpu\s+(.*)$/m.exec(text)?.[1];
  if (line === undefined) return undefined;
  // user nice system idle iowait irq softirq steal; what follows is counted in user and nice already.
  const ticks = line.trim().split(/\s+/).slice(0, 8).map(Number);
  return { total: ticks.reduce((sum, each) => sum + each, 0), stolen: ticks[7] ?? 0 };
}

/** The µs since boot for which some task waited for a processor; undefined on systems without it. */
export function readCpuPressure(text = readProcFile('/proc/pressure/cpu')): number | undefined {
  const total = /^some .*total=(\d+)/m.exec(text)?.[1];
  return total === undefined ? undefined : Number(total);
}
