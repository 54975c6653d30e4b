// Generates the protobuf code of the Go client and runs the tests of the Go modules.
import { join } from 'node:path';
import { addRunnerFailure, firstLine, formatCounts } from '../check/outcomes.mjs';
import { runWithRetry } from '../check/retry.mjs';
import { run, runCheck, runOrThrow } from '../check/run.mjs';
import { checkTool } from '../lib/tools.mjs';

const MODULE = 'clients/go';
const GENERATORS = [
  'google.golang.org/protobuf/cmd/protoc-gen-go@v1.36.6',
  'google.golang.org/grpc/cmd/protoc-gen-go-grpc@v1.5.1',
];

/** Generates clients/go/peersterv1 and peersterv1alpha. */
export async function generateGo() {
  const bin = join(process.cwd(), '.cache/go/bin');
  for (const generator of GENERATORS) await runOrThrow('go', ['install', generator], { env: { GOBIN: bin } });
  const paths = ['v1/node', 'v1alpha/network'].flatMap((name) => ['--path', `proto/peerster/${name}.proto`]);
  await runOrThrow('node_modules/.bin/buf', ['generate', 'proto', '--template', 'scripts/generate/go.yaml', ...paths]);
}

const ENV = { PEERSTER_PROGRAM: join(process.cwd(), 'dist/peerster.cjs') };
const GRADER = 'examples/grader';
const COUNTER = 'examples/counter/go';
const NODE_LIBRARY = 'clients/go/gossipnode';
const NODE = 'examples/node';
const CROSS_TARGETS = [
  ['windows', 'amd64'],
  ['darwin', 'arm64'],
];
/** Matches the import path of a system call package, or the name of an excluded source file that is not a test. */
const SYSTEM_SPECIFIC = /^syscall$|^log\/syslog$|^golang\.org\/x\/sys\/|(?<!_test)\.go$/;

/**
 * Compiles the Go client, gRPC and the parts of the standard library that the tests use, and resolves to the outcomes.
 * Go commands share only finished results through the build cache. If the cache is empty, tests that start at the same
 * time would each compile these packages.
 */
export async function precompileGo() {
  if (checkTool('go') !== undefined) return []; // The tests that need Go report that it is missing.
  return runCheck('go: build', 'go', ['build', './...', 'testing'], { cwd: MODULE });
}

/**
 * Runs the tests of all Go modules and resolves to the outcomes. If `isThorough` is set, the run also includes
 * `go vet`, the race detector and the tests with the `thorough` build tag. These are slow because they analyze or
 * recompile all dependencies.
 */
export async function testGo({ isThorough }) {
  const flags = isThorough ? ['-vet=all', '-race', '-tags=thorough'] : ['-vet=off'];
  const vetExampleNode = () => [runCheck(`go: vet ${NODE}`, 'go', ['vet', './...'], { cwd: NODE })];
  return (
    await Promise.all([
      ...[MODULE, GRADER, NODE_LIBRARY].map((cwd) => testGoModule(cwd, flags)),
      // The counter example starts a server for each seed, and -short limits it to two seeds.
      testGoModule(COUNTER, isThorough || process.env['PEERSTER_THOROUGH'] ? flags : [...flags, '-short']),
      crossCompile(isThorough),
      ...(isThorough ? vetExampleNode() : []),
    ])
  ).flat();
}

/**
 * Compiles the Go client and the node library for Windows and macOS, and resolves to the outcomes. Compiling gRPC for
 * both systems takes minutes with an empty build cache. Unless `isThorough` is set, the check therefore compiles only the
 * packages that can differ between systems: those that import a system call package or have system-specific files.
 */
async function crossCompile(isThorough) {
  const outcomes = [];
  for (const [GOOS, GOARCH] of CROSS_TARGETS) {
    for (const cwd of [MODULE, NODE_LIBRARY]) {
      const options = { cwd, env: { GOOS, GOARCH, CGO_ENABLED: '0' } };
      const format = '{{.ImportPath}} {{join .Imports " "}} {{join .IgnoredGoFiles " "}}';
      const { status, stdout } = await run('go', ['list', '-f', format, './...'], options);
      const listed = stdout.split('\n').map((line) => line.split(' '));
      const specific = listed.filter(([, ...uses]) => uses.some((use) => SYSTEM_SPECIFIC.test(use)));
      // If the listing failed, building everything reports the cause.
      const packages = isThorough || status !== 0 ? ['./...'] : specific.map(([name]) => name);
      outcomes.push(...(await runCheck(`go: build ${cwd} for ${GOOS}`, 'go', ['build', ...packages], options)));
    }
  }
  return outcomes;
}

