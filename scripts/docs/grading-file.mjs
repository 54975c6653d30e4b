// Generates docs/grading.schema.json from the parser definitions in src/coursework/grader/grading-file.ts.
import { importTypeScript } from '../lib/import-typescript.mjs';
import { formatSchema } from './network-file.mjs';

export async function gradingSchema() {
  /** @type {typeof import('../../src/coursework/grader/grading-file.js')} */
  const { gradingFileSchema: grading } = await importTypeScript('src/coursework/grader/grading-file.ts');
  return formatSchema(
    grading.schema,
    'Peerster grading file',
    'Configuration for `peerster grade`. See docs/reference/grading-file.md.',
  );
}
