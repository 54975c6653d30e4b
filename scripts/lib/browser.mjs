// Finds and launches the system's Chromium for tests, benchmarks and screenshots.
import { spawnSync } from 'node:child_process';
import { chromium } from 'playwright-core';
import { describeMissingTool } from './tools.mjs';

/**
 * Browser executables to try, in order. The headless shell comes first because it uses a third as much CPU time as the
 * full browser.
 */
const NAMES = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome', 'google-chrome-stable'];

/** Message that explains how to install a browser if none is found. */
export const MISSING_BROWSER = `${describeMissingTool('Chromium', 'chromium-headless-shell')} (or set PEERSTER_BROWSER)`;

/**
 * Returns the browser executable from PEERSTER_BROWSER, or else the first known browser on the PATH. Returns undefined
 * if no working browser is found.
 */
export function findBrowser() {
  const named = process.env.PEERSTER_BROWSER;
  return (named ? [named] : NAMES).find((name) => spawnSync(name, ['--version']).status === 0);
}

/** Launches a headless browser. WebGL falls back to software rendering if there is no GPU. */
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
