// Runs the tests that call a running program with the TypeScript client and with grpcurl. The client's other tests are
// part of the unit tests.
import { runTests } from '../check/vitest.mjs';

/** Runs the Vitest project `clients` and resolves to the outcomes. */
export function testTypescript() {
  return runTests(['clients']);
}
