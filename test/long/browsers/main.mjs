// Completes every lesson and runs working and failing strategies in Firefox and Chromium. Whenever a lesson waits for
// the user, the check also resizes the page and verifies that the nodes that the lesson names are visible.
//
//   node test/long/browsers/main.mjs [NAME_SUBSTRING]...
//
// A check runs if its name contains every argument. Screenshots of each failure are saved in .cache/browsers.
//
// Lessons run on a server and in the playground. On the server, the sizes are a phone in both orientations, a zoomed
// projector and a laptop, and the question and the answers must also be visible without scrolling. Each failing
// strategy, such as a syntax error, an endless chain of timers or a closed worker, must end with an error message.
import { spawn } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { deflateRawSync } from 'node:zlib';
import { BROWSERS, readMatch, startBrowser } from './drivers.mjs';

const SEED = Number(process.env.PEERSTER_DEFAULT_SEED ?? 1);
const SCREENSHOT_DIRECTORY = '.cache/browsers';
const WAIT_TIMEOUT_MS = 90_000;

/** Sizes of the page without the browser's toolbars, in CSS pixels. The projector has 1024x768 pixels at 150% zoom. */
const SIZES = {
  phone: { width: 360, height: 640 },
  'rotated phone': { width: 740, height: 360 },
  projector: { width: 683, height: 430 },
  laptop: { width: 1366, height: 650 },
};

const LIAR = ['ann', 'bob', 'cem', 'dana', 'eli', 'fay', 'gus', 'hana'][SEED % 8];

/** The steps of each lesson: the text to wait for, and the start of the name of the button to press next. */
const LESSONS = {
  hello: [
    [/Click a node to start/, 'n5'],
    [/Click a link to cut it/, 'Link between n1 and'],
    [/A dashed link/, 'n2'],
    [/Click the dashed link/, 'Link between n1 and'],
    [/That is gossip/],
  ],
  dissemination: [[/How many nodes/, 'Most of them'], [/(Correct|Not quite)\. Your answer: Most of them\..* reached/]],
  cut: [
    [/Which nodes/, 'Only the west'],
    [/Correct\. Your answer: Only the west\..*will it reach the east/s, 'No'],
    [/Not quite\. Your answer: No\. The rumor reached every node/],
  ],
  memory: [[/What will she recover/, 'Her own message'], [/Correct\..*sent her own message back/]],
  traffic: [[/How often/, '20 times a second'], [/Your answer: 20 times a second\./]],
  liar: [
    [/Altered message/, LIAR === 'ann' ? 'bob' : 'ann'],
    [/Not quite\..*unchanged/, LIAR],
    [/Correct\..*an altered copy/],
  ],
  detection: [
    [/if the seed crashes/, 'The cluster falls apart'],
    [/Not quite\..*only pauses/s, 'It has failed'],
    [/Correct\..*when n7 resumes/s, 'It is alive again'],
    [/Correct\..*back without a restart/],
  ],
};

/** Returns a strategy whose callback has `statement` on line 3. */
const onRumor = (statement) => `export default (node) => ({\n  onRumor(rumor, from) {\n    ${statement}\n  },\n});\n`;
const FLOOD = onRumor('for (const peer of node.peers) if (peer !== from) node.send(rumor, peer);');
const ANY_ERROR = '(Error on line \\d+|The strategy failed to run)\\s+';

