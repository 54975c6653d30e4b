// Tests `peerster network shrink -- COMMAND` with a script that writes the records of a server. The suites of the clients
// shrink real tests.

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { main } from '../../../src/cli/main.js';
import { formatShrinkPrefix, joinCommand } from '../../../src/testbed/test-shrinker/command-line.js';
import { countFailedTests, findFailure, isSameTestFailure } from '../../../src/testbed/test-shrinker/test-failure.js';
import { makeTestDirectory, newDirectory } from '../../support/test-directory.js';
import { FakeIo, run } from '../fake-io.js';

const { path: directory, write } = makeTestDirectory();

/** A test with six faults. Its argument is a shell command that can call `has N` and `fail MESSAGE`. */
const SCRIPT = write(
  'test.sh',
  `selection="\${PEERSTER_FAULTS:-9/1:1.1,1.2,1.3,1.4,1.5,1.6}"
has() { case "$selection" in *1.$1*) true ;; *) false ;; esac; }
fail() { echo "Error: $*"; exit 1; }
log() { echo "{\\"network\\":\\"9/1\\",$1}" >> "$PEERSTER_SHRINK_LOG"; }
log '"kind":"start","isVirtual":true,"directory":"."'
count=0
for n in 1 2 3 4 5 6; do
  has $n && count=$((count + 1)) && log '"kind":"fault","id":"1.'$n'","description":"number '$n'"'
done
log '"kind":"digest","expected":"aaaaaaaaaaa6","digest":"aaaaaaaaaaa'$count'"'
log '"kind":"report","testError":"","report":{"timeline":"'$count' events","trace":"trace '$count'","diagram":"svg"}'
eval "$1"
exit 0`,
);

/** Replaces the records of the script with the start of a network that has another seed. */
const START_OTHER_NETWORK = `echo '{"network":"10/1","kind":"start"}' > "$PEERSTER_SHRINK_LOG"`;

async function shrink(argv: readonly string[], io = new FakeIo({ PATH: process.env['PATH'] ?? '' })) {
  vi.stubEnv('TMPDIR', newDirectory());
  onTestFinished(() => void vi.unstubAllEnvs());
  const status = await main(['network', 'shrink', ...argv], io);
  return { status, stdout: io.stdout, stderr: io.stderr, faults: io.stdout.match(/(?<=^fault +number )\d/gm) ?? [] };
}

function commandWith(body: string): string[] {
  return ['--', 'sh', SCRIPT, body, '--digest=aaaaaaaaaaa6'];
}

