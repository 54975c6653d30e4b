// Tests `peerster network up`.

import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { describe, expect, onTestFinished, test } from 'vitest';
import { newDirectory } from '../../support/test-directory.js';
import { run } from '../fake-io.js';
import '../preload-commands.js';

/** Runs a command line and returns its exit status, standard output and standard error. */
async function peerster(...argv: readonly string[]): Promise<readonly [number, string, string]> {
  const { status, io } = await run(...argv);
  return [status, io.stdout, io.stderr];
}

// The demo itself is tested in test/e2e/cli/network-up.test.ts.
describe('peerster network up', () => {
  test.each([
    [['--nodes', '1'], 'invalid --nodes value "1": must be an integer between 2 and 300'],
    [['--nodes', '1000000'], 'integer between 2 and 300.*set "nodes: 1000000" in a network file'],
    [['--topology', 'rnig'], 'unknown topology "rnig"; valid topologies: line, ring'],
    [['--topology', 'regular:3', '--nodes', '5'], 'the node count or the degree must be even'],
    [['--delay', 'fast'], 'range in milliseconds, for example 50 or 100-300'],
    [['--delay', '300-100'], 'ascending range'],
    [['--loss', '2'], 'fraction between 0 and 1'],
    [['--ui-port', '10000', '--engine', 'emulated'], '--ui-port requires --engine local'],
    [['--engine', 'real'], 'emulated, local, processes, attached'],
    [['--ui-port', '70000'], 'integer between 0 and 65535'],
    [['--sead', '1'], 'unknown option'],
    [['extra'], 'too many arguments'],
  ])('network up exits with status 2 and a one-line error for the invalid options %j', async (args, message) => {
    const line = expect.stringMatching(new RegExp(`^[^\n]*${message}[^\n]*\n$`));
    expect(await peerster('network', 'up', ...args)).toEqual([2, '', line]);
  });

  test.each([
    [[], 'missing command; use "peerster network up"'],
    [['down'], "unknown command 'down'"],
    [['kill', 'n1'], 'did you mean "crash"'],
  ])('peerster network %j exits with status 2 and a one-line error', async (args, message) => {
    const line = expect.stringMatching(new RegExp(`^peerster network: [^\n]*${message}[^\n]*\n$`));
    expect(await peerster('network', ...args)).toEqual([2, '', line]);
  });

  test('network up does not claim that simple messages were delivered', { tags: ['slow'] }, async () => {
    const options = ['--engine', 'emulated', '--strategy', 'simple', '--loss', '100%', '--port', '0'];
    const [, stdout] = await peerster('network', 'up', '--once', ...options);
    expect(stdout).toContain('simple messages cannot be tracked');
  });

  test('network up detects the build commands for --build auto', { tags: ['slow'] }, async () => {
    const program = ['--directory', newDirectory(), '--node', './absent', '--build', 'auto'];
    const [status, , stderr] = await peerster('network', 'up', '--once', '--port', '0', ...program);
    expect([status, stderr]).toEqual([1, expect.stringContaining('absent')]);
    expect(stderr).not.toContain('auto: ');
  });

  test('network up exits with status 1 and a one-line error if the requested UIPort is in use', async () => {
    const server = createServer();
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const { port } = server.address() as AddressInfo;
    const line = expect.stringMatching(new RegExp(`^peerster network: [^\n]*127.0.0.1:${port}[^\n]*\n$`));
    expect(await peerster('network', 'up', '--ui-port', String(port), '--nodes', '2', '--topology', 'line')).toEqual([
      1,
      '',
      line,
    ]);
  });

  test('the full help lists the options, examples, topologies and exit statuses', async () => {
    expect(await peerster('network', '--help')).toEqual([0, expect.stringMatching(/Server commands:\n {2}up/), '']);
    const flags = expect.stringMatching(/--topology.*Examples:.*Topologies:.*regular\[:N\].*Exit status/s);
    expect(await peerster('help', 'network', 'up')).toEqual([0, flags, '']);
  });
});
