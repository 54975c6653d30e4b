// Builds the program. See docs/design/start-up.md.
//
//   peerster.cjs              launcher
//   peerster-node-HASH.cjs    bundle of `peerster node`
//   peerster-client-HASH.cjs  bundle of the commands that call a node
//   peerster-main-HASH.cjs    bundle of all commands
//   *.cjs.map                 source maps
import { createHash } from 'node:crypto';
import { readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { build } from 'esbuild';

/**
 * @param {string} dist Output directory.
 * @param {import('esbuild').BuildOptions} options Options shared with the library build.
 * @returns {Promise<import('esbuild').Metafile[]>}
 */
export async function buildProgram(dist, options) {
  const bundles = await Promise.all([
    compileBundle('main', 'src/cli/main.ts', dist, options),
    compileBundle('node', 'src/cli/node/main.ts', dist, options),
    compileBundle('client', 'src/cli/client-main.ts', dist, options),
  ]);
  const [main, node, client] = bundles;
  const launcher = await compile('src/cli/launch/launcher.ts', dist, {
    ...options,
    target: 'node12', // An outdated Node.js must be able to parse the launcher in order to report its version.
    banner: { js: '#!/usr/bin/env node' },
    define: {
      ...options.define,
      PEERSTER_MAIN_BUNDLE: JSON.stringify(main.fileName),
      PEERSTER_NODE_BUNDLE: JSON.stringify(node.fileName),
      PEERSTER_CLIENT_BUNDLE: JSON.stringify(client.fileName),
    },
  });
  for (const bundle of bundles) writeOutput(join(dist, bundle.fileName), bundle);
  // The launcher is replaced last, so a process that starts during the build finds a complete program.
  writeOutput(join(dist, 'peerster.cjs'), launcher, 0o755);
  for (const file of readdirSync(dist)) {
    const isCurrent = bundles.some(({ fileName }) => file.startsWith(fileName));
    if (file.startsWith('peerster-') && !isCurrent) rmSync(join(dist, file), { force: true });
  }
  return [...bundles, launcher].map(({ metafile }) => metafile);
}

/**
 * An esbuild plugin that evaluates string-width on its first call. The package loads Unicode data for about 20 ms, and
 * src/text/width.ts measures ASCII text without it. An ES module cannot defer a synchronous import itself.
 *
 * @type {import('esbuild').Plugin}
 */
const deferStringWidth = {
  name: 'defer-string-width',
  setup(bundler) {
    bundler.onResolve({ filter: /^string-width$/, namespace: 'file' }, ({ path }) => ({ path, namespace: 'deferred' }));
    bundler.onLoad({ filter: /./, namespace: 'deferred' }, () => ({
      contents: "export default (text) => require('string-width').default(text);",
      resolveDir: import.meta.dirname,
    }));
  },
};

/**
 * Compiles a bundle for src/cli/launch/bundle.ts.
 *
 * @param {string} name
 * @param {string} entry
 * @param {string} dist
 * @param {import('esbuild').BuildOptions} options
 */
async function compileBundle(name, entry, dist, options) {
  const bundle = await compile(entry, dist, {
    ...options,
    external: ['esbuild'],
    plugins: [deferStringWidth],
    // A vm.Script cannot use import(), so external packages are loaded with require().
    supported: { 'dynamic-import': false },
    // Adding the CommonJS wrapper at run time would copy the whole source in every process. The function is both the
    // value of the script and, if Node.js loads the file as a module, its export.
    banner: { js: '(typeof module === "object" ? module : {}).exports = (function (require, module, exports) {' },
    footer: { js: '})' },
  });
  // Put a content hash in the bundle's file name so that a stale code cache or source map is never used. V8 itself
  // checks only the length of the source. The launcher contains these file names, so a hash of the launcher identifies
  // the whole build. Reports, sweeps and grades rely on that.
  const hash = createHash('sha256').update(bundle.code).digest('hex').slice(0, 12);
  return { ...bundle, fileName: `peerster-${name}-${hash}.cjs` };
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
 * The launcher reads a bundle as Latin-1, so that V8 stores it with one byte per character. Escaping shifts
 * source map columns, but only on the affected lines.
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
  writeAtomically(`${path}.map`, map);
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
