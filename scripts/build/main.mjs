// Builds dist: the program in one file with its code cache, the library, the web page and the playground. Needs run-time packages only; types
// are added where TypeScript is installed.
//
//   node scripts/build/main.mjs --types   adds them everywhere: for `npm pack`
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { buildPage } from './page.mjs';
import { buildPlayground } from './playground.mjs';
import { buildTypes } from './types.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const dist = join(root, 'dist');
const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const commit = findCommit();
const facts = {
  PEERSTER_VERSION: JSON.stringify(version),
  ...(commit !== undefined && { PEERSTER_COMMIT: JSON.stringify(commit) }),
};
const common = {
  absWorkingDir: root,
  bundle: true,
  platform: 'node',
  target: 'node20',
  logLevel: 'warning',
  charset: 'ascii',
};

await main();

async function main() {
  mkdirSync(dist, { recursive: true });
  await Promise.all([
    program(),
    library(),
    buildPage({ entry: 'main.tsx', out: join(dist, 'page.html') }),
    buildPlayground(join(dist, 'playground.html')),
  ]);
  buildTypes(root, { isNeeded: process.argv.includes('--types') });
}

/** Undefined outside of git. The folder itself has to be a repository: a copy of it may lie in one of somebody else. */
function findCommit() {
  if (!existsSync(join(root, '.git'))) return undefined;
  const options = ['describe', '--always', '--dirty', '--abbrev=40', '--exclude=*'];
  const { status, stdout } = spawnSync('git', options, { cwd: root, encoding: 'utf8' });
  return status === 0 ? stdout.trim() : undefined;
}

/** dist/peerster.cjs: the launcher, and the program as a comment (src/cli/launch/program.ts says why). */
async function program() {
  // A script that runs from a string cannot import: what stays a package (the compiler of rules) is required.
  const main = await bundle('src/cli/main.ts', {}, { external: ['esbuild'], supported: { 'dynamic-import': false } });
  const text = `(function(require,module,exports){${main}\n})`;
  const id = createHash('sha256').update(text).digest('hex').slice(0, 12);
  // In quotes, for backquotes would hold real line breaks, and the first one before a comment begins the program.
  const launcher = await bundle(
    'src/cli/launch/launcher.ts',
    { PEERSTER_PROGRAM_ID: JSON.stringify(id) },
    { supported: { 'template-literal': false } },
  );
  const comment = `\n/*${text.replaceAll('*/', '*\u0003/')}*/\n`;
  if (launcher.includes('\n/*') || /[^\0-\x7f]|\x03/.test(text))
    throw new Error('the launcher could not read the program: it has more than ASCII');
  const path = join(dist, 'peerster.cjs');
  const unfinished = `${path}.${process.pid}`;
  writeFileSync(unfinished, `#!/usr/bin/env node\n${launcher}${comment}`, { mode: 0o755 });
  writeCache(id, text);
  renameSync(unfinished, path);
}

async function bundle(entry, define, more = {}) {
  const options = { ...common, ...more, format: 'cjs', minify: true, legalComments: 'none', write: false };
  const result = await build({ ...options, entryPoints: [entry], define: { ...facts, ...define } });
  return result.outputFiles[0].text;
}

function writeCache(id, text) {
  const name = `peerster-${id}-${process.version}.cache`;
  const unfinished = join(dist, `${name}.${process.pid}`);
  const made = spawnSync(process.execPath, [join(root, 'scripts/build/code-cache.mjs'), unfinished], {
    input: text,
    encoding: 'utf8',
    timeout: 20_000,
  });
  if (made.status !== 0) {
    const reason =
      made.error?.code === 'ETIMEDOUT' ? 'the machine is too busy; build again later' : made.stderr.slice(-2_000);
    console.warn(`build: the program's trial run failed, so there is no code cache and it starts slowly:\n${reason}`);
    return;
  }
  renameSync(unfinished, join(dist, name));
  for (const file of readdirSync(dist))
    if (/^peerster-[0-9a-f]+(-v[\d.]+)?\.cache$/.test(file) && file !== name) rmSync(join(dist, file), { force: true });
}

/**
 * dist/index.js: the node as a library; dist/client.js: the client of the APIs; dist/testing.js: what starts nodes in tests; dist/vitest.js: the
 * same as fixtures of Vitest. Their dependencies stay packages; what they import late (gRPC) stays in files of its own.
 */
async function library() {
  rmSync(join(dist, 'library'), { recursive: true, force: true });
  const options = {
    ...common,
    format: 'esm',
    splitting: true,
    chunkNames: 'library/[name]-[hash]',
    packages: 'external',
    sourcemap: true,
    define: facts,
  };
  await build({
    ...options,
    entryPoints: {
      index: 'src/index.ts',
      client: 'clients/typescript/src/index.ts',
      testing: 'clients/typescript/src/testing/index.ts',
      vitest: 'clients/typescript/src/testing/vitest.ts',
    },
    outdir: dist,
  });
}
