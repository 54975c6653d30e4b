// Generates code for the Python client and runs its tests. Both tasks use a virtual environment in .cache/python, which
// is recreated when the requirements change.

import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { addRunnerFailure } from '../check/outcomes.mjs';
import { runWithRetry } from '../check/retry.mjs';
import { run, runCheck, runOrThrow } from '../check/run.mjs';
import { checkTool } from '../lib/tools.mjs';
import { packPython, testWheel } from '../release/packages/python.mjs';
import { readJunit } from './junit.mjs';

const ROOT = process.cwd();
const PACKAGE = 'clients/python';
/**
 * The code generators, pinned to the oldest versions that the package supports. Code from a newer generator would
 * refuse to run on those versions. The tests use the same versions.
 */
const GENERATOR = ['grpcio==1.74.0', 'grpcio-tools==1.74.0', 'mypy-protobuf==3.6.0', 'setuptools<81'];
const PROTOS = ['peerster/v1/node.proto', 'peerster/v1alpha/network.proto'];
/** Options that disable pytest's cache directory and select the report format that `readJunit` parses. */
const PYTEST_OPTIONS = ['-q', '-p', 'no:cacheprovider', '-o', 'junit_family=xunit1'];
const PROGRAM = { PEERSTER_PROGRAM: join(ROOT, 'dist/peerster.cjs') };

// Allow child processes to cache bytecode. Otherwise, Python recompiles every imported module at each startup, which
// takes three seconds for pandas alone.
delete process.env.PYTHONDONTWRITEBYTECODE;
process.env.PYTHONPYCACHEPREFIX = join(ROOT, '.cache/python-bytecode');

/** Generates clients/python/src/peerster/v1, v1alpha and peerster.sync. */
export async function generatePython() {
  const bin = await ensureVirtualEnv();
  const out = ['python_out', 'grpc_python_out', 'mypy_out', 'mypy_grpc_out'].map(
    (plugin) => `--${plugin}=quiet:${PACKAGE}/src`,
  );
  const plain = out.map((option) => (option.startsWith('--mypy') ? option : option.replace('quiet:', '')));
  const env = { PATH: `${bin}:${process.env.PATH}` };
  await runOrThrow(join(bin, 'python'), ['-m', 'grpc_tools.protoc', '-Iproto', ...plain, ...PROTOS], { env });
  await runOrThrow(join(bin, 'python'), ['scripts/clients/unasync.py', `${PACKAGE}/src/peerster`]);
}

/**
 * Type-checks the package, runs its tests, including the documentation examples, and resolves to the outcomes. If
 * `isThorough` is set, the wheel is also installed and tested in a new virtual environment.
 */
export async function testPython({ isThorough }) {
  const bin = await ensureVirtualEnv();
  const checks = [
    runCheck('python: type check', join(bin, 'mypy'), [`--cache-dir=${ROOT}/.cache/mypy`], {
      cwd: PACKAGE,
      isLowPriority: true,
    }),
    ...(isThorough ? [runWithRetry(() => testNewUser(bin))] : []),
  ];
  return (await Promise.all([...checks, runSuite(bin)])).flat();
}

/** Builds the wheel and checks that it works in a new virtual environment. */
async function testNewUser(bin) {
  const directory = mkdtempSync(join(tmpdir(), 'peerster-wheel-'));
  try {
    return await testWheel(await packPython(directory, bin));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/**
 * Runs pytest with two workers, each of which starts its own node and server. Failed tests are retried sequentially.
 */
function runSuite(bin) {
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
  const argv = [
    ...PYTEST_OPTIONS,
    `--junit-xml=${report}`,
    `--peerster-seed=${process.env.PEERSTER_DEFAULT_SEED}`,
    ...options,
  ];
  const { status, output } = await run(join(bin, 'pytest'), argv, { cwd: PACKAGE, env: PROGRAM });
  console.log(status === 0 ? `python: ${output.trim().split('\n').at(-1)}` : output);
  // Report a missing Go installation with the same message as the other suites, so that the summary groups these
  // skipped tests together.
  const explainSkip = (note) => (note === 'requires go' && checkTool('go')) || note;
  const outcomes = readJunit(report).map((one) =>
    one.status === 'skipped' ? { ...one, skipReasons: [explainSkip(one.note)] } : one,
  );
  const program = { name: 'pytest', status, output };
  // pytest exits with status 1 if all tests ran and some failed. Any other nonzero status, for example after an
  // interruption, is reported as a separate failure.
  return status === 1 ? addRunnerFailure(outcomes, program) : [...outcomes, ...addRunnerFailure([], program)];
}

/** Creates or updates the virtual environment for testing and code generation. Returns its bin directory. */
export async function ensureVirtualEnv() {
  mkdirSync('.cache', { recursive: true });
  // Resolve symbolic links first. In a temporary copy of the sources, .cache may be a link to a shared directory, and
  // the virtual environment must keep working after that copy is deleted.
  const cache = realpathSync('.cache');
  const directory = join(cache, 'python');
  const stamp = join(directory, 'requirements-hash');
  const installed = join(cache, '..', PACKAGE);
  const packages = [...GENERATOR, '-e', `${installed}[test]`];
  const hash = createHash('sha256')
    .update(packages.join())
    .update(readFileSync(join(PACKAGE, 'pyproject.toml')))
    .digest('hex');
  if (!existsSync(stamp) || readFileSync(stamp, 'utf8') !== hash) {
    console.log('Creating the Python environment …');
    rmSync(directory, { recursive: true, force: true });
    await runOrThrow('python3', ['-m', 'venv', directory]);
    await install(join(directory, 'bin'), packages);
    writeFileSync(stamp, hash);
  }
  return join(directory, 'bin');
}

/**
 * Installs packages with uv, which is ten times faster than pip. Falls back to pip if uv fails, for example because a
 * mirror is configured only for pip.
 */
async function install(bin, packages) {
  const pip = ['install', '--quiet', '--disable-pip-version-check', '--no-compile'];
  const { status } = await run(join(bin, 'pip'), [...pip, 'uv']);
  const uv = ['pip', 'install', '--quiet', '--python', join(bin, 'python'), ...packages];
  if (status !== 0 || (await run(join(bin, 'uv'), uv)).status !== 0)
    await runOrThrow(join(bin, 'pip'), [...pip, ...packages]);
}
