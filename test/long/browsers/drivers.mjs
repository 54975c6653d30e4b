// Controls one page in Firefox or Chromium through the same small interface.
//
// Playwright supports only its own patched build of Firefox, so Firefox is driven through geckodriver with the W3C
// WebDriver protocol (https://www.w3.org/TR/webdriver2/). The check therefore runs the release that users have.
import { spawn, spawnSync } from 'node:child_process';
import { createInterface } from 'node:readline';
import { launchBrowser } from '../../../scripts/lib/browser.mjs';
import { checkTool } from '../../../scripts/lib/tools.mjs';

/**
 * @typedef {object} Driver
 * @property {string} version
 * @property {(url: string) => Promise<unknown>} open Loads a URL in a new document.
 * @property {(size: { width: number, height: number }) => Promise<unknown>} resize Sets the viewport, in CSS pixels.
 * @property {(expression: string) => Promise<any>} evaluate Evaluates a JavaScript expression in the page.
 * @property {() => Promise<Buffer>} screenshot
 * @property {() => Promise<unknown>} close
 */

/** Maximum time for a program to start or for a browser to execute one command, in milliseconds. */
const COMMAND_TIMEOUT_MS = 90_000;

/** A low frame rate keeps software rendering from starving the emulator. */
const FRAMES_PER_SECOND = 5;

/** @returns {Promise<Driver>} */
async function startChromium() {
  const browser = await launchBrowser();
  const page = await browser.newPage({ hasTouch: true }); // Controls are larger on a touch screen.
  await page.addInitScript(`cancelAnimationFrame = clearTimeout;
    requestAnimationFrame = (draw) => setTimeout(() => draw(performance.now()), ${1_000 / FRAMES_PER_SECOND});`);
  return {
    version: browser.version(),
    open: (url) => page.goto('about:blank').then(() => page.goto(url)),
    resize: (size) => page.setViewportSize(size),
    evaluate: (expression) => page.evaluate(expression),
    screenshot: () => page.screenshot(),
    close: () => browser.close(),
  };
}

/** Sets the size of the page from the browser's own UI, because a Firefox window cannot be as narrow as a phone. */
const RESIZE_SCRIPT = `const [{ width, height }] = arguments;
  gBrowser.selectedBrowser.style.cssText = 'width: ' + width + 'px; height: ' + height + 'px';`;

/** @returns {Promise<Driver>} */
async function startFirefox() {
  const missing = checkTool('firefox');
  if (missing !== undefined) throw new Error(missing);
  if (spawnSync('geckodriver', ['--version'], { timeout: COMMAND_TIMEOUT_MS }).status !== 0)
    throw new Error('geckodriver is not on the PATH. Install it from https://github.com/mozilla/geckodriver/releases');
  const driver = spawn('geckodriver', ['--port=0', '--websocket-port=0', '--allow-system-access'], {
    detached: true,
  });
  // Firefox outlives geckodriver, so the whole process group is killed.
  process.on('exit', () => driver.exitCode === null && process.kill(-Number(driver.pid), 'SIGKILL'));
  let url = `http://${await readMatch(driver, /(?<=Listening on )\S+/)}/session`;
  /** @returns {Promise<any>} */
  const call = async (method, path, body) => {
    const headers = { 'content-type': 'application/json' };
    const response = await fetch(url + path, { method, headers, body: JSON.stringify(body) });
    const { value } = /** @type {any} */ (await response.json());
    if (!response.ok) throw new Error(`WebDriver command ${method} ${path} failed: ${value.message}`);
    return value;
  };
  const execute = (script, ...args) => call('POST', '/execute/sync', { script, args });
  const args = ['-headless', '--width=1700', '--height=1200'];
  const options = { 'moz:firefoxOptions': { args, prefs: { 'layout.frame_rate': FRAMES_PER_SECOND } } };
  const { sessionId, capabilities } = await call('POST', '', { capabilities: { alwaysMatch: options } });
  url += `/${sessionId}`;
  return {
    version: capabilities.browserVersion,
    open: (target) => call('POST', '/url', { url: 'about:blank' }).then(() => call('POST', '/url', { url: target })),
    async resize(size) {
      await call('POST', '/moz/context', { context: 'chrome' });
      await execute(RESIZE_SCRIPT, size);
      await call('POST', '/moz/context', { context: 'content' });
    },
    evaluate: (expression) => execute(`return ${expression}`),
    screenshot: async () => Buffer.from(await call('GET', '/screenshot'), 'base64'),
    close: () => call('DELETE', ''),
  };
}

/** Rejects if a promise takes too long, so that an unresponsive program fails the check instead of hanging it. */
function withTimeout(promise, description) {
  return new Promise((resolve, reject) => {
    const fail = () =>
      reject(new Error(`timed out after ${COMMAND_TIMEOUT_MS / 1_000} s waiting for ${description()}`));
    const timer = setTimeout(fail, COMMAND_TIMEOUT_MS);
    promise.then(resolve, reject).finally(() => clearTimeout(timer));
  });
}

/** Resolves to the first text in a program's output that matches a pattern. */
export function readMatch(program, pattern) {
  let output = '';
  const match = new Promise((resolve, reject) => {
    for (const input of [program.stdout, program.stderr])
      createInterface({ input }).on('line', (line) => {
        output += `\n${line}`;
        if (pattern.test(line)) resolve(pattern.exec(line)?.[0]);
      });
    program.on('error', reject);
    program.on('close', (status) => reject(new Error(`${program.spawnfile} exited with status ${status}:${output}`)));
  });
  return withTimeout(match, () => `${program.spawnfile} to print ${pattern}. Its output was:${output}`);
}

/** The functions that start each browser. */
export const BROWSERS = { firefox: startFirefox, chromium: startChromium };

/**
 * Starts a browser and returns a driver in which every command has a timeout.
 *
 * @returns {Promise<Driver>}
 */
export async function startBrowser(name) {
  const driver = await withTimeout(BROWSERS[name](), () => `${name} to start`);
  for (const [key, command] of Object.entries(driver))
    if (typeof command === 'function') driver[key] = (input) => withTimeout(command(input), () => `${key} in ${name}`);
  return driver;
}
