// Detects whether the machine was too overloaded for the result of a real-time run to be reliable.
//
// `MachineMonitor` samples timer lag, CPU contention and datagrams dropped by full socket buffers. When timers fire
// late, the traffic checker discards its pending deadlines. A run that fails on an overloaded machine is reported as
// INVALID instead of FAIL. Load that the nodes cause themselves, by flooding, busy-waiting or not reading their
// sockets, does not excuse a failure.

import { isRumor, type Packet } from '../../../core/protocol/packet.js';
import { parseAddress } from '../../../system/address.js';
import { availableCpus } from '../../../system/cgroup.js';
import { readProcFile } from '../../../system/proc-file.js';
import { escapeInvisible } from '../../../text/escape.js';
import type { Engine } from '../../engines/engine.js';
import type { ObservedDatagram, PacketObserver } from '../../engines/network-observer.js';
import { percentile } from '../../recording/statistics.js';
import { CpuMonitor } from './cpu-monitor.js';

/** Interval between timer lag samples, in milliseconds. */
export const SAMPLE_INTERVAL_MS = 50;
/**
 * Number of timer lag samples between two runs of the CPU benchmark, and between two reads of the socket drop counters.
 */
const [SAMPLES_PER_BENCHMARK, SAMPLES_PER_SOCKET_CHECK] = [10, 20];

/**
 * Maximum number of samples retained per metric. For timer lag, this covers about 17 minutes, so a later failure is not
 * blamed on a stall that happened long ago.
 */
const MAX_SAMPLES = 20_000;

/** Timer lag up to this value is scheduling noise and does not count toward the total stall time, in milliseconds. */
const MIN_STALL_MS = 100;

/**
 * Number of consecutive socket checks in which a node's receive queue must be nonempty and unchanged before the socket
 * counts as unread. The checks take at least five seconds, not counting stalls of the machine.
 */
const MIN_UNREAD_CHECKS = 5;

/** Maximum number of characters of a command line to include in a report. */
const MAX_COMMAND_CHARS = 200;

/**
 * Monitors the machine's load and its UDP sockets for the lifetime of a network. Create it before the network starts.
 * The grader and the network server also use it without a network, to monitor builds, startups and workers.
 */
export class MachineMonitor {
  private readonly sockets = new SocketDropCounter((port) => this.ownerOf(port));
  private readonly cpuMonitor = new CpuMonitor();
  private readonly timerLags: number[] = [];
  private readonly slowdowns: number[] = [];
  private readonly startedAt = performance.now();
  private readonly initialTicks = readCpuTicks();
  private readonly initialPressure = readCpuPressure();
  private engine: Engine | undefined;
  /** Node indexes by gossip port, at the time of the latest socket sample. */
  private nodesByPort = new Map<number | undefined, number>();
  private eventLoop: EventLoopLag | undefined;
  private sampleCount = 0;
  private stalledMs = 0;

  /**
   * @param deadline The shortest deadline that a stall could cause a program to miss, in milliseconds. For a network,
   *   this is the acknowledgment timeout.
   */
  constructor(private readonly deadline: number) {
    measureSlowdown(); // The first call calibrates the benchmark.
  }

  /**
   * Starts sampling. Call this method after the network has started.
   *
   * @param onSample Called every `SAMPLE_INTERVAL_MS`. `isStalled` is true if the timer fired so late that the nodes
   *   cannot be expected to meet their deadlines.
   */
  start(engine?: Engine, onSample: (isStalled: boolean) => void = () => {}): void {
    this.engine = engine;
    this.sampleSockets();
    this.eventLoop = new EventLoopLag(SAMPLE_INTERVAL_MS, (late) => {
      addSample(this.timerLags, late);
      if (late > MIN_STALL_MS) this.stalledMs += late;
      if (this.sampleCount % SAMPLES_PER_BENCHMARK === 0) addSample(this.slowdowns, measureSlowdown());
      this.cpuMonitor.readNext(performance.now());
      if (this.sampleCount++ % SAMPLES_PER_SOCKET_CHECK === 0) this.sampleSockets(true);
      onSample(late > OVERLOAD_THRESHOLDS.late * this.deadline);
    });
  }

