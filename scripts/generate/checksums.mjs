// Checks that the generated code and the clients' reference pages are up to date without running their generators,
// which require three language toolchains and minutes of CPU time. `make verify CHECK=extended` runs the generators.
//
// For each language, `make generate` records a single hash of the generators' inputs and outputs. A reference page
// shows only a client's declarations and doc comments, so the hash omits the bodies of handwritten functions, and changing
// a body needs no regeneration. The exception is the Python package `aio`, from which the package `sync` is generated.
// The hash includes private declarations. It cannot see TypeScript's default values, so typedoc.json hides them.
//
//   node scripts/generate/checksums.mjs                     fails if any generated file is out of date; requires dist/
//   node scripts/generate/checksums.mjs --record=LANGUAGE   records the hash of files that have just been generated
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

const CHECKSUMS_PATH = 'scripts/generate/checksums.json';
const read = (path) => readFileSync(path, 'utf8');
const filesIn = (directory, pattern) =>
  readdirSync(directory)
    .filter((name) => pattern.test(name))
    .sort()
    .map((name) => join(directory, name));
const readAll = (path) =>
  statSync(path).isDirectory() ? filesIn(path, /^(?!__pycache__|\.)/).flatMap(readAll) : [path, read(path)];

/** For each language, a function that returns the texts that the hash covers in addition to those listed in `hashOf`. */
const TEXTS_BY_LANGUAGE = {
  typescript: () => [
    ...filesIn('scripts/generate', /^(descriptors|gossip-schema|flatten-payload|time-json|program|web)\./).map(read),
    (read('package.json') + read('docs/package.json')).match(/"(ts-proto|.*protoc-gen-es|typedoc.*)": ".*"/g),
    ...['proto/google', 'proto/grpc', 'src/gen', 'docs/typedoc.json', 'dist/types/clients/typescript'].flatMap(readAll),
  ],
  python: () => [
    ...['scripts/generate/unasync.py', 'scripts/docs/clients/python.py'].map(read),
    read('scripts/docs/clients/requirements.txt'),
    ...['aio', 'sync', 'v1', 'v1alpha'].flatMap((name) => readAll(`clients/python/src/peerster/${name}`)),
    ...['peerster', 'pytest_peerster']
      .flatMap((name) => filesIn(`clients/python/src/${name}`, /\.py$/))
      .map(readPythonApi),
  ],
  go: () => [
    ...['scripts/generate/go.yaml', 'scripts/docs/clients/gomarkdoc/go.mod'].map(read),
    ...['clients/go/peersterv1', 'clients/go/peersterv1alpha'].flatMap(readAll),
    ...['clients/go', 'clients/go/peerstertest'].flatMap((path) => filesIn(path, /\.go$/)).flatMap(readGoApi),
  ],
};

/** Returns a formatted Python file with each function's body reduced to the docstrings of the function and its attributes. */
function readPythonApi(path) {
  return read(path).replace(
    /^(( *)(?:async )?def (?:(?!: \.\.\.\n)[\s\S])*?:(?:  #.*)?\n)((?:\2 .*\n|\n)*)/gm,
    (_, signature, _indent, body) => signature + (body.match(/(self\..*\n *)?"""[\s\S]*?"""/g) ?? []).join(),
  );
}

/** Returns a formatted Go file without its imports and the bodies of its functions. A test counts only if it has examples. */
function readGoApi(path) {
  const text = read(path);
  if (path.endsWith('_test.go')) return /^func Example/m.test(text) ? text : [];
  return text.replace(/^(import \(|func .*\{)\n[\s\S]*?^[)}]$/gm, '$1').replace(/^(func .*?) +\{ .* \}$/gm, '$1');
}

function hashOf(language) {
  const generators = [
    `scripts/generate/${language}.sh`,
    `scripts/docs/clients/${language}.mjs`,
    'scripts/docs/clients/markdown.mjs',
  ];
  const common = ['proto/peerster', `docs/reference/${language}-client.md`, ...generators].flatMap(readAll);
  return createHash('sha256')
    .update([...common, ...TEXTS_BY_LANGUAGE[language]()].join('\n'))
    .digest('hex');
}

const checksums = JSON.parse(read(CHECKSUMS_PATH));
const { record } = parseArgs({ options: { record: { type: 'string' } } }).values;
if (record !== undefined)
  writeFileSync(CHECKSUMS_PATH, `${JSON.stringify({ ...checksums, [record]: hashOf(record) }, undefined, 2)}\n`);
else {
  const stale = Object.keys(TEXTS_BY_LANGUAGE).filter((language) => checksums[language] !== hashOf(language));
  if (stale.length > 0) {
    console.error(
      `generated files are out of date (${stale.join(', ')}); run "make generate" with Python and Go installed, and commit the result`,
    );
    process.exitCode = 1;
  }
}
