// Lets the scripts that draw the figures in docs/media use the same TypeScript chart functions as the HTML reports.
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

const root = fileURLToPath(new URL('../..', import.meta.url));

/** @type {Promise<typeof import('./charts.js')> | undefined} */
let charts;

/**
 * Bundles and imports charts.ts, because Node.js 20 cannot import TypeScript. All callers share one build, because a
 * second build could truncate the bundle while it is being imported.
 *
 * @returns {Promise<typeof import('./charts.js')>}
 */
export function loadCharts() {
  charts ??= bundleCharts();
  return charts;
}

async function bundleCharts() {
  const outfile = `${root}.cache/charts.mjs`;
  await build({
    entryPoints: [`${root}scripts/media/charts.ts`],
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    // Do not bundle dependencies, because the calling script and the chart functions must use the same instance of
    // Observable Plot.
    packages: 'external',
    logLevel: 'warning',
  });
  return import(outfile);
}
