// Generates docs/grading.schema.json from the parser definitions in src/coursework/grader/grading-file.ts.
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { buildSync } from 'esbuild';
import { formatSchema } from './network-file.mjs';

export function gradingSchema() {
  const outfile = resolve('.cache/grading-file.cjs');
  const entryPoints = ['src/coursework/grader/grading-file.ts'];
  buildSync({ entryPoints, bundle: true, packages: 'external', format: 'cjs', platform: 'node', outfile });
  /** @type {typeof import('../../src/coursework/grader/grading-file.js')} */
  const { gradingFileSchema: grading } = createRequire(import.meta.url)(outfile);
  return formatSchema(
    grading.schema,
    'Peerster grading file',
    'Configuration for `peerster grade`. See docs/reference/grading-file.md.',
  );
}
