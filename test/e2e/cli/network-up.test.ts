// Tests `peerster network up`, which starts a demo network and keeps it running.

import { afterAll, describe, expect, test } from 'vitest';
import '../../cli/preload-commands.js';
import { runCommand } from '../../support/run-command.js';
import { type TestProcess, TestProcesses } from '../test-processes.js';

const programs = new TestProcesses();
afterAll(() => programs.killAll());

/** Keeps the network off the default ports, which parallel tests and the developer's own nodes may be using. */
const FREE_PORTS = ['--port', '0', '--ui-port', '0'];

const waitForOutput = (run: TestProcess, text: string) => run.until(({ stdout }) => stdout.includes(text));

describe.concurrent('peerster network up', () => {
  test('network up --once prints the whole demo and exits with status 0', async () => {
    const { status, lines, errorLines } = await runCommand('network', 'up', ...FREE_PORTS, '--once', '--seed', '3');
    expect([status, errorLines]).toEqual([0, []]);
    const text = lines.join('\n');
    const published = text.match(/n\d+:\d+ "/g) ?? [];
    const everywhere = text.match(/reached all 10 nodes in/g) ?? [];
    expect([published.length, everywhere.length]).toEqual([8, 8]);
    expect(text).toMatch(
      /connected in a ring topology.*partitioned: n1 to n5 and n6 to n10.*5 of 10 nodes \(every node on its side.*healed.*every message reached every node/s,
    );
  });

  test('network up --once lists the missing messages and exits with status 1 if the network does not converge', async () => {
    const { status, errorLines } = await runCommand(
      'network',
      'up',
      ...FREE_PORTS,
      '--once',
      '--engine',
      'emulated',
      '--loss',
      '1',
      '--timeout',
      '1',
    );
    expect([status, errorLines]).toEqual([
      1,
      [
        expect.stringMatching(
          /^peerster network: timed out after 1 s waiting for messages to reach all nodes: n1 is missing n\d+:1, .* and \d+ more$/,
        ),
      ],
    ]);
  });

  // test/cli/network/client.test.ts covers the individual commands.
  test('network up keeps running while other commands crash and restart nodes, and exits when the network is deleted', {
    tags: ['extended'],
  }, async () => {
    const run = programs.start(['network', 'up', ...FREE_PORTS, '--delay', '1-5']);
    await waitForOutput(run, 'connected in a ring topology');
    const [, address = ''] = /http:\/\/(\S+)/.exec(run.stdout) ?? [];
    const control = async (...args: string[]) =>
      expect(await runCommand(...args, '--address', address)).toMatchObject({ status: 0, errorLines: [] });
    await control('network', 'crash', 'n4');
    await control('send', '--node', 'n5', 'n4 is down');
    await waitForOutput(run, '"n4 is down"');
    await control('network', 'restart', 'n4');
    await control('send', '--node', 'n4', 'n4 is back');
    await waitForOutput(run, '"n4 is back"');
    await waitForOutput(run, 'n4:1 reached all 10 nodes');
    await control('network', 'delete', 'net1');
    expect(await run.exited, run.stderr).toBe(0);
    expect(run.stdout).toMatch(/No nodes remain.*\n$/);
  });

  test('network up notices an external heal, prints working command hints and exits with status 0 on Ctrl-C', async () => {
    const run = programs.start(['network', 'up', ...FREE_PORTS, '--delay', '1-5', '--nodes', '4']);
    await waitForOutput(run, 'The network is partitioned');
    const [, network = ''] = /http:\/\/(\S+)/.exec(run.stdout) ?? [];
    expect(await runCommand('network', 'heal', '--address', network)).toEqual({
      status: 0,
      lines: ['healed: linkFailure-1'],
      errorLines: [],
    });
    await waitForOutput(run, 'UIPorts: ');
    const [, node = ''] = / send --address (\S+) "hello"/.exec(run.stdout) ?? [];
    expect(await runCommand('send', '--address', node, 'hello from outside')).toMatchObject({
      status: 0,
      errorLines: [],
    });
    await waitForOutput(run, '"hello from outside"');
    expect(await run.stop('SIGINT'), run.stderr).toBe(0);
    expect(run.stderr).toBe('');
    const [, afterward, ...more] = run.stdout.split('The partition has healed.');
    expect(more).toEqual([]);
    expect(afterward).toContain('every message reached every node.');
    expect(afterward).not.toContain('its side of the partition');
  });
});
