// Finds the tests that depend on a source file, ordered by how likely they are to detect a bug in that file.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Matches the tests that start processes or simulate whole networks. These tests are excluded, because every mutant
 * should be caught by a unit test.
 */
const EXCLUDED_TESTS = /^test\/(e2e|simulation|clients\/live)\//;
const IMPORT = /(?:from|import\(?) ?'(\.{1,2}\/[^']+)'/g;

const walk = (directory) =>
  readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((path) => join(directory, path));
const isTest = (path) =>
  /(\.test\.ts|^clients\/python\/tests\/test_.*\.py|^clients\/go\/.*_test\.go)$/.test(path) &&
  !EXCLUDED_TESTS.test(path);
const wordsOf = (path) => path.replace(/\.test\.|_test\.|^clients\/\w+\/|\.\w+$/g, '.').split(/[/._-]+/);

let importers;
/** Returns a map from each source file to the files that import it. */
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

/** For each file that imports `file` directly or indirectly, returns its distance from `file` in the import graph. */
function distancesTo(file) {
  importers ??= readImporters();
  const distances = new Map([[file, 0]]);
  for (const [path, distance] of distances)
    for (const from of importers.get(path) ?? []) if (!distances.has(from)) distances.set(from, distance + 1);
  return distances;
}

/**
 * Returns the test files that depend on `file`, most relevant first. A test ranks higher if it is closer to `file` in
 * the import graph or if the two paths have more words in common.
 */
export function findRelatedTests(file) {
  const words = new Set(wordsOf(file));
  const distances =
    file.endsWith('.ts') || file.endsWith('.tsx')
      ? distancesTo(file)
      : new Map(walk(client(file)).map((path) => [path, 0]));
  const rank = (path) => (distances.get(path) ?? 0) - 2 * wordsOf(path).filter((word) => words.has(word)).length;
  return [...distances.keys()].filter(isTest).toSorted((a, b) => rank(a) - rank(b));
}

const client = (file) => file.split('/').slice(0, 2).join('/');
