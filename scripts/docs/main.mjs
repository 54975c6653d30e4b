// Makes the references of docs/ out of what they describe.
//
//   node scripts/docs/main.mjs           writes them
//   node scripts/docs/main.mjs --check   fails if one of them is not what would be written
import { fileURLToPath } from 'node:url';
import { apiReference } from './api.mjs';
import { cliReference } from './cli.mjs';
import { gradingSchema } from './grading-file.mjs';
import { guidePictures } from './guide.mjs';
import { networkFileReference, networkSchema } from './network-file.mjs';
import { settingsReference } from './settings.mjs';
import { updateFiles } from './update-files.mjs';
import { vectorsReference } from './vectors.mjs';

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));

await updateFiles({
  'docs/reference/api.md': apiReference,
  'docs/reference/cli.md': cliReference,
  'docs/grading.schema.json': gradingSchema,
  'docs/reference/network-file.md': networkFileReference,
  'docs/network.schema.json': networkSchema,
  'docs/reference/settings.md': settingsReference,
  'docs/reference/vectors.md': vectorsReference,
  ...guidePictures,
});
