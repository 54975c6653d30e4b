// Tests a package as a new user would: in an empty directory, with standard commands and a README example.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runOrThrow } from '../../lib/run.mjs';
import { runCheck } from '../../lib/run-check.mjs';

/**
 * Runs a shell script in a temporary directory that contains only `files`. The script stops at the first failed
 * command. `runCheck` reports the result under `name`.
 */
export async function runInEmptyDirectory(name, commands, { files, env }) {
  const directory = mkdtempSync(join(tmpdir(), 'peerster-user-'));
  try {
    for (const [path, text] of Object.entries(files)) writeFileSync(join(directory, path), text);
    return await runCheck(name, () => runOrThrow('sh', ['-ec', commands], { cwd: directory, env }));
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Returns the first code block of a Markdown file that is in the given language and contains `marker`. */
export function readExample(page, language, marker = '') {
  const blocks = readFileSync(page, 'utf8').matchAll(new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, 'gs'));
  const example = [...blocks].find(([block]) => block.includes(marker));
  if (example === undefined) throw new Error(`${page} has no matching ${language} example`);
  return example[1];
}
