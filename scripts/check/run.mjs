// Runs child processes and buffers their output, so that concurrent checks do not interleave their lines.
import { spawn } from 'node:child_process';
import { firstLine } from './outcomes.mjs';

/**
 * Runs a program until it exits. Resolves to its exit status (undefined if it could not be started or was killed), its
 * combined `output` and its `stdout`. If `isLowPriority` is set, the program runs at low CPU priority.
 *
 * @param {string} program
 * @param {readonly string[]} argv
 * @param {{ cwd?: string, env?: NodeJS.ProcessEnv, isLowPriority?: boolean }} [options]
 */
export function run(program, argv, { cwd, env = {}, isLowPriority = false } = {}) {
  return new Promise((resolve) => {
    let output = '';
    let stdout = '';
    const command = [...(isLowPriority ? ['nice', '-n', '10'] : []), program, ...argv];
    const child = spawn(command[0], command.slice(1), {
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

/** Runs a program and resolves to its combined output. Throws unless the program exits with status 0. */
export async function runOrThrow(program, argv, options) {
  const { status, output } = await run(program, argv, options);
  if (status !== 0) throw new Error(`${program} ${argv.join(' ')} exited with status ${status}: ${output}`);
  return output;
}

/**
 * Runs a program as a single check, and prints the program's output if it fails.
 *
 * @returns {Promise<import('./outcomes.mjs').Outcome[]>}
 */
export async function runCheck(name, program, argv, options) {
  const since = performance.now();
  const { status, output } = await run(program, argv, options);
  const seconds = (performance.now() - since) / 1_000;
  console.log(`${status === 0 ? ' ok ' : 'FAIL'}  ${name} (${seconds.toFixed(1)} s)`);
  for (const note of output.match(/^NOTE .*$/gm) ?? []) console.log(`      ${note}`);
  if (status === 0) return [{ name, status: 'passed', seconds }];
  console.log(`${[program, ...argv].join(' ')}\n${output}`);
  return [{ name, status: 'failed', note: firstLine(output) }];
}
