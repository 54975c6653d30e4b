import { defineConfig } from 'vitepress';
import { findDeadLinks } from './dead-links.mjs';
import { createHome } from './home.mjs';
import { explicitHeadingIds, inlineCode, labelTableCells } from './markdown.mjs';
import { copyLinkedFiles, repositoryLinks } from './repository-links.mjs';
import { search } from './search.mjs';
import { checkSidebar, createSidebar } from './sidebar.mjs';

/** The URL path under which the site is published, with a slash at both ends. */
const base = process.env.PEERSTER_DOCS_BASE ?? '/';

/** Returns the anchor that GitHub gives a heading. */
function slugify(heading) {
  return heading
    .trim()
    .toLowerCase()
    .replace(/[^\p{L}\p{N}\s_-]/gu, '')
    .replace(/\s/g, '-');
}

export default defineConfig({
  title: 'Peerster',
  description: 'Gossip nodes that you control over gRPC, and a testbed for networks of them',
  base,
  outDir: '../.cache/site',
  cacheDir: '../.cache/vitepress',
  head: [['link', { rel: 'icon', href: `${base}logo.svg` }]],
  metaChunk: true,
  rewrites: (path) => path.replace(/(^|\/)README\.md$/, '$1index.md'),
  ignoreDeadLinks: true, // buildEnd runs a stricter check.
  markdown: {
    anchor: { slugify },
    attrs: { disable: true }, // Braces are ordinary text on GitHub.
    config(md) {
      md.use(repositoryLinks, base).use(explicitHeadingIds).use(inlineCode).use(labelTableCells);
    },
  },
  vite: { build: { chunkSizeWarningLimit: 4_000 } }, // The search index is one large chunk that loads on demand.
  async transformPageData({ relativePath, frontmatter }, { siteConfig }) {
    if (relativePath === 'index.md') Object.assign(frontmatter, await createHome(siteConfig));
    if (relativePath === 'getting-started/playground.md')
      Object.assign(frontmatter, { playground: true, aside: false });
    if (/(-client|-types|reference\/settings)\.md$/.test(relativePath)) frontmatter.outline = [2, 3];
    if (relativePath.startsWith('reference/cli/'))
      frontmatter.outline = relativePath.endsWith('/network.md') ? 2 : [2, 3];
  },
  buildEnd({ outDir }) {
    copyLinkedFiles(outDir);
    const problems = [...checkSidebar(), ...findDeadLinks(outDir, base)];
    if (problems.length > 0) throw new Error(`the site has broken navigation:\n${problems.join('\n')}`);
  },
  themeConfig: {
    logo: '/logo.svg',
    search,
    sidebar: createSidebar(),
    nav: [
      { text: 'Get started', link: '/getting-started/installation', activeMatch: '^/getting-started/(?!playground)' },
      { text: 'Guides', link: '/guides/use-the-api', activeMatch: '^/guides/' },
      { text: 'Concepts', link: '/concepts/gossip', activeMatch: '^/concepts/' },
      { text: 'Reference', link: '/reference/api', activeMatch: '^/reference/' },
      { text: 'Playground', link: '/getting-started/playground' },
    ],
  },
});
