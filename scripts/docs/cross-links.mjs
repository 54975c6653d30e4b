// Links the names of RPCs, types, commands and settings in the generated reference pages to their headings.
import { existsSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';

/** Matches text that must stay unchanged (code blocks, headings, comments and links), or else a possible name. */
const TOKEN =
  /^ *```[\s\S]*?^ *```$|^#+ .*|<!--.*?-->|\*\*`\w+`\*\*|\[[^\]\n]*\]\([^)]*\)|(`[^`]+`|\bdocs\/[\w/-]+\.md\b(?!#)|\b\w+\b)/gm;

/** Matches the heading of a command, or of a name in camel case. Single words such as "Node" are too ambiguous. */
const TARGET = /^#{2,3} `?(peerster [a-z -]+|[A-Za-z][a-z]+[A-Z]\w*)`?$/gm;

/** Maps each name to the headings that define it. */
function findTargets(pages) {
  const targets = new Map();
  for (const [path, text] of Object.entries(pages))
    for (const [, name] of text.matchAll(TARGET))
      targets.set(name, [...(targets.get(name) ?? []), { path, anchor: name.toLowerCase().replaceAll(' ', '-') }]);
  return targets;
}

function linkPage(path, text, targets) {
  const urlOf = (target) => (target === path ? '' : posix.relative(posix.dirname(path), target));
  let heading = '';
  return text.replace(TOKEN, (match, token) => {
    if (match.startsWith('#')) heading = match.replace(/^#+ |`/g, '');
    if (token === undefined) return match;
    const name = token.replaceAll('`', '');
    if (/^docs\/.*\.md$/.test(name) && name !== path && existsSync(name)) {
      const title = /^# (.+)$/m.exec(readFileSync(name, 'utf8'))?.[1] ?? name;
      return `[${title}](${urlOf(name)})`;
    }
    const candidates = targets.get(name) ?? [];
    const target = candidates.length === 1 ? candidates[0] : candidates.find((each) => each.path === path);
    return target === undefined || name === heading ? match : `[${token}](${urlOf(target.path)}#${target.anchor})`;
  });
}

/**
 * Returns the pages with links added. Paths of documentation pages become links too.
 *
 * @param {Record<string, string>} pages Markdown text, keyed by path in the repository.
 */
export function addCrossLinks(pages) {
  const targets = findTargets(pages);
  return Object.fromEntries(Object.entries(pages).map(([path, text]) => [path, linkPage(path, text, targets)]));
}
