// The Python client: its environment, its generated code, and its tests. The environment is .cache/python, made again when what it is
// made of changes.

import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { withProgram } from '../check/outcomes.mjs';
import { runWithRetry } from '../check/retry.mjs';
import { check, must, run } from '../check/run.mjs';
import { checkTool } from '../lib/tools.mjs';
import { packPython, tryPython } from '../release/packages/python.mjs';
import { readJunit } from './junit.mjs';

const ROOT = process.cwd();
const PACKAGE = 'clients/python';
/** The oldest that the package allows at run time: code that a newer one generates would be refused there. The tests run with it too. */
const GENERATOR = ['grpcio==1.74.0', 'grpcio-tools==1.74.0', 'mypy-protobuf==3.6.0', 'setuptools<81'];
const PROTOS = ['peerster/v1/node.proto', 'peerster/v1alpha/network.proto'];
/** Options of pytest with which it leaves nothing behind but a report that readJunit understands. */
export const PYTEST = ['-q', '-p', 'no:cacheprovider', '-o', 'junit_family=xunit1'];
const PROGRAM = { PEERSTER_PROGRAM: join(ROOT, 'dist/peerster.cjs') };

// For all programs that this one starts: without bytecode Python compiles at each start what is imported, of pandas for three seconds.
delete process.env.PYTHONDONTWRITEBYTECODE;
process.env.PYTHONPYCACHEPREFIX = join(ROOT, '.cache/python-bytecode');

/** Generates clients/python/src/peerster/v1, v1alpha and peerster.sync. */
export async function generatePython() {
  const bin = await makeEnvironment();
  const out = ['python_out', 'grpc_python_out', 'mypy_out', 'mypy_grpc_out'].map(
    (plugin) => `--${plugin}=quiet:${PACKAGE}/src`,
  );
  const plain = out.map((option) => (option.startsWith('--mypy') ? option : option.replace('quiet:', '')));
  const env = { PATH: `${bin}:${process.env.PATH}` };
  await must(join(bin, 'python'), ['-m', 'grpc_tools.protoc', '-Iproto', ...plain, ...PROTOS], { env });
  await must(join(bin, 'python'), ['scripts/clients/unasync.py', `${PACKAGE}/src/peerster`]);
}

/**
 * Type checks the package, and runs its tests, which have all that is shown on pages. Resolves to outcomes. `isThorough`: it is installed in an empty
 * environment, too, as a new user does.
 */
export async function testPython({ isThorough }) {
  const bin = await makeEnvironment();
  const checks = [
    check('python: type check', join(bin, 'mypy'), [`--cache-dir=${ROOT}/.cache/mypy`], {
      cwd: PACKAGE,
      isPatient: true,
    }),
    ...(isThorough ? [runWithRetry(() => testNewUser(bin))] : []),
  ];
  return (await Promise.all([...checks, tests(bin)])).flat();
}

/** What somebody does who has the wheel. */
async function testNewUser(bin) {
  const directory = mkdtempSync(join(tmpdir(), 'peerster-wheel-'));
  try {
    return await tryPython(await packPython(directory, bin), PROGRAM);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Runs the tests in two workers, each with its own node and server. Failed tests are retried in sequence. */
function tests(bin) {
  const retry = (failed) =>
    runPytest(
      bin,
      failed.map(({ name }) => name),
    );
  return runWithRetry(() => runPytest(bin, ['-n', '2', '--dist', 'loadgroup']), retry);
}

async function runPytest(bin, options) {
  const report = join(ROOT, '.cache/pytest.xml');
  rmSync(report, { force: true });
  const argv = [...PYTEST, `--junit-xml=${report}`, `--peerster-seed=${process.env.PEERSTER_DEFAULT_SEED}`, ...options];
  const { status, said } = await run(join(bin, 'pytest'), argv, { cwd: PACKAGE, env: PROGRAM });
  console.log(status === 0 ? `python: ${said.trim().split('\n').at(-1)}` : said);
  // Use the same message as the other suites, so that the summary has a single line for Go.
  const explainSkip = (note) => (note === 'requires go' && checkTool('go')) || note;
  const outcomes = readJunit(report).map((one) =>
    one.status === 'skipped' ? { ...one, skipReasons: [explainSkip(one.note)] } : one,
  );
  const program = { name: 'pytest', status, said };
  // Status 1 means that all tests ran and some failed. No failed test explains another status, such as an interruption.
  return status === 1 ? withProgram(outcomes, program) : [...outcomes, ...withProgram([], program)];
}

/** The directory of programs of an environment with the package, its tests and its generator. */
export async function makeEnvironment() {
  mkdirSync('.cache', { recursive: true });
  // A check works in a copy of the sources, with a link to this .cache. What is installed must outlive the copy, and so must the paths in it.
  const cache = realpathSync('.cache');
  const directory = join(cache, 'python');
  const stamp = join(directory, 'made-of');
  const installed = join(cache, '..', PACKAGE);
  const packages = [...GENERATOR, '-e', `${installed}[test]`];
  const hash = createHash('sha256')
    .update(packages.join())
    .update(readFileSync(join(PACKAGE, 'pyproject.toml')))
    .digest('hex');
  if (!existsSync(stamp) || readFileSync(stamp, 'utf8') !== hash) {
    console.log('Making the Python environment …');
    rmSync(directory, { recursive: true, force: true });
    await must('python3', ['-m', 'venv', directory]);
    await install(join(directory, 'bin'), packages);
    writeFileSync(stamp, hash);
  }
  return join(directory, 'bin');
}

/** With uv, which takes a tenth of pip's time. Where it finds nothing, as behind a mirror that only pip knows, pip does it. */
async function install(bin, packages) {
  const pip = ['install', '--quiet', '--disable-pip-version-check', '--no-compile'];
  const { status } = await run(join(bin, 'pip'), [...pip, 'uv']);
  const uv = ['pip', 'install', '--quiet', '--python', join(bin, 'python'), ...packages];
  if (status !== 0 || (await run(join(bin, 'uv'), uv)).status !== 0)
    await must(join(bin, 'pip'), [...pip, ...packages]);
}