  /**
   * Summarizes the samples collected so far.
   *
   * @param isFlooded Whether the nodes themselves overflowed the socket buffers by flooding the network.
   */
  report(isFlooded: boolean): MachineReport {
    this.sampleSockets();
    const names = this.engine?.names ?? [];
    const nodes = Object.fromEntries([...this.sockets.nodes].map(([node, drops]) => [names[node] as string, drops]));
    const unread = this.sockets.unread.filter((node) => this.engine?.state(node) === 'up');
    const { starvation, busyPids } = this.cpuMonitor.report();
    const [pressure, ticks] = [readCpuPressure(), readCpuTicks()];
    const machine = {
      cores: availableCpus(),
      timerLag: { max: Math.max(0, ...this.timerLags) },
      slowdown: { p90: percentile(Float64Array.from(this.slowdowns).sort(), 0.9) || 1 },
      cpuPressure:
        pressure === undefined
          ? undefined
          : Math.min(1, (pressure - (this.initialPressure ?? 0)) / 1_000 / (performance.now() - this.startedAt)),
      cpuSteal: ticks && this.initialTicks && computeCpuSteal(this.initialTicks, ticks),
      cpuStarvation: starvation,
      busyProcesses: busyPids.map(describeProcess),
      drops: { proxy: this.sockets.proxy, nodes },
      unreadNodes: unread.map((node) => names[node] as string),
    };
    return { ...machine, overloadReasons: findOverloadReasons(machine, this.deadline, isFlooded) };
  }

  /** Describes the stalls so far if they add up to enough time to explain a missed deadline. */
  describeStalls(deadline = this.deadline): string | undefined {
    return canStallExplain(this.stalledMs, deadline)
      ? `it stalled for ${Math.round(this.stalledMs)} ms in total`
      : undefined;
  }

  /** Describes any overload so far that can explain why a program exceeded a time limit, given in milliseconds. */
  explainTimeout(limit: number): string | undefined {
    return this.describeStalls(limit) ?? findOverloadReasons(this.report(false), limit)[0];
  }

  /** Returns the total stall time in milliseconds, or undefined if the report shows another kind of overload too. */
  measureStalls(report: MachineReport, isFlooded: boolean): number | undefined {
    const others = findOverloadReasons(report, Number.POSITIVE_INFINITY, isFlooded);
    return others.length === 0 ? Math.max(this.stalledMs, report.timerLag.max) : undefined;
  }

  stop(): void {
    this.eventLoop?.stop();
  }

  private sampleSockets(isPeriodic = false): void {
    const { engine } = this;
    this.nodesByPort = new Map(engine?.names.map((_, node) => [portOf(engine.gossipAddress(node)), node]));
    this.sockets.sample(isPeriodic);
  }

  private ownerOf(port: number): SocketOwner | undefined {
    return this.engine?.nodeOf({ host: '127.0.0.1', port }) === undefined ? this.nodesByPort.get(port) : 'proxy';
  }
}

function addSample(values: number[], value: number): void {
  values.push(value);
  if (values.length > MAX_SAMPLES) values.shift();
}

/** Returns the command line of a process. For a node, the command line includes its name or address. */
function describeProcess(pid: number): string {
  return escapeInvisible(readProcFile(`/proc/${pid}/cmdline`).replaceAll('\0', ' ').trim().slice(0, MAX_COMMAND_CHARS));
}

function portOf(address: string | undefined): number | undefined {
  return address === undefined ? undefined : parseAddress(address, 'peer').port;
}

/** The owner of a socket: either the proxy or a node, identified by its index. */
type SocketOwner = 'proxy' | number;

/** Counts the datagrams that the kernel dropped because one of the network's socket buffers was full. */
export class SocketDropCounter {
  /** Number of datagrams dropped at the proxy's sockets. */
  proxy = 0;
  /** Number of dropped datagrams, by node index. */
  readonly nodes = new Map<number, number>();
  /** Indexes of the nodes that had stopped reading their sockets at the time of the latest sample. */
  unread: readonly number[] = [];
  /** The previous sample of each socket, by inode, with the number of periodic checks since its queue last changed. */
  private readonly previous = new Map<string, SocketDrops & { readonly unchangedChecks: number }>();

