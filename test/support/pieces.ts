import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../architecture/sources.js';

/** A piece of code on a page. */
export interface Piece {
  /** Its page and line, as the name of a file: `docs-strategies-35`. */
  readonly name: string;
  readonly page: string;
  readonly text: string;
}

const PAGES = ['README.md', ...['docs', 'clients'].flatMap(pagesBelow)];

/** All pieces in a language that a reader can run. `<!-- not run: … -->` above one says why it is none of them. */
export function piecesIn(language: string): readonly Piece[] {
  return PAGES.flatMap((page) => {
    const text = readFileSync(join(ROOT, page), 'utf8');
    const pieces = [...text.matchAll(new RegExp(`(?<! -->\\n)^\`\`\`${language}\\n(.*?)^\`\`\``, 'gms'))].map(
      ({ 1: piece = '', index }) => {
        const line = text.slice(0, index).split('\n').length;
        return { name: `${page.replace('.md', '').replaceAll('/', '-')}-${line}`, page, text: piece };
      },
    );
    // The blocks of a harness tutorial are parts of one file.
    if (!page.startsWith('docs/getting-started/harness-') || language === 'sh') return pieces;
    return pieces.slice(0, 1).map((first) => ({ ...first, text: pieces.map((piece) => piece.text).join('\n') }));
  });
}

function pagesBelow(directory: string): readonly string[] {
  const paths = readdirSync(join(ROOT, directory), { recursive: true, encoding: 'utf8' });
  return paths
    .filter((path) => path.endsWith('.md') && !path.includes('node_modules'))
    .map((path) => `${directory}/${path}`);
}
