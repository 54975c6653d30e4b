// Tests the engine that runs one process per node, and the supervisor that starts and stops those processes.

import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { EngineOptions } from '../../../src/testbed/engines/options.js';
import { ProcessEngine } from '../../../src/testbed/engines/processes/process-engine.js';
import { createLauncher } from '../../../src/testbed/launchers/external-node-launcher.js';
import { SupervisorClient } from '../../../src/testbed/supervisor/process-handle.js';
import { PROGRAM } from '../../support/build.js';
import { descendantsOf, running } from '../../support/process-tree.js';
import { requires } from '../../support/requires.js';
import { newDirectory } from '../../support/test-directory.js';
import { testNodeContract, testSettingsContract } from '../../testbed/engines/engine-contract.js';
import { testSocketContract } from '../../testbed/engines/socket-contract.js';
import { openTestEngine, withShortPeriods } from '../../testbed/engines/test-engine.js';

/**
 * Child processes left over from earlier tests in this worker, such as the esbuild service that compiles strategies.
 */
let others: readonly number[] = [];
beforeAll(() => void (others = descendantsOf(process.pid)));
const startedHere = () => descendantsOf(process.pid).filter((pid) => !others.includes(pid));

const open = (options: EngineOptions) => ProcessEngine.open(withShortPeriods(options), createLauncher);

describe('ProcessEngine', () => {
  // These contract tests are extended tests, because this engine shares its socket code with the local engine
  // and its node code with the attached engine. test/testbed/engines/processes/processes.test.ts covers how settings
  // reach a process.
  describe('contracts', { tags: ['extended'] }, () => {
    testSocketContract(open);
    testNodeContract(open, { keepsMemory: false });
    testSettingsContract(open);
  });

  test('the engine marks an externally killed node as down and can restart it', async () => {
    const engine = await openTestEngine(open, { nodes: 1, topology: 'line' });
    const before = new Set(descendantsOf(process.pid));
    const late = await engine.add({ name: 'late' });
    const [pid] = descendantsOf(process.pid).filter((each) => !before.has(each));
    process.kill(pid as number, 'SIGKILL');
    expect(await engine.time.until(() => engine.state(late) === 'down', 10_000)).toBe(true);
    await engine.restart(late, 'lost');
    expect(await engine.publish(late, 'here again')).toBe(1);
  });

  test('a command sent to a hung node times out, and the engine can still kill that node', async () => {
    const engine = await openTestEngine(open, { nodes: 2, topology: 'line' });
    const before = new Set(descendantsOf(process.pid));
    const late = await engine.add({ name: 'late' });
    const [pid] = descendantsOf(process.pid).filter((each) => !before.has(each));
    process.kill(pid as number, 'SIGSTOP');
    await expect(engine.link(0, late)).rejects.toThrow('timed out after 5 s waiting for late to respond');
    await engine.crash(late);
  });

  test("opening a network fails with the node's startup error and leaves no processes behind", async () => {
    const make = () => {
      throw new Error('the strategy must be created in the node process');
    };
    await expect(
      openTestEngine(open, {
        nodes: 2,
        topology: 'line',
        strategy: { name: '/nowhere/strategy.js', capabilities: 0, create: make },
      }),
    ).rejects.toThrow(/strategy/);
    await expect.poll(startedHere).toEqual([]);
  });
});

