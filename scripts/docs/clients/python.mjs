// Generates the Python client reference with griffe2md, whose version is pinned in requirements.txt.
import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, readFileSync } from 'node:fs';
import { runOrThrow } from '../../lib/run.mjs';
import { editProse, joinSections } from './markdown.mjs';

const REQUIREMENTS = 'scripts/docs/clients/requirements.txt';
const ENVIRONMENT = '.cache/docs-python';

export async function pythonReference() {
  await installTools();
  const markdown = execFileSync(`${ENVIRONMENT}/bin/python`, ['scripts/docs/clients/python.py'], { encoding: 'utf8' });
  return joinSections([editProse(markdown, simplify)]);
}

/** Replaces the markup that griffe2md writes for MkDocs with plain Markdown. */
function simplify(text) {
  return text
    .replaceAll('``', '`')
    .replace(/\[([^[\]]*)\]\(#[^)]*\)/g, '$1')
    .replace(/<code>(.*?)<\/code>/g, '`$1`')
    .replace(/<details class="example".*\n.*\n+([\s\S]*?)\n+<\/details>/g, '**Example:**\n\n```python\n$1\n```');
}

async function installTools() {
  const installed = `${ENVIRONMENT}/requirements.txt`;
  if (existsSync(installed) && readFileSync(installed).equals(readFileSync(REQUIREMENTS))) return;
  await runOrThrow('python3', ['-m', 'venv', '--clear', ENVIRONMENT]);
  await runOrThrow(`${ENVIRONMENT}/bin/pip`, ['install', '--quiet', '--requirement', REQUIREMENTS]);
  copyFileSync(REQUIREMENTS, installed);
}