  /**
   * @param ownerOf Returns the owner of a port, or undefined if the port does not belong to this network.
   * @param sockets Lists the machine's UDP sockets.
   */
  constructor(
    private readonly ownerOf: (port: number) => SocketOwner | undefined,
    private readonly sockets: () => readonly SocketDrops[] = readUdpSockets,
  ) {}

  /** @param isPeriodic Whether this is one of the periodic checks, which count toward `MIN_UNREAD_CHECKS`. */
  sample(isPeriodic = false): void {
    const unread: number[] = [];
    for (const socket of this.sockets()) {
      const { port, inode, drops, queuedBytes } = socket;
      const owner = this.ownerOf(port);
      if (owner === undefined) continue;
      const before = this.previous.get(inode);
      const isUnchanged = queuedBytes > 0 && queuedBytes === before?.queuedBytes;
      const unchangedChecks = isUnchanged ? before.unchangedChecks + Number(isPeriodic) : 0;
      this.previous.set(inode, { ...socket, unchangedChecks });
      const lost = Math.max(0, drops - (before?.drops ?? 0));
      if (owner === 'proxy') this.proxy += lost;
      else if (lost > 0) this.nodes.set(owner, (this.nodes.get(owner) ?? 0) + lost);
      if (owner !== 'proxy' && drops > 0 && unchangedChecks >= MIN_UNREAD_CHECKS) unread.push(owner);
    }
    this.unread = unread;
  }
}

/**
 * Flood thresholds. A node is flooding if it sends more than `packets` packets in one window, and more than `perRumor`
 * packets for each rumor that first appeared in that window.
 */
const FLOOD_THRESHOLDS = { packets: 2_000, perRumor: 50 };
/** Length of the window in which packets are counted, in milliseconds. */
const FLOOD_WINDOW_MS = 1_000;

/** Detects nodes that send far more packets than the workload requires. Such floods overflow all socket buffers. */
export class FloodDetector implements PacketObserver {
  /** Peak number of packets in one window for each node that has flooded, by node index. */
  readonly floods = new Map<number, number>();
  private readonly sentPackets = new Map<number, number>();
  private readonly rumors = new Set<string>();
  /** Start time of the current window, and the number of distinct rumors observed before that time. */
  private window = { startedAt: 0, rumors: 0 };

  sent(packet: Packet, { at, from }: ObservedDatagram): void {
    if (at - this.window.startedAt > FLOOD_WINDOW_MS) {
      this.window = { startedAt: at, rumors: this.rumors.size };
      this.sentPackets.clear();
    }
    if (isRumor(packet)) this.rumors.add(`${packet.id} ${packet.origin}`);
    const count = (this.sentPackets.get(from) ?? 0) + 1;
    this.sentPackets.set(from, count);
    const allowed = Math.max(
      FLOOD_THRESHOLDS.packets,
      FLOOD_THRESHOLDS.perRumor * (this.rumors.size - this.window.rumors),
    );
    if (count > allowed && count > (this.floods.get(from) ?? 0)) this.floods.set(from, count);
  }
}

/**
 * The load on the machine during a run. Times are in milliseconds, and fractions range from 0 to 1. A metric is
 * undefined if the operating system does not provide it.
 */
export interface MachineReport {
  readonly cores: number;
  /** Largest delay of a 50 ms timer in the testbed process, which forwards all datagrams. */
  readonly timerLag: { readonly max: number };
  /** 90th percentile of the CPU benchmark's duration, relative to its fastest run. */
  readonly slowdown: { readonly p90: number };
  /** Fraction of the time during which at least one task was waiting for a CPU. */
  readonly cpuPressure: number | undefined;
  /** Fraction of the CPU time that was stolen by other virtual machines. */
  readonly cpuSteal: number | undefined;
  /**
   * How badly other programs starved the network of CPU. Each sample is the fraction of time that the worst-affected
   * thread had to wait, and this value is the 90th percentile of the samples.
   */
  readonly cpuStarvation: number;
  /**
   * Command lines of the network's busy-waiting processes. Empty unless the network used most of the machine's CPU
   * time.
   */
  readonly busyProcesses: readonly string[];
  /** Number of datagrams dropped because of full socket buffers, for the proxy and for each node by name. */
  readonly drops: { readonly proxy: number; readonly nodes: Readonly<Record<string, number>> };
  /** Names of the running nodes whose socket buffers are full because the nodes have stopped reading them. */
  readonly unreadNodes: readonly string[];
  /** Reasons why the machine was too overloaded to attribute a failure to a node. Empty if it was not overloaded. */
  readonly overloadReasons: readonly string[];
}

