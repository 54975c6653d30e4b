import { join } from 'node:path';
import { afterEach, expect, test } from 'vitest';
import { PROGRAM } from '../../support/build.js';
import { requires } from '../../support/requires.js';
import { directoryForEachTest } from '../../support/test-directory.js';
import { type TestProcess, TestProcesses } from '../test-processes.js';

/** Flags for `unshare` that imitate a container: the program runs as PID 1 and cannot see other processes. */
const CONTAINER = ['--map-root-user', '--pid', '--fork', '--kill-child'];

const programs = new TestProcesses();
let directory: string;
directoryForEachTest((path) => void (directory = path));
afterEach(() => programs.killAll());

function startInContainer(): TestProcess {
  const flags = ['-UIPort=0', '--gossip-addr=127.0.0.1:0', '-ready', `-data=${join(directory, 'data')}`];
  return programs.run('unshare', [...CONTAINER, process.execPath, PROGRAM, 'node', ...flags]);
}

test(
  'only one container at a time can use a data directory, and the lock is released when that container is killed',
  requires('unshare'),
  async () => {
    const first = startInContainer();
    expect((await first.ready()).pid).toBe(1);
    const second = startInContainer();
    expect(await second.exited).not.toBe(0);
    expect(second.stderr).toContain('data is in use by another node; give each node its own directory');
    await first.stop('SIGKILL');
    expect((await startInContainer().ready()).pid).toBe(1);
  },
);
