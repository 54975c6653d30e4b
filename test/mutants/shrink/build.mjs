// Bundles the proofs. A fault is planted into the core of a bundle, or into a copy of a node by lines of JSON: nothing else on disk changes.
import { execFileSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { mutated } from '../plant.mjs';

const root = fileURLToPath(new URL('../../..', import.meta.url));

async function load(entry, name, plugins = []) {
  const outfile = `${root}.cache/shrinks-${name}.cjs`;
  const options = {
    bundle: true,
    platform: 'node',
    target: 'node20',
    format: 'cjs',
    external: ['esbuild'],
    logLevel: 'warning',
  };
  await build({ ...options, absWorkingDir: root, entryPoints: [`test/mutants/shrink/${entry}.ts`], outfile, plugins });
  return createRequire(import.meta.url)(outfile);
}

/** The exports of test/mutants/shrink/prove.ts in a program with this fault. */
export function loadWith(fault) {
  const plant = {
    name: 'plant-fault',
    setup: ({ onLoad }) =>
      onLoad({ filter: new RegExp(`${fault.file.replaceAll('.', String.raw`\.`)}$`) }, ({ path }) => ({
        contents: mutated(fault, readFileSync(path, 'utf8')),
        loader: 'ts',
      })),
  };
  return load('prove', fault.name.replaceAll(/\W+/g, '-'), [plant]);
}

/** The exports of test/mutants/shrink/prove-node.ts. */
export const loadNodeProof = () => load('prove-node', 'nodes');

/** Calls `use` with the commands of a node with this fault, and of the same node without it. */
export async function withNode(fault, use) {
  const folder = mkdtempSync(join(tmpdir(), 'peerster-fault-'));
  const source = readFileSync(root + fault.file, 'utf8');
  try {
    const texts = { faulty: mutated(fault, source), correct: source };
    const commands = Object.entries(texts).map(([name, text]) => buildNode(join(folder, name), fault.file, text));
    return await use(...commands);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function buildNode(folder, file, text) {
  cpSync(root + dirname(file), folder, {
    recursive: true,
    filter: (path) => !path.endsWith('.py') || path.endsWith(file),
  });
  writeFileSync(join(folder, basename(file)), text);
  if (file.endsWith('.py')) return `env PYTHONPATH=${root}clients/python/src python3 ${join(folder, basename(file))}`;
  if (file.endsWith('.mjs')) return `node ${folder}/node.mjs --reusable`;
  writeFileSync(`${folder}/go.mod`, readFileSync(`${folder}/go.mod`, 'utf8').replace('../../', root));
  execFileSync('go', ['build', '-o', 'node', '.'], { cwd: folder, stdio: 'inherit' });
  return `${folder}/node`;
}
