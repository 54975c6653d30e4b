// Tests how crashes are summarized. Most of the reports are the output of real programs.

import { expect, test } from 'vitest';
import {
  CrashRecorder,
  describeCrash,
  excerptOutput,
  OMISSION_MARKER,
} from '../../../src/testbed/supervisor/crash-report.js';
import { getFailureKey, summarizeFailure } from '../../../src/testbed/supervisor/process-handle.js';

const linesOf = (text: string, wall = 0) => text.split('\n').map((line) => ({ wall, text: line }));

test.each([
  [
    'a Go panic',
    `panic: runtime error: invalid memory address or nil pointer dereference
[signal SIGSEGV: segmentation violation code=0x1 addr=0x0 pc=0x48974d]

goroutine 1 [running]:
main.main()
\t/work/main.go:7 +0x6d`,
    'nil pointer dereference at main.go:7',
  ],
  [
    'a Go fatal error in the standard library',
    `fatal error: sync: unlock of unlocked mutex

goroutine 1 [running]:
internal/sync.fatal({0x4aec79?, 0x49b760?})
\t/usr/local/go/src/runtime/panic.go:1191 +0x18
internal/sync.(*Mutex).unlockSlow(0x3372ca586008, 0xffffffff)
\t/usr/local/go/src/internal/sync/mutex.go:204 +0x35
internal/sync.(*Mutex).Unlock(...)
\t/usr/local/go/src/internal/sync/mutex.go:198
sync.(*Mutex).Unlock(...)
\t/usr/local/go/src/sync/mutex.go:65
main.main()
\t/work/main.go:8 +0xd8`,
    'sync: unlock of unlocked mutex at main.go:8',
  ],
  [
    'a Go panic in a dependency',
    `panic: bad tag [recovered]
\tpanic: bad tag
go.dedis.ch/protobuf.Decode(...)
\t/go/pkg/mod/go.dedis.ch/protobuf@v1.0.11/decode.go:60 +0x1
github.com/ann/Peerster/net.Read()
\t/go/src/github.com/ann/Peerster/net/read.go:21 +0x2`,
    'bad tag at read.go:21',
  ],
  [
    'chained Python exceptions',
    `Traceback (most recent call last):
  File "/work/a.py", line 5, in <module>
    f()
  File "/work/a.py", line 4, in f
    except KeyError: json.loads('x')
                     ^^^^^^^^^^^^^^^
  File "/usr/lib/python3.11/json/__init__.py", line 346, in loads
    return _default_decoder.decode(s)
           ^^^^^^^^^^^^^^^^^^^^^^^^^^
  File "/usr/lib/python3.11/json/decoder.py", line 337, in decode
    obj, end = self.raw_decode(s, idx=_w(s, 0).end())
               ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^
  File "/usr/lib/python3.11/json/decoder.py", line 355, in raw_decode
    raise JSONDecodeError("Expecting value", s, err.value) from None
json.decoder.JSONDecodeError: Expecting value: line 1 column 1 (char 0)`,
    'json.decoder.JSONDecodeError: Expecting value: line 1 column 1 (char 0) at a.py:4',
  ],
  [
    'a Python syntax error',
    `  File "/work/b.py", line 1
    def f(:
          ^
SyntaxError: invalid syntax`,
    'SyntaxError: invalid syntax at b.py:1',
  ],
  [
    'a Rust panic',
    `thread 'main' (3063) panicked at a.rs:1:50:
index out of bounds: the len is 0 but the index is 1`,
    'index out of bounds: the len is 0 but the index is 1 at a.rs:1',
  ],
  ['a panic from an old Rust version', `thread 'main' panicked at 'no peer', src/main.rs:4:5`, 'no peer at main.rs:4'],
  [
    'a wrapped JVM exception',
    `Exception in thread "main" java.lang.RuntimeException: java.lang.NumberFormatException: For input string: "x"
\tat A.main(A.java:1)
Caused by: java.lang.NumberFormatException: For input string: "x"
\tat java.base/java.lang.NumberFormatException.forInputString(NumberFormatException.java:67)
\tat java.base/java.lang.Integer.parseInt(Integer.java:668)
\tat java.base/java.lang.Integer.parseInt(Integer.java:786)
\tat A.main(A.java:1)`,
    'NumberFormatException: For input string: "x" at A.java:1',
  ],
  [
    'a Node.js error in a built-in module',
    `node:fs:573
  return binding.open(
                 ^

Error: ENOENT: no such file or directory, open '/nope'
    at Object.openSync (node:fs:573:18)
    at Object.readFileSync (node:fs:452:35)
    at f (/work/a.js:1:29)
    at Object.<anonymous> (/work/a.js:2:1)
  errno: -2,
  code: 'ENOENT',
  syscall: 'open',
  path: '/nope'
}

Node.js v20.20.2`,
    "Error: ENOENT: no such file or directory, open '/nope' at a.js:1",
  ],
  [
    'an error in an ES module',
    `file:///work/b.mjs:2
a.b
  ^

TypeError: Cannot read properties of null (reading 'b')
    at file:///work/b.mjs:2:3

Node.js v20.20.2`,
    "TypeError: Cannot read properties of null (reading 'b') at b.mjs:2",
  ],
  [
    'a JVM exception without a package',
    'Exception in thread "main" BadPacket: too short\n\tat Main.read(Main.java:3)',
    'BadPacket: too short at Main.java:3',
  ],
  [
    'a thrown JavaScript string',
    `
/work/c.js:1
throw "boom"
^
boom
(Use \`node --trace-uncaught ...\` to show where the exception was thrown)

Node.js v20.20.2`,
    'boom at c.js:1',
  ],
  [
    'a JSON error in Node.js',
    `<anonymous_script>:1
x
^

SyntaxError: Unexpected token 'x', "x" is not valid JSON
    at JSON.parse (<anonymous>)
    at Object.<anonymous> (/work/d.js:1:6)

Node.js v20.20.2`,
    'SyntaxError: Unexpected token \'x\', "x" is not valid JSON at d.js:1',
  ],
])("describeCrash finds the cause and the program's own frame in %s", (_, report, summary) => {
  expect(describeCrash(linesOf(`PEERS\n${report}`), undefined)).toBe(summary);
});

