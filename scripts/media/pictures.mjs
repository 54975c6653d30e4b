// Pictures for docs/media from the charts of reports, which are written in TypeScript.
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

const root = fileURLToPath(new URL('../..', import.meta.url));

/** What these files of src export. */
export async function loadCharts(...files) {
  const outfile = `${root}.cache/${files.join('-').replaceAll('/', '-')}.mjs`; // Node caches modules by path.
  const contents = files.map((file) => `export * from './src/testbed/report/${file}.ts';`).join('');
  await build({
    stdin: { contents, resolveDir: root },
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    packages: 'external', // The caller's marks and these charts must share one instance of Observable Plot.
    logLevel: 'warning',
  });
  return import(outfile);
}
