import { expect } from 'vitest';
import { test } from './browser.js';

const POLICY = `<meta http-equiv="Content-Security-Policy" content="default-src 'none'; script-src 'unsafe-inline'">`;

const inWorker = (code: string): string => `<script>new Worker(URL.createObjectURL(new Blob(['${code}'])))</script>`;

const ERRORS = [
  ['<script>missing()</script>', /missing is not defined/],
  ['<script>Promise.reject(new Error("lost"))</script>', /lost/],
  ['<script>console.error("odd")</script>', /odd/],
  [inWorker('absent()'), /absent is not defined/],
  [inWorker('Promise.reject(new Error("dropped"))'), /dropped/],
  [inWorker('console.error("strange")'), /strange/],
  [`<head>${POLICY}</head><img src="http://127.0.0.1:9/x">`, /Content Security Policy/],
] as const;

test('the browser fixture detects uncaught errors, unhandled rejections, console errors and CSP violations', async ({
  pages,
  page,
}) => {
  for (const [html, error] of ERRORS) {
    await page.setContent(html);
    await expect.poll(() => pages.unexpected).toEqual([expect.stringMatching(error)]);
    pages.expected.push(error);
  }
});

test('the browser fixture detects errors in a second tab', async ({ pages, page }) => {
  await (await page.context().newPage()).setContent('<script>missing()</script>');
  await expect.poll(() => pages.unexpected).toHaveLength(1);
  pages.expected.push(/missing is not defined/);
});

test.fails('an unexpected console error in a page fails the test', async ({ page }) => {
  await page.evaluate(() => console.error('odd'));
});
