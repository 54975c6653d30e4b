import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { PROGRAM } from '../support/build.js';
import { newDirectory } from '../support/test-directory.js';

/** Runs the program with its stdout and stderr pipes already closed, and returns the exit status. */
async function runWithClosedPipes(...argv: readonly string[]): Promise<number | null> {
  const child = spawn(process.execPath, [PROGRAM, ...argv], { stdio: ['ignore', 'pipe', 'pipe'] });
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
