// Builds the documentation site and checks in a browser that every page fits a desktop window and a phone.
//
//   node test/long/docs-overflow.mjs
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { launchBrowser } from '../../scripts/lib/browser.mjs';
import { runStep } from '../../scripts/lib/run-step.mjs';

const WIDTHS = [1440, 390];

/**
 * Describes what overflows on the current page. Runs in the browser. Code blocks may scroll sideways, and so may tables
 * of short values on a phone.
 */
const MEASURE = `document.fonts.ready.then(() => {
  const overflows = (element) => element.scrollWidth > element.clientWidth + 2;
  const tables = [...document.querySelectorAll(innerWidth < 640 ? 'table:has([data-label])' : 'table')];
  return [
    ...(overflows(document.documentElement) ? ['the page scrolls sideways'] : []),
    ...tables.filter(overflows).map((table) => 'the table "' + table.rows[0].textContent + '" is clipped'),
  ];
})`;

/**
 * Returns a message for each page or table that is too wide.
 *
 * @param {string} directory The built site.
 * @param {string} base The URL path that serves the directory.
 */
async function findOverflow(directory, base = '/') {
  const files = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  const browser = await launchBrowser();
  try {
    const page = await browser.newPage();
    // The pages are rendered in advance, so the layout does not need their scripts.
    await page.route('**/*', (route) => {
      const path = join(directory, new URL(route.request().url()).pathname.slice(base.length));
      return existsSync(path) && !/\.js$|playground-app/.test(path) ? route.fulfill({ path }) : route.abort();
    });
    const problems = [];
    for (const file of files.filter((name) => /^(?!source\/|playground-app).*\.html$/.test(name))) {
      await page.goto(`http://localhost${base}${file}`);
      for (const width of WIDTHS) {
        await page.setViewportSize({ width, height: 900 });
        for (const problem of await page.evaluate(MEASURE)) problems.push(`${file} at ${width} pixels: ${problem}`);
      }
    }
    return problems;
  } finally {
    await browser.close();
  }
}

runStep(['make', '--no-print-directory', 'docs']);
const problems = await findOverflow('.cache/site', process.env.PEERSTER_DOCS_BASE);
console.log(problems.length === 0 ? 'no overflow found' : problems.join('\n'));
process.exitCode = problems.length === 0 ? 0 : 1;
