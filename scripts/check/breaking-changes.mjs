// Fails if the .proto files in ./proto break the frozen package peerster.v1. The rules for the API are configured in
// proto/buf.yaml. The baseline is a committed Buf image, so the check needs neither tags nor Git history.
//
//   node scripts/check/breaking-changes.mjs             compares ./proto with the baseline
//   node scripts/check/breaking-changes.mjs --update    compares, and then freezes the additions to peerster.v1 too
//   node scripts/check/breaking-changes.mjs --release   compares, and also fails if an addition is not frozen yet
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

const BUF = fileURLToPath(new URL('../../node_modules/.bin/buf', import.meta.url));
const BASELINE = 'scripts/check/api-baseline.binpb';
/** Only the encoding of gossip.proto is frozen, so a field may be removed if its number is reserved. */
const WIRE_CONFIG = JSON.stringify({ version: 'v1', breaking: { use: ['WIRE'] } });
const FILE_CONFIG = JSON.stringify({ version: 'v1', breaking: { use: ['FILE'] } });

function isCompatible(...args) {
  return spawnSync(BUF, ['breaking', 'proto', '--against', BASELINE, ...args], { stdio: 'inherit' }).status === 0;
}

/** Returns an image of peerster.v1. Without source info, the image is small and does not change when a comment does. */
function buildImage() {
  return execFileSync(BUF, ['build', 'proto', '--path', 'proto/peerster/v1', '--exclude-source-info', '--output', '-']);
}

/**
 * Fails if the baseline lacks an addition, which is the case if going back to the baseline would be a breaking change.
 * Unlike a comparison of the images, this check ignores the order of declarations.
 */
function checkBaselineIsCurrent() {
  const args = ['breaking', BASELINE, '--against', '-', '--config', FILE_CONFIG];
  const { status, stdout, stderr } = spawnSync(BUF, args, { input: buildImage(), encoding: 'utf8' });
  if (status === 0) return;
  console.error(`${BASELINE} is stale. Compared with ./proto, the baseline has these differences:\n${stdout}${stderr}`);
  console.error('Run "node scripts/check/breaking-changes.mjs --update" and commit the baseline.');
  process.exitCode = 1;
}

const { values } = parseArgs({ options: { update: { type: 'boolean' }, release: { type: 'boolean' } } });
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
  writeFileSync(BASELINE, buildImage());
} else if (values.release) {
  checkBaselineIsCurrent();
}
