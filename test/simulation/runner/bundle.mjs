// Bundles the simulations. The bundle differs from the product's code only in that the swarm can shrink its capacities.
import { readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { applyMutant, findMutant } from '../../long/mutants/apply.mjs';
import { CAPACITIES, exposeCapacities } from '../cluster/capacities.mjs';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
/** ES modules run in strict mode, which a script or a CommonJS module must request. */
const STRICT_MODE = { js: "'use strict';" };
const PLUGINS = [{ name: 'rewrite-sources', setup: rewriteSources }];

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
    external: ['esbuild'], // The server loads it only for custom strategies, which no simulation uses.
    banner: STRICT_MODE,
    sourcemap: true,
    sourcesContent: false,
    logLevel: 'warning',
    plugins: PLUGINS,
  });
  return outfile;
}

/** Returns a script that needs no Node.js APIs and defines `peerster.simulateSwarm`. */
export async function bundleSwarm() {
  const { outputFiles } = await build({
    absWorkingDir: ROOT,
    entryPoints: ['test/simulation/cluster/swarm.ts'],
    bundle: true,
    platform: 'browser',
    globalName: 'peerster',
    banner: STRICT_MODE,
    write: false,
    logLevel: 'warning',
    plugins: PLUGINS,
  });
  return outputFiles.map(({ text }) => text).join('');
}

/**
 * Turns the capacities into variables, and applies the mutant that PEERSTER_MUTANT names, as vitest.config.ts does.
 *
 * @param {import('esbuild').PluginBuild} plugin
 */
function rewriteSources(plugin) {
  const mutantName = process.env['PEERSTER_MUTANT'];
  const mutant = mutantName === undefined ? undefined : findMutant(mutantName);
  plugin.onLoad({ filter: /\.ts$/ }, ({ path }) => {
    const file = relative(ROOT, path);
    if (file !== mutant?.file && !(file in CAPACITIES)) return undefined;
    const source = readFileSync(path, 'utf8');
    return {
      contents: exposeCapacities(file, file === mutant?.file ? applyMutant(mutant, source) : source),
      loader: 'ts',
    };
  });
}