/** Number of iterations of the CPU benchmark. They take about 0.3 ms on an idle machine. */
const BENCHMARK_ITERATIONS = 200_000;

/** Fastest run of the CPU benchmark in this process, in milliseconds, or Infinity before the first run. */
let bestTime = Number.POSITIVE_INFINITY;

/**
 * Runs a fixed CPU benchmark and returns its duration relative to the fastest run so far. The result is close to 1 on
 * an idle machine.
 */
function measureSlowdown(): number {
  let elapsed = 0;
  // The first call repeats the benchmark to warm up the JIT compiler and establish a baseline, which takes about 15 ms.
  for (let runs = bestTime === Number.POSITIVE_INFINITY ? 20 : 1; runs > 0; runs--) {
    const startedAt = performance.now();
    let value = 1;
    // The arithmetic stays within 32 bits, because a floating-point remainder is over ten times as slow on some CPUs.
    for (let iteration = 0; iteration < BENCHMARK_ITERATIONS; iteration++) value = Math.imul(value, 48_271);
    elapsed = value === 0 ? 0 : performance.now() - startedAt;
    bestTime = Math.min(bestTime, elapsed);
  }
  return elapsed / bestTime;
}

/** Thresholds above which the machine counts as overloaded. */
const OVERLOAD_THRESHOLDS = {
  /** Maximum timer lag of this process, as a fraction of the acknowledgment timeout. */
  late: 0.25,
  /** Maximum 90th-percentile slowdown of the CPU benchmark. Above this value, nodes get less than 5% of a CPU. */
  slowdown: 20,
  /** Maximum fraction of the CPU time stolen by other virtual machines. */
  stolen: 0.1,
  /**
   * Maximum fraction of time that any of the network's threads may wait for a CPU because of other programs. Above this
   * value, the nodes may run at less than half speed.
   */
  starvation: 0.5,
} as const;

/** Returns whether stalls with a total length of `stalledMs` can explain why a program missed `missedMs` of time. */
export function canStallExplain(stalledMs: number, missedMs: number): boolean {
  return stalledMs > OVERLOAD_THRESHOLDS.late * missedMs;
}

/**
 * Returns the reasons why the machine was too overloaded for nodes to meet their deadlines, or an empty array.
 *
 * Timer lag, slowdown and dropped datagrams are ignored if nodes were busy-waiting, because the nodes caused that load.
 *
 * @param ackTimeout The network's acknowledgment timeout, in milliseconds.
 * @param isFlooded Whether nodes flooded the network. If so, dropped datagrams are not attributed to the machine.
 */
export function findOverloadReasons(
  machine: Omit<MachineReport, 'overloadReasons'>,
  ackTimeout: number,
  isFlooded = false,
): string[] {
  const { timerLag, slowdown, cpuSteal = 0, cpuStarvation, busyProcesses } = machine;
  const hasBusyWaiters = busyProcesses.length > 0;
  return [
    ...(timerLag.max > OVERLOAD_THRESHOLDS.late * ackTimeout && !hasBusyWaiters
      ? [`the testbed process stalled for ${Math.round(timerLag.max)} ms`]
      : []),
    ...(slowdown.p90 > OVERLOAD_THRESHOLDS.slowdown && !hasBusyWaiters
      ? [`a CPU benchmark took ${slowdown.p90.toFixed(1)} times as long as its fastest run`]
      : []),
    ...(cpuSteal > OVERLOAD_THRESHOLDS.stolen
      ? [`other virtual machines took ${Math.round(cpuSteal * 100)}% of the CPU time (steal time)`]
      : []),
    ...(cpuStarvation > OVERLOAD_THRESHOLDS.starvation
      ? [`other programs starved nodes or clients of CPU for ${Math.round(cpuStarvation * 100)}% of the time`]
      : []),
    ...(isFlooded || hasBusyWaiters ? [] : describeDrops(machine)),
  ];
}

