// The browser for tests, measurements and pictures: Chromium, as Debian and others install it.
import { spawnSync } from 'node:child_process';
import { chromium } from 'playwright-core';
import { describeMissingTool } from './tools.mjs';

/** The first one has no windows, and takes a third of the processor time of the others. */
const NAMES = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome', 'google-chrome-stable'];

/** The message for a machine without a browser. */
export const MISSING_BROWSER = `${describeMissingTool('Chromium', 'chromium-headless-shell')} (or set PEERSTER_BROWSER)`;

/** The program that is started: that of PEERSTER_BROWSER, or the first on the PATH; undefined where there is none. */
export function findBrowser() {
  const named = process.env.PEERSTER_BROWSER;
  return (named ? [named] : NAMES).find((name) => spawnSync(name, ['--version']).status === 0);
}

/** Starts it without a window. Without a graphics card it draws by software. */
export async function launchBrowser() {
  const program = findBrowser();
  if (program === undefined) throw new Error(MISSING_BROWSER);
  const isRoot = process.getuid?.() === 0;
  const path = spawnSync('sh', ['-c', 'command -v "$1"', 'sh', program], { encoding: 'utf8' }).stdout.trim();
  return chromium.launch({
    executablePath: path,
    args: ['--enable-unsafe-swiftshader', ...(isRoot ? ['--no-sandbox'] : [])],
  });
}
