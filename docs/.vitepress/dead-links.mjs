// Checks the links in the built site. VitePress's own check ignores anchors, navigation links and raw HTML.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const ORIGIN = 'http://site.invalid';

/**
 * Returns a message for each link to a missing file or anchor.
 *
 * @param {string} directory The built site.
 * @param {string} base The URL path that serves the directory.
 */
export function findDeadLinks(directory, base = '/') {
  const files = new Set(readdirSync(directory, { recursive: true, encoding: 'utf8' }));
  const pages = new Map([...files].filter((file) => file.endsWith('.html')).map((file) => [file, scan(file)]));

  /** @param {string} file */
  function scan(file) {
    const html = readFileSync(join(directory, file), 'utf8').replace(/<script[\s\S]*?<\/script>/g, '');
    /** @param {RegExp} pattern */
    const values = (pattern) => new Set([...html.matchAll(pattern)].map(([, value = '']) => value));
    return { ids: values(/<\w[^<>]*\sid="([^"]*)"/g), links: values(/<\w[^<>]*\s(?:href|src)="([^"]*)"/g) };
  }

  /** @type {(file: string, link: string) => string | undefined} */
  function diagnose(file, link) {
    const { origin, pathname, hash } = new URL(link, ORIGIN + base + file);
    if (origin !== ORIGIN) return undefined;
    const target = decodeURIComponent(pathname.replace(/\/$/, '/index.html')).slice(base.length);
    if (!pathname.startsWith(base) || !files.has(target)) return 'dead link';
    return hash === '' || pages.get(target)?.ids.has(decodeURIComponent(hash.slice(1))) ? undefined : 'dead anchor';
  }

  return [...pages].flatMap(([file, { links }]) =>
    [...links].flatMap((link) => {
      const problem = diagnose(file, link);
      return problem === undefined ? [] : [`${file}: ${problem} ${link}`];
    }),
  );
}
