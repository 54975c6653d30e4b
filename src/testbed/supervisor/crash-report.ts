// Finds the cause of a crash in a program's output, and selects the output lines that an error message quotes.
//
// Each runtime has a `CrashFormat`, which recognizes its crash report and lists the stack frames, innermost first. The
// location of a crash is the first frame that belongs to neither the runtime nor a third-party library.
//
// The formats cover Go, Python, Rust, Node.js, the JVM and fatal signals. For any other exit, the program's last
// message is quoted.
// cspell:ignore gaierror kotlinx fasterxml

import { ellipsize } from '../../text/format.js';
import type { OutputLine } from './protocol.js';

/** A piece of information from a crash report, with the index of the line that contains it. */
interface Finding {
  readonly text: string;
  readonly index: number;
}

interface CrashFormat {
  /** Matches the first line of a report. */
  readonly start: RegExp;
  /** Returns the error message of the report that begins with `lines[0]`, or undefined if `lines` is not a report. */
  readonly findCause: (lines: readonly string[]) => Finding | undefined;
  /** Matches a line that names a source location, and captures the file and the line number. */
  readonly frame?: RegExp;
  /** Matches the frames of the runtime and of libraries. The input is the preceding line, a newline and the frame. */
  readonly library?: RegExp;
  /** Whether the report lists the innermost frame last. */
  readonly isReversed?: boolean;
}

/** Returns the first capture group of the first line that matches `pattern`, starting at index `from`. */
function findLine(lines: readonly string[], pattern: RegExp, from = 0): Finding | undefined {
  const index = lines.findIndex((line, at) => at >= from && pattern.test(line));
  return index < 0 ? undefined : { text: pattern.exec(lines[index] as string)?.[1] ?? '', index };
}

/** Top-level packages of the Go standard library that can appear in a stack trace. */
const GO_STANDARD_PACKAGES =
  'bufio|bytes|compress|container|context|crypto|encoding|errors|flag|fmt|hash|internal|io|log|maps|math|net|os|path|' +
  'reflect|regexp|runtime|slices|sort|strconv|strings|sync|syscall|time|unicode';

const GO: CrashFormat = {
  start: /^(panic|fatal error): |http: panic serving /,
  findCause: (lines) =>
    findLine(
      lines,
      /(?:^panic|^fatal error|panic serving \S+): (?:runtime error: )?(?:invalid memory address or )?(.*?)(?: \[recovered.*\])?$/,
    ),
  frame: /^\t(.+\.go):(\d+)/,
  library: new RegExp(
    String.raw`^(created by )?(panic\(|(${GO_STANDARD_PACKAGES})[./])|/vendor/|@v\d|dedis\S*/protobuf/`,
  ),
};

const PYTHON: CrashFormat = {
  start: /^Traceback \(most recent call last\):|^ {2}File ".*", line \d+$/,
  findCause: (lines) => findLine(lines, /^((?:\w+\.)*(?:[A-Z]\w*[a-z]\w*|error|timeout|gaierror)(?:: .*)?)$/),
  frame: /^ {2}File "(.+)", line (\d+)/,
  library: /\n {2}File "(<|.*\/(lib(64)?\/python[\d.]+|(site|dist)-packages)\/)/,
  isReversed: true,
};

