// Determines how a test has failed, so that shrinking does not drift from one bug to another.
//
// The pytest and Vitest fixtures send the test's error to the server for the diagram. Go's testing package does not reveal
// the error, and other test runners have no fixtures, so their output is searched instead. If the search recognizes no error,
// two runs count as equal only if their whole output is equal apart from numbers.
//
// A test can also log an error, such as `Error: retrying`, and then fail for another reason. Unless a test runner or a runtime
// has reported the error as the failure, all output after the error must therefore be equal too.

import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';

export interface TestFailure {
  /** The first line of the error. */
  readonly message: string;
  /** The file and line that raised the error, or an empty string if the output does not show them. */
  readonly location: string;
  /** Further output that must match, because the message and the location may not identify the failure. */
  readonly context?: string;
  /** Set if the output has no known error. `message` is then its last line. */
  readonly isUnrecognized?: boolean;
}

/** Patterns for the error in the output of pytest, node:test as TAP, Rust, Maven, Java and JavaScript, in this order. */
const MESSAGE_PATTERNS = [
  /^E {2,}(\S.*)/m,
  /^ +error: (?:\|-\n +)?(.+)/m,
  /^thread .* panicked at .*:\n(.+)/m,
  / <<< (?:FAILURE|ERROR)!\n(.+)/,
  /^(?:Exception in thread ".*?" |[ \t]*(?:=> )?(?=[a-z][\w.]+\.Assertion\w*Error))(.+)/m,
  /^[ \t]*((?:panic|[\w.]*(?:Error|Exception))(?: \[\w+\])?: .*)/m,
];
/** Patterns for the start of the report of Vitest, node:test, TAP and unittest, and of an uncaught error in Node.js. */
const REPORT_PATTERNS = [
  /^(?:⎯+ (?:Failed Tests \d+|Unhandled Errors) ⎯+$|✖ failing tests:$| *not ok \d|={70}\n(?:FAIL|ERROR): )/m,
  /\n *\^+\n(?![^]*?\n *\^+\n)(?=[^]*\nNode\.js v[\d.]+\s*$)/,
];
/** Matches a source location in any language, for example `Register.java:30`. */
const LOCATION_PATTERN = /(?<![\w-])[\w-]+\.[a-z]+:(?:line )?\d+/g;
/** Patterns for a frame in the output of Vitest and in a JavaScript stack trace. */
const JAVASCRIPT_FRAME_PATTERNS = [
  /^ ❯ (?:.* )?(\S+:\d+):\d+$/gm,
  /^ +(?:at (?:async )?|\S.* \()(?:.* \()?(\S+\.[cm]?[jt]sx?:\d+):\d+\)?(?: \{)?$/gm,
];
/** Matches the paths of Node.js, of installed packages and of a client that is linked from a clone. */
const JAVASCRIPT_LIBRARY_PATTERN = /^node:|node_modules|clients[\\/]typescript[\\/]src[\\/]|dist[\\/]library[\\/]/;
/** Matches the frames and the error of a Python traceback. */
const TRACEBACK_PATTERN = /^Traceback \(most recent call last\):\n((?: .*\n)*)(.+)/gm;
/** Matches the text before a traceback whose error was caused by the previous error. */
const TRACEBACK_LINK_PATTERN = /\n\n(The above exception was|During handling of) .*\n\n$/;
/** Matches the traceback of the first error in a Python exception group. */
const GROUP_MEMBER_PATTERN = /^ +\+-\+-+ 1 -+\n( +\| Traceback .*\n(?: +\| .*\n)+)/m;
const PYTHON_LIBRARY_PATTERN = /^<frozen |[\\/](lib(64)?[\\/]python[\d.]+|Lib)[\\/]/;
/** Matches the paths of the Python client and of the packages that call it or that it calls. */
const PYTHON_HARNESS_PATTERN = /(python[\\/]src|-packages)[\\/](peerster|pytest_peerster|grpc|_pytest|pluggy)[\\/]/;

/**
 * Finds the failure of a command that has exited with an error.
 *
 * @param testError The error that the fixtures have sent to the server, or an empty string.
 * @param directory The working directory of the test's server, which contains the source files of a Go test.
 */
export function findFailure(output: string, testError: string, directory: string): TestFailure {
  const goFailure = /^--- FAIL: /m.test(output) ? findGoFailure(output, directory) : undefined;
  if (goFailure !== undefined) return goFailure;
  const reportAt = REPORT_PATTERNS.map((pattern) => output.search(pattern)).find((index) => index >= 0);
  const report = output.slice(reportAt);
  const error = MESSAGE_PATTERNS.map((pattern) => pattern.exec(report)).find(Boolean);
  const lastLine = output.trim().split('\n').at(-1) ?? '';
  // pytest's own report takes precedence over the tracebacks that the test has logged.
  const isPytest = /^E {2,}\S/m.test(output);
  const python = isPytest ? undefined : findPythonFailure(report);
  const message = testError.split('\n')[0] || (python?.message ?? error?.[1]);
  // An asyncio TaskGroup wraps every error in an exception group with the same message. Use the wrapped error instead,
  // or different failures would look the same.
  const member = /ExceptionGroup|^ +\+-+$/.test(message ?? lastLine)
    ? GROUP_MEMBER_PATTERN.exec(output)?.[1]
    : undefined;
  const wrapped = findPythonFailure(member?.replaceAll(/^ +\| /gm, '') ?? '');
  if (wrapped !== undefined) return { message: wrapped.message, location: wrapped.location };
  const location = python?.location || (findPytestLocation(output) ?? findJavaScriptLocation(report) ?? '');
  const listLocations = (text: string) => [...new Set(text.match(LOCATION_PATTERN))].join();
  if (message === undefined) {
    const context = listLocations(output) + withoutNumbers(output);
    return { message: lastLine || 'the command fails without output', location, context, isUnrecognized: true };
  }
  const isReported = reportAt !== undefined || isPytest || python?.isUncaught === true;
  if (testError !== '' || (isReported && location !== '')) return { message, location };
  const errorAt = Math.min(error?.index ?? Infinity, python?.index ?? Infinity);
  // The values of Rust's `assert_eq!` continue the message, of which only the first line counts.
  const rest = report.slice(errorAt).replaceAll(/^ +(?:left|right): .*/gm, '');
  return { message, location, context: listLocations(rest) + withoutNumbers(rest) };
}

/** Returns the innermost frame of the user's code, or else of a third-party package, for example in its background task. */
function choosePythonFrame(locations: readonly string[]): string | undefined {
  const frames = locations.filter((each) => !PYTHON_HARNESS_PATTERN.test(each));
  return (
    frames.findLast((each) => !PYTHON_LIBRARY_PATTERN.test(each)) ??
    frames.findLast((each) => /-packages[\\/]/.test(each))
  );
}

/** Prefers the cause of an error, because the event loop wraps the error of a handler. */
function findPytestLocation(output: string): string | undefined {
  const [report = ''] = (output.split(/^=+ FAILURES =+$/m).at(-1) ?? '').split(/^-+ Captured /m);
  const chain = report.split(/^During handling of the above exception/m).at(-1) ?? '';
  return chain
    .split(/^The above exception was the direct cause/m)
    .map((traceback) => choosePythonFrame(traceback.match(/^(?!E |>)\S[^\n=<]*?\.py:\d+(?=:( |$))/gm) ?? []))
    .find(Boolean);
}

/** Returns the innermost frame of the user's code, and prefers the cause of an error. */
function findJavaScriptLocation(output: string): string | undefined {
  const errors = output.split(/^(?:Caused by| +\[?cause\]?): /m).toReversed();
  return JAVASCRIPT_FRAME_PATTERNS.flatMap((pattern) => errors.flatMap((error) => [...error.matchAll(pattern)]))
    .map(([, location = '']) => location)
    .find((location) => !JAVASCRIPT_LIBRARY_PATTERN.test(location));
}

interface PythonFailure extends TestFailure {
  /** Position of the first traceback in the output. */
  readonly index: number | undefined;
  /** Whether the last traceback starts at the top of the program. A logged traceback starts at its `except` clause. */
  readonly isUncaught: boolean;
}

/** Reads the last traceback. Its location is the innermost line of the user's code in the first of the chained errors. */
function findPythonFailure(output: string): PythonFailure | undefined {
  const tracebacks = [...output.matchAll(TRACEBACK_PATTERN)];
  const cause = tracebacks.findLast(
    ({ index }) => !TRACEBACK_LINK_PATTERN.test(output.slice(Math.max(0, index - 100), index)),
  );
  const frames = [...(cause?.[1] ?? '').matchAll(/^ {2}File "(.+)", line (\d+)/gm)];
  const location = choosePythonFrame(frames.map(([, path, line]) => `${path}:${line}`)) ?? '';
  const [, stack = '', message] = tracebacks.at(-1) ?? [];
  const isUncaught = /^.*, in (?:<module>|_run_module_as_main)\n/.test(stack);
  return message === undefined ? undefined : { message, location, index: tracebacks[0]?.index, isUncaught };
}

/** Go prints errors and log lines alike, so the source line of each entry decides which of them is the failure. */
function findGoFailure(output: string, directory: string): TestFailure | undefined {
  const entries = Array.from(output.matchAll(/^ {4,}([\w.-]+\.go:\d+): *(?:\n\s+)?(.*)/gm), (match) => {
    const [, location = '', message = ''] = match;
    return { message, location, source: readSourceLine(location, directory) };
  });
  const isFromFixture = (message: string) =>
    /^(peerster: |timeline\b|links: |race schedule: |random faults: |application clock |last output of |seed .*; reproduce with: |shrink with: )/.test(
      message,
    );
  const candidates = entries.filter(({ message, source }) => !isFromFixture(message) && !/\.Logf?\(/.test(source));
  const error = candidates.find(({ source }) => /\.(Error|Fatal)f?\(|\b(assert|require)\./.test(source));
  const panic = /^panic: .*/m.exec(output)?.[0];
  if (error === undefined && panic !== undefined) return { message: panic, location: findPanicLocation(output) ?? '' };
  const entry = error ?? candidates.at(-1);
  // The Go client's event loop turns the panic of a handler into an error with a stack trace. Take the location from
  // that trace, which shows where the handler panicked.
  const panicLocation = entry?.message.includes('panic: ') ? findPanicLocation(output) : undefined;
  return entry && { message: entry.message, location: panicLocation ?? entry.location };
}

/** Returns the innermost frame below a panic that is outside Go's standard library and the client. */
function findPanicLocation(output: string): string | undefined {
  const frames = Array.from(output.matchAll(/^ *\t(.+\.go:\d+)(?: \+0x\w+)?$/gm), ([, location = '']) => location);
  const start = frames.findIndex((frame) => frame.includes('runtime/panic.go:'));
  const root = frames[start]?.split('runtime/panic.go:')[0];
  // With -trimpath, the paths of the standard library have no common prefix.
  const isUserFrame = (frame: string) => !frame.startsWith(root || 'runtime/') && !/\/clients\/go[/@]/.test(frame);
  return root === undefined ? undefined : frames.slice(start).find(isUserFrame);
}

/** Returns the code at a location such as `a.py:7`, or an empty string if the file cannot be read. */
export function readSourceLine(location: string, directory: string): string {
  const [, file = '', line] = /^(.*):(\d+)$/.exec(location) ?? [];
  try {
    const path = file.startsWith('file:') ? new URL(file) : resolve(directory, file);
    return readFileSync(path, 'utf8').split('\n')[Number(line) - 1]?.trim() ?? '';
  } catch {
    return '';
  }
}

/** Reports whether two failures have the same location and context, and the same message apart from numbers. */
export function isSameTestFailure(a: TestFailure, b: TestFailure): boolean {
  const normalize = ({ message }: TestFailure) => withoutNumbers(withoutNetworkState(message));
  return a.location === b.location && a.context === b.context && normalize(a) === normalize(b);
}

/** If a loop's `run_until` times out, the clients append the state of the network, which depends on every fault. */
function withoutNetworkState(message: string): string {
  return message.replace(/(the condition was still false after .*? time).*/, '$1');
}

/**
 * Replaces each number, address, hexadecimal ID and duration with a placeholder. A list of numbers or of numbered names,
 * such as `n1, n3`, is reduced to one element, because its length is a number too.
 */
function withoutNumbers(message: string): string {
  return message
    .replaceAll(/\b0x[\da-f]+\b|\b(?=[a-f-]*\d)[\da-f][\da-f-]{7,}\b|-?\d+(\.\d+)?(e[+-]?\d+)?/gi, '#')
    .replaceAll(/#( ?[nµm]?s|[mh])(?![a-z])/g, '#')
    .replaceAll(', ...', '') // pytest abbreviates long lists.
    .replaceAll(/#(,? ?#)+/g, '#')
    .replaceAll(/([\w'"]{0,20}#[\w'"]{0,20})(?:[,;]? ?\1)+/g, '$1');
}

/** Returns the number of failed tests according to the report of pytest, unittest, Vitest, node:test, Go, Cargo or Maven. */
export function countFailedTests(output: string): number {
  // The summary of node:test also counts the parents of a failed subtest.
  const leaves = output.match(/^ +failureType: '(?!subtestsFailed|cancelledByParent)|^test at .+:\d+:\d+$/gm);
  if (leaves !== null) return leaves.length;
  const summary = /^(?:(?:=+ )?(?=.* in [\d.]+s\b)| +Tests +)(\d+) failed\b|^[#ℹ] fail (\d+)$/m.exec(output);
  if (summary !== null) return Number(summary[1] ?? summary[2]);
  // A unittest test has one heading for each failed subtest, and another heading if its cleanup fails.
  const headings =
    /^--- FAIL: \S+|(?<=^(?:FAIL|ERROR): )\w+ \(\w+\.[\w.]+\)|^test .* \.{3} FAILED$|^\[ERROR\] .* <<< (?:FAILURE|ERROR)!$/gm;
  return new Set(output.match(headings)).size;
}
