// Finds and launches the system's Chromium for tests, benchmarks and screenshots.
import { spawnSync } from 'node:child_process';
import { chromium } from 'playwright-core';
import { describeMissingTool } from './tools.mjs';

/** Commands to try, in order. The headless shell comes first because it needs a third of the CPU time. */
const NAMES = ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome', 'google-chrome-stable'];

/** The message for a machine without a browser. */
export const MISSING_BROWSER = `${describeMissingTool('Chromium', 'chromium-headless-shell')} (or set PEERSTER_BROWSER)`;

/** Returns the command in PEERSTER_BROWSER or the first known browser on the PATH, or undefined if none runs. */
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
