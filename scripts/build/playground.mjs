// Builds the playground: a single HTML file that needs no server. It contains the web UI and the emulated engine, which
// runs in a web worker.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { buildPage } from './page.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));

/**
 * Browser shims for the Node.js modules that the emulated engine uses. The shims are in src/web/playground/worker/node.
 */
const SHIMS = {
  events: 'events.ts',
  'node:events': 'events.ts',
  'node:crypto': 'crypto.ts',
  'node:timers/promises': 'timers-promises.ts',
};

/**
 * A module that is imported statically but needed only for external nodes. The playground build replaces it with an
 * empty module.
 */
const EXTERNAL_NODE_MODULE = '/external-node-service.js';

/** Writes the playground to `out` and resolves to the esbuild metafiles. */
export async function buildPlayground(out) {
  const { outputFiles, metafile } = await bundleEmulator();
  const define = { EMULATOR: JSON.stringify(outputFiles[0].text) };
  const page = await buildPage({
    entry: 'playground/main.tsx',
    stylesheet: 'strategy-editor/strategy-editor.css',
    out,
    define,
  });
  return [metafile, ...page];
}

function bundleEmulator() {
  return build({
    absWorkingDir: root,
    metafile: true,
    entryPoints: [join(root, 'src/web/playground/worker/main.ts')],
    bundle: true,
    minify: true,
    format: 'iife',
    target: 'es2022',
    charset: 'utf8',
    legalComments: 'none',
    logLevel: 'warning',
    write: false,
    inject: [shimPath('timers.ts')],
    alias: { 'csv-parse/sync': 'csv-parse/browser/esm/sync' }, // The default build needs Node.js's Buffer.
    define: { PEERSTER_VERSION: JSON.stringify(version) },
    plugins: [withoutNode],
  });
}

function shimPath(file) {
  return join(root, 'src/web/playground/worker/node', file);
}

/**
 * An esbuild plugin that leaves out the socket, process and file system code, which the emulated engine never calls.
 */
const withoutNode = {
  name: 'without-node',
  setup(bundler) {
    bundler.onResolve({ filter: /^(events|node:.*)$/ }, ({ path }) => ({
      path,
      namespace: 'node',
      sideEffects: false,
    }));
    bundler.onLoad({ filter: /.*/, namespace: 'node' }, ({ path }) => ({
      contents:
        path in SHIMS ? `module.exports = require(${JSON.stringify(shimPath(SHIMS[path]))})` : 'module.exports = {}',
      resolveDir: root,
    }));
    bundler.onResolve({ filter: /^\..*\.js$/ }, ({ path, kind, resolveDir }) => {
      if (resolveDir.includes('node_modules')) return undefined;
      // Leave out all dynamic imports except the emulated engine. They load features that the playground does not use:
      // real-time engines, traffic checks for those engines, and custom strategies.
      if (kind === 'dynamic-import' && !path.endsWith('/emulated-engine.js')) return { path, external: true };
      if (path.endsWith('/heap-size.js')) return { path: shimPath('heap-size.ts') };
      if (path.endsWith(EXTERNAL_NODE_MODULE)) return { path, namespace: 'node', sideEffects: false };
      return { path: join(resolveDir, path.replace(/\.js$/, '.ts')), sideEffects: false };
    });
  },
};
