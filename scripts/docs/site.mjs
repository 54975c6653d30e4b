// Builds the documentation site into .cache/site. Requires dist/, Python and Go.
//
//   node scripts/docs/site.mjs           regenerates the client references first
//   node scripts/docs/site.mjs --check   fails if a client reference is out of date
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { goReference } from './clients/go.mjs';
import { pythonReference } from './clients/python.mjs';
import { typescriptReference } from './clients/typescript.mjs';
import { updateFiles } from './update-files.mjs';

function runNode(...args) {
  if (spawnSync(process.execPath, args, { stdio: 'inherit' }).status !== 0) process.exit(1);
}

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
runNode('scripts/build/install.mjs', 'run', 'docs');
await updateFiles({
  'docs/reference/go-client.md': goReference,
  'docs/reference/python-client.md': pythonReference,
  'docs/reference/typescript-client.md': typescriptReference,
});
runNode('docs/node_modules/vitepress/bin/vitepress.js', 'build', 'docs');
