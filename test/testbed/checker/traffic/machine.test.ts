import { spawn } from 'node:child_process';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { type Packet, rumor, status } from '../../../../src/core/protocol/packet.js';
import {
  CpuMonitor,
  type CpuReport,
  parseProcessCpuTime,
  parseThreadTimes,
  readCpuUsage,
} from '../../../../src/testbed/checker/machine/cpu-monitor.js';
import {
  computeCpuSteal,
  FloodDetector,
  findOverloadReasons,
  MachineMonitor,
  readCpuPressure,
  readCpuTicks,
  readUdpSockets,
  SocketDropCounter,
} from '../../../../src/testbed/checker/machine/machine-monitor.js';
import type { Engine } from '../../../../src/testbed/engines/engine.js';
import { requires } from '../../../support/requires.js';

const UDP = `   sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode ref pointer drops
 2143: 0100007F:1389 00000000:0000 07 00000000:00000300 00:00000000 00000000     0        0 55501 2 0000000000000000 7
 2144: 00000000:14E9 00000000:0000 07 00000000:00000000 00:00000000 00000000     0        0 55502 2 0000000000000000 0
`;

describe('system statistics in /proc', () => {
  test('readUdpSockets returns the drop counter and the queue size of every UDP socket', () => {
    expect(readUdpSockets(UDP)).toEqual([
      { port: 5001, inode: '55501', drops: 7, queuedBytes: 768 },
      { port: 5353, inode: '55502', drops: 0, queuedBytes: 0 },
    ]);
    expect(readUdpSockets('')).toEqual([]);
  });

  test('readCpuTicks returns the total CPU time and the steal time, in ticks', () => {
    expect(readCpuTicks('cpu  10 1 5 80 2 0 1 1 9 9\ncpu0 1 1 1 1 1 1 1 1 1 1\n')).toEqual({ total: 100, stolen: 1 });
    expect(readCpuTicks('')).toBeUndefined();
  });

  test('readCpuPressure returns the total time during which a task waited for a CPU', () => {
    expect(
      readCpuPressure('some avg10=1.00 avg60=0.50 avg300=0.10 total=12345\nfull avg10=0 avg60=0 avg300=0 total=9\n'),
    ).toBe(12_345);
    expect(readCpuPressure('')).toBeUndefined();
  });
});

test('SocketDropCounter accumulates drops across reopened sockets and ignores sockets outside the network', () => {
  const socket = (port: number, inode: string, drops: number) => ({ port, inode, drops, queuedBytes: 0 });
  let sockets = [socket(1, 'a', 0), socket(2, 'b', 0), socket(3, 'c', 50)];
  const owners = new Map<number, 'proxy' | number>([
    [1, 'proxy'],
    [2, 7],
  ]);
  const watch = new SocketDropCounter(
    (port) => owners.get(port),
    () => sockets,
  );
  watch.sample();
  sockets = [socket(1, 'a', 2), socket(2, 'b', 4), socket(3, 'c', 60)];
  watch.sample();
  sockets = [socket(1, 'a', 2), socket(2, 'd', 1)];
  watch.sample();
  expect(watch.proxy).toBe(2);
  expect([...watch.nodes]).toEqual([[7, 5]]);
});

test('SocketDropCounter reports a socket as unread only while its full queue stays unchanged', () => {
  const findUnread = (queues: readonly number[], isPeriodic = true) => {
    let queuedBytes = 0;
    const watch = new SocketDropCounter(
      () => 7,
      () => [{ port: 1, inode: 'a', drops: 3, queuedBytes }],
    );
    for (queuedBytes of queues) watch.sample(isPeriodic);
    return watch.unread;
  };
  const full = [900, 900, 900, 900, 900, 900];
  expect(findUnread(full)).toEqual([7]);
  expect(findUnread(full.slice(1))).toEqual([]);
  expect(findUnread(full, false)).toEqual([]);
  expect(findUnread([...full, 800])).toEqual([]);
  expect(findUnread([900, 900, 900, 800, 900, 900, 900])).toEqual([]);
  expect(findUnread(full.map(() => 0))).toEqual([]);
});

/** A report for a machine that is busy but not overloaded. */
const HEALTHY = {
  cores: 2,
  timerLag: { max: 40 },
  slowdown: { p90: 3 },
  cpuPressure: 0.9,
  cpuSteal: 0.01,
  cpuStarvation: 0.3,
  busyProcesses: [],
  drops: { proxy: 0, nodes: {} },
  unreadNodes: [],
};