/** Strategies with the expected text of the Results card. */
const STRATEGIES = {
  flooding: [FLOOD, /Goal reached/],
  'missing parenthesis': [onRumor('node.send(rumor, node.randomPeer(from);'), /Error on line 3\s+SyntaxError/],
  'missing brace': ['export default (node) => ({\n  onRumor() {', /Error on line 3\s+SyntaxError/],
  'type annotation': [onRumor('const peer: Peer = from;'), /Error on line 3\s+SyntaxError.*Remove the TypeScript/s],
  import: [`\nimport fs from 'fs';\n${FLOOD}`, /Error on line 2\s+SyntaxError.*cannot import/s],
  'duplicate declaration': [onRumor('let a; let a;'), RegExp(`${ANY_ERROR}SyntaxError`)],
  'named exports': [`export function helper() {}\nexport let exports;\n${FLOOD}`, /Goal reached/],
  'missing export': ['', /No strategy is exported/],
  'undefined variable': [onRumor('node.send(rumor, peer);'), /Error on line 3\s+ReferenceError/],
  'exception while loading': [`\nnull.a;\n${FLOOD}`, /Error on line 2\s+TypeError/],
  'unprintable exception': [onRumor('throw Object.create(null);'), RegExp(ANY_ERROR)],
  'exception in a microtask': [
    `queueMicrotask(() => { throw new Error('Late'); });\n${FLOOD}`,
    RegExp(`${ANY_ERROR}.*Late`),
  ],
  'rejected promise': [onRumor('(async () => missing)();'), /Error on line 3\s+ReferenceError/],
  'stack overflow': [onRumor('(function again() { again(); })();'), /Error on line 3\s+.*(recursion|call stack)/],
  'infinite loop': [onRumor('for (;;);'), /check for an infinite loop/],
  'endless timers': [
    onRumor('(function again() { node.after(0, again); node.after(0, again); })();'),
    RegExp(ANY_ERROR),
  ],
  'endless messages': [
    `export default (node) => {
      const greet = () => { for (const peer of node.peers) node.sendMessage(new Uint8Array(1), peer); };
      return { onRumor: greet, onMessage: greet };
    };`,
    RegExp(ANY_ERROR),
  ],
  'slow callbacks': [
    FLOOD.replace('for', 'for (const end = Date.now() + 200; Date.now() < end; ); for'),
    /Timed out after/,
  ],
  'closed worker': [`close();\n${FLOOD}`, RegExp(ANY_ERROR)],
  'endless heartbeats': [
    `const post = MessagePort.prototype.postMessage;
    MessagePort.prototype.postMessage = function again() {
      post.call(this, 0);
      (self.signal = AbortSignal.timeout(500)).onabort = () => again.call(this);
    };
    throw new Error('Never reported');`,
    /Timed out after 60 s/,
  ],
  'forged reply': [
    `const post = MessagePort.prototype.postMessage;
    MessagePort.prototype.postMessage = function () { post.call(this, null); };\n${FLOOD}`,
    RegExp(ANY_ERROR),
  ],
};

/** Waits until `findProblem` returns nothing, and otherwise throws its last result. */
async function waitUntilFine(findProblem, timeoutMs = WAIT_TIMEOUT_MS) {
  const deadline = Date.now() + timeoutMs;
  for (let problem = await findProblem(); problem; problem = await findProblem()) {
    if (Date.now() > deadline) throw new Error(problem);
    await sleep(200);
  }
}

function waitForText(page, selector, pattern) {
  return waitUntilFine(async () => {
    const text = await page.evaluate(`document.querySelector(${JSON.stringify(selector)})?.innerText ?? ''`);
    return !pattern.test(text) && `expected ${pattern}, got ${JSON.stringify(text)}`;
  });
}

function press(page, name) {
  const script = `[...document.querySelectorAll('main button')]
    .filter((button) => button.textContent.trim().startsWith(${JSON.stringify(name)}))
    .slice(0, 1).map((button) => (button.click(), true))[0]`;
  return waitUntilFine(async () => !(await page.evaluate(script)) && `found no button "${name}"`);
}

/** Lists what the user cannot see without scrolling. Every node counts in a network of at most 12 nodes. */
const FIND_HIDDEN = `(() => {
  const box = (element) => element.getBoundingClientRect();
  const contains = (a, b) => b.left >= a.left - 1 && b.right <= a.right + 1 && b.top >= a.top - 1 && b.bottom <= a.bottom + 1;
  const overlap = (a, b) => a.left + 2 < b.right && b.left + 2 < a.right && a.top + 2 < b.bottom && b.top + 2 < a.bottom;
  const [main, graph, zoom, card] = ['main', '.graph', '.zoom', '.lesson-card'].map((each) => document.querySelector(each));
  const labels = [...document.querySelectorAll('.handles > :not([data-at*=" "]) > :first-child')];
  if (labels.length === 0) return ['the labels'];
  const words = card.innerText.split(/\\W+/);
  const isVisible = (label) =>
    !label.matches('.visually-hidden') && [main, graph].every((each) => contains(box(each), box(label))) &&
    [zoom, ...labels].every((other) => other === label || other.matches('.visually-hidden') || !overlap(box(other), box(label)));
  return [
    ...labels.filter((label) => labels.length <= 12 || words.includes(label.textContent)).filter((label) => !isVisible(label)),
    ...[...card.querySelectorAll('p, .callout, button, a, dd')].filter((each) => !contains(box(main), box(each))),
  ].map((each) => each.textContent);
})()`;

