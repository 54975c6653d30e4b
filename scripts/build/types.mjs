// Makes dist/types, the type declarations of the library and the clients.
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Makes the types of the repository at `root`. Where TypeScript is not installed npm gets it for this once if they are needed. Else there are none
 * afterward, not even old ones, and that is said.
 */
export function buildTypes(root, { isNeeded = false } = {}) {
  const tsc = join(root, 'node_modules/.bin/tsc');
  rmSync(join(root, 'dist/types'), { recursive: true, force: true });
  if (!existsSync(tsc) && !isNeeded) {
    if (!process.env.PROGRAM_ONLY)
      console.warn(
        'build: the program is ready. Only the library for TypeScript has no types yet: `npm pack` installs the compiler and adds them.',
      );
    return;
  }
  const [program, ...argv] = existsSync(tsc) ? [tsc] : borrowedCompiler(root);
  const result = spawnSync(program, [...argv, '-p', join(root, 'scripts/build/tsconfig.types.json')], {
    cwd: root,
    stdio: 'inherit',
  });
  if (result.status === 0) return;
  console.error(
    'build: the program is ready, but its types could not be made. `npm pack --ignore-scripts` packs it without them.',
  );
  process.exit(1);
}

/** The compiler and nothing else, in npm's cache: all the tools of the tests are twice the packages that the program has. */
function borrowedCompiler(root) {
  const { devDependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  return ['npm', 'exec', '--yes', '--no-dry-run', `--package=typescript@${devDependencies.typescript}`, '--', 'tsc'];
}
