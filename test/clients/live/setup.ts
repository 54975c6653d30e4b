import { checkTool } from '../../../scripts/lib/tools.mjs';
import { ensureGrpcurl } from '../../e2e/tools.js';

/**
 * Vitest global setup that builds grpcurl before the tests start. Several concurrent tests install grpcurl. If Go's
 * build cache is empty, each of them would compile the same packages, which takes minutes of CPU time.
 */
export default function setup(): void {
  if (checkTool('go') === undefined) ensureGrpcurl();
}
