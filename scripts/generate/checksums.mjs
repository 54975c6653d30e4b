// Checks that the generated code is up to date without running the generators, which require three language toolchains
// and a minute of CPU time.
//
// For each language, `make generate` records a single hash of the generator's inputs and outputs. The check fails if an
// input has changed since then or if generated code was edited by hand. For a full regeneration, run
// `make verify CHECK=extended`.
//
//   node scripts/generate/checksums.mjs                     fails if any generated code is out of date
//   node scripts/generate/checksums.mjs --record=LANGUAGE   records the hash of code that has just been generated
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';

const CHECKSUMS_PATH = 'scripts/generate/checksums.json';
const PATHS_BY_LANGUAGE = {
  typescript: [
    ...['proto/peerster', 'proto/grpc', 'scripts/generate/descriptors.mjs', 'scripts/generate/gossip-schema.mjs'],
    ...['scripts/generate/typescript.sh', 'scripts/generate/program.yaml', 'scripts/generate/web.yaml'],
    ...['scripts/generate/flatten-payload.mjs', 'scripts/generate/time-json.mjs', 'src/gen'],
  ],
  python: [
    'proto/peerster',
    'scripts/generate/python.sh',
    'scripts/generate/unasync.py',
    ...['aio', 'sync', 'v1', 'v1alpha'].map((name) => `clients/python/src/peerster/${name}`),
  ],
  go: [
    'proto/peerster',
    'scripts/generate/go.sh',
    'scripts/generate/go.yaml',
    'clients/go/peersterv1',
    'clients/go/peersterv1alpha',
  ],
};

/** Records the current checksum for a language whose code has just been generated. */
function recordChecksum(language) {
  writeFileSync(
    CHECKSUMS_PATH,
    `${JSON.stringify({ ...readChecksums(), [language]: hashOf(PATHS_BY_LANGUAGE[language]) }, undefined, 2)}\n`,
  );
}

/** Returns the languages whose inputs or generated code have changed since the last `make generate`. */
function findStaleLanguages() {
  const checksums = readChecksums();
  return Object.keys(PATHS_BY_LANGUAGE).filter(
    (language) => checksums[language] !== hashOf(PATHS_BY_LANGUAGE[language]),
  );
}

const readChecksums = () => (existsSync(CHECKSUMS_PATH) ? JSON.parse(readFileSync(CHECKSUMS_PATH, 'utf8')) : {});

function hashOf(paths) {
  const hash = createHash('sha256');
  for (const path of paths.flatMap(filesIn)) hash.update(`${path}\n`).update(readFileSync(path));
  return hash.digest('hex');
}

function filesIn(path) {
  if (!statSync(path).isDirectory()) return [path];
  const names = readdirSync(path).filter((name) => name !== '__pycache__');
  return names.sort().flatMap((name) => filesIn(join(path, name)));
}

const { record } = parseArgs({ options: { record: { type: 'string' } } }).values;
if (record !== undefined) recordChecksum(record);
else {
  const stale = findStaleLanguages();
  if (stale.length > 0) {
    console.error(
      `generated code is out of date (${stale.join(', ')}); run "make generate" with Python and Go installed, and commit the result`,
    );
    process.exitCode = 1;
  }
}