/** Describes the dropped datagrams, except at nodes that would not have read the datagrams anyway. */
function describeDrops({ drops: { proxy, nodes }, unreadNodes }: Omit<MachineReport, 'overloadReasons'>): string[] {
  return [
    ...(proxy > 0 ? [`the kernel dropped ${proxy} datagrams before the proxy could forward them`] : []),
    ...Object.entries(nodes)
      .filter(([node]) => !unreadNodes.includes(node))
      .map(([node, count]) => `the kernel dropped ${count} datagrams because the receive buffer of ${node} was full`),
  ];
}

/**
 * Measures how late this process's timers fire. The checker needs this to avoid blaming a node for a late reply when
 * the machine was busy.
 */
export class EventLoopLag {
  private last = performance.now();
  private max = 0;
  private readonly timer: NodeJS.Timeout;

  /**
   * @param interval Interval between samples, in milliseconds.
   * @param onSample Called with the lag of each sample, in milliseconds.
   */
  constructor(
    private readonly interval: number,
    onSample: (lag: number) => void = () => {},
  ) {
    this.timer = setInterval(() => onSample(this.sample()), interval).unref();
  }

  /** Returns the maximum lag so far, in milliseconds. */
  maxLag(): number {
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

/** The drop counter and the receive queue of a UDP socket, as listed in /proc/net/udp. */
interface SocketDrops {
  readonly port: number;
  /** The inode, which identifies the socket even if its port is reused later. */
  readonly inode: string;
  /** Number of datagrams dropped because the socket's receive buffer was full. */
  readonly drops: number;
  /** Kernel memory that the unread datagrams occupy, in bytes. */
  readonly queuedBytes: number;
}

/** Cumulative CPU time since boot, in clock ticks. */
interface CpuTicks {
  readonly total: number;
  /** Ticks stolen by other virtual machines on the same host. */
  readonly stolen: number;
}

/** Lists all IPv4 UDP sockets with their drop counters. Returns an empty array on systems without /proc. */
export function readUdpSockets(text = readProcFile('/proc/net/udp')): SocketDrops[] {
  return text.split('\n').flatMap((line) => {
    const columns = line.trim().split(/\s+/);
    const port = /:([0-9A-F]{4})$/.exec(columns[1] ?? '')?.[1];
    if (port === undefined || columns.length < 13) return [];
    const queuedBytes = Number.parseInt(columns[4]?.split(':')[1] ?? '', 16);
    return [{ port: Number.parseInt(port, 16), inode: columns[9] as string, drops: Number(columns[12]), queuedBytes }];
  });
}

/**
 * Minimum CPU time to which steal time is related, in ticks of 10 ms. In a step that lasts only a few ticks, one stolen
 * tick would otherwise count as an overload.
 */
const MIN_STEAL_SAMPLE_TICKS = 200;

/** Returns the fraction of the CPU time between two readings that other virtual machines took. */
export function computeCpuSteal(before: CpuTicks, after: CpuTicks): number {
  return (after.stolen - before.stolen) / Math.max(MIN_STEAL_SAMPLE_TICKS, after.total - before.total);
}

/** Reads the machine's CPU time from /proc/stat. Returns undefined on systems without /proc. */
export function readCpuTicks(text = readProcFile('/proc/stat')): CpuTicks | undefined {
  const line = /^cpu\s+(.*)$/m.exec(text)?.[1];
  if (line === undefined) return undefined;
  // The columns are user, nice, system, idle, iowait, irq, softirq and steal. The remaining columns (guest time) are
  // already included in user and nice.
  const ticks = line.trim().split(/\s+/).slice(0, 8).map(Number);
  return { total: ticks.reduce((sum, each) => sum + each, 0), stolen: ticks[7] ?? 0 };
}

/**
 * Returns the total time since boot during which at least one task was waiting for a CPU, in microseconds. Returns
 * undefined if the kernel does not provide pressure stall information (PSI).
 */
export function readCpuPressure(text = readProcFile('/proc/pressure/cpu')): number | undefined {
  const total = /^some .*total=(\d+)/m.exec(text)?.[1];
  return total === undefined ? undefined : Number(total);
}
