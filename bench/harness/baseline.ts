// Builds the earlier version of Peerster with which the benchmarks of the client libraries compare this checkout.

import { spawnSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';

/** A commit in which every test started its own server, and the event loops made one call per event. */
export const BASELINE_COMMIT = '975fc1fed';
export const BASELINE_ROOT = resolve(`.cache/baseline-${BASELINE_COMMIT}`);

const BUILD_SCRIPT = `
rm -rf "$1" && git clone --quiet --shared --no-checkout . "$1" && cd "$1" &&
git checkout --quiet --detach ${BASELINE_COMMIT} && make dev-packages build`;

/** Builds the baseline if necessary. Returns the reason if that fails. */
export function buildBaseline(): string | undefined {
  const stamp = `${BASELINE_ROOT}/.built`;
  if (existsSync(stamp)) return undefined;
  console.error(`building commit ${BASELINE_COMMIT} in ${BASELINE_ROOT}`);
  if (spawnSync('sh', ['-c', BUILD_SCRIPT, 'sh', BASELINE_ROOT], { stdio: 'inherit' }).status !== 0)
    return `cannot build commit ${BASELINE_COMMIT}; in a shallow clone, run \`git fetch --unshallow\` first`;
  writeFileSync(stamp, '');
  return undefined;
}
