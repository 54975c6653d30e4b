// Runs the full set of test variants, of which `make test` runs only a sample. Also regenerates all generated code and
// checks the npm package.
//
//   node scripts/verify/extended.mjs
import { runStep, runVitest } from '../lib/run-step.mjs';

const ALL_VARIANTS = { PEERSTER_THOROUGH: '1' };

runVitest(['--project=e2e', '--project=web', '--project=simulation', '--project=networks'], ALL_VARIANTS);
// PEERSTER_LATE delays and reorders the API responses that the web UI receives.
runVitest(['--project=web'], { PEERSTER_LATE: '1' });
runStep(['node', 'scripts/clients/main.mjs', 'test'], ALL_VARIANTS);
runStep(['make', '--no-print-directory', 'generate']);
runStep(['git', 'diff', '--exit-code', '--stat', '--', 'scripts/generate/checksums.json', 'src/gen', 'clients']);
runStep(['node', 'scripts/release/check-package.mjs']);
