// Inspects the source code of a custom strategy without running it.

import { javascriptLanguage } from '@codemirror/lang-javascript';
import type { StrategyError } from './evaluate.js';

/** Converts an ES module to a function body that assigns its exports to `exports`. Line numbers are preserved. */
export function toScript(source: string): string {
  return source
    .replace(/(^|;\s*|^[ \t]+)export default\b/m, '$1exports.default =')
    .replace(/(^|;\s*|^[ \t]+)export const (\w+)\s*=/gm, '$1const $2 = exports.$2 =');
}

/**
 * Resolves to the first syntax error in a strategy, or to undefined if there is none.
 *
 * The browser's own parser does the check, so the result always agrees with a run. The page's Content Security Policy
 * forbids `new Function`, so the code is loaded as a worker. It never executes because the first statement throws.
 */
export function findSyntaxError(source: string): Promise<StrategyError | undefined> {
  const url = URL.createObjectURL(new Blob([`"use strict";throw "parsed";${toScript(source.trimEnd())}`]));
  const worker = new Worker(url);
  return new Promise((resolve) => {
    worker.addEventListener('error', (event) => {
      event.preventDefault();
      worker.terminate();
      URL.revokeObjectURL(url);
      // The HTML standard, which Firefox follows, reports a script that cannot be parsed without a message or a line.
      if (!(event instanceof ErrorEvent)) return resolve(locateSyntaxError(toScript(source.trimEnd())));
      const message = /SyntaxError.*/.exec(event.message)?.[0];
      resolve(message === undefined ? undefined : { message, line: event.lineno });
    });
  });
}

/** Locates a syntax error with the editor's parser, which misses some errors, such as a duplicate declaration. */
function locateSyntaxError(script: string): StrategyError {
  const cursor = javascriptLanguage.parser.parse(script).cursor();
  while (cursor.next()) {
    if (!cursor.type.isError && !/^((Import|Export)Declaration|Type.*)$/.test(cursor.name)) continue;
    const { 0: token = '', index = 0 } = /\w+|\S/.exec(script.slice(cursor.from)) ?? {};
    const line = script.slice(0, cursor.from + index).split('\n').length;
    return { message: `SyntaxError: unexpected ${token === '' ? 'end of the code' : `"${token}"`}`, line };
  }
  return { message: "SyntaxError: the code is not valid JavaScript; the browser's console has the details" };
}

/**
 * Returns the line that caused the evaluator to reject a strategy, or undefined if `message` is not a rejection. These
 * errors are thrown after the strategy's code has returned, so their stack traces do not include it.
 */
export function findRejectedLine(source: string, message: string): number | undefined {
  const code = source.replace(/\/\/.*|\/\*[\s\S]*?\*\//g, (comment) => comment.replace(/./g, ' '));
  const suspects = suspectsOf(message);
  if (suspects === undefined) return undefined;
  const offset = [...suspects, /\bexport\s+default\b/].map((pattern) => code.search(pattern)).find((at) => at >= 0);
  return code.slice(0, offset ?? 0).split('\n').length;
}

/** Returns patterns for the code that can cause a rejection, most specific first. */
function suspectsOf(message: string): readonly RegExp[] | undefined {
  const callback = /unknown strategy callback "(\w+)"/.exec(message)?.[1];
  if (callback !== undefined) return [new RegExp(`\\b${callback}\\b`)];
  if (message.includes('must not be async')) return [/\basync\s+on[A-Z]|\bon[A-Z]\w*\s*:\s*async\b/, /\basync\b/];
  return /the strategy must be an object|no strategy is exported/.test(message) ? [] : undefined;
}
