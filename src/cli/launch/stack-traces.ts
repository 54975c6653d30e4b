// Rewrites positions in `error.stack` from the built files to the sources, for example `src/core/node.ts:123:5`.
//
// Node's --enable-source-maps parses a whole source map when it loads a file, which takes several times as long as
// starting a node. This module reads a map when a stack is first accessed, and decodes only the sections that the stack
// refers to. See docs/design/start-up.md.
import { errorMonitor } from 'node:events';
import { readFileSync } from 'node:fs';
import { SourceMap, type SourceMapPayload } from 'node:module';
import { basename } from 'node:path';
import type { Worker } from 'node:worker_threads';
import type { InlineWorker } from '../../system/inline-worker.js';

/** Section of an index source map (ECMA-426), as written by scripts/build/source-map.mjs. */
interface Section {
  readonly offset: { readonly line: number };
  readonly map: SourceMapPayload;
  decoded?: SourceMap;
}

/** Cache of source map sections, keyed by the path of the built file. */
const sectionsByFile = new Map<string, readonly Section[]>();

/**
 * Installs a hook that maps stack frames in the launcher and the bundle to source positions. Each file's source map
 * must be next to the file, with the extension `.map` appended.
 */
export function installStackTraceMapping(launcherPath: string, bundlePath: string): void {
  // Node's own formatter adds error codes to the first line. Early releases of Node.js 20 do not expose it.
  // oxlint-disable-next-line typescript/unbound-method -- the formatter does not use `this`
  const format = Error.prepareStackTrace ?? formatStack;
  Error.prepareStackTrace = (error, frames) => {
    const stack: unknown = format(error, frames);
    if (typeof stack !== 'string') return stack;
    return mapFrames(mapFrames(stack, basename(bundlePath), bundlePath), launcherPath, launcherPath);
  };
  process.on('worker', (worker: Worker | InlineWorker) => {
    if (!('source' in worker)) return;
    worker.on(errorMonitor, (error: unknown) => {
      if (error instanceof Error && error.stack !== undefined) {
        // On Node.js 22 and later, the stack of an error from a worker is read-only.
        Reflect.defineProperty(error, 'stack', { value: mapWorkerFrames(error.stack, worker.source, bundlePath) });
      }
    });
  });
}

function formatStack(error: Error, frames: readonly NodeJS.CallSite[]): string {
  // oxlint-disable-next-line typescript/no-base-to-string -- a CallSite has its own toString()
  return [Error.prototype.toString.call(error), ...frames].join('\n    at ');
}

/** Rewrites the stack frames that refer to `scriptName` to source positions, using the source map for `file`. */
function mapFrames(stack: string, scriptName: string, file: string): string {
  return replacePositions(stack, scriptName, (line, column) => findSourcePosition(file, line, column));
}

/** Rewrites an inline worker's stack frames to source positions by locating the worker's code in the bundle. */
function mapWorkerFrames(stack: string, source: string, bundlePath: string): string {
  const bundle = readOptionalFile(bundlePath) ?? '';
  const start = bundle.indexOf(source);
  if (start < 0) return stack;
  const precedingLines = bundle.slice(0, start).split('\n');
  const startColumn = precedingLines.at(-1)?.length ?? 0;
  return replacePositions(stack, '[worker eval]', (line, column) => {
    const lineInSource = line - 1; // The source starts on the second line of the worker's script.
    if (lineInSource < 0 || lineInSource >= source.split('\n').length) return undefined;
    const columnInBundle = lineInSource === 0 ? startColumn + column : column;
    return findSourcePosition(bundlePath, precedingLines.length - 1 + lineInSource, columnInBundle);
  });
}

/**
 * Calls `replace` for each `file:line:column` position in a stack trace, passing a zero-based line and column. If
 * `replace` returns a string, that string replaces the position.
 */
function replacePositions(
  stack: string,
  file: string,
  replace: (line: number, column: number) => string | undefined,
): string {
  if (!stack.includes(file)) return stack;
  const pattern = new RegExp(`${file.replace(/[^\w/]/g, '[\\$&]')}:(\\d+):(\\d+)`, 'g');
  return stack.replace(pattern, (position, line, column) => replace(line - 1, column - 1) ?? position);
}

/** Returns the source position, relative to the repository root, of a zero-based position in a built file. */
function findSourcePosition(file: string, line: number, column: number): string | undefined {
  const section = readSections(file).findLast(({ offset }) => offset.line <= line);
  if (section === undefined) return undefined;
  section.decoded ??= new SourceMap(section.map);
  const entry = section.decoded.findEntry(line - section.offset.line, column);
  if (!('originalSource' in entry)) return undefined;
  return `${entry.originalSource.replace(/^\.\.\//, '')}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
}

/**
 * Reads the sections of a source map. Returns an empty list if the map is missing or corrupt, because accessing
 * `error.stack` must never throw.
 */
function readSections(file: string): readonly Section[] {
  let sections = sectionsByFile.get(file);
  if (sections === undefined) {
    try {
      sections = (JSON.parse(readFileSync(`${file}.map`, 'utf8')) as { sections?: Section[] }).sections ?? [];
    } catch {
      sections = [];
    }
    sectionsByFile.set(file, sections);
  }
  return sections;
}

function readOptionalFile(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
}
