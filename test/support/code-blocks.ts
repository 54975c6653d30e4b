// Extracts fenced code blocks from the Markdown documentation, so that tests can run them.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../architecture/sources.js';

/** A fenced code block in a Markdown page. */
export interface CodeBlock {
  /** Identifier made of the page and line number, usable as a file name, for example `docs-strategies-35`. */
  readonly name: string;
  readonly page: string;
  readonly text: string;
}

const PAGES = ['README.md', ...['docs', 'clients'].flatMap(pagesBelow)];

/**
 * Returns the runnable code blocks in a language. A block directly below a `<!-- not run: … -->` comment is skipped.
 */
export function codeBlocksIn(language: string): readonly CodeBlock[] {
  return PAGES.flatMap((page) => {
    const text = readFileSync(join(ROOT, page), 'utf8');
    const blocks = [...text.matchAll(new RegExp(`(?<! -->\\n)^\`\`\`${language}\\n(.*?)^\`\`\``, 'gms'))].map(
      ({ 1: block = '', index }) => {
        const line = text.slice(0, index).split('\n').length;
        return { name: `${page.replace('.md', '').replaceAll('/', '-')}-${line}`, page, text: block };
      },
    );
    // The harness tutorial's code blocks in one language form a single file, so they are concatenated.
    if (page !== 'docs/getting-started/harness.md' || language === 'sh') return blocks;
    return blocks.slice(0, 1).map((first) => ({ ...first, text: blocks.map((block) => block.text).join('\n') }));
  });
}

function pagesBelow(directory: string): readonly string[] {
  const paths = readdirSync(join(ROOT, directory), { recursive: true, encoding: 'utf8' });
  return paths
    .filter((path) => path.endsWith('.md') && !path.includes('node_modules'))
    .map((path) => `${directory}/${path}`);
}