describe('process supervisor', requires('linux'), () => {
  function openSupervisor(): SupervisorClient {
    const supervisor = SupervisorClient.open(PROGRAM);
    onTestFinished(() => supervisor.close());
    return supervisor;
  }

  /** Opens a supervisor and starts a program that has a child process in the same process group. */
  async function startProcessGroup(): Promise<SupervisorClient> {
    const supervisor = openSupervisor();
    const { line } = await supervisor.start(
      ['sh', '-c', 'echo noise; sleep 1000 & echo ready at last; wait'],
      /^ready/,
    );
    expect(line).toBe('ready at last');
    return supervisor;
  }

  test("the supervisor receives a Python program's output without buffering", requires('python'), async () => {
    const supervisor = openSupervisor();
    const { line } = await supervisor.start(
      ['python3', '-c', 'import time; print("HAVE a"); time.sleep(1000)'],
      /^HAVE/,
    );
    expect(line).toBe('HAVE a');
  });

  test('closing the supervisor kills entire process groups and the supervisor itself', async () => {
    const supervisor = await startProcessGroup();
    const started = startedHere();
    expect(started.length).toBe(3);
    await supervisor.close();
    await expect.poll(() => running(started)).toEqual([]);
  });

  test('if the supervisor is killed, the engine kills the process groups and marks the nodes as down', async () => {
    const engine = await openTestEngine(open, { nodes: 2, topology: 'line' });
    const started = startedHere();
    process.kill(started[0] as number, 'SIGKILL');
    expect(await engine.time.until(() => engine.state(0) === 'down' && engine.state(1) === 'down', 10_000)).toBe(true);
    await expect.poll(() => running(started)).toEqual([]);
  });

  test('the supervisor closes promptly while it is forwarding a flood of output', async () => {
    for (let round = 0; round < 4; round++) {
      const supervisor = openSupervisor();
      let received = 0;
      await new Promise<void>((resolve) => {
        const launch = { argv: ['yes', `DSDV ${'a'.repeat(500)} 127.0.0.1:5000`], reportsLines: 'known' } as const;
        supervisor.launch(launch, () => (received++ === round ? resolve() : undefined));
      });
      await supervisor.close();
    }
  });

  test('the engine reports a failure for a node that exited unexpectedly, but not for a node that it killed on purpose', async () => {
    const engine = await openTestEngine(open, { nodes: 2, topology: 'line' });
    const isFirst = (pid: number) => readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes(`-name=${engine.names[0]}`);
    process.kill(startedHere().find(isFirst) as number, 'SIGKILL');
    expect(await engine.time.until(() => engine.state(0) === 'down', 10_000)).toBe(true);
    await engine.crash(1);
    expect([engine.instance(0).failure, engine.instance(1).failure]).toEqual([
      expect.stringMatching(/ exited: killed by SIGKILL/),
      undefined,
    ]);
  });

  test('the process supervisor retries a client whose port is in use', async () => {
    const supervisor = openSupervisor();
    const directory = newDirectory();
    const statusesOf = async (...scripts: readonly string[]) => {
      const exits = await Promise.all(
        scripts.map((script) => supervisor.runClient({ argv: ['sh', '-c', script], directory }, 10_000)),
      );
      return exits.map(({ status }) => status);
    };
    const fixedPort = 'mkdir port && sleep 0.1 && rmdir port';
    expect(await statusesOf(fixedPort, fixedPort, fixedPort)).toEqual([0, 0, 0]);
    const taken = 'test -e freed || { touch freed; echo "listen udp :4242: bind: address already in use"; exit 1; }';
    expect(await statusesOf(taken, 'exit 3')).toEqual([0, 3]);
  });

  test('the supervisor returns the last output lines of both exited and running processes', async () => {
    const supervisor = openSupervisor();
    await expect(supervisor.start(['sh', '-c', 'echo out; echo err >&2; exit 3'], /never/)).rejects.toThrow(
      /status 3: (out: err|err: out)/,
    );
    await expect(supervisor.start(['/nowhere/program'], /never/)).rejects.toThrow('cannot find /nowhere/program');
    const { process: runs } = await supervisor.start(['sh', '-c', 'echo one; echo two; sleep 1000'], /two/);
    const lines = await runs.output();
    expect(lines.map(({ text }) => text)).toEqual(['one', 'two']);
    expect(Math.abs((lines[0]?.wall ?? 0) - Date.now())).toBeLessThan(60_000);
  });
});
