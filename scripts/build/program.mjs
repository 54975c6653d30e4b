// Builds the program. See docs/design/start-up.md.
//
//   peerster.cjs       launcher
//   peerster-HASH.cjs  bundle
//   *.cjs.map          source maps
import { createHash } from 'node:crypto';
import { readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { build } from 'esbuild';
import { toIndexMap } from './source-map.mjs';

/**
 * @param {string} dist Output directory.
 * @param {import('esbuild').BuildOptions} options Options shared with the library build.
 * @returns {Promise<import('esbuild').Metafile[]>}
 */
export async function buildProgram(dist, options) {
  const bundle = await compile('src/cli/main.ts', dist, {
    ...options,
    external: ['esbuild'],
    // A vm.Script cannot use import(), so external packages are loaded with require().
    supported: { 'dynamic-import': false },
  });
  // Put a content hash in the bundle's file name so that a stale code cache or source map is never used. V8 itself
  // checks only the length of the source. The launcher contains this file name, so a hash of the launcher identifies
  // the whole build. Reports, sweeps and grades rely on that.
  const bundleName = `peerster-${createHash('sha256').update(bundle.code).digest('hex').slice(0, 12)}.cjs`;
  const launcher = await compile('src/cli/launch/launcher.ts', dist, {
    ...options,
    target: 'node12', // An outdated Node.js must be able to parse the launcher in order to report its version.
    banner: { js: '#!/usr/bin/env node' },
    define: { ...options.define, PEERSTER_BUNDLE: JSON.stringify(bundleName) },
  });
  writeOutput(join(dist, bundleName), bundle);
  // The launcher is replaced last, so a process that starts during the build finds a complete program.
  writeOutput(join(dist, 'peerster.cjs'), launcher, 0o755);
  for (const file of readdirSync(dist)) {
    if (file.startsWith('peerster-') && !file.startsWith(bundleName)) rmSync(join(dist, file), { force: true });
  }
  return [bundle.metafile, launcher.metafile];
}

/**
 * @param {string} entry
 * @param {string} dist
 * @param {import('esbuild').BuildOptions} options
 */
async function compile(entry, dist, options) {
  const { outputFiles, metafile } = await build({
    ...options,
    entryPoints: [entry],
    outdir: dist,
    format: 'cjs',
    // Do not minify identifiers, because they appear in stack traces.
    minifyWhitespace: true,
    lineLimit: 500,
    legalComments: 'none',
    sourcemap: 'external',
    sourcesContent: false,
    metafile: true,
    write: false,
  });
  const [map, code] = outputFiles.map(({ text }) => text);
  return { code: escapeNonAscii(code), map, metafile };
}

/**
 * Escapes the non-ASCII characters that esbuild leaves in regular expressions, such as the arrows in Observable Plot.
 * Even one such character makes V8 store the whole bundle with two bytes per character, in every process. Escaping
 * shifts source map columns, but only on the affected lines.
 *
 * @param {string} code
 */
function escapeNonAscii(code) {
  return code.replace(/[\u0080-\uffff]/g, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/**
 * @param {string} path
 * @param {{ code: string, map: string }} output
 * @param {number} [mode]
 */
function writeOutput(path, { code, map }, mode) {
  writeAtomically(`${path}.map`, toIndexMap(map));
  writeAtomically(path, `${code}//# sourceMappingURL=${basename(path)}.map\n`, mode);
}

/**
 * @param {string} path
 * @param {string} text
 * @param {number} [mode]
 */
function writeAtomically(path, text, mode) {
  writeFileSync(`${path}.${process.pid}`, text, { mode });
  renameSync(`${path}.${process.pid}`, path);
}
