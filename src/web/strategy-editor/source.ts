// Inspects the source code of a custom strategy without running it.

import { javascriptLanguage, typescriptLanguage } from '@codemirror/lang-javascript';
import type { StrategyError } from './evaluate.js';

type SyntaxNode = ReturnType<typeof javascriptLanguage.parser.parse>['topNode'];

/** Name of the constant that holds the value of an `export default` expression. */
const DEFAULT_EXPORT = '$defaultExport';

/** Converts an ES module to a function that runs it and returns its exports. Line numbers are preserved. */
export function toFunction(name: string, source: string): string {
  const { script, exports } = removeExports(source);
  return `function ${name}() {"use strict";${script}\n;return { ${exports.join()} };}\n`;
}

/** Converts an ES module to a script, and lists its exports as properties of an object literal, such as `default: f`. */
function removeExports(source: string): { readonly script: string; readonly exports: readonly string[] } {
  const textOf = ({ from, to }: SyntaxNode): string => source.slice(from, to);
  const exports: string[] = [];
  let [script, position] = ['', 0];
  for (const statement of javascriptLanguage.parser.parse(source).topNode.getChildren('ExportDeclaration')) {
    if (statement.getChild('from') !== null) continue; // A re-export is an import, so it remains a syntax error.
    const [group, keyword] = [statement.getChild('ExportGroup'), statement.getChild('default')];
    const names = statement.lastChild?.getChildren('VariableDefinition').map(textOf) ?? [];
    const isDeclaration = statement.lastChild?.name.endsWith('Declaration') === true && names.length > 0;
    const end = (group ?? keyword ?? statement.firstChild)?.to ?? statement.from;
    const replacement = keyword !== null && !isDeclaration ? `;const ${DEFAULT_EXPORT} =` : ';';
    script +=
      source.slice(position, statement.from) + replacement + source.slice(statement.from, end).replace(/./g, '');
    position = end;
    if (keyword !== null) exports.push(`default: ${isDeclaration ? names[0] : DEFAULT_EXPORT}`);
    else if (group === null) exports.push(...names);
    else {
      const code = removeComments(textOf(group));
      for (const [, local, alias = local] of code.matchAll(/([^\s,{}]+)(?:\s+as\s+([^\s,}]+))?/g))
        exports.push(`${alias}: ${local}`);
    }
  }
  return { script: script + source.slice(position), exports };
}

/** Replaces comments with spaces, so that offsets and line numbers are preserved. */
function removeComments(source: string): string {
  return source.replace(/\/\/.*|\/\*[\s\S]*?\*\//g, (comment) => comment.replace(/./g, ' '));
}

/**
 * Resolves to the first syntax error in a strategy, or to undefined if there is none.
 *
 * The browser's own parser does the check, so the result always agrees with a run. The page's Content Security Policy
 * forbids `new Function`, so the code is loaded as a worker. It never executes because the first statement throws.
 */
export async function findSyntaxError(source: string): Promise<StrategyError | undefined> {
  const error = await parseInWorker(removeExports(source.trimEnd()).script);
  return error && { ...error, hint: findHint(source, error.line) };
}

function parseInWorker(script: string): Promise<StrategyError | undefined> {
  const url = URL.createObjectURL(new Blob([`"use strict";throw "parsed";${script}`]));
  const worker = new Worker(url);
  return new Promise((resolve) => {
    worker.addEventListener('error', (event) => {
      event.preventDefault();
      worker.terminate();
      URL.revokeObjectURL(url);
      // The HTML standard, which Firefox follows, reports a script that cannot be parsed without a message or a line.
      if (!(event instanceof ErrorEvent)) return resolve(locateSyntaxError(script));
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
    const line = lineOf(script, cursor.from + index);
    return { message: `SyntaxError: unexpected ${token === '' ? 'end of the code' : `"${token}"`}`, line };
  }
  return { message: "SyntaxError: the code is not valid JavaScript; the browser's console has the details" };
}

/** Returns a hint if a line contains code that is valid in a strategy file but that the editor does not support. */
export function findHint(source: string, line: number | undefined): string | undefined {
  const names: string[] = [];
  let isValid = true;
  for (const cursor = typescriptLanguage.parser.parse(source).cursor(); cursor.next();) {
    isValid &&= !cursor.type.isError;
    if (/^((Import|Export)Declaration|from|Type.*)$/.test(cursor.name) && lineOf(source, cursor.from) === line)
      names.push(cursor.name);
  }
  if (names.includes('ImportDeclaration') || (names.includes('ExportDeclaration') && names.includes('from')))
    return 'The editor cannot import modules. Remove this line, and paste any code that you need from the module.';
  // The parser's error recovery can mistake a typo for a type, so the code must be valid TypeScript.
  if (isValid && names.some((name) => name.startsWith('Type')))
    return 'The editor accepts only plain JavaScript. Remove the TypeScript types.';
  return undefined;
}

function lineOf(source: string, offset: number): number {
  return source.slice(0, offset).split('\n').length;
}

/**
 * Returns the line that caused the evaluator to reject a strategy, or undefined if `message` is not a rejection. These
 * errors are thrown after the strategy's code has returned, so their stack traces do not include it.
 */
export function findRejectedLine(source: string, message: string): number | undefined {
  const code = removeComments(source);
  const suspects = suspectsOf(message);
  if (suspects === undefined) return undefined;
  const offset = [...suspects, /\bexport\s+default\b/].map((pattern) => code.search(pattern)).find((at) => at >= 0);
  return lineOf(code, offset ?? 0);
}

/** Returns patterns for the code that can cause a rejection, most specific first. */
function suspectsOf(message: string): readonly RegExp[] | undefined {
  const callback = /unknown strategy callback "(\w+)"/.exec(message)?.[1];
  if (callback !== undefined) return [new RegExp(`\\b${callback}\\b`)];
  if (message.includes('must not be async')) return [/\basync\s+on[A-Z]|\bon[A-Z]\w*\s*:\s*async\b/, /\basync\b/];
  return /the strategy must be an object|the default export must|no strategy is exported/.test(message)
    ? []
    : undefined;
}