describe('peerster network shrink -- COMMAND', { tags: ['slow'] }, () => {
  test('keeps the needed faults, and prints their run and its replay command', async () => {
    const diagram = join(newDirectory(), 'run.svg');
    const body = 'has 2 && has 5 && fail lost $count writes';
    const { status, stdout, stderr, faults } = await shrink(['--diagram', diagram, ...commandWith(body)]);
    expect([status, faults]).toEqual([0, ['2', '5']]);
    expect(stderr).toContain('run 3: 0 faults, passed');
    expect(stdout).toContain('\n2 events\n');
    expect(stdout).toMatch(/^replay +PEERSTER_FAULTS=9\/1:1.2,1.5 sh .* --digest=aaaaaaaaaaa2$/m);
    expect(stdout).toMatch(/\nbefore +6 faults\nafter +2 faults \(found in \d+ runs\)\n$/);
    expect(readFileSync(`${/^trace +(.*)/m.exec(stdout)?.[1]}`, 'utf8')).toBe('trace 2');
    expect(readFileSync(diagram, 'utf8')).toBe('svg');
  });

  test.each([
    ['rejects a different failure', 'has 2 && has 5 && fail lost; fail timeout', ['2', '5']],
    ['removes a fault that only a removed fault needed', 'has 3 && { has 6 || ! has 1; } && fail lost', ['3']],
    ['finds that no fault is needed', 'fail lost', []],
  ])('the search %s', async (_, body, faults) => {
    expect(await shrink(commandWith(body))).toMatchObject({ status: 0, faults });
  });

  test('compares the whole output, and does not claim the same failure, if it recognizes no error', async () => {
    const { stderr, faults } = await shrink(commandWith('has 2 && echo lost || echo timeout; echo FAILED; exit 1'));
    expect(faults).toEqual(['2']);
    expect(stderr).toContain('no error was recognized');
    expect(stderr).not.toContain('in the same way');
  });

  test('continues with the replay command of a search that reached --max-runs', async () => {
    const command = `cd ${directory} && sh test.sh 'has 2 && fail lost'`;
    const { stdout, faults } = await shrink(['--max-runs=4', '--', command]);
    expect(faults).toEqual(['1', '2', '3']);
    expect(stdout).toContain('raise --max-runs');
    const continued = await shrink(['--', `${/^replay +(.*)/m.exec(stdout)?.[1]}`]);
    expect(continued.stdout).toContain(`replay   (export PEERSTER_FAULTS=9/1:1.2; ${command})\nbefore   3 faults`);
  });

  test('a network that an earlier search has left without faults stays without faults', async () => {
    const second = `log '"kind":"start","network":"9/2"'; case "$selection" in *9/2:) has 2 && fail lost ;; esac`;
    const { stdout } = await shrink(['--', 'PEERSTER_FAULTS=9/1:1.2,1.3+9/2:', 'sh', SCRIPT, second]);
    expect(stdout).toContain('replay   PEERSTER_FAULTS=9/1:1.2+9/2: sh');
  });

  test('ignores a selection that the command does not set', async () => {
    const io = new FakeIo({ PATH: process.env['PATH'] ?? '', PEERSTER_FAULTS: '9/1:1.1' });
    const { faults, stderr } = await shrink(commandWith('has 2 && fail lost'), io);
    expect([faults, stderr]).toEqual([['2'], expect.stringContaining('ignoring PEERSTER_FAULTS')]);
  });

  test('kills a hanging run on Ctrl-C and keeps the best result', async () => {
    const [io, marker] = [new FakeIo({ PATH: process.env['PATH'] ?? '' }), join(newDirectory(), 'hanging')];
    // The sleep outlasts the test's timeout, so the test fails unless the run is killed.
    const hang = `touch ${marker}; exec sleep 400`;
    const result = shrink(commandWith(`has 3 && fail lost; if has 1; then ${hang}; fi`), io);
    await expect.poll(() => existsSync(marker)).toBe(true);
    io.stop.abort();
    expect(await result).toMatchObject({ status: 0, faults: ['1', '2', '3'] });
    expect(io.stdout).toContain('the search stopped early');
  });

  test.each([
    [commandWith('true'), 1, 'the command passes'],
    [commandWith('[ -z "$PEERSTER_FAULTS" ] && fail lost'), 1, 'cannot reproduce the failure'],
    [commandWith(`[ -z "$PEERSTER_FAULTS" ] && fail lost; ${START_OTHER_NETWORK}`), 1, 'uses a new seed each time'],
    [commandWith('echo 2 failed in 1s; exit 1'), 1, 'cannot shrink 2 failed tests at once'],
    [['--', 'no-such-program'], 1, 'not found'],
    [['--', 'test', '-z', ''], 1, 'the command passes'],
    [[''], 2, '<file> is empty'],
    [[], 2, 'specify a network file, or -- and the replay command'],
    [['pytest', 'test_a.py'], 2, 'put -- in front of its replay command'],
    [['pytest', 'test_a.py', '--peerster-seed', '9'], 2, 'put -- before the command'],
    [['pytest --peerster-seed 9'], 2, 'put -- in front of its replay command'],
    [['test_a.py::test_b'], 2, '"test_a.py::test_b" is not a network file'],
    [['true', 'test', '--', '-t', 'name'], 2, 'unexpected "true" before --'],
    [['--seed=1', '--', 'pytest'], 2, '--seed applies only to a network file'],
  ])('explains why it cannot shrink %j', async (argv, status, message) => {
    expect(await shrink(argv)).toMatchObject({ status, stdout: '', stderr: expect.stringContaining(message) });
  });
});

