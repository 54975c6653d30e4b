import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

/**
 * Rewrites the generated files that are out of date. `generators` maps each path to a function that returns its text.
 * With the `--check` flag, writes nothing and exits with status 1 if a file is out of date.
 */
export async function updateFiles(generators) {
  const checkOnly = process.argv.includes('--check');
  const stale = [];
  for (const [file, generate] of Object.entries(generators)) {
    const text = await generate();
    if (existsSync(file) && readFileSync(file, 'utf8') === text) continue;
    stale.push(file);
    if (checkOnly) continue;
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, text);
  }
  if (stale.length === 0) return;
  if (!checkOnly) console.log(`updated ${stale.join(', ')}`);
  else {
    console.error(`generated files are out of date: ${stale.join(', ')}; run "make generate" and commit the result`);
    process.exit(1);
  }
}
