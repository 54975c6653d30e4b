// Tests the `peerster conform` command against nodes that run on real sockets.

import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { afterEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { PortAllocator } from '../../../src/testbed/builds/external-programs.js';
import { PROGRAM } from '../../support/build.js';
import { running } from '../../support/process-tree.js';
import { isAvailable, requires } from '../../support/requires.js';
import { runCommand } from '../../support/run-command.js';
import { directoryForEachTest } from '../../support/test-directory.js';
import { TestProcesses } from '../test-processes.js';
import { buildGoNode } from '../tools.js';

/**
 * Commands that start the node under test and its client. The Go programs are preferred because each Peerster process
 * takes about 0.3 s of CPU time to start.
 */
const [NODE, CLIENT] = isAvailable('go')
  ? goCommands()
  : [`${process.execPath} ${PROGRAM} node`, `${process.execPath} ${PROGRAM} client`];

function goCommands(): readonly [string, string] {
  const directory = buildGoNode();
  return [`${directory}/Peerster`, `${directory}/client`];
}

describe('peerster conform', () => {
  const programs = new TestProcesses();
  let directory = '';
  directoryForEachTest((path) => void (directory = path));
  afterEach(() => programs.killAll());

  test('peerster conform accepts a node command as one string, substitutes {name} in the client command and writes JSON and JUnit reports', async () => {
    const junit = join(directory, 'results.xml');
    const script = `test "$1" = Tested && exec ${CLIENT} -UIPort="$2" -msg="$3"`;
    const options = ['--only', 'G1,G2', '--client', `sh -c '${script}' sh {name} {ui} {text}`, '--junit', junit];
    const result = await runCommand('conform', ...options, '--', NODE);
    expect(result).toMatchObject({ status: 0, errorLines: [] });
    expect(result.lines.slice(-2)).toEqual([
      '2 passed, 0 failed, 0 not tested',
      expect.stringMatching(/^next +run the same command without --only/),
    ]);
    const json = await runCommand('conform', ...options, '--json', '--', NODE);
    expect(JSON.parse(json.lines.join('\n'))).toMatchObject({
      counts: { passed: 2, failed: 0 },
      requirements: [{ requirement: 'G1' }, { requirement: 'G2' }],
    });
    expect(readFileSync(junit, 'utf8')).toContain('tests="2" failures="0"');
  });

  test('conform --directory detects how to start the node and leaves the directory unchanged', async () => {
    writeFileSync(join(directory, 'Peerster'), `#!/bin/sh\nexec ${NODE} "$@"\n`);
    const { status, lines, errorLines } = await runCommand('conform', '--only', 'G2', '--directory', directory);
    expect(errorLines).toEqual([expect.stringContaining('used Peerster as submitted')]);
    expect([status, lines.at(-2)]).toEqual([0, '1 passed, 0 failed, 0 not tested']);
    expect(readdirSync(directory)).toEqual(['Peerster']);
  });

  test('conform builds and runs a program in directories named Peerster, as the scripts of the course do', async () => {
    writeFileSync(join(directory, 'start.sh'), `cd ../Peerster && exec ${NODE} "$@"\n`);
    const options = ['--only', 'G2', '--directory', directory, '--build', 'test -f ../Peerster/start.sh'];
    const { status, lines } = await runCommand('conform', ...options, '--', 'sh', 'start.sh');
    expect([status, lines.at(-2)]).toEqual([0, '1 passed, 0 failed, 0 not tested']);
  });

  test('conform retries on different ports if another program has taken a port', async () => {
    const other = createServer().listen(0);
    onTestFinished(() => void other.close());
    await once(other, 'listening');
    const take = vi.spyOn(PortAllocator.prototype, 'take');
    take
      .mockResolvedValueOnce(await new PortAllocator().take())
      .mockResolvedValueOnce((other.address() as AddressInfo).port);
    const result = await runCommand('conform', '--only', 'A1', '--jobs', '1', '--', NODE);
    expect(result).toMatchObject({ status: 0, errorLines: [] });
  });

  test("conform fails and prints the node's last output first if the node does not start", async () => {
    const node = ['sh', '-c', 'echo no such interface; exit 3', '{ui}'];
    const { status, lines, errorLines } = await runCommand(
      'conform',
      '--only',
      'W1',
      '--client',
      'absent',
      '--',
      ...node,
    );
    expect(status).toBe(1);
    expect(errorLines).toEqual(['peerster conform: the node exited: exit status 3']);
    expect(lines.slice(0, 3)).toEqual([
      'FAILED  the node exited: exit status 3; last output:',
      '  no such interface',
      '  The node ran in a directory with only the files named in its command. Use --directory . to run it in a copy of the current directory.',
    ]);
    expect(lines.join('\n')).toContain('0 passed, 0 failed, 1 not tested');
  });

  test('a node passes the peer discovery check (P1) even if it sends some rumors back to their sender', async () => {
    const node = `
      const socket = require('dgram').createSocket('udp4').on('message', (datagram, { port }) => {
        if (datagram[0] !== 0x12) return;
        ports.add(port);
        const end = 4 + datagram[3];
        const id = datagram[end + 1];
        const entry = Buffer.concat([datagram.subarray(2, end), Buffer.from([0x10, id + 1])]);
        socket.send(Buffer.concat([Buffer.from([0x1a, entry.length + 2, 0x0a, entry.length]), entry]), port);
        socket.send(datagram, id < 3 ? port : [...ports].find((each) => each !== port));
      });
      const ports = new Set();
      socket.bind(process.argv[1].split(':')[1])`;
    const result = await runCommand('conform', '--only', 'P1', '--', process.execPath, '-e', node, '{gossip}');
    expect(result).toMatchObject({ status: 0, errorLines: [] });
  });

  test("peerster conform skips the invalid-input checks (B1, B4) if the node's version vector is already wrong (G2)", async () => {
    const response = "s.send(Buffer.from('1a090a070a03416e6e1001', 'hex'), from.port)";
    const node = `const s = require('dgram').createSocket('udp4').on('message', (_, from) => ${response}); s.bind(process.argv[1].split(':')[1])`;
    const { status, lines, errorLines } = await runCommand(
      'conform',
      '--only',
      'B1,B4',
      '--verbose',
      '--',
      process.execPath,
      '-e',
      node,
      '{gossip}',
    );
    const reason = "the node's Status does not include the rumor that it received (G2)";
    expect(lines.slice(0, 2)).toEqual([`B1       not tested  ${reason}`, `B4       not tested  ${reason}`]);
    expect(status).toBe(3);
    expect(errorLines).toEqual([`peerster conform: could not decide 2 requirements, starting with B1: ${reason}`]);
  });

  test('conform leaves no node processes running when it is killed', requires('linux'), async () => {
    const pids = join(directory, 'pids');
    const conform = programs.start([
      'conform',
      '--client',
      'absent',
      '--',
      'sh',
      '-c',
      `echo $$ >> ${pids}; exec sleep 600`,
      '{ui}',
    ]);
    const started = () => readSafely(pids).split('\n').slice(0, -1).map(Number);
    while (started().length < 6) await sleepBriefly();
    await conform.stop('SIGKILL');
    while (running(started()).length > 0) await sleepBriefly();
  });
});

function sleepBriefly(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 5));
}

function readSafely(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
