import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/**
 * Runs a command in the repository root with inherited standard streams. If the command fails, this process exits with
 * the command's status, like a Make recipe.
 *
 * @param {readonly string[]} command The program and its arguments.
 * @param {Record<string, string>} [env] Additional environment variables.
 */
export function runStep([program = '', ...args], env = {}) {
  const { status, signal, error } = spawnSync(program, args, {
    cwd: ROOT,
    env: { ...process.env, ...env },
    stdio: 'inherit',
  });
  if (error !== undefined) console.error(`cannot run ${program}: ${error.message}`);
  if (signal !== null) console.error(`${program} was terminated by ${signal}`);
  if (status !== 0) process.exit(status ?? 1);
}

/**
 * Runs Vitest once with `runStep`, so this process exits if a test fails.
 *
 * @param {readonly string[]} args
 * @param {Record<string, string>} env
 */
export function runVitest(args, env) {
  runStep(['node_modules/.bin/vitest', 'run', ...args], env);
}
