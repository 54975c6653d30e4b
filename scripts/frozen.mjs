// node.proto and gossip.proto are frozen: programs of other versions call and gossip with ours. What they have may not change or go; additions are
// free. scripts/frozen has both without comments, as of the last addition, and `buf breaking` compares with that: no tag and no history is needed.
//
//   node scripts/frozen.mjs         fails where something has changed or gone, or where an addition is not noted yet
//   node scripts/frozen.mjs note    the same check, then notes additions; `make generate` does that
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';

const FROZEN = 'scripts/frozen';
const FILES = ['peerster/v1/gossip.proto', 'peerster/v1/node.proto'];

const withoutComments = (file) => readFileSync(`proto/${file}`, 'utf8').replace(/^ *\/\/.*\n/gm, '');
const isNoted = (file) => readFileSync(`${FROZEN}/${file}`, 'utf8') === withoutComments(file);

/** Returns what is wrong; empty: nothing. */
function findProblem(mustNote) {
  const { status } = spawnSync('node_modules/.bin/buf', ['breaking', 'proto', '--against', FROZEN], {
    stdio: 'inherit',
  });
  if (status !== 0)
    return 'This breaks programs of other versions: add a new field or method beside the old one, which stays.';
  if (mustNote) for (const file of FILES) writeFileSync(`${FROZEN}/${file}`, withoutComments(file));
  return FILES.every(isNoted)
    ? ''
    : 'Something was added to frozen definitions: run make generate, and commit scripts/frozen.';
}

const problem = findProblem(process.argv[2] === 'note');
if (problem !== '') {
  console.error(problem);
  process.exitCode = 1;
}
