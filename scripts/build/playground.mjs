// Builds the playground: the page and the emulated engine, which runs in a web worker, in one HTML file that needs no server.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { buildPage } from './page.mjs';

const root = fileURLToPath(new URL('../..', import.meta.url));
const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));

/** What of Node.js emulated networks use, and what stands in for it in a browser: files of src/web/playground/worker/node. */
const STAND_INS = {
  events: 'events.ts',
  'node:events': 'events.ts',
  'node:crypto': 'crypto.ts',
  'node:timers/promises': 'timers-promises.ts',
  'node:v8': 'v8.ts',
};

/** About nodes in processes, whose other files are loaded late. */
const ABOUT_PROCESSES = '/external-node-service.js';

/** Writes the playground to `out` and resolves to the esbuild metafiles. */
export async function buildPlayground(out) {
  const { outputFiles, metafile } = await bundleEmulator();
  const define = { EMULATOR: JSON.stringify(outputFiles[0].text) };
  const page = await buildPage({
    entry: 'playground/main.tsx',
    look: 'strategy-editor/strategy-editor.css',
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
    inject: [standIn('timers.ts')],
    define: { PEERSTER_VERSION: JSON.stringify(version) },
    plugins: [withoutNode],
  });
}

function standIn(file) {
  return join(root, 'src/web/playground/worker/node', file);
}

/** Leaves out what only other engines need: sockets, processes, files. Nothing that an emulated network does calls it. */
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
        path in STAND_INS
          ? `module.exports = require(${JSON.stringify(standIn(STAND_INS[path]))})`
          : 'module.exports = {}',
      resolveDir: root,
    }));
    bundler.onResolve({ filter: /^\..*\.js$/ }, ({ path, kind, resolveDir }) => {
      if (resolveDir.includes('node_modules')) return undefined;
      // What is loaded late is another engine, the checks of its traffic, or a user's own strategy.
      if (kind === 'dynamic-import' && !path.endsWith('/emulated-engine.js')) return { path, external: true };
      if (path.endsWith(ABOUT_PROCESSES)) return { path, namespace: 'node', sideEffects: false };
      return { path: join(resolveDir, path.replace(/\.js$/, '.ts')), sideEffects: false };
    });
  },
};
