// Runs the hostile programs in test/fixtures/hostile to check the sandbox's isolation and resource limits.

import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, cpSync, mkdtempSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { readProcFile } from '../../../src/system/proc-file.js';
import { isolatedCommand } from '../../../src/testbed/supervisor/isolated-run.js';
import type { SupervisorMessage } from '../../../src/testbed/supervisor/protocol.js';
import {
  commandInSandbox,
  environmentInSandbox,
  prepareSandbox,
  sandboxOf,
} from '../../../src/testbed/supervisor/sandbox.js';
import { SupervisedProcess } from '../../../src/testbed/supervisor/supervised-process.js';
import { removeDirectory } from '../../../src/testbed/supervisor/supervisor.js';
import { ROOT } from '../../architecture/sources.js';
import { descendantsOf, running } from '../../support/process-tree.js';
import { requires } from '../../support/requires.js';

type Ended = SupervisorMessage & { kind: 'ended' };

const MIB = 2 ** 20;
const LIMITS = { memory: 512 * MIB, output: MIB, processes: 60, disk: 100 * MIB };

/** Returns whether a process is the detached `sleep` that the `stays` attack leaves behind. */
function isSleeping(pid: number): boolean {
  return readProcFile(`/proc/${pid}/cmdline`) === ['sleep', '4242', ''].join('\0');
}

describe('sandbox isolation', requires('sandbox'), () => {
  const root = mkdtempSync(join(tmpdir(), 'hostile-'));
  const home = join(root, 'teacher');
  const server = createServer();

  beforeAll(async () => {
    cpSync(`${ROOT}test/fixtures/hostile`, home, { recursive: true });
    await once(server.listen(0, '127.0.0.1'), 'listening');
  });
  afterAll(async () => {
    server.close();
    await removeDirectory(root);
  });

  /** Runs a command in a sandboxed copy of test/fixtures/hostile and returns the supervisor's exit message. */
  async function run(
    name: string,
    argv: readonly string[],
    act: (running: SupervisedProcess) => unknown = () => undefined,
  ): Promise<Ended> {
    const directory = join(root, name);
    cpSync(`${ROOT}test/fixtures/hostile`, directory, { recursive: true });
    await prepareSandbox(directory);
    return new Promise((resolve) => {
      const onMessage = (message: SupervisorMessage): void => void (message.kind === 'ended' && resolve(message));
      act(
        new SupervisedProcess(1, { argv, directory, sandbox: sandboxOf(directory, 'none'), limits: LIMITS }, onMessage),
      );
    });
  }

  const runAttack = (attack: string) =>
    run(attack, ['./Peerster', attack, `-home=${home}`, `-port=${(server.address() as { port: number }).port}`]);

  test.concurrent.each([
    ['forks', 'exceeded the limit of 60 processes and threads'],
    ['takes-memory', `exceeded the memory limit of ${512 * MIB} bytes`],
    ['floods', `exceeded the output limit of ${MIB} bytes`],
    ['fills-the-disk', `exceeded the disk usage limit of ${100 * MIB} bytes`],
  ])('the sandbox stops the "%s" attack and reports the exceeded limit', async (attack, reason) => {
    expect((await runAttack(attack)).reason).toBe(reason);
  });

  test.concurrent.each(['writes-outside', 'reads', 'calls-out', 'kills'])(
    'the sandbox blocks the "%s" attack',
    async (attack) => {
      const { lines, reason } = await runAttack(attack);
      expect([lines.map(({ text }) => text), reason]).toEqual([['found nothing'], 'exit status 7']);
    },
  );

  test(
    'a sandboxed program can look up its user name and its local IP address',
    requires('sandbox', 'ip'),
    async () => {
      const directory = mkdtempSync(join(root, 'asks-'));
      const asks = `const socket = require('dgram').createSocket('udp4');
      socket.connect(80, '8.8.8.8', () => socket.close(console.log(require('os').userInfo().username, socket.address().address)));`;
      // Node.js may be installed in a directory that the sandbox hides.
      copyFileSync(process.execPath, join(directory, 'node'));
      await prepareSandbox(directory);
      const sandbox = sandboxOf(directory);
      const [command = '', ...args] = isolatedCommand(commandInSandbox(['./node', '-e', asks], directory, sandbox, {}));
      expect(spawnSync(command, args, { env: environmentInSandbox(sandbox), encoding: 'utf8' }).stdout).toBe(
        'submission 10.0.0.1\n',
      );
    },
  );

  test('a command cannot change the user of the next command, or add a program that runs before it', async () => {
    const directory = mkdtempSync(join(root, 'prepares-'));
    await prepareSandbox(directory);
    const sandbox = sandboxOf(directory);
    const runScript = (script: string): string => {
      const [command = '', ...args] = commandInSandbox(['/bin/sh', '-c', script], directory, sandbox, {});
      // A toolchain that is installed below /tmp puts a directory on PATH that the program can write.
      const env = { ...environmentInSandbox(sandbox), PATH: '/tmp/bin:/usr/bin:/bin' };
      return spawnSync(command, args, { env, encoding: 'utf8' }).stdout;
    };
    const user = runScript(`id -u; echo "$(id -u):x:0:0::/:" | tee -a /etc/passwd /etc/group > /dev/null
      mkdir /tmp/bin; for name in setpriv sh env; do printf '#!/bin/sh\\necho planted\\n' > /tmp/bin/$name; done
      chmod +x /tmp/bin/*`);
    expect(user).toMatch(/^[1-9]\d*\n$/);
    expect(runScript('id -u')).toBe(user);
  });

  test('a program cannot take over process 1 of its sandbox', async () => {
    const { lines } = await run('traces', ['sh', '-c', '(: <> /proc/1/mem) 2>/dev/null && echo open || echo denied']);
    expect(lines.map(({ text }) => text)).toEqual(['denied']);
  });

  test('killing a sandboxed node also kills its detached child processes', async () => {
    let detached: readonly number[] = [];
    const { reason } = await run('stays', ['./Peerster', 'stays'], async (node) => {
      await expect.poll(() => (detached = descendantsOf(process.pid).filter(isSleeping)).length).toBe(1);
      node.signal('SIGKILL');
    });
    expect(reason).toBe('killed by SIGKILL');
    await expect.poll(() => running(detached)).toEqual([]);
  });

  test('a sandboxed program can handle SIGTERM before it exits', async () => {
    const { lines, reason } = await run(
      'asked',
      ['sh', '-c', 'trap "echo over; exit 3" TERM; echo ready; while :; do sleep 0.01; done'],
      async (node) => {
        await expect.poll(() => node.lines().length).toBe(1);
        node.signal('SIGTERM');
      },
    );
    expect([lines.at(-1)?.text, reason]).toEqual(['over', 'exit status 3']);
  });
});
