// The order of the pages in the sidebar. Each entry's title is the H1 of its page.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const DOCS = fileURLToPath(new URL('..', import.meta.url));
/** @type {(directory: string, names: string) => string[]} */
const inDirectory = (directory, names) => names.split(/\s+/).map((name) => `${directory}/${name}.md`);

const SECTIONS = {
  'Getting started': inDirectory(
    'getting-started',
    'installation quickstart playground choose harness test-a-service test-an-application',
  ),
  'Run nodes': inDirectory(
    'guides',
    'several-hosts run-a-cluster tune-failure-detection use-the-api generate-stubs embed persistence secure-api monitoring containers troubleshooting',
  ),
  'Test networks': inDirectory(
    'guides',
    'control-networks move-nodes network-files test-suites debug-runs sweeps attached-nodes custom-strategies',
  ),
  'Write a node': inDirectory(
    'guides/write-a-node',
    'README datagrams rumors status coin anti-entropy routing files search',
  ),
  'Teach and grade': inDirectory(
    'guides',
    'node-libraries external-nodes conformance maelstrom grading build-a-lab epfl-course epfl-course-2021 lessons',
  ),
  Concepts: inDirectory(
    'concepts',
    'gossip delivery-guarantees clusters course-mode simulation outcomes threat-model limits comparison',
  ),
  Reference: inDirectory(
    'reference',
    `api cli settings network-file grading-file figures report-formats python-client go-client typescript-client
    protocol extensions stdio-protocol vectors units input-limits compatibility glossary`,
  ),
  Studies: inDirectory(
    'studies',
    'benchmarks scaling congestion seed-search libraries serf engine-agreement theory dissemination protocols',
  ),
  Development: inDirectory('development', 'extend long-running-checks release'),
  Design: inDirectory('design', 'core sender private-messages log storage start-up simulation event-loop'),
};

/** @param {string} page */
function linksIn(page) {
  const links = readFileSync(join(DOCS, page), 'utf8').matchAll(/\]\(([\w/-]+\.md)[#)]/g);
  return [...new Set([...links].map(([, name = '']) => name))];
}

/**
 * Returns the generated pages below an entry page, in the order in which the entry page links to them.
 *
 * @param {string} page
 */
function subpagesOf(page) {
  const [, name] = /^reference\/(api|cli)\.md$/.exec(page) ?? [];
  if (name === undefined) return [];
  const links = linksIn(page).filter((link) => link.startsWith(`${name}/`));
  return links.map((link) => `reference/${link}`);
}

/** @returns {string[]} The Markdown pages below docs/, relative to that directory. */
export function listPages(directory = '') {
  return readdirSync(join(DOCS, directory), { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (entry.name === 'node_modules' || entry.name.startsWith('.')) return [];
    if (entry.isDirectory()) return listPages(path);
    return path.endsWith('.md') ? [path] : [];
  });
}

/** Returns a message for each page that is missing from the sidebar and for each entry that has no page. */
export function checkSidebar(pages = listPages()) {
  const listed = ['README.md', ...Object.values(SECTIONS).flat()].flatMap((page) => [page, ...subpagesOf(page)]);
  return [
    ...pages.filter((page) => !listed.includes(page)).map((page) => `${page} is missing from the sidebar`),
    ...listed.filter((page) => !pages.includes(page)).map((page) => `${page} is in the sidebar but does not exist`),
  ];
}

export function createSidebar() {
  return Object.entries(SECTIONS).map(([text, pages], index) => ({
    text,
    collapsed: index > 0,
    items: pages.filter((page) => existsSync(join(DOCS, page))).map(createItem),
  }));
}

/**
 * @param {string} page
 * @returns {object}
 */
function createItem(page) {
  const [, title] = /^# (.+)$/m.exec(readFileSync(join(DOCS, page), 'utf8')) ?? [];
  if (title === undefined) throw new Error(`${page} has no H1 heading`);
  const item = { text: title.replaceAll('`', ''), link: `/${page.replace(/(README)?\.md$/, '')}` };
  const items = subpagesOf(page).map(createItem);
  return items.length === 0 ? item : { ...item, items, collapsed: true };
}
