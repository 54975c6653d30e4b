// Generates the reference pages of the clients. With --check, fails if a page is out of date instead.
//
//   node scripts/docs/clients/main.mjs [--check] [typescript] [python] [go]
import { updateFiles } from '../update-files.mjs';
import { goReference } from './go.mjs';
import { pythonReference } from './python.mjs';
import { typescriptReference } from './typescript.mjs';

const GENERATORS = { typescript: typescriptReference, python: pythonReference, go: goReference };
for (const [language, generate] of Object.entries(GENERATORS))
  if (process.argv.includes(language)) await updateFiles({ [`docs/reference/${language}-client.md`]: generate });
