// Generates the code of the Python client and runs its tests. Both use a virtual environment in .cache/python, which is
// recreated when the requirements change.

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
 * Pinned to the oldest versions that the package supports, because generated code rejects a runtime that is older than
 * its generator. The tests use the same versions.
 */
const GENERATOR = ['grpcio==1.74.0', 'grpcio-tools==1.74.0', 'mypy-protobuf==3.6.0', 'setuptools<81'];
const PROTOS = ['peerster/v1/node.proto', 'peerster/v1alpha/network.proto'];
/** Options that disable pytest's cache directory and select the report format that `readJunit` parses. */
export const PYTEST_OPTIONS = ['-q', '-p', 'no:cacheprovider', '-o', 'junit_family=xunit1'];
const PROGRAM = { PEERSTER_PROGRAM: join(ROOT, 'dist/peerster.cjs') };

// Let child processes cache bytecode. Otherwise Python compiles every import on each start, which takes three seconds
// for pandas.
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
    return await testWheel(await packPython(directory, bin), PROGRAM);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Runs the tests in two workers, each with its own node and server. Failed tests are retried in sequence. */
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
  // Use the same message as the other suites, so that the summary has a single line for Go.
  const explainSkip = (note) => (note === 'requires go' && checkTool('go')) || note;
  const outcomes = readJunit(report).map((one) =>
    one.status === 'skipped' ? { ...one, skipReasons: [explainSkip(one.note)] } : one,
  );
  const program = { name: 'pytest', status, output };
  // Status 1 means that all tests ran and some failed. No failed test explains another status, such as an interruption.
  return status === 1 ? addRunnerFailure(outcomes, program) : [...outcomes, ...addRunnerFailure([], program)];
}

/** Creates or updates the virtual environment for testing and code generation. Returns its bin directory. */
export async function ensureVirtualEnv() {
  mkdirSync('.cache', { recursive: true });
  // The sources may be a temporary copy whose .cache is a symbolic link. The environment outlives that copy, so it must
  // contain only resolved paths.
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
