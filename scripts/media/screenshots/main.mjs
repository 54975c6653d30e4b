// Records a screenshot or an animation of each view as docs/media/page-VIEW-light.png and -dark.png.
//
//   node scripts/media/screenshots/main.mjs [VIEW …]
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { requireKnownNames } from '../../lib/arguments.mjs';
import { launchBrowser } from '../../lib/browser.mjs';
import { encodeAnimatedPng } from './png.mjs';
import { VIEWS } from './views.mjs';

process.chdir(fileURLToPath(new URL('../../..', import.meta.url)));
const selected = process.argv.slice(2);
requireKnownNames(
  'VIEW',
  selected,
  VIEWS.map(({ name }) => name),
);
mkdirSync('docs/media', { recursive: true });
const browser = await launchBrowser();
try {
  for (const view of VIEWS.filter(({ name }) => selected.length === 0 || selected.includes(name)))
    for (const colorScheme of ['light', 'dark']) {
      const path = `docs/media/page-${view.name}-${colorScheme}.png`;
      const picture = await recordView(view, colorScheme);
      writeFileSync(path, picture);
      console.log(`${path}: ${Math.ceil(picture.length / 1_000)} kB`);
    }
} finally {
  await browser.close();
}

/**
 * Starts a network server, runs the browser script for one view of the web UI, and returns the recording as a PNG
 * file, which is animated if the script captured several frames.
 */
async function recordView({ size, script }, colorScheme) {
  const server = spawn(process.execPath, ['dist/peerster.cjs', 'network', 'serve', '--port=0', '--ready'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  try {
    const [line] = await once(createInterface({ input: server.stdout }), 'line');
    const url = `${JSON.parse(line).webUrl}/`;
    const page = await browser.newPage({ viewport: size, colorScheme });
    const pictures = [];
    const delays = [];
    const capture = async (delay) => {
      pictures.push(await page.screenshot());
      delays.push(delay);
    };
    await script({ page, url, capture, api: (...call) => request(url, ...call) });
    await page.close();
    return encodeAnimatedPng(pictures, delays);
  } finally {
    server.kill('SIGKILL');
  }
}

async function request(url, method, message, headers = {}) {
  const init = {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: JSON.stringify(message),
  };
  const response = await fetch(`${url}peerster.${method.startsWith('Node') ? 'v1' : 'v1alpha'}.${method}`, init);
  if (!response.ok) throw new Error(`${method}: ${await response.text()}`);
  return response.json();
}
