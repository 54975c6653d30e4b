// What somebody does who has only a package: an empty directory, the ordinary commands, and the example of a page.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { check } from '../../check/run.mjs';

/** Runs commands of the shell, up to the first that fails, in an empty directory with some files. Resolves to outcomes. */
export async function tryInEmptyDirectory(name, commands, { files, env }) {
  const directory = mkdtempSync(join(tmpdir(), 'peerster-user-'));
  try {
    for (const [path, text] of Object.entries(files)) writeFileSync(join(directory, path), text);
    return await check(name, 'sh', ['-ec', commands], { cwd: directory, env });
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** The first example of a page in a language. */
export function exampleOf(page, language) {
  const example = new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, 's').exec(readFileSync(page, 'utf8'));
  if (example === null) throw new Error(`${page} has no ${language} example`);
  return example[1];
}
