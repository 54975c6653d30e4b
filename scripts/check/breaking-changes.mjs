// Fails if the .proto files in ./proto break the frozen package peerster.v1. The compatibility rules are configured in
// proto/buf.yaml. The baseline is a committed Buf image, so the check needs neither tags nor Git history.
//
//   node scripts/check/breaking-changes.mjs             compares ./proto with the baseline
//   node scripts/check/breaking-changes.mjs --update    compares, and then freezes the additions to peerster.v1 too
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

const BUF = fileURLToPath(new URL('../../node_modules/.bin/buf', import.meta.url));
const BASELINE = 'scripts/check/api-baseline.binpb';

const { values } = parseArgs({ options: { update: { type: 'boolean' } } });
if (!existsSync(BASELINE)) {
  console.error(`${BASELINE} is missing. Restore it from Git, and run this script in the repository's root directory.`);
  process.exitCode = 1;
} else if (spawnSync(BUF, ['breaking', 'proto', '--against', BASELINE], { stdio: 'inherit' }).status !== 0) {
  console.error(`peerster.v1 is incompatible with ${BASELINE}. Add a new field or method and keep the existing one.`);
  process.exitCode = 1;
} else if (values.update) {
  // Without source info, the baseline is small and does not change when a comment does.
  execFileSync(BUF, ['build', 'proto', '--path', 'proto/peerster/v1', '--exclude-source-info', '--output', BASELINE]);
}
