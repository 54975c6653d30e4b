// Which tests reach a file, those first that most likely fail when something is wrong in it.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** These start programs or play whole networks; what only they catch lacks a test of its own. */
const FAR = /^test\/(e2e|simulation|clients\/live)\//;
const IMPORT = /(?:from|import\(?) ?'(\.{1,2}\/[^']+)'/g;

const walk = (directory) =>
  readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((path) => join(directory, path));
const isTest = (path) =>
  /(\.test\.ts|^clients\/python\/tests\/test_.*\.py|^clients\/go\/.*_test\.go)$/.test(path) && !FAR.test(path);
const wordsOf = (path) => path.replace(/\.test\.|_test\.|^clients\/\w+\/|\.\w+$/g, '.').split(/[/._-]+/);

let importers;
/** For each source the sources that import it. */
function readImporters() {
  const sources = ['src', 'test', 'clients/typescript'].flatMap(walk).filter((path) => /\.tsx?$/.test(path));
  const found = new Map();
  for (const from of sources)
    for (const [, path] of readFileSync(from, 'utf8').matchAll(IMPORT)) {
      const plain = join(from, '..', path).replace(/\.js$/, '');
      const to = [`${plain}.ts`, `${plain}.tsx`].find((one) => existsSync(one)) ?? plain;
      found.set(to, [...(found.get(to) ?? []), from]);
    }
  return found;
}

/** How many imports lie between a file and each one that reaches it. */
function distancesTo(file) {
  importers ??= readImporters();
  const distances = new Map([[file, 0]]);
  for (const [path, distance] of distances)
    for (const from of importers.get(path) ?? []) if (!distances.has(from)) distances.set(from, distance + 1);
  return distances;
}

/** Files of tests: whose paths have most words in common with that of the file come first, then those with the fewest imports between. */
export function testsOf(file) {
  const words = new Set(wordsOf(file));
  const distances =
    file.endsWith('.ts') || file.endsWith('.tsx')
      ? distancesTo(file)
      : new Map(walk(client(file)).map((path) => [path, 0]));
  const strangeness = (path) => (distances.get(path) ?? 0) - 2 * wordsOf(path).filter((word) => words.has(word)).length;
  return [...distances.keys()].filter(isTest).toSorted((a, b) => strangeness(a) - strangeness(b));
}

const client = (file) => file.split('/').slice(0, 2).join('/');
