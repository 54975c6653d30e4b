// Runs child processes and buffers their output, so that concurrent checks do not interleave their lines.
import { spawn } from 'node:child_process';

/**
 * Runs a program until it exits. Resolves to its exit status (undefined if it could not be started or was killed), its
 * combined `output` and its `stdout`.
 *
 * @param {string} program
 * @param {readonly string[]} argv
 * @param {{ cwd?: string, env?: NodeJS.ProcessEnv }} [options]
 */
export function run(program, argv, { cwd, env = {} } = {}) {
  return new Promise((resolve) => {
    let output = '';
    let stdout = '';
    const child = spawn(program, argv, {
      cwd,
      env: { ...process.env, ...env },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    child.stdout.setEncoding('utf8').on('data', (text) => {
      stdout += text;
      output += text;
    });
    child.stderr.setEncoding('utf8').on('data', (text) => (output += text));
    child.on('error', (error) => resolve({ status: undefined, output: error.message, stdout }));
    child.on('close', (status) => resolve({ status: status ?? undefined, output, stdout }));
  });
}

/**
 * Runs a program and resolves to its combined output. Throws unless the program exits with status 0.
 *
 * @param {string} program
 * @param {Parameters<typeof run>[1]} argv
 * @param {Parameters<typeof run>[2]} [options]
 */
export async function runOrThrow(program, argv, options) {
  const { status, output } = await run(program, argv, options);
  if (status !== 0) throw new Error(`${program} ${argv.join(' ')} exited with status ${status}: ${output}`);
  return output;
}
