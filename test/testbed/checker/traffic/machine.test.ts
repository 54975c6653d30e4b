// @module-tag real-time
import { spawn } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import { type Packet, rumor, status } from '../../../../src/core/protocol/packet.js';
import {
  FloodWatch,
  MachineMonitor,
  readCpuPressure,
  readCpuTicks,
  readUdpSockets,
  SocketWatch,
  unfitReasons,
} from '../../../../src/testbed/checker/machine/machine-monitor.js';
import {
  type ProcessorReport,
  ProcessorWatch,
  parseThreadTimes,
  parseUsedTime,
  readProcessorUse,
} from '../../../../src/testbed/checker/machine/processor-watch.js';
import type { Engine } from '../../../../src/testbed/engines/engine.js';
import { requires } from '../../../support/requires.js';

const UDP = `   sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode ref pointer drops
 2143: 0100007F:1389 00000000:0000 07 00000000:00000000 00:00000000 00000000     0        0 55501 2 0000000000000000 7
 2144: 00000000:14E9 00000000:0000 07 00000000:00000000 00:00000000 00000000     0        0 55502 2 0000000000000000 0
`;

describe('what the system says of itself', () => {
  test('drops of every UDP socket', () => {
    expect(readUdpSockets(UDP)).toEqual([
      { port: 5001, inode: '55501', drops: 7 },
      { port: 5353, inode: '55502', drops: 0 },
    ]);
    expect(readUdpSockets('')).toEqual([]);
  });

  test('ticks of the processors, with those that other machines took', () => {
    expect(readCpuTicks('cpu  10 1 5 80 2 0 1 1 9 9\ncpu0 1 1 1 1 1 1 1 1 1 1\n')).toEqual({ total: 100, stolen: 1 });
    expect(readCpuTicks('')).toBeUndefined();
  });

  test('the time for which somebody waited for a processor', () => {
    expect(
      readCpuPressure('some avg10=1.00 avg60=0.50 avg300=0.10 total=12345\nfull avg10=0 avg60=0 avg300=0 total=9\n'),
    ).toBe(12_345);
    expect(readCpuPressure('')).toBeUndefined();
  });
});

