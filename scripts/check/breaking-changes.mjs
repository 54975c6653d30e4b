// Fails if the .proto files in ./proto break the frozen package peerster.v1. The rules for the API are configured in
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
/** Only the encoding of gossip.proto is frozen, so a field may be removed if its number is reserved. */
const WIRE_CONFIG = JSON.stringify({ version: 'v1', breaking: { use: ['WIRE'] } });

function isCompatible(...args) {
  return spawnSync(BUF, ['breaking', 'proto', '--against', BASELINE, ...args], { stdio: 'inherit' }).status === 0;
}

const { values } = parseArgs({ options: { update: { type: 'boolean' } } });
if (!existsSync(BASELINE)) {
  console.error(`${BASELINE} is missing. Restore it from Git, and run this script in the repository's root directory.`);
  process.exitCode = 1;
} else if (!isCompatible()) {
  console.error(`peerster.v1 is incompatible with ${BASELINE}. Add a new field or method and keep the existing one.`);
  process.exitCode = 1;
} else if (!isCompatible('--config', WIRE_CONFIG)) {
  console.error(`The wire format is incompatible with ${BASELINE}. Reserve the old field number and use a new one.`);
  process.exitCode = 1;
} else if (values.update) {
  // Without source info, the baseline is small and does not change when a comment does.
  execFileSync(BUF, ['build', 'proto', '--path', 'proto/peerster/v1', '--exclude-source-info', '--output', BASELINE]);
}
