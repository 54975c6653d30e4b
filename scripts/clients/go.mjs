// The Go client: its generated code and its tests.
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { countsOf, firstLine, withProgram } from '../check/outcomes.mjs';
import { check, must, run } from '../check/run.mjs';
import { rerunnable } from '../check/second-run.mjs';
import { tryGoClone } from '../release/packages/go.mjs';

const MODULE = 'clients/go';
const GENERATORS = [
  'google.golang.org/protobuf/cmd/protoc-gen-go@v1.36.6',
  'google.golang.org/grpc/cmd/protoc-gen-go-grpc@v1.5.1',
];

/** Why nothing of it can be run here; undefined if it can. */
export function goIsMissing() {
  const found = spawnSync('go', ['version']);
  return found.status === 0 ? undefined : 'there is no go';
}

/** Generates clients/go/peersterv1 and peersterv1alpha. */
export async function generateGo() {
  const bin = join(process.cwd(), '.cache/go/bin');
  for (const generator of GENERATORS) await must('go', ['install', generator], { env: { GOBIN: bin } });
  const paths = ['v1/node', 'v1alpha/network'].flatMap((name) => ['--path', `proto/peerster/${name}.proto`]);
  await must('node_modules/.bin/buf', ['generate', 'proto', '--template', 'scripts/generate/go.yaml', ...paths]);
}

const ENV = { PEERSTER_PROGRAM: join(process.cwd(), 'dist/peerster.cjs') };
const GRADER = 'examples/grader';
const NODE_LIBRARY = 'clients/go/gossipnode';
const NODE = 'examples/node';

/**
 * Runs the tests of the modules. Resolves to outcomes. `isThorough`: vetted, which examines all that they import, too; with the race detector, for
 * which everything is compiled once more; and with real nodes that show the same once more; a module of a new user gets them from the clone.
 */
export async function testGo({ isThorough }) {
  const flags = isThorough ? ['-vet=all', '-race', '-tags=thorough'] : ['-vet=off'];
  const more = () => [
    check(`go: vet ${NODE}`, 'go', ['vet', './...'], { cwd: NODE }),
    rerunnable(() => tryGoClone(ENV)),
  ];
  return (
    await Promise.all([
      ...[MODULE, GRADER, NODE_LIBRARY].map((cwd) => tests(cwd, flags)),
      ...(isThorough ? more() : []),
    ])
  ).flat();
}

/** Runs the tests of a module, or some functions of them. */
async function tests(cwd, flags, names = []) {
  const only = names.length > 0 ? ['-run', `^(${names.join('|')})$`] : [];
  const { status, out, said } = await run('go', ['test', ...flags, '-count=1', '-json', ...only, './...'], {
    cwd,
    env: ENV,
  });
  const events = readEvents(out);
  const text = events.map(({ Output }) => Output ?? '').join('');
  if (status !== 0) console.log(text || said);
  const rerun = (failed) => tests(cwd, flags, [...new Set(failed.map(({ test }) => test))]);
  const outcomes = outcomesOf(cwd, events).map((one) => ({ ...one, rerun }));
  console.log(`go: ${cwd}: ${countsOf(outcomes)}`);
  return withProgram(outcomes, { name: `go test ${cwd}`, status, said: said.replace(/^\{.*$/gm, '') || text });
}

function readEvents(out) {
  return out.split('\n').flatMap((line) => (line.startsWith('{') ? [JSON.parse(line)] : []));
}

/** The tests of `go test -json`, without those that are parts of another one. */
export function readGoOutcomes(cwd, out) {
  return outcomesOf(cwd, readEvents(out)).filter(({ name, test }) => name === `${cwd} ${test}`);
}

const STATUS = { pass: 'passed', fail: 'failed', skip: 'skipped' };

function outcomesOf(cwd, events) {
  return events
    .filter(({ Action, Test }) => Test !== undefined && Action in STATUS)
    .map(({ Action, Test, Elapsed }) => {
      const output = events
        .filter((event) => event.Test === Test && event.Action === 'output')
        .map((event) => event.Output);
      const note = firstLine(output.filter((line) => !/^\s*(===|---)/.test(line)).join(''));
      return {
        name: `${cwd} ${Test}`,
        test: Test.split('/')[0],
        status: STATUS[Action],
        seconds: Elapsed,
        ...(Action !== 'pass' && { note }),
      };
    });
}