test('one stolen tick in a short step is not an overload, but the same fraction of a long step is', () => {
  const reasonsAfter = (total: number, stolen: number): string[] =>
    findOverloadReasons({ ...HEALTHY, cpuSteal: computeCpuSteal({ total: 0, stolen: 0 }, { total, stolen }) }, 1_000);
  expect(reasonsAfter(4, 1)).toEqual([]);
  expect(reasonsAfter(400, 100)).toEqual([expect.stringContaining('25% of the CPU time')]);
});

test('timer stalls, CPU slowdown, CPU steal time, CPU starvation and dropped datagrams each count as machine overload', () => {
  expect(findOverloadReasons(HEALTHY, 1_000)).toEqual([]);
  expect(findOverloadReasons({ ...HEALTHY, timerLag: { max: 260 } }, 1_000)).toEqual([
    'the testbed process stalled for 260 ms',
  ]);
  expect(findOverloadReasons({ ...HEALTHY, timerLag: { max: 260 } }, 10_000)).toEqual([]);
  expect(findOverloadReasons({ ...HEALTHY, slowdown: { p90: 30 } }, 1_000)).toEqual([
    'a CPU benchmark took 30.0 times as long as its fastest run',
  ]);
  expect(findOverloadReasons({ ...HEALTHY, cpuSteal: 0.2 }, 1_000)).toEqual([
    'other virtual machines took 20% of the CPU time (steal time)',
  ]);
  expect(findOverloadReasons({ ...HEALTHY, cpuStarvation: 0.64 }, 1_000)).toEqual([
    'other programs starved nodes or clients of CPU for 64% of the time',
  ]);
  expect(findOverloadReasons({ ...HEALTHY, drops: { proxy: 2, nodes: { n1: 3 } } }, 1_000)).toEqual([
    'the kernel dropped 2 datagrams before the proxy could forward them',
    'the kernel dropped 3 datagrams because the receive buffer of n1 was full',
  ]);
});

test('datagrams dropped at a node that has stopped reading its socket do not count as machine overload', () => {
  const machine = { ...HEALTHY, drops: { proxy: 0, nodes: { n1: 3, n2: 4 } }, unreadNodes: ['n1'] };
  expect(findOverloadReasons(machine, 1_000)).toEqual([expect.stringContaining('receive buffer of n2')]);
});

test('load caused by busy-waiting nodes does not count as overload, but starvation by other programs does', () => {
  const busyWaiting = {
    ...HEALTHY,
    timerLag: { max: 480 },
    slowdown: { p90: 32 },
    busyProcesses: ['./node -name=n1'],
    drops: { proxy: 0, nodes: { n1: 3 } },
  };
  expect(findOverloadReasons({ ...busyWaiting, busyProcesses: [] }, 1_000)).toHaveLength(3);
  expect(findOverloadReasons(busyWaiting, 1_000)).toEqual([]);
  expect(findOverloadReasons({ ...busyWaiting, cpuStarvation: 0.8 }, 1_000)).toHaveLength(1);
});

test('FloodDetector detects nodes that flood the network, and datagrams dropped during a flood do not count as machine overload', () => {
  expect(findOverloadReasons({ ...HEALTHY, drops: { proxy: 2, nodes: { n1: 3 } } }, 1_000, true)).toEqual([]);
  const bytes = new Uint8Array(1);
  const send = (watch: FloodDetector, count: number, packetOf: (i: number) => Packet) => {
    for (let i = 0; i < count; i++) watch.sent(packetOf(i), { at: 5 + i / 10, from: 7, to: 1, bytes });
    return [...watch.floods];
  };
  expect(send(new FloodDetector(), 3_000, () => status([]))).toEqual([[7, 3_000]]);
  expect(send(new FloodDetector(), 1_900, () => status([]))).toEqual([]);
  expect(send(new FloodDetector(), 9_000, (i) => rumor('ann', 1 + (i % 900), 'x'))).toEqual([]);
});

test('MachineMonitor detects a blocked event loop at the next sample and reports the timer lag', async () => {
  const monitor = new MachineMonitor(100);
  const engine = { names: [], nodeOf: () => undefined } as unknown as Engine;
  const firstSample = new Promise<boolean>((resolve) => monitor.start(engine, resolve));
  for (const end = performance.now() + 150; performance.now() < end;); // Block the event loop for 150 ms.
  expect(await firstSample).toBe(true);
  monitor.stop();
  const { cores, timerLag, slowdown } = monitor.report(false);
  expect(cores).toBeGreaterThan(0);
  expect(timerLag.max).toBeGreaterThanOrEqual(99);
  expect(slowdown.p90).toBeGreaterThanOrEqual(1);
});