describe('the commands for shrinking a test', () => {
  test('a server rejects a malformed selection', async () => {
    const io = new FakeIo({ PEERSTER_FAULTS: '1,2' });
    expect(await main(['network', 'serve', '--port=0'], io)).toBe(2);
    expect(io.stderr).toContain('invalid PEERSTER_FAULTS value "1,2"');
  });

  test('--max-runs is rejected for a network file', async () => {
    expect((await run('network', 'shrink', 'a.yaml', '--max-runs=3')).io.stderr).toContain('applies only to a test');
  });

  test('leading assignments stay assignments', () => {
    expect(joinCommand(['A=', 'B=x y', 'go', 'C=^a$'])).toBe("A= B='x y' go 'C=^a$'");
  });

  test('a report names the program by its path unless it is on the PATH', () => {
    const installed = write('venv/bin/peerster', '');
    const bundle = join(directory, 'venv/lib/python3.12/site-packages/peerster_program/bundle/peerster.cjs');
    const prefix = (PATH: string, script: string) => formatShrinkPrefix({ PATH }, script);
    expect(prefix(join(directory, 'venv/bin'), bundle)).toBe('peerster network shrink --');
    expect(prefix(directory, bundle)).toBe(`${installed} network shrink --`);
    expect(prefix(directory, '/a b/peerster.cjs')).toContain(" '/a b/peerster.cjs' network shrink --");
  });
});