/** Runs the tests of a Go module. Each failed test is retried with the seed that its first attempt logged. */
export function testGoModule(cwd, flags) {
  const retry = async (failed) => {
    const outcomes = [];
    for (const test of new Set(failed.flatMap(({ test }) => test ?? []))) {
      const failures = failed.filter((one) => one.test === test);
      const seedFlag = failures.flatMap(({ seedFlag }) => seedFlag ?? []).slice(0, 1);
      outcomes.push(...(await runGoTest(cwd, [...flags, '-run', `^${test}$`, failures[0].package, ...seedFlag])));
    }
    return outcomes;
  };
  return runWithRetry(() => runGoTest(cwd, [...flags, './...']), retry);
}

async function runGoTest(cwd, args) {
  const { status, stdout, output } = await run('go', ['test', '-count=1', '-json', ...args], {
    cwd,
    env: ENV,
  });
  const events = readEvents(stdout);
  const text = events.map(({ Output }) => Output ?? '').join('');
  if (status !== 0) console.log(text || output);
  const outcomes = [...outcomesOf(cwd, events), ...findPackageFailures(stdout, events)];
  console.log(`go: ${cwd}: ${formatCounts(outcomes)}`);
  return addRunnerFailure(outcomes, { name: `go test ${cwd}`, status, output: output.replace(/^\{.*$/gm, '') || text });
}

/**
 * Returns a failure for each package that did not run all of its tests or that failed outside a test. These failures
 * are never retried. A retry runs only the failed tests, so it could pass even though other tests in the package never
 * ran.
 *
 * @returns {import('../check/outcomes.mjs').Outcome[]}
 */
function findPackageFailures(stdout, events) {
  // Older Go versions report a build failure as plain text, and newer versions as an output event.
  const text = stdout + events.map(({ Output }) => Output ?? '').join('');
  const notes = new Map(
    [...text.matchAll(/^FAIL\t(\S+) \[(\w+ failed)\]/gm)].map(([, name, reason]) => [name, reason]),
  );
  for (const { Package } of events.filter(({ Action, Test }) => Action === 'fail' && Test === undefined)) {
    const own = events.filter((event) => event.Package === Package);
    const count = (...actions) => own.filter(({ Action, Test }) => Test && actions.includes(Action)).length;
    const panic = own.find(({ Output }) => Output?.startsWith('panic: '));
    if (panic !== undefined) notes.set(Package, firstLine(panic.Output));
    else if (count('run') > count(...Object.keys(STATUS))) notes.set(Package, 'exited during a test');
    else if (count('fail') === 0 && !notes.has(Package)) notes.set(Package, 'failed outside a test');
  }
  return [...notes].map(([name, note]) => ({ name: `go package ${name}`, status: 'failed', note }));
}

function readEvents(stdout) {
  return stdout.split('\n').flatMap((line) => (line.startsWith('{') ? [JSON.parse(line)] : []));
}

const STATUS = { pass: 'passed', fail: 'failed', skip: 'skipped' };

function outcomesOf(cwd, events) {
  return events
    .filter(({ Action, Test }) => Test !== undefined && Action in STATUS)
    .map(({ Action, Package, Test, Elapsed }) => {
      const lines = events
        .filter((event) => event.Test === Test && event.Action === 'output')
        .map((event) => event.Output);
      const note = firstLine(lines.filter((line) => !/^\s*(===|---)/.test(line)).join(''));
      return {
        name: `${cwd} ${Test}`,
        test: Test.split('/')[0],
        status: STATUS[Action],
        seconds: Elapsed,
        package: Package,
        ...(Action === 'fail' && { note, seedFlag: /-peerster\.seed=\d+/.exec(lines.join(''))?.[0] }),
        ...(Action === 'skip' && { skipReasons: [note] }),
      };
    });
}
