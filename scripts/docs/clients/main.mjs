// Generates the API reference of a client for the site. docs/reference/*-client.md includes the result.
//
//   node scripts/docs/clients/main.mjs typescript|python|go
import { mkdirSync, writeFileSync } from 'node:fs';
import { goReference } from './go.mjs';
import { pythonReference } from './python.mjs';
import { typescriptReference } from './typescript.mjs';

const GENERATORS = { typescript: typescriptReference, python: pythonReference, go: goReference };
const OUTPUT = '.cache/client-references';

mkdirSync(OUTPUT, { recursive: true });
for (const [language, generate] of Object.entries(GENERATORS))
  if (process.argv.includes(language)) writeFileSync(`${OUTPUT}/${language}.md`, await generate());
