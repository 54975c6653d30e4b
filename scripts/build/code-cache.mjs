// Runs a program bundle through a typical workload (start a node, send it a message, stop it) and then saves V8's
// compiled code as a code cache. The build runs this script in a child process so that a failing program cannot crash
// the build.
//
//   node scripts/build/code-cache.mjs BUNDLE
import { closeSync, openSync, renameSync, writeFileSync } from 'node:fs';
import { devNull } from 'node:os';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';
import { freePorts } from '../lib/free-ports.mjs';

await main(process.argv[2]);

/** @param {string} bundlePath */
async function main(bundlePath) {
  const { codeCachePath, loadBundle } = await importLoader();
  const bundle = loadBundle(bundlePath);
  await warmUp(bundle.main);
  const path = codeCachePath(bundlePath);
  writeFileSync(`${path}.${process.pid}`, bundle.createCodeCache());
  renameSync(`${path}.${process.pid}`, path);
  process.exit(0);
}

/**
 * Imports the module with which the launcher loads the bundle. This script must load the bundle in the same way,
 * because V8 accepts a code cache only for identical source text.
 *
 * @returns {Promise<typeof import('../../src/cli/launch/bundle.js')>}
 */
function importLoader() {
  const entry = fileURLToPath(new URL('../../src/cli/launch/bundle.ts', import.meta.url));
  const { outputFiles } = buildSync({ entryPoints: [entry], format: 'esm', write: false });
  return import(`data:text/javascript,${encodeURIComponent(outputFiles[0].text)}`);
}

async function warmUp(main) {
  const sink = openSync(devNull, 'w');
  const stop = new AbortController();
  const errors = [];
  const io = {
    env: {},
    outFd: sink,
    errFd: sink,
    stopSignal: () => stop.signal,
    out() {},
    err: (text) => errors.push(text),
  };
  const [port] = await freePorts(1);
  const node = main(['node', `--ui-port=${port}`, '--gossip-addr=127.0.0.1:0'], io);
  await main(['client', `--ui-port=${port}`, '--msg=warm'], io);
  stop.abort();
  await node;
  closeSync(sink);
  if (errors.length > 0) throw new Error(errors.join(' '));
}
