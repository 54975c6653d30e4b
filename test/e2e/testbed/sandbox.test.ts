// Tests `peerster network run --sandbox` with a network in which one node is a fork bomb.

import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeAll, describe, expect, test } from 'vitest';
import { ROOT } from '../../architecture/sources.js';
import { descendantsOf, running } from '../../support/process-tree.js';
import { requires } from '../../support/requires.js';
import { type TestProcess, TestProcesses } from '../test-processes.js';
import { buildGoNode } from '../tools.js';

describe('network run --sandbox', requires('sandbox', 'go'), () => {
  const programs = new TestProcesses();
  const directory = mkdtempSync(join(tmpdir(), 'sandbox-'));
  /** The TMPDIR of the program under test. */
  const temporary = join(directory, 'temporary');
  const file = join(directory, 'network.yaml');

  beforeAll(() => {
    mkdirSync(temporary);
    writeFileSync(
      file,
      `nodes: 3
topology: complete
programs:
  - { directory: ${buildGoNode()}, node: ./Peerster, client: ./client }
  - { nodes: n1, directory: ${ROOT}test/fixtures/hostile, node: ./Peerster forks, limits: { processes: 60 } }
workload: { from: n2, every: 200 ms, messages: 5 }
end: 4 s
`,
    );
    return () => rmSync(directory, { recursive: true });
  });
  afterEach(() => programs.killAll());

  const start = (...flags: string[]) =>
    programs.start(['network', 'run', file, '--sandbox', ...flags], { TMPDIR: temporary });

  /** Waits for a process to exit and returns its peak number of descendants, sampled every 100 ms. */
  async function measurePeakProcesses({ child, exited }: TestProcess): Promise<number> {
    let peak = 0;
    const counting = setInterval(() => (peak = Math.max(peak, descendantsOf(child.pid as number).length)), 100);
    await exited;
    clearInterval(counting);
    return peak;
  }

  // sandbox-escape.test.ts covers the process limit in isolation.
  test('the process limit stops a fork bomb, no violations are reported for correct nodes, and everything is cleaned up', {
    tags: ['extended'],
  }, async () => {
    const before = descendantsOf(process.pid); // Other tests in this worker may have child processes.
    const run = start('--json');
    expect(await measurePeakProcesses(run)).toBeLessThan(60 + 50);
    expect(await run.exited).toBe(1);
    const [{ result }] = JSON.parse(run.stdout).runs;
    expect(result.failures[0]).toMatch(/^n1 exited: exceeded the limit of 60 processes and threads/);
    expect(result.violations.filter(({ node }: { node: string }) => node !== 'n1')).toEqual([]);
    expect([descendantsOf(process.pid).filter((pid) => !before.includes(pid)), readdirSync(temporary)]).toEqual([
      [],
      [],
    ]);
  });

  test('killing a sandboxed run with SIGKILL leaves no processes or temporary files behind', async () => {
    const run = start();
    let nodes: readonly number[] = [];
    await expect.poll(() => (nodes = descendantsOf(run.child.pid as number)).length).toBeGreaterThan(10);
    await run.stop('SIGKILL');
    await expect.poll(() => running(nodes)).toEqual([]);
    await expect.poll(() => readdirSync(temporary)).toEqual([]);
  });
});
