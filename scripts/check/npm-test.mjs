// Implements `npm test`. Arguments go to Vitest, as in `npm test -- FILE`. Without arguments, the script runs
// `make test`, because plain Vitest would also run the slow, extended and browser tests.
import { runStep, runVitest } from '../lib/run-step.mjs';

const args = process.argv.slice(2);
if (args.length === 0) {
  runStep(['make', 'test']);
} else {
  runStep(['make', 'dev-packages']);
  runVitest(args, {});
}
