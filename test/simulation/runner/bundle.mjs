// Bundles the simulations. Vitest turns each use of an import into a property access, which bundled code avoids.
import { readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { applyMutant, findMutant } from '../../mutants/apply.mjs';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));

/**
 * Bundles worker.ts with a source map, and returns the path of the bundle.
 *
 * @param {string} directory The directory in which to create the bundle.
 */
export async function bundleWorker(directory) {
  const outfile = join(directory, 'worker.cjs');
  await build({
    absWorkingDir: ROOT,
    entryPoints: ['test/simulation/runner/worker.ts'],
    outfile,
    bundle: true,
    platform: 'node',
    // ES modules run in strict mode, which a CommonJS bundle must request.
    banner: { js: "'use strict';" },
    sourcemap: true,
    sourcesContent: false,
    logLevel: 'warning',
    plugins: [{ name: 'rewrite-sources', setup: rewriteSources }],
  });
  return outfile;
}

/**
 * Applies the mutant that PEERSTER_MUTANT names, as vitest.config.ts does.
 *
 * @param {import('esbuild').PluginBuild} plugin
 */
function rewriteSources(plugin) {
  const mutantName = process.env['PEERSTER_MUTANT'];
  const mutant = mutantName === undefined ? undefined : findMutant(mutantName);
  plugin.onLoad({ filter: /\.ts$/ }, ({ path }) => {
    if (relative(ROOT, path) !== mutant?.file) return undefined;
    return { contents: applyMutant(mutant, readFileSync(path, 'utf8')), loader: 'ts' };
  });
}