const RUST: CrashFormat = {
  start: /^thread '.*'( \(\d+\))? (panicked at|has overflowed its stack)/,
  // Since Rust 1.73, the message is on the line after the location.
  findCause: (lines) =>
    lines[0]?.endsWith(':') === true
      ? findLine(lines, /(.+)/, 1)
      : findLine(lines, /(?:panicked at '|has (?=overflowed))(.*?)(?:', \S+)?$/),
  frame: /(?:at|',) (\S+\.rs):(\d+)/,
  library: /\n.*(\/rustc\/|[ /]library\/(std|core|alloc)\/|\/registry\/src\/|\/vendor\/)/,
};

const JVM: CrashFormat = {
  // Each "Caused by" line starts a new report, so that the root cause is reported instead of its wrappers.
  start: /^(Exception in thread ".*" [\w$]|Caused by: [\w$]+\.)/,
  findCause: (lines) => findLine(lines, /^(?:Exception in thread ".*?"|Caused by:) (?:[\w$]+\.)*(.*)/),
  frame: /^\s+at .*\((\S+):(\d+)\)/,
  library: /\n\s+at (\S+\/)?(javax?|jdk|sun|kotlinx?|scala|clojure|com\.(sun|google|fasterxml)|io\.netty|org\.json)\./,
};

const NODE: CrashFormat = {
  // A report starts with the location of the throw statement, its source line, and a line of carets.
  start: /^(file:\/\/|\/|node:|<anonymous_script>|\[eval\]|undefined).*(?<!:\d+):\d+$/,
  findCause: (lines) => {
    const isReport = lines.some((line) => line.startsWith('Node.js v'));
    return isReport ? findLine(lines, /^(\S.*?)(?: \{)?$/, (findLine(lines, /^\s*\^+$/)?.index ?? 1) + 1) : undefined;
  },
  frame: /^(?:\s+at (?:.*\()?)?((?:file:\/\/)?\/.+?):(\d+)(?::\d+\)?(?: \{)?)?$/,
  library: /\n.*\/node_modules\//,
};

/** Fatal errors without a usable stack trace: an exhausted V8 heap and an uncaught C++ exception. */
const ABORT: CrashFormat = {
  start: /^(FATAL ERROR: |terminate called )/,
  findCause: (lines) =>
    findLine(lines, /^ {2}what\(\): +(.*)/) ?? findLine(lines, /^(?:FATAL ERROR: (?:.* - )?|(?=terminate))(.*)/),
};

const CRASH_FORMATS = [GO, PYTHON, RUST, JVM, NODE, ABORT];

/** Maximum number of characters of a line to inspect. The limit bounds the time that the patterns take. */
const MAX_INSPECTED_CHARS = 500;
/** Maximum length of the error message in the summary of a crash, in characters. */
const MAX_CAUSE_CHARS = 160;
/**
 * Maximum time between the start of a crash report and the program's last output, in milliseconds. An older report
 * describes an error that the program survived.
 */
export const MAX_REPORT_AGE_MS = 2_000;

interface Crash {
  /** The error and its location, for example `nil pointer dereference at main.go:133`. */
  readonly summary: string;
  /** Indexes of the lines that contain the start of the report, the error and the location. */
  readonly keyLines: readonly [start: number, ...others: number[]];
}

/** Returns the crash that the end of a program's output reports, or undefined if there is no crash report. */
export function findCrash(output: readonly OutputLine[]): Crash | undefined {
  const lines = output.map(({ text }) => text.slice(0, MAX_INSPECTED_CHARS).trimEnd());
  const oldest = (output.at(-1)?.wall ?? 0) - MAX_REPORT_AGE_MS;
  const crashes = CRASH_FORMATS.flatMap((format) => {
    const start = lines.findLastIndex((line) => format.start.test(line));
    return start < 0 || (output[start] as OutputLine).wall < oldest ? [] : (parseCrash(format, lines, start) ?? []);
  });
  return crashes.toSorted((a, b) => a.keyLines[0] - b.keyLines[0]).at(-1);
}

function parseCrash(format: CrashFormat, lines: readonly string[], start: number): Crash | undefined {
  const report = lines.slice(start);
  const cause = format.findCause(report);
  if (cause === undefined) return undefined;
  const frames = report.flatMap((line, index): Finding | [] => {
    const [, file, number] = format.frame?.exec(line) ?? [];
    if (file === undefined || format.library?.test(`${report[index - 1] ?? ''}\n${line}`) === true) return [];
    return { text: `${file.slice(file.lastIndexOf('/') + 1)}:${number}`, index };
  });
  const frame = frames.at(format.isReversed === true ? -1 : 0);
  // Go prints the function above its location, and Python prints the source line below it.
  const context = frame === undefined ? [] : [frame.index, frame.index + (format.isReversed === true ? 1 : -1)];
  return {
    summary: `${ellipsize(cause.text, MAX_CAUSE_CHARS)}${frame === undefined ? '' : ` at ${frame.text}`}`,
    keyLines: [start, ...[cause.index, ...context].map((index) => start + Math.max(0, index))],
  };
}

/** Descriptions of the signals with which the operating system ends a faulty program. */
const FAULT_SIGNALS: Readonly<Record<string, string>> = {
  SIGSEGV: 'segmentation fault',
  SIGBUS: 'invalid memory access',
  SIGFPE: 'arithmetic error, such as a division by zero',
  SIGILL: 'illegal instruction',
  SIGABRT: 'aborted',
};

/**
 * Describes why a program crashed. Returns undefined if the program exited without a crash report or was terminated by
 * another process.
 */
export function describeCrash(output: readonly OutputLine[], signal: string | undefined): string | undefined {
  if (signal === undefined) return findCrash(output)?.summary;
  const fault = FAULT_SIGNALS[signal];
  // Several runtimes abort after they have printed a report.
  const reported = signal === 'SIGABRT' ? findCrash(output)?.summary : undefined;
  return reported ?? (fault && `${fault} (${signal})`);
}

/** The line that stands for omitted output. */
export const OMISSION_MARKER = '[… lines omitted …]';

/** Number of lines that `CrashRecorder` retains from the start of a report. */
const MAX_RECORDED_LINES = 60;

/**
 * Retains the start of the most recent crash report. The start contains the cause, and a dump of all goroutines or a
 * stack overflow can push it out of the retained output.
 */
export class CrashRecorder {
  private head: OutputLine[] = [];

  add(lines: readonly string[]): void {
    for (const line of lines) {
      const text = line.slice(0, MAX_INSPECTED_CHARS);
      const isStart = GO.start.test(text) || JVM.start.test(text) || RUST.start.test(text);
      if (isStart) this.head = [];
      if (isStart || (this.head.length > 0 && this.head.length < MAX_RECORDED_LINES))
        this.head.push({ wall: Date.now(), text });
    }
  }

  /** Returns the last output lines, preceded by the start of a recent crash report if they do not include it. */
  restore(tail: readonly OutputLine[]): readonly OutputLine[] {
    const [first] = this.head;
    if (first === undefined || first.wall < (tail.at(-1)?.wall ?? 0) - MAX_REPORT_AGE_MS) return tail;
    if (tail.some(({ text }) => text.startsWith(first.text))) return tail;
    return [...this.head, { wall: first.wall, text: OMISSION_MARKER }, ...tail];
  }
}

/** Maximum number of lines in an excerpt, including the omission markers. */
export const MAX_EXCERPT_LINES = 12;

/**
 * Selects the output lines for an error message: the start of a crash report with its cause and location, or otherwise
 * the last lines. Omitted lines and truncated lines are marked.
 */
export function excerptOutput(output: readonly OutputLine[], maxLineChars: number): readonly string[] {
  const lines = output.map(({ text }) => ellipsize(text, maxLineChars));
  if (lines.length <= MAX_EXCERPT_LINES) return lines;
  const { keyLines = [] } = findCrash(output) ?? {};
  const [start = lines.length - MAX_EXCERPT_LINES + 1] = keyLines;
  for (let end = start + MAX_EXCERPT_LINES; ; end--) {
    const isShown = (at: number) => (at >= start && at < end) || keyLines.some((key) => key === at);
    const excerpt = lines.flatMap((line, at) => {
      if (isShown(at)) return line;
      return at === 0 || isShown(at - 1) ? OMISSION_MARKER : [];
    });
    if (excerpt.length <= MAX_EXCERPT_LINES) return excerpt;
  }
}
