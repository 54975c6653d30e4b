// Generates the reference pages, schemas and diagrams in docs/ from the source code.
//
//   node scripts/docs/main.mjs           writes the files
//   node scripts/docs/main.mjs --check   fails if a file is out of date
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { apiReference } from './api.mjs';
import { cliReference } from './cli.mjs';
import { gradingSchema } from './grading-file.mjs';
import { guideDiagrams } from './guide.mjs';
import { networkFileReference, networkSchema } from './network-file.mjs';
import { settingsReference } from './settings.mjs';
import { vectorsReference } from './vectors.mjs';

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));

const REFERENCES = {
  'docs/api.md': apiReference,
  'docs/cli.md': cliReference,
  'docs/grading.schema.json': gradingSchema,
  'docs/network-file.md': networkFileReference,
  'docs/network.schema.json': networkSchema,
  'docs/settings.md': settingsReference,
  'docs/vectors.md': vectorsReference,
  ...guideDiagrams,
};

function isUpToDate(file, text) {
  try {
    return readFileSync(file, 'utf8') === text;
  } catch {
    return false;
  }
}

const stale = [];
for (const [file, generate] of Object.entries(REFERENCES)) {
  const text = await generate();
  if (isUpToDate(file, text)) continue;
  stale.push(file);
  if (!process.argv.includes('--check')) writeFileSync(file, text);
}
if (process.argv.includes('--check') && stale.length > 0) {
  console.error(`generated files are out of date: ${stale.join(', ')}; run "make docs" and commit the result`);
  process.exit(1);
}
if (!process.argv.includes('--check'))
  console.log(stale.length > 0 ? `updated ${stale.join(', ')}` : 'generated files are up to date');
