// Runs a scenario of scenarios.mjs in its own namespaces, which isolate its ports, traffic counters and processes.
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { checkTool } from '../../../scripts/lib/tools.mjs';
import { UNSHARE_FLAGS } from './namespaces.mjs';

const SCENARIOS_PATH = fileURLToPath(new URL('scenarios.mjs', import.meta.url));

/**
 * Exits with an error if a tool that the scenarios need is missing.
 *
 * @param {import('../../../scripts/lib/tools.mjs').Tool[]} extraTools
 */
export function requireTools(...extraTools) {
  const problems = [checkTool('unshare'), checkTool('ip'), ...extraTools.map(checkTool)].filter(Boolean);
  if (problems.length === 0) return;
  console.error(problems.join('\n'));
  process.exit(1);
}

/**
 * @param {string} scenario
 * @param {import('./cluster.mjs').System} system
 * @returns {Promise<Record<string, number | null>>} The figures. A time is null if a member never reported the event.
 */
export async function runScenario(scenario, { program, flags }) {
  const args = [...UNSHARE_FLAGS, process.execPath, SCENARIOS_PATH, scenario, program, ...flags];
  return JSON.parse((await promisify(execFile)('unshare', args)).stdout);
}
