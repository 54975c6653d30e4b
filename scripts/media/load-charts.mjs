// Lets the scripts that draw the figures in docs/media use the same TypeScript chart functions as the HTML reports.
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

const root = fileURLToPath(new URL('../..', import.meta.url));

/**
 * Bundles and imports charts.ts, because Node.js 20 cannot import TypeScript.
 *
 * @returns {Promise<typeof import('./charts.js')>}
 */
export async function loadCharts() {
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
