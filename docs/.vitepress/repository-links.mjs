// Makes links that are written for the repository work on the site, which contains only the Markdown pages of docs/.
import { copyFileSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

/** Maps the path of a file on the site to its path in the repository. */
const linkedFiles = new Map([['playground-app.html', 'dist/playground.html']]);

/** A markdown-it plugin. Links to files lead to copies on the site, and links to directories become plain text. */
export function repositoryLinks(md, base) {
  md.core.ruler.push('repository-links', ({ tokens, env }) => {
    const inline = tokens.flatMap((token) => [token, ...(token.children ?? [])]);
    for (const [index, token] of inline.entries()) {
      // Vite takes a path without a leading dot for the name of a package.
      if (token.type.startsWith('html_'))
        token.content = token.content.replace(/\b(src|srcset)="(?![./]|\w+:)/g, '$1="./');
      const href = token.type === 'link_open' ? token.attrGet('href') : null;
      if (!href || /^(\w+:|#)/.test(href)) continue;

      const path = posix.join('docs', posix.dirname(env.relativePath), href.split('#')[0]);
      const stats = statSync(join(ROOT, path), { throwIfNoEntry: false });
      if (stats === undefined) continue; // The build reports it as a dead link.
      if (stats.isDirectory()) {
        const close = inline.find(({ type }, later) => later > index && type === 'link_close');
        Object.assign(token, { type: 'span_open', tag: 'span', attrs: [['title', `${path} in the repository`]] });
        Object.assign(close, { type: 'span_close', tag: 'span' });
      } else if (/^docs\/.*\.md$/.test(path)) {
        token.attrSet('href', href.replace('README.md', 'index.md'));
      } else {
        const copy = /\.(json|svg|png|ipynb)$/.test(path) ? `source/${path}` : `source/${path}.html`;
        linkedFiles.set(copy, path);
        token.attrSet('href', base + copy);
        token.attrSet('target', '_self'); // Bypasses the client-side router, which knows only Markdown pages.
      }
    }
  });
}

/** Copies the playground and the linked files into the site. Browsers would download source code unless it is HTML. */
export function copyLinkedFiles(outDir) {
  for (const [copy, path] of linkedFiles) {
    const destination = join(outDir, copy);
    mkdirSync(dirname(destination), { recursive: true });
    if (copy.endsWith(`${path}.html`)) writeFileSync(destination, formatSource(path));
    else copyFileSync(join(ROOT, path), destination);
  }
}

function formatSource(path) {
  const text = readFileSync(join(ROOT, path), 'utf8').replaceAll('&', '&amp;').replaceAll('<', '&lt;');
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<title>${path} | Peerster</title>
<body style="max-width: 64rem; margin: 2rem auto; padding: 0 1rem">
<h1 style="font: 600 1.1rem system-ui">${path}</h1>
<pre style="white-space: pre-wrap; line-height: 1.5">${text}</pre>
`;
}
