// Checks that the npm package can be installed and imported. Packs it as for publication, checks the list of files, and
// runs publint and attw ("Are the types wrong?").
//
//   node scripts/release/check-package.mjs     requires a build
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkPackage, createPackageFromTarballData } from '@arethetypeswrong/core';
import { publint } from 'publint';
import { formatMessage } from 'publint/utils';
import { packNpm } from './packages/npm.mjs';

/** Files that the package must contain. */
const REQUIRED_FILES = [
  'dist/peerster.cjs',
  'dist/peerster.cjs.map',
  'dist/THIRD-PARTY-NOTICES.txt',
  'dist/index.js',
  'dist/client.js',
  'dist/testing.js',
  'dist/vitest.js',
  'dist/types/src/index.d.ts',
  'dist/types/clients/typescript/src/index.d.ts',
  'dist/types/clients/typescript/src/testing/index.d.ts',
  'dist/types/clients/typescript/src/testing/vitest.d.ts',
  'proto/peerster/v1/node.proto',
  'clients/python/src/gossipnode/__init__.py',
  'clients/go/gossipnode/run.go',
  'LICENSE',
  'README.md',
];
/** Matches the files that must not be published. */
const PRIVATE_PATHS =
  /^(src|test|clients\/(?!python\/src\/gossipnode|go\/gossipnode)|scripts|node_modules|\.cache)\/|__pycache__|\.tar|\.tgz$/;
/** The module resolution modes to check. The package is ESM-only, so CommonJS and legacy modes are unsupported. */
const CHECKED_RESOLUTIONS = new Set(['node16-esm', 'bundler']);

const directory = mkdtempSync(join(tmpdir(), 'peerster-package-'));
try {
  const { path, paths } = await packNpm(directory);
  const tarball = readFileSync(path);
  const problems = [...contentProblems(paths), ...(await publintProblems(tarball)), ...(await attwProblems(tarball))];
  for (const problem of problems) console.error(problem);
  process.exitCode = problems.length > 0 ? 1 : 0;
} finally {
  rmSync(directory, { recursive: true });
}

function contentProblems(paths) {
  const missing = REQUIRED_FILES.filter((path) => !paths.includes(path)).map(
    (path) => `the package is missing ${path}`,
  );
  return [
    ...missing,
    ...paths.filter((path) => PRIVATE_PATHS.test(path)).map((path) => `the package must not contain ${path}`),
  ];
}

async function publintProblems(tarball) {
  const { messages, pkg } = await publint({ strict: true, pack: { tarball: arrayBufferOf(tarball) } });
  return messages.map((message) => `publint: ${formatMessage(message, pkg, { color: false })}`);
}

async function attwProblems(tarball) {
  const result = await checkPackage(createPackageFromTarballData(tarball));
  if (result.types === false) return ['attw: the package has no type declarations'];
  const relevant = result.problems.filter(
    (problem) => !('resolutionKind' in problem) || CHECKED_RESOLUTIONS.has(problem.resolutionKind),
  );
  return relevant.map(({ kind, ...where }) => `attw: ${kind} ${JSON.stringify(where)}`);
}

function arrayBufferOf(bytes) {
  return bytes.buffer.slice(bytes.byteOffset, bytes.byteOffset + bytes.length);
}