describe('the failure of a test', () => {
  write('kv_test.go', 't.Logf("started")\nt.Errorf("lost %d", n)\ncheck(t, err)\n');
  const traceback = (error: string, ...files: string[]) =>
    [
      'Traceback (most recent call last):',
      ...files.map((file) => `  File "${file}", line 4, in f\n    f()`),
      error,
    ].join('\n');
  const goOutput = (...lines: string[]) =>
    ['--- FAIL: TestKV (0.1s)', ...lines, 'network.go:9: timeline:', 'run.go:8: seed 1; reproduce with: go test'].join(
      '\n    ',
    );

  test.each([
    [
      'pytest',
      'E       assert 2 == 1\nE        +  where\n\ntest_a.py:7: AssertionError',
      'assert 2 == 1',
      'test_a.py:7',
    ],
    ['pytest --tb=short', 'a.py:9: in test\n    f()\na.py:2: in f\n    assert x\nE   assert 0', 'assert 0', 'a.py:2'],
    [
      'Python',
      `${traceback('OSError', 'log.py')}\n${traceback('KeyError: 3', 'a.py', 'b.py')}\nbye`,
      'KeyError: 3',
      'b.py:4',
    ],
    [
      'Python with an error from a handler',
      [
        traceback('KeyError: 3', 'app.py', '/usr/lib/python3.12/random.py'),
        'The above exception was the direct cause of the following exception:',
        traceback('PeersterError: a timer failed', 'a.py'),
      ].join('\n\n'),
      'PeersterError: a timer failed',
      'app.py:4',
    ],
    [
      'Python with an exception group',
      `  +-+---- 1 ----\n${traceback('KeyError: 3', 'app.py').replaceAll(/^/gm, '    | ')}\n    +-------\n`,
      'KeyError: 3',
      'app.py:4',
    ],
    [
      'pytest with an error from the client',
      'a.py:9: \n/x/python/src/peerster/sync/node.py:3: in f\nE   late\n\n/usr/lib/python3.12/contextlib.py:5: PeersterError',
      'late',
      'a.py:9',
    ],
    [
      "pytest with an error from a package's task",
      'E   no\n\nv/lib/python3.12/site-packages/raft.py:5: KeyError\n\nThe above exception was the direct cause\n\na.py:9: ',
      'no',
      'v/lib/python3.12/site-packages/raft.py:5',
    ],
    [
      'Vitest with an error from a handler',
      'PeersterError: no\n ❯ a.test.ts:4:3\n\nCaused by: Error: no\n ❯ f node_modules/b.js:1:1\n ❯ tick app.ts:7:3\n',
      'PeersterError: no',
      'app.ts:7',
    ],
    [
      'Go with a panic in a handler',
      goOutput(
        'kv_test.go:3: a timer failed: panic: no',
        ...['/client/loop.go', '/go/runtime/panic.go', '/go/strings/strings.go', '/x/clients/go/send.go', '/kv.go'].map(
          (file) => `\t${file}:7 +0x1`,
        ),
      ),
      'a timer failed: panic: no',
      '/kv.go:7',
    ],
    ['pytest in a clone', 'E   no\n\n/src/peerster/my tests/a.py:9: KeyError', 'no', '/src/peerster/my tests/a.py:9'],
    ['a script with a long log', `${'a line of the log\n'.repeat(50_000)}lost a write\n`, 'lost a write', ''],
    ['Vitest', ' FAIL  a\nAssertionError: no\n ❯ a.test.ts:4:3\n', 'AssertionError: no', 'a.test.ts:4'],
    [
      'node:test',
      '  AssertionError [ERR_ASSERTION]: no\n      at T.f (file:///a.mjs:4:3)',
      'AssertionError [ERR_ASSERTION]: no',
      'file:///a.mjs:4',
    ],
    ['TAP', 'not ok 1\n  error: |-\n    no\n  stack: |-\n    T.f (file:///a.mjs:4:3)', 'no', 'file:///a.mjs:4'],
    [
      'Go with log lines',
      goOutput('kv_test.go:1: started', 'kv_test.go:2: lost 3', 'kv_test.go:1: started'),
      'lost 3',
      'kv_test.go:2',
    ],
    ['a Go helper', goOutput('kv_test.go:3: timed out', 'kv_test.go:1: started'), 'timed out', 'kv_test.go:3'],
    ['a Go panic', `${goOutput('kv_test.go:1: started')}\npanic: two leaders`, 'panic: two leaders', ''],
  ])('findFailure reads the output of %s', (_, output, message, location) => {
    expect(findFailure(output, '', directory)).toMatchObject({ message, location });
  });

  // cspell:ignore opentest
  /**
   * The output of each runner, given a line of the test's log, the error's message and the line that raised it. All but Gradle
   * and the JUnit console are abridged from runs with Java 25, Surefire 3.6, Rust 1.100, Python 3.15 and Node.js 26.
   */
  const RUNNERS: Record<string, (log: string, message: string, line: number) => string> = {
    java: (log, message, line) =>
      `${log}\nException in thread "main" java.lang.IllegalStateException: ${message}\n\tat R.check(R.java:${line})\n\tat R.main(R.java:9)\n`,
    Maven: (log, message, line) =>
      `${log}\n[ERROR] RTest.test -- Time elapsed: 0.${log.length} s <<< FAILURE!\norg.opentest4j.AssertionFailedError: ${message}\n\tat org.junit.jupiter.api.Assertions.fail(Assertions.java:138)\n\tat RTest.test(RTest.java:${line})\n\n[INFO] BUILD FAILURE\n[ERROR] [Help 1] MojoFailureException\n`,
    'Maven with an exception': (log, message, line) =>
      `${log}\n[ERROR] Tests run: 1, Failures: 0, Errors: 1, Skipped: 0, Time elapsed: 0.339 s <<< FAILURE! -- in RTest\n[ERROR] RTest.test -- Time elapsed: 0.166 s <<< ERROR!\njava.lang.IllegalStateException: ${message}\n\tat RTest.test(RTest.java:${line})\n\n[ERROR] Errors: \n[ERROR]   RTest.test:${line} IllegalState ${message}\n`,
    Gradle: (log, message, line) =>
      `${log}\nRTest > test() FAILED\n    org.opentest4j.AssertionFailedError: ${message}\n        at RTest.test(RTest.java:${line})\n\nBUILD FAILED in 2s\n`,
    'the JUnit console': (log, message, line) =>
      `${log}\n    => java.lang.AssertionError: ${message}\n       RTest.test(RTest.java:${line})\n[ 1 tests failed ]\n`,
    'cargo test': (log, message, line) =>
      `${log}\n\nthread 'safety' (${log.length}) panicked at src/lib.rs:${line}:5:\n${message}\nnote: run with \`RUST_BACKTRACE=1\`\n\nerror: test failed, to rerun pass \`--lib\`\n`,
    'assert_eq in Rust': (log, message, line) =>
      `${log}\n\nthread 'main' (625) panicked at src/main.rs:${line}:17:\nassertion \`left == right\` failed: ${message}\n  left: "${log}"\n right: ""\nstack backtrace:\n   4: chat::main\n             at ./src/main.rs:${line}:17\n`,
    'a Python script': (log, message, line) =>
      `${log}\nTraceback (most recent call last):\n  File "/a.py", line ${line}, in <module>\n    check()\n    ~~~~~^^\nAssertionError: ${message}\n${log}\n`,
    'a Node.js script': (log, message, line) =>
      `${log}\n    at file:///a.mjs:1:1\nfile:///a.mjs:${line}\nthrow error;\n^\n\nError: ${message}\n${log}\n    at file:///a.mjs:${line}:7\n\nNode.js v26.15.0\n`,
  };

  test.each(Object.entries(RUNNERS))('errors from %s differ by message and line, but not by log', (_, print) => {
    const find = (...run: Parameters<typeof print>) => findFailure(print(...run), '', directory);
    const original = find('java.io.IOException: timed out at Client.java:7', 'lost 3 writes', 30);
    expect(original.message).toMatch(/lost 3 writes$/);
    const others = [find('elected', 'lost 2 writes', 30), find('', 'lost 3 writes', 55), find('', 'no leader', 30)];
    expect(others.map((other) => isSameTestFailure(original, other))).toEqual([true, false, false]);
  });

  test.each([
    ['lost 3 writes\n1 FAILED TEST', 'lost 2 writes\n1 FAILED TEST', true],
    ['lost 3 writes\n1 FAILED TEST', 'no leader\n1 FAILED TEST', false],
    ['kv.cc:30: Failure\n1 FAILED TEST', 'kv.cc:55: Failure\n1 FAILED TEST', false],
    ['Error: retrying\nlost a write', 'Error: retrying\nno leader', false],
    ['elected\nError: lost 3 writes\n1 FAILED TEST', 'Error: lost 2 writes\n1 FAILED TEST', true],
  ])('the outputs %j and %j are the same failure: %s', (a, b, isSame) => {
    expect(isSameTestFailure(findFailure(a, '', directory), findFailure(b, '', directory))).toBe(isSame);
  });

  test.each([
    'Error: retrying',
    'Error: retrying at client.rb:7',
    'Error: retrying\n    at file:///a.mjs:4:3',
    traceback('OSError: retrying', 'client.py'),
    'Exception in thread "pool-1" java.io.IOException: closed\n\tat Client.run(Client.java:7)',
    "thread '<unnamed>' (575) panicked at src/main.rs:3:20:\nclosed",
  ])('the logged error %j does not make later failures the same', (logged) => {
    for (const prefix of ['', '  ', 'Error: ']) {
      const find = (message: string) => findFailure(`${logged}\n${prefix}${message}\nFAILED\n`, '', directory);
      const others = ['lost 2 writes', 'no leader'].map((each) => isSameTestFailure(find('lost 3 writes'), find(each)));
      expect(others).toEqual([true, false]);
    }
  });

  test.each([
    ['got [1, -2.5] at n1 after 1m2.5s', 'got [3] at n2 after 500ms', true],
    ['<Lease at 0x7fa0> 3fa85f64-5717-4562', '<Lease at 0x7fbc> 9c1d77e0-aaaa-4b1c', true],
    ['returned "n5.1;n4.1;n4.1;"', 'returned "n4.2;"', true],
    ["leaders: ['n1', 'n2', 'n3']", "leaders: ['n2', 'n4']", true],
    ['lost put1, put2', 'lost put1, get2', false],
    ['assert [1, 2, 3, ...] == [4]', 'assert [1] == [2]', true],
    [
      'the condition was still false after 9 s of virtual time: n1 is down',
      'the condition was still false after 9 s of virtual time',
      true,
    ],
    ['2 leaders', '2 values', false],
  ])('isSameTestFailure compares "%s" with "%s": %s', (a, b, isSame) => {
    expect(isSameTestFailure({ message: a, location: '' }, { message: b, location: '' })).toBe(isSame);
  });

  test.each([
    '3 failed writes\n==== 2 failed, 1 passed in 1s ====',
    ' Test Files  1 failed\n      Tests  2 failed (2)',
    'ℹ fail 2',
    'ℹ fail 3\ntest at a.mjs:2:35\n✖ child\ntest at a.mjs:9:1\n✖ other',
    "    failureType: 'testCodeFailure'\n  failureType: 'subtestsFailed'\n  failureType: 'testCodeFailure'\n# fail 3",
    'FAIL: test_a (m.T.test_a) (n=1)\nFAIL: test_a (m.T.test_a) (n=2)\nERROR: test_b (m.T.test_b)',
    '--- FAIL: A\n    --- FAIL: A/b\n--- FAIL: B',
    'test orders ... FAILED\ntest delivers ... FAILED\n\ntest result: FAILED. 0 passed; 2 failed; 0 ignored',
    '[ERROR] Tests run: 2, Time elapsed: 0.3 s <<< FAILURE! -- in T\n[ERROR] T.a -- Time elapsed: 0.1 s <<< ERROR!\n[ERROR] T.b -- Time elapsed: 0.1 s <<< FAILURE!',
  ])('countFailedTests finds two failed tests in %j', (output) => expect(countFailedTests(output)).toBe(2));
});
