import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

/** The imports by path. A second build of a module could truncate its bundle while that bundle is being imported. */
const imports = new Map();

/**
 * Bundles a TypeScript module and imports it, because Node.js cannot run parameter properties or enums. Packages are not bundled, so
 * the module and its caller share one instance of each package.
 *
 * @param {string} path Path of the module, relative to the repository root.
 * @returns {Promise<any>}
 */
export function importTypeScript(path) {
  if (!imports.has(path)) imports.set(path, bundleAndImport(path));
  return imports.get(path);
}

/** @param {string} path */
async function bundleAndImport(path) {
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
