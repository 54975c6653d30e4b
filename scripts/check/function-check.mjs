// Runs a check that is implemented as a JavaScript function. The container and cluster checks use this helper.
import { firstLine } from './outcomes.mjs';

/**
 * Calls `body` and prints the result. The check passes unless `body` throws.
 *
 * @returns {Promise<import('./outcomes.mjs').Outcome>}
 */
export async function runFunctionCheck(name, body) {
  try {
    await body();
    console.log(` ok   ${name}`);
    return { name, status: 'passed' };
  } catch (error) {
    console.log(`FAIL  ${name}\n${error.stack}`);
    return { name, status: 'failed', note: firstLine(error.message) };
  }
}
