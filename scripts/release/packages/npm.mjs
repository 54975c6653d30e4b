// Builds and tests the npm package, which contains the program, the library and the TypeScript client.
import { join } from 'node:path';
import { run } from '../../lib/run.mjs';
import { pruneDependencies } from '../prune-dependencies.mjs';
import { readExample, runInEmptyDirectory } from './new-user.mjs';

/** Packs the current build. Resolves to the path of the tarball and the paths of the files in it. */
export async function packNpm(directory) {
  const { status, stdout, output } = await run('npm', [
    'pack',
    '--ignore-scripts',
    '--json',
    '--pack-destination',
    directory,
  ]);
  if (status !== 0) throw new Error(`npm pack failed: ${output}`);
  const [{ filename, files }] = JSON.parse(stdout);
  // --ignore-scripts avoids the rebuild in the prepack script, but it also skips postpack. Run that step directly.
  await pruneDependencies(join(directory, filename));
  return { path: join(directory, filename), paths: files.map(({ path }) => path) };
}

/**
 * Installs the tarball in an empty directory and runs the client's README example with an empty PATH.
 */
export function testNpmPackage(tarball) {
  const commands = `
    npm init -y
    npm install --no-audit --no-fund '${tarball}'
    PATH=/nonexistent '${process.execPath}' example.mjs`;
  const files = { 'example.mjs': readExample('clients/typescript/README.md', 'ts') };
  return runInEmptyDirectory('npm: the package installs and the README example runs', commands, {
    files,
    env: { PEERSTER_PROGRAM: '' },
  });
}
