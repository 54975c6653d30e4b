import { buildSync } from 'esbuild';

/** Bundles a TypeScript file in memory and imports it. */
export async function load(file) {
  const [{ text }] = buildSync({ entryPoints: [file], bundle: true, format: 'esm', write: false }).outputFiles;
  return import(`data:text/javascript;base64,${Buffer.from(text).toString('base64')}`);
}
