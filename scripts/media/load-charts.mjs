// Makes the TypeScript chart functions of the HTML reports available to the scripts that draw docs/media.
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
    packages: 'external', // The caller's marks and these charts must share one instance of Observable Plot.
    logLevel: 'warning',
  });
  return import(outfile);
}
