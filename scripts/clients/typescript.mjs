// Runs the tests that use the TypeScript client and grpcurl against a running `peerster` process. The client's other
// tests run with the unit tests.
import { runTests } from '../check/vitest.mjs';

/** Runs the Vitest project `clients` and resolves to the outcomes. */
export function testTypescript() {
  return runTests(['clients']);
}
