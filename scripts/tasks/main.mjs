// Implements `make verify` and `make figures`: lists the tasks in catalog.mjs, or builds the program and runs one task.
//
//   node scripts/tasks/main.mjs verify|figures [NAME [ARGUMENT]...]
import { runStep } from '../lib/run-step.mjs';
import { CATALOG } from './catalog.mjs';

const [target = '', name = '', ...args] = process.argv.slice(2);
if (target !== 'verify' && target !== 'figures')
  exitWithUsageError('usage: node scripts/tasks/main.mjs verify|figures [NAME [ARGUMENT]...]');
const { title, variable, tasks } = CATALOG[target];

if (name !== '') runTask();
else if (args.length > 0) exitWithUsageError(`ARGS requires ${variable}=name. Run "make ${target}" to list the names.`);
else listTasks();

function listTasks() {
  console.log(`${title}. Run one with: make ${target} ${variable}=name [ARGS="..."]`);
  for (const [taskName, { summary, duration, requires, usage }] of Object.entries(tasks)) {
    console.log(`\n${taskName} (${duration})\n    ${summary}`);
    if (requires !== undefined) console.log(`    Requires: ${requires}`);
    if (usage !== undefined) console.log(`    ARGS: ${usage}`);
  }
}

function runTask() {
  const task = Object.hasOwn(tasks, name) ? tasks[name] : undefined;
  if (task === undefined)
    exitWithUsageError(`invalid ${variable} value "${name}": must be one of ${Object.keys(tasks).join(', ')}`);
  if (task.usage === undefined && args.length > 0) exitWithUsageError(`${variable}=${name} does not accept ARGS`);
  // Install and build here rather than through Makefile prerequisites, so that the task list and usage errors appear
  // immediately.
  runStep(['make', '--no-print-directory', '--silent', 'dev-packages', 'build']);
  // PEERSTER_BUILT prevents test/support/build.ts from building the program again.
  runStep([process.execPath, ...task.script.split(' '), ...args], { PEERSTER_BUILT: '1' });
}

/**
 * @param {string} message
 * @returns {never}
 */
function exitWithUsageError(message) {
  console.error(message);
  process.exit(2);
}
