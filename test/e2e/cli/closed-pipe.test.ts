import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { serveNetworks } from '../../../src/testbed/server/serve-networks.js';
import { run } from '../../cli/fake-io.js';
import { PROGRAM } from '../../support/build.js';
import { newDirectory } from '../../support/test-directory.js';

/** Number of lines on the program's standard input. They fill several batches of `peerster send --lines`. */
const INPUT_LINES = 3_000;

/** Runs the program with its stdout and stderr pipes already closed, and returns the exit status. */
async function runWithClosedPipes(...argv: readonly string[]): Promise<number | null> {
  const child = spawn(process.execPath, [PROGRAM, ...argv], { stdio: 'pipe' });
  child.stdin.on('error', () => {}).end('line\n'.repeat(INPUT_LINES));
  child.stdout.destroy();
  child.stderr.destroy();
  const [status] = (await once(child, 'exit')) as [number | null];
  return status;
}

test('commands exit with their normal status when their output pipes are closed', async () => {
  const directory = newDirectory();
  const file = join(directory, 'lost.yaml');
  writeFileSync(
    file,
    'nodes: 4\ntopology: line\nlinks: { loss: 100% }\nworkload: { once: 0, from: n1 }\nend: 3 s\nassert: [noneLost]\n',
  );
  expect(await runWithClosedPipes('network', 'run', file)).toBe(1);
  expect(await runWithClosedPipes('conform', '--only', 'G5', '--client', 'absent', '--', 'false', '{ui}')).toBe(1);
  expect(await runWithClosedPipes('help')).toBe(0);
});

test('commands that call a server finish their work when their output pipes are closed', async () => {
  const server = await serveNetworks({ host: '127.0.0.1', port: 0, insecure: false });
  onTestFinished(() => server.close());
  const at = ['--address', server.address];
  await run('network', 'create', '--topology', 'line', '--nodes', '2', ...at);
  expect(await runWithClosedPipes('send', '--lines', '-', '--json', '--node', 'n1', ...at)).toBe(0);
  expect((await run('send', 'next', '--node', 'n1', ...at)).io.stdout).toContain(`rumor ${INPUT_LINES + 1} `);
  expect(await runWithClosedPipes('network', 'run-until', 'rumor', 'n2', '1', '--json', ...at)).toBe(1);
});

/** Runs a shell script in a new directory, and returns its standard output. The script can call `peerster`. */
async function runScript(script: string): Promise<string> {
  const argv = ['-c', `program=$1; peerster() { "$0" "$program" "$@"; }; ${script}`, process.execPath, PROGRAM];
  return (await promisify(execFile)('sh', argv, { cwd: newDirectory() })).stdout;
}

/** A reader that stalls after the first byte. It must wait in real time, because a correct writer gives no signal. */
const SLOW_READER = '{ dd bs=1 count=1 2>/dev/null; sleep 0.5; cat; }';

test('a command exits only after standard error has taken a long message', async () => {
  const output = await runScript(`peerster call ${'x'.repeat(100_000)} 2>&1 | ${SLOW_READER}`);
  expect(output.slice(-30)).toContain('for a list of methods');
});

test('a download waits for a slow reader that also reads standard error', async () => {
  const server = await serveNetworks({ host: '127.0.0.1', port: 0, insecure: false });
  onTestFinished(() => server.close());
  await run('network', 'create', '--topology', 'line', '--nodes', '2', '--address', server.address);
  const [file, content] = [join(newDirectory(), 'film'), 'x'.repeat(300_000)];
  writeFileSync(file, content);
  const at = ['--address', server.address, '--node', 'n1'];
  const [, metahash] = (await run('share', file, ...at)).io.stdout.split('\n');
  const output = await runScript(`peerster download ${metahash} --output - ${at.join(' ')} 2>&1 | ${SLOW_READER}`);
  expect(output.indexOf('downloaded')).toBe(content.length);
});

test('a command fails if only a part of its last write fits into the output file', async () => {
  const output = await runScript('ulimit -f 1; peerster call 2>&1 >methods; echo "status $?"');
  expect(output).toMatch(/cannot write to standard output: EFBIG.*\nstatus 1\n/);
});
