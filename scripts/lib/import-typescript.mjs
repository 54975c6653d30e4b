import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

/**
 * Bundles a TypeScript module and imports it.
 *
 * @param {string} path Path of the module, relative to the repository root.
 */
export async function importTypeScript(path) {
  const root = fileURLToPath(new URL('../..', import.meta.url));
  const outfile = `${root}.cache/${path.replaceAll('/', '-')}.mjs`;
  await build({
    absWorkingDir: root,
    entryPoints: [path],
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    packages: 'external',
    logLevel: 'warning',
  });
  return import(outfile);
}