test('describeCrash names a fault signal, and does not treat a termination as a crash', () => {
  expect(describeCrash([], 'SIGSEGV')).toBe('segmentation fault (SIGSEGV)');
  expect(describeCrash(linesOf('terminate called after throwing\n  what():  no peer'), 'SIGABRT')).toBe('no peer');
  expect(describeCrash(linesOf('panic: recovered'), 'SIGKILL')).toBeUndefined();
});

test('describeCrash ignores an error that the program survived', () => {
  expect(describeCrash([...linesOf('panic: recovered'), ...linesOf('bye', 10_000)], undefined)).toBeUndefined();
});

test('the excerpt of a long dump shows the cause and the location, and marks each omission', () => {
  const runtime = 'runtime.throw()\n\t/usr/local/go/src/runtime/panic.go:1\n';
  const dump = `fatal error: concurrent map writes\n${runtime.repeat(10)}main.add()\n\t/work/main.go:9\n${runtime.repeat(500)}`;
  const recorder = new CrashRecorder();
  recorder.add(dump.split('\n'));
  const lines = recorder.restore(linesOf(dump, Date.now()).slice(-200));
  expect(describeCrash(lines, undefined)).toBe('concurrent map writes at main.go:9');
  const excerpt = excerptOutput(lines, 23);
  expect(excerpt[0]).toBe('fatal error: concurrent…');
  expect(excerpt.slice(-4)).toEqual([OMISSION_MARKER, 'main.add()', '\t/work/main.go:9', OMISSION_MARKER]);
});

test.each([
  ['n1 crashed: nil map at main.go:3; last output:\n  panic: nil map', 'Crashed: nil map at main.go:3'],
  [
    'the node exited: exit status 1; last output:\n  no route\n  PEERS 127.0.0.1:5000',
    'Exited with status 1 after printing "no route"',
  ],
  ['n1 exited before it was ready: exit status 0; no output', 'Exited before it was ready with status 0; no output'],
])('summarizeFailure leads with the cause of %j', (message, headline) => {
  expect(summarizeFailure(message)).toBe(headline);
});

test('getFailureKey ignores the node and the values in a message, but not the location', () => {
  const key = getFailureKey('n1 crashed: index out of range [3] at main.go:7');
  expect(getFailureKey('the node crashed: index out of range [12] at main.go:7')).toBe(key);
  expect(getFailureKey('n1 crashed: index out of range [3] at main.go:8')).not.toBe(key);
});