async function checkSizes(page) {
  for (const [name, size] of Object.entries(SIZES)) {
    await page.resize(size);
    await sleep(700); // Otherwise, the layout of the previous size could pass.
    await waitUntilFine(async () => {
      const hidden = await page.evaluate(FIND_HIDDEN);
      return hidden.length > 0 && `not visible on a ${name}: ${hidden.join(', ')}`;
    }, 10_000);
  }
}

async function checkLesson(page, url, steps, shouldCheckSizes) {
  await page.open(url);
  if (!(await page.evaluate("document.createElement('canvas').getContext('webgl2') !== null")))
    throw new Error('the browser has no WebGL 2. On Linux without a display, install xvfb and libgl1-mesa-dri');
  for (const [text, button] of steps) {
    await waitForText(page, 'main', text);
    if (shouldCheckSizes) await checkSizes(page);
    if (button !== undefined) await press(page, button);
  }
  await waitForText(page, 'main', /Lesson complete/);
}

async function checkStrategy(page, playground, source, expected) {
  await page.open(`${playground}#strategy=${deflateRawSync(`0${source}\n// From a link.`).toString('base64url')}`);
  await waitForText(page, 'main', /From a link/);
  await press(page, 'Run');
  await waitForText(page, '.strategy-results', expected);
}

/** Returns the checks by name. The sizes are checked only on the server, because the playground has the same layout. */
function listChecks(server) {
  const file = pathToFileURL('dist/playground.html').href;
  const checks = {};
  for (const [id, steps] of Object.entries(LESSONS)) {
    const fragment = `#/lesson-${id}-${SEED}`;
    checks[`server, lesson ${id}`] = (page) => checkLesson(page, `${server}/${fragment}`, steps, true);
    checks[`playground, lesson ${id}`] = (page) => checkLesson(page, file + fragment, steps, false);
  }
  checks['playground, every lesson has a check'] = async (page) => {
    await page.open(`${file}#lessons`);
    await waitForText(page, 'main', RegExp(`\\d of ${Object.keys(LESSONS).length} completed`));
  };
  checks['server, editor, flooding'] = (page) =>
    checkStrategy(page, `${server}/playground.html`, FLOOD, /Goal reached/);
  for (const [name, [source, expected]] of Object.entries(STRATEGIES))
    checks[`playground, editor, ${name}`] = (page) => checkStrategy(page, file, source, expected);
  return checks;
}

const counts = { passed: 0, failed: 0 };

async function runChecks(browser) {
  // Each browser needs its own server, because a lesson's network outlives the page.
  const server = spawn(process.execPath, ['dist/peerster.cjs', 'network', 'serve', '--port=0']);
  process.on('exit', () => server.kill());
  let page;
  try {
    for (const [suffix, check] of Object.entries(listChecks(await readMatch(server, /http:\/\/\S+/)))) {
      const name = `${browser}, ${suffix}`;
      if (!process.argv.slice(2).every((part) => name.includes(part))) continue;
      page ??= await startBrowser(browser);
      const startedAt = Date.now();
      try {
        await page.resize(SIZES.laptop);
        await check(page);
        console.log(`PASS  ${name} (${page.version}, ${Math.round((Date.now() - startedAt) / 1_000)} s)`);
        counts.passed++;
      } catch (error) {
        const path = `${SCREENSHOT_DIRECTORY}/${name.replaceAll(/\W+/g, '-')}.png`;
        console.log(`FAIL  ${name} (${page.version}): ${String(error)}\n      screenshot: ${path}`);
        console.log(`      replay: PEERSTER_DEFAULT_SEED=${SEED} make verify CHECK=browsers ARGS="'${name}'"`);
        counts.failed++;
        writeFileSync(path, await page.screenshot());
      }
    }
  } finally {
    server.kill();
    await page?.close();
  }
}

mkdirSync(SCREENSHOT_DIRECTORY, { recursive: true });
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1)); // Runs the exit handlers.
for (const browser of Object.keys(BROWSERS)) await runChecks(browser);
console.log(`${counts.passed} passed, ${counts.failed} failed`);
process.exit(counts.passed > 0 && counts.failed === 0 ? 0 : 1);