test('MachineMonitor looks up the address of each node only once per sample, however many sockets exist', async () => {
  const sockets = [createSocket('udp4').bind(0), createSocket('udp4').bind(0)];
  onTestFinished(() => sockets.forEach((socket) => socket.close()));
  await Promise.all(sockets.map((socket) => once(socket, 'listening')));
  const gossipAddress = vi.fn<() => string>(() => '127.0.0.1:1');
  const monitor = new MachineMonitor(100);
  monitor.start({ names: ['n1'], nodeOf: () => undefined, gossipAddress } as unknown as Engine);
  monitor.stop();
  expect(gossipAddress).toHaveBeenCalledOnce();
});

/** The fractions of the time that a process spends running and waiting for a CPU. */
interface Load {
  readonly runs: number;
  readonly waits: number;
}

const SLEEPER: Load = { runs: 0.02, waits: 0 };

/**
 * Simulates processes with the given loads on two CPUs for 20 s, and returns the monitor's report. The first process is
 * the root of the process tree.
 */
function monitorCpu(...loads: readonly Load[]): CpuReport {
  let now = 0;
  const processors = new CpuMonitor(0, 2, (pid) => {
    const { runs, waits } = loads[pid] as Load;
    const children = pid === 0 ? loads.map((_, each) => each).slice(1) : [];
    return { used: runs * now, runnable: (runs + waits) * now, waits: new Map([[pid, waits * now]]), children };
  });
  for (; now < 20_000; now += 50) processors.readNext(now);
  return processors.report();
}

describe('CpuMonitor', () => {
  test('CpuMonitor reports starvation if a node waits for a CPU while the network uses little CPU time', () => {
    const { starvation, busyPids } = monitorCpu(SLEEPER, SLEEPER, { runs: 0.06, waits: 0.8 });
    expect(starvation).toBeCloseTo(0.8 * (1 - 0.05));
    expect(busyPids).toEqual([]);
  });

  test('CpuMonitor reports busy-waiting nodes instead of starvation if nodes compete only with each other', () => {
    const spinner = { runs: 0.65, waits: 0.35 };
    const { starvation, busyPids } = monitorCpu(SLEEPER, spinner, { runs: 0.02, waits: 0.5 }, spinner, spinner);
    expect(starvation).toBeLessThan(0.02);
    expect(busyPids).toEqual([1, 3, 4]);
  });

  test('CpuMonitor reports starvation instead of busy-waiting if nodes are always runnable but get little CPU time', () => {
    const { starvation, busyPids } = monitorCpu(SLEEPER, { runs: 0.1, waits: 0.9 }, { runs: 0.1, waits: 0.9 });
    expect(starvation).toBeGreaterThan(0.75);
    expect(busyPids).toEqual([]);
  });

  test('CpuMonitor detects a busy-waiting node that reuses the ID of an exited process', () => {
    let now = 0;
    const processors = new CpuMonitor(0, 1, (pid) => {
      const ran = pid === 0 ? 0 : Math.max(0, now - 5_000);
      return {
        used: now,
        runnable: ran,
        waits: new Map([[pid, 0]]),
        children: pid === 0 && (now < 4_000 || now > 5_000) ? [1] : [],
      };
    });
    for (; now < 20_000; now += 50) processors.readNext(now);
    expect(processors.report().busyPids).toEqual([1]);
  });

  test('CpuMonitor reports no starvation or busy-waiting before two sampling rounds have completed', () => {
    expect(new CpuMonitor().report()).toEqual({ starvation: 0, busyPids: [] });
  });
});

describe('process statistics in /proc', () => {
  test('parseProcessCpuTime includes child CPU time and handles a command name with spaces and parentheses', () => {
    const stat = '7 (a) b (c) S 1 7 7 0 -1 4194304 99 98 97 96 10 5 20 1 20 0 11 0 3000 1 1';
    expect(parseProcessCpuTime(stat)).toBe(360);
    expect(parseProcessCpuTime('')).toBe(0);
  });

  test("parseThreadTimes converts a thread's running and waiting times to milliseconds", () => {
    expect(parseThreadTimes('2000000 31000000 17\n')).toEqual([2, 31]);
    expect(parseThreadTimes('')).toEqual([0]);
  });

  test('readCpuUsage returns the CPU time, threads and children of a running process', requires('linux'), () => {
    const child = spawn('sleep', ['9']);
    const { used, waits, children } = readCpuUsage(process.pid);
    child.kill();
    expect(used).toBeGreaterThan(0);
    expect(waits.size).toBeGreaterThan(0);
    expect(children).toContain(child.pid);
  });
});
