import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { serveNetworks } from '../../src/testbed/server/serve-networks.js';
import { run } from '../cli/fake-io.js';
import { PROGRAM } from '../support/build.js';
import { newDirectory } from '../support/test-directory.js';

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

test('a command exits only after standard error has taken a long message', () => {
  const script = `"$0" "$1" call ${'x'.repeat(100_000)} 2>&1 | { sleep 1; cat; }`;
  const { stdout } = spawnSync('sh', ['-c', script, process.execPath, PROGRAM], { encoding: 'utf8' });
  expect(stdout.slice(-30)).toContain('for a list of methods');
});