test('a socket counts for what it loses from the time on at which it is first looked at anew, and others not at all', () => {
  const socket = (port: number, inode: string, drops: number) => ({ port, inode, drops });
  let sockets = [socket(1, 'a', 0), socket(2, 'b', 0), socket(3, 'c', 50)];
  const owners = new Map<number, 'proxy' | number>([
    [1, 'proxy'],
    [2, 7],
  ]);
  const watch = new SocketWatch(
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

/** A machine that is as busy as one may be. */
const FIT = {
  cores: 2,
  timerLag: { max: 40 },
  slowdown: { p90: 3 },
  cpuPressure: 0.9,
  cpuSteal: 0.01,
  cpuStarvation: 0.3,
  busyProcesses: [],
  drops: { proxy: 0, nodes: {} },
};

test('a machine is unfit when it stood still, was slow, was taken away, or lost datagrams', () => {
  expect(unfitReasons(FIT, 1_000)).toEqual([]);
  expect(unfitReasons({ ...FIT, timerLag: { max: 260 } }, 1_000)).toEqual(['the testbed process stalled for 260 ms']);
  expect(unfitReasons({ ...FIT, timerLag: { max: 260 } }, 10_000)).toEqual([]);
  expect(unfitReasons({ ...FIT, slowdown: { p90: 30 } }, 1_000)).toEqual([
    'a CPU benchmark ran 30.0 times slower than its best time',
  ]);
  expect(unfitReasons({ ...FIT, cpuSteal: 0.2 }, 1_000)).toEqual(['other virtual machines stole 20% of the CPU time']);
  expect(unfitReasons({ ...FIT, cpuStarvation: 0.64 }, 1_000)).toEqual([
    'other programs starved nodes or clients of CPU for 64% of the time',
  ]);
  expect(unfitReasons({ ...FIT, drops: { proxy: 2, nodes: { n1: 3 } } }, 1_000)).toEqual([
    'the kernel dropped 2 datagrams before the proxy could forward them',
    'the kernel dropped 3 datagrams because the receive buffer of n1 was full',
  ]);
});

test('nodes that never sleep are not excused by what they do to the machine, only by what others do', () => {
  const burned = {
    ...FIT,
    timerLag: { max: 480 },
    slowdown: { p90: 32 },
    busyProcesses: ['./node -name=n1'],
    drops: { proxy: 0, nodes: { n1: 3 } },
  };
  expect(unfitReasons({ ...burned, busyProcesses: [] }, 1_000)).toHaveLength(3);
  expect(unfitReasons(burned, 1_000)).toEqual([]);
  expect(unfitReasons({ ...burned, cpuStarvation: 0.8 }, 1_000)).toHaveLength(1);
});

test('what was lost because nodes flooded says nothing of the machine', () => {
  expect(unfitReasons({ ...FIT, drops: { proxy: 2, nodes: { n1: 3 } } }, 1_000, true)).toEqual([]);
  const bytes = new Uint8Array(1);
  const send = (watch: FloodWatch, count: number, packetOf: (i: number) => Packet) => {
    for (let i = 0; i < count; i++) watch.sent(packetOf(i), { at: 5 + i / 10, from: 7, to: 1, bytes });
    return [...watch.floods];
  };
  expect(send(new FloodWatch(), 3_000, () => status([]))).toEqual([[7, 3_000]]);
  expect(send(new FloodWatch(), 1_900, () => status([]))).toEqual([]);
  expect(send(new FloodWatch(), 9_000, (i) => rumor('ann', 1 + (i % 900), 'x'))).toEqual([]);
});

test('a standstill is noticed at the next beat, and what is watched of this machine is told as numbers', async () => {
  const monitor = new MachineMonitor(100);
  const engine = { names: [], nodeOf: () => undefined } as unknown as Engine;
  const beat = new Promise<boolean>((resolve) => monitor.start(engine, resolve));
  for (const end = performance.now() + 150; performance.now() < end; ); // nothing else runs meanwhile
  expect(await beat).toBe(true);
  monitor.stop();
  const { cores, timerLag, slowdown } = monitor.report(false);
  expect(cores).toBeGreaterThan(0);
  expect(timerLag.max).toBeGreaterThanOrEqual(99);
  expect(slowdown.p90).toBeGreaterThanOrEqual(1);
});

/** The share of its time for which a process has a processor, and for which it waits for one. */
interface Load {
  readonly runs: number;
  readonly waits: number;
}

const SLEEPER: Load = { runs: 0.02, waits: 0 };

/** What is reported after 20 s of processes with these loads on two processors. The first has started the others. */
function watchProcessors(...loads: readonly Load[]): ProcessorReport {
  let now = 0;
  const processors = new ProcessorWatch(0, 2, (pid) => {
    const { runs, waits } = loads[pid] as Load;
    const children = pid === 0 ? loads.map((_, each) => each).slice(1) : [];
    return { used: runs * now, wanted: (runs + waits) * now, waits: new Map([[pid, waits * now]]), children };
  });
  for (; now < 20_000; now += 50) processors.readNext(now);
  return processors.report();
}

describe('who had the processors', () => {
  test('others, if a node waited and its network used little', () => {
    const { starved, restless } = watchProcessors(SLEEPER, SLEEPER, { runs: 0.06, waits: 0.8 });
    expect(starved).toBeCloseTo(0.8 * (1 - 0.05));
    expect(restless).toEqual([]);
  });

  test('nobody else, if nodes waited for one another', () => {
    const burner = { runs: 0.65, waits: 0.35 };
    const { starved, restless } = watchProcessors(SLEEPER, burner, { runs: 0.02, waits: 0.5 }, burner, burner);
    expect(starved).toBeLessThan(0.02);
    expect(restless).toEqual([1, 3, 4]);
  });

  test('others, if nodes that never sleep got little', () => {
    const { starved, restless } = watchProcessors(SLEEPER, { runs: 0.1, waits: 0.9 }, { runs: 0.1, waits: 0.9 });
    expect(starved).toBeGreaterThan(0.75);
    expect(restless).toEqual([]);
  });

  test('a node that never sleeps, also under the id of a process that has ended', () => {
    let now = 0;
    const processors = new ProcessorWatch(0, 1, (pid) => {
      const ran = pid === 0 ? 0 : Math.max(0, now - 5_000);
      return {
        used: now,
        wanted: ran,
        waits: new Map([[pid, 0]]),
        children: pid === 0 && (now < 4_000 || now > 5_000) ? [1] : [],
      };
    });
    for (; now < 20_000; now += 50) processors.readNext(now);
    expect(processors.report().restless).toEqual([1]);
  });

  test('is not known before two rounds', () => {
    expect(new ProcessorWatch().report()).toEqual({ starved: 0, restless: [] });
  });
});

describe('what the system says of a process', () => {
  test('its processor time with that of its children, whatever its name', () => {
    const stat = '7 (a) b (c) S 1 7 7 0 -1 4194304 99 98 97 96 10 5 20 1 20 0 11 0 3000 1 1';
    expect(parseUsedTime(stat)).toBe(360);
    expect(parseUsedTime('')).toBe(0);
  });

  test('the time of its threads', () => {
    expect(parseThreadTimes('2000000 31000000 17\n')).toEqual([2, 31]);
    expect(parseThreadTimes('')).toEqual([0]);
  });

  test('its children', requires('linux'), () => {
    const child = spawn('sleep', ['9']);
    const { used, waits, children } = readProcessorUse(process.pid);
    child.kill();
    expect(used).toBeGreaterThan(0);
    expect(waits.size).toBeGreaterThan(0);
    expect(children).toContain(child.pid);
  });
});
