import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { findDeadLinks } from '../../docs/.vitepress/dead-links.mjs';
import { checkSidebar, listPages } from '../../docs/.vitepress/sidebar.mjs';

describe('sidebar', () => {
  test('the sidebar lists every documentation page', () => {
    expect(checkSidebar()).toEqual([]);
  });

  test('the sidebar check reports a page that is not listed', () => {
    expect(checkSidebar([...listPages(), 'guides/new.md'])).toContain('guides/new.md is missing from the sidebar');
  });
});

describe('link check of the built site', () => {
  function checkLink(href: string): readonly string[] {
    const site = mkdtempSync(join(tmpdir(), 'peerster-site-'));
    onTestFinished(() => rmSync(site, { recursive: true }));
    writeFileSync(join(site, 'index.html'), `<h1 id="home">Home</h1><a href="${href}">link</a>`);
    writeFileSync(join(site, 'guide.html'), '<h2 id="install">Install</h2>');
    return findDeadLinks(site);
  }

  test.each(['/', '#home', './guide.html#install', 'https://example.com/page#part'])(
    'the link check accepts %s',
    (href) => {
      expect(checkLink(href)).toEqual([]);
    },
  );

  test.each([
    ['dead link', './missing.html'],
    ['dead anchor', './guide.html#missing'],
    ['dead anchor', '#install'],
  ])('the link check reports the %s %s', (problem, href) => {
    expect(checkLink(href)).toEqual([`index.html: ${problem} ${href}`]);
  });
});
