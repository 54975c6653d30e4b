// Builds and tests the Python package.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runOrThrow } from '../../lib/run.mjs';
import { readExample, runInEmptyDirectory } from './new-user.mjs';

const SOURCES = 'clients/python';

/**
 * Builds the source distribution, builds the wheel from it, and resolves to the wheel's path. `bin` is the bin
 * directory of a virtual environment that has hatchling.
 */
export async function packPython(directory, bin) {
  const find = (ending) => {
    const file = readdirSync(directory).find((name) => name.endsWith(ending));
    if (file === undefined) throw new Error(`the Python build wrote no ${ending} file to ${directory}`);
    return file;
  };
  await runOrThrow(join(bin, 'python'), ['-m', 'hatchling', 'build', '-t', 'sdist', '-d', directory], { cwd: SOURCES });
  const offline = ['--quiet', '--disable-pip-version-check', '--no-deps', '--no-build-isolation'];
  await runOrThrow(join(bin, 'pip'), ['wheel', ...offline, '--wheel-dir', directory, join(directory, find('.tar.gz'))]);
  return join(directory, find('.whl'));
}

/**
 * Installs the wheel with its `node` extra in a new virtual environment, with neither Node.js nor `peerster` on the
 * PATH. Runs the README examples and a cluster with data directories.
 */
export function testWheel(wheel) {
  const commands = `
    python3 -m venv env
    export PATH=/nonexistent
    env/bin/pip install --quiet --disable-pip-version-check --no-compile '${wheel}[node]' pytest
    test -f env/lib/python*/site-packages/peerster/proto/peerster/v1alpha/network.proto
    env/bin/python example.py
    env/bin/pytest -q test_gossip.py
    env/bin/python cluster.py`;
  const files = {
    'example.py': readExample(join(SOURCES, 'README.md'), 'python'),
    'test_gossip.py': readExample('README.md', 'python', 'def test_'),
    'cluster.py': readFileSync(new URL('cluster.py', import.meta.url), 'utf8'),
  };
  return runInEmptyDirectory(
    'python: the wheel runs the README examples and a cluster without Node.js on the PATH',
    commands,
    {
      files,
      env: { PEERSTER_PROGRAM: '', PYTHONPATH: '' },
    },
  );
}
