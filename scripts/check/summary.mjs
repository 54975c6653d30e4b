// Adds up the reports of the steps in steps.mk. Prints the skipped tests, the failed tests and `N passed, N failed`.
//
//   node scripts/check/summary.mjs [--skipped=STEP]... [--ignore-tag=TAG]... DIRECTORY STEP...
//
// DIRECTORY contains STEP.passed if the step succeeded, and STEP.json (Vitest) or STEP.xml (JUnit) if it ran tests. A
// step whose name does not start with `test-` counts as one test. If CI is set, skipped tests count as failures,
// except for the tests that require Linux on another system.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { parseArgs } from 'node:util';
import { DOMParser } from 'linkedom';
import { checkTool, findMissingLanguages } from '../lib/tools.mjs';

/** @typedef {{ id?: string, name: string, status: string, reason?: string | undefined }} Result */

/** Maximum number of tests that are listed under each reason for skipping. */
const MAX_LISTED_SKIPS = 12;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { skipped: { type: 'string', multiple: true }, 'ignore-tag': { type: 'string', multiple: true } },
});
const [directory, ...steps] = positionals;

const results = steps.flatMap(readStep);
const [passed, failed] = ['passed', 'failed'].map((wanted) => results.filter(({ status }) => status === wanted));
// Vitest reports the tests that a tag filter deselects as skipped, although another step runs them.
const executed = new Set([...passed, ...failed].map(({ id, name }) => id ?? name));
const byId = new Map(results.map((result) => [result.id ?? result.name, result]));
const skipped = [...byId].filter(([id]) => !executed.has(id)).map(([, result]) => result);

console.log();
for (const reason of new Set(skipped.map((result) => result.reason))) {
  const names = skipped.filter((result) => result.reason === reason).map(({ name }) => name);
  console.log(`SKIP  ${reason}`);
  for (const name of names.slice(0, MAX_LISTED_SKIPS)) console.log(`        ${name}`);
  if (names.length > MAX_LISTED_SKIPS) console.log(`        and ${names.length - MAX_LISTED_SKIPS} more`);
}
if (skipped.length > 0) for (const language of findMissingLanguages()) console.log(checkTool(language));
// The Vitest and pytest files use exactly this reason for tests that other systems cannot run.
const forbiddenSkips = process.env.CI ? skipped.filter(({ reason }) => reason !== 'Linux is required.').length : 0;
if (forbiddenSkips > 0) console.log('Skipped tests count as failures because CI is set.');
for (const { name } of failed) console.log(`FAIL  ${name}`);
if (failed.some(({ name }) => !name.startsWith('make ')))
  console.log(`The tests ran with PEERSTER_DEFAULT_SEED=${process.env.PEERSTER_DEFAULT_SEED}.`);

const failures = failed.length + forbiddenSkips;
const allowedSkips = skipped.length - forbiddenSkips;
const totals = `${passed.length} passed, ${failures} failed${allowedSkips > 0 ? `, ${allowedSkips} skipped` : ''}`;
console.log(totals);
writeFileSync(join(directory, 'totals'), `${totals}\n`);
process.exitCode = failures > 0 ? 1 : 0;

/** @returns {Result[]} */
function readStep(step) {
  const name = `make ${step}`;
  if (values.skipped?.includes(step)) return [{ name, status: 'skipped', reason: 'Python or Go is missing.' }];
  const path = join(directory, step);
  const read = (file, parse) => (existsSync(file) ? parse(readFileSync(file, 'utf8')) : []);
  const tests = [...read(`${path}.json`, parseVitest), ...read(`${path}.xml`, parseJunit)];
  // This step repeats the tests of other steps on another version of Node.js.
  if (step === 'test-oldest-node') for (const test of tests) test.name += ` (${name})`;
  const hasPassed = existsSync(`${path}.passed`);
  if (!step.startsWith('test-')) return [{ name, status: hasPassed ? 'passed' : 'failed' }];
  if (hasPassed) return tests.length > 0 ? tests : [{ name: `${name}, which ran no tests`, status: 'failed' }];
  // A test runner can also fail outside a test, for example if it crashes.
  return tests.some(({ status }) => status === 'failed') ? tests : [...tests, { name, status: 'failed' }];
}

/** @returns {Result[]} */
function parseVitest(json) {
  return JSON.parse(json).testResults.flatMap((file) => {
    const path = relative('.', file.name);
    const tests = file.assertionResults
      .filter(({ tags }) => !tags.some((tag) => values['ignore-tag']?.includes(tag)))
      .map(({ ancestorTitles, title, status, meta }, index) => ({
        // Names are not unique, and some contain a temporary path that differs between steps.
        id: `${path}#${index}`,
        // A test is still pending if its worker has crashed.
        name: [path, ...ancestorTitles, title].join(' > ') + (status === 'pending' ? ' (its worker exited)' : ''),
        status: status === 'pending' ? 'failed' : status,
        reason: meta.skipReason ?? 'No reason is given.',
      }));
    const hasFailedOutsideTests = file.status === 'failed' && !tests.some(({ status }) => status === 'failed');
    return hasFailedOutsideTests ? [{ name: path, status: 'failed' }] : tests;
  });
}

/** @returns {Result[]} */
function parseJunit(xml) {
  return [...new DOMParser().parseFromString(xml, 'text/xml').querySelectorAll('testcase')].flatMap((test) => {
    // The class name is empty if a file does not compile.
    const name = `${test.getAttribute('classname') || test.parentNode.getAttribute('name')} > ${test.getAttribute('name')}`;
    if (test.querySelector('failure, error')) return { name, status: 'failed' };
    const skip = test.querySelector('skipped');
    if (skip === null) return { name, status: 'passed' };
    // gotestsum includes the status lines of `go test` in the message.
    const reason = (skip.getAttribute('message') ?? '').replace(/^\s*(===|---) .*/gm, '').trim();
    // An extended Go test skips itself with these words if -short is set.
    return reason.endsWith('in short mode') ? [] : { name, status: 'skipped', reason };
  });
}
