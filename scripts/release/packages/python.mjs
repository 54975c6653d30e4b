// The Python package.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { must } from '../../check/run.mjs';
import { exampleOf, tryInEmptyDirectory } from './new-user.mjs';

const SOURCES = 'clients/python';

/** Makes the source distribution and, from that, the wheel. `bin`: the programs of an environment with hatchling. Resolves to the path of the wheel. */
export async function packPython(directory, bin) {
  const find = (ending) => {
    const file = readdirSync(directory).find((name) => name.endsWith(ending));
    if (file === undefined) throw new Error(`the Python build wrote no ${ending} file to ${directory}`);
    return file;
  };
  await must(join(bin, 'python'), ['-m', 'hatchling', 'build', '-t', 'sdist', '-d', directory], { cwd: SOURCES });
  const offline = ['--quiet', '--disable-pip-version-check', '--no-deps', '--no-build-isolation'];
  await must(join(bin, 'pip'), ['wheel', ...offline, '--wheel-dir', directory, join(directory, find('.tar.gz'))]);
  return join(directory, find('.whl'));
}

/** Installs the wheel in an empty environment, and runs the example of the README. Resolves to outcomes. */
export function tryPython(wheel, env) {
  const commands = `
    python3 -m venv env
    env/bin/pip install --quiet --disable-pip-version-check --no-compile '${wheel}'
    env/bin/python example.py`;
  const files = { 'example.py': exampleOf(join(SOURCES, 'README.md'), 'python') };
  return tryInEmptyDirectory('python: the wheel in an empty environment, and the example of its README', commands, {
    files,
    env,
  });
}
