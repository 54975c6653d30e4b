// Runs programs beside one another: what each writes comes in one piece, when it has ended.
import { spawn } from 'node:child_process';
import { firstLine } from './outcomes.mjs';

/**
 * Runs a program to its end. Resolves to its exit status (undefined where it could not be started) and all that it said. `isPatient`: it leaves
 * the processor to others, so that tests of real nodes can run beside it.
 */
export function run(program, argv, { cwd, env = {}, isPatient = false } = {}) {
  return new Promise((resolve) => {
    let said = '';
    let out = '';
    const command = [...(isPatient ? ['nice', '-n', '10'] : []), program, ...argv];
    const child = spawn(command[0], command.slice(1), {
      cwd,
      env: { ...process.env, ...env },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    child.stdout.setEncoding('utf8').on('data', (text) => {
      out += text;
      said += text;
    });
    child.stderr.setEncoding('utf8').on('data', (text) => (said += text));
    child.on('error', (error) => resolve({ status: undefined, said: error.message, out }));
    child.on('close', (status) => resolve({ status: status ?? undefined, said, out }));
  });
}

/** The same, where anything but success is an error. Resolves to what it said. */
export async function must(program, argv, options) {
  const { status, said } = await run(program, argv, options);
  if (status !== 0) throw new Error(`${program} ${argv.join(' ')} ended with ${status}: ${said}`);
  return said;
}

/** Runs a program that counts as one test, and each line `SKIP …` of it as one skipped. Resolves to outcomes; what a failed one said is shown. */
export async function check(name, program, argv, options) {
  const since = performance.now();
  const { status, said } = await run(program, argv, options);
  const seconds = (performance.now() - since) / 1_000;
  console.log(`${status === 0 ? ' ok ' : 'FAIL'}  ${name} (${seconds.toFixed(1)} s)`);
  for (const note of said.match(/^NOTE .*$/gm) ?? []) console.log(`      ${note}`);
  const skipped = (said.match(/^SKIP .*$/gm) ?? []).map((line) => ({
    name: line.slice('SKIP '.length).trim(),
    status: 'skipped',
  }));
  if (status === 0) return [{ name, status: 'passed', seconds }, ...skipped];
  console.log(`${[program, ...argv].join(' ')}\n${said}`);
  return [{ name, status: 'failed', note: firstLine(said) }, ...skipped];
}
