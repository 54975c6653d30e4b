// Reads the repository's source files and extracts their imports with regular expressions, for the architecture tests.

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));

export interface Source {
  /** Path relative to the repository root, for example `src/core/node.ts`. */
  readonly path: string;
  readonly text: string;
  /** Source text with comments and the contents of string literals removed. */
  readonly code: string;
}

export interface Edge {
  readonly from: string;
  /** A package name as written, or a file path relative to the repository root. */
  readonly to: string;
}

export interface Import extends Edge {
  readonly typeOnly: boolean;
  /** Whether the module is loaded on demand with a dynamic `import()`. */
  readonly isDynamic: boolean;
}

/** Returns every .ts and .tsx file below a directory. */
export function sourcesIn(directory: string): readonly Source[] {
  return readdirSync(join(ROOT, directory), { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.tsx?$/.test(name) && !name.includes('node_modules'))
    .sort()
    .map((name) => {
      const text = readFileSync(join(ROOT, directory, name), 'utf8');
      return { path: join(directory, name), text, code: withoutStrings(withoutComments(text)) };
    });
}

/** Returns the static imports, dynamic imports and re-exports of a source file. */
export function importsOf({ path, text }: Source): readonly Import[] {
  const pattern =
    /^\s*(?:import|export)\s(type\s)?[^'"`;]*?from\s*['"]([^'"]+)['"]|^\s*import\s*['"]([^'"]+)['"]|\bimport\(\s*['"]([^'"]+)['"]/gm;
  return [...withoutComments(text).matchAll(pattern)].map((match) => ({
    from: path,
    to: resolve(path, (match[2] ?? match[3] ?? match[4]) as string),
    typeOnly: match[1] !== undefined,
    isDynamic: match[4] !== undefined,
  }));
}

/** Returns the imports between the Python modules below a directory, including those under `if TYPE_CHECKING`. */
export function pythonImportsIn(directory: string): readonly Edge[] {
  const modules = readdirSync(join(ROOT, directory), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.py'))
    .map((name) => join(directory, name));
  const findModule = (path: string) => modules.find((file) => file === `${path}.py` || file === `${path}/__init__.py`);
  const statement = /^ *(?:from (\.*)([\w.]*) import (\([^)]*\)|.+)|import ([\w.]+))/gm;
  return modules.flatMap((from) => {
    const code = readFileSync(join(ROOT, from), 'utf8').replace(/""".*?"""/gs, '');
    return [...code.matchAll(statement)].flatMap(([, dots, source, names = '', whole = '']) => {
      const path = join(dots ? join(from, '../'.repeat(dots.length)) : directory, ...(source ?? whole).split('.'));
      // `from package import name` imports a submodule if one has that name.
      const targets = names
        .replace(/#.*/g, '')
        .split(',')
        .flatMap((item) => /\w+/.exec(item)?.[0] ?? [])
        .map((name) => findModule(join(path, name)) ?? findModule(path));
      const imported = targets.length > 0 ? targets : [findModule(path)];
      return [...new Set(imported)].flatMap((to) => (to === undefined ? [] : [{ from, to }]));
    });
  });
}

function resolve(from: string, to: string): string {
  if (!to.startsWith('.')) return to;
  const path = join(dirname(from), to).replace(/\.js$/, '.ts');
  return existsSync(join(ROOT, `${path}x`)) ? `${path}x` : path;
}

/** Removes comments. String literals are preserved, even if they contain `//`. */
function withoutComments(text: string): string {
  return text.replace(
    /('(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\.|[^`\\])*`)|\/\/[^\n]*|\/\*[\s\S]*?\*\//g,
    (_all, string) => string ?? ' ',
  );
}

/** Removes the contents of string literals, except for the `${}` expressions in template literals. */
function withoutStrings(text: string): string {
  const emptied = text.replace(/'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"/g, "''");
  return emptied.replace(
    /`(?:\\.|[^`\\])*`/g,
    (template) => `\`${[...template.matchAll(/\$\{([^}]*)\}/g)].map((hole) => hole[1]).join(' ')}\``,
  );
}
