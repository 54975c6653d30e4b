// Checks that an interrupted sweep can be resumed. Runs a sweep of bursts.yaml twice: once without interruption, and
// once in shards that are killed at random times and then completed. Fails unless the two runs.csv files are identical.
//
//   node test/long/sweep-resume.mjs [--runs 10000] [--shards 20]
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { FIRST_SEED, requirePositiveInteger } from '../../scripts/lib/arguments.mjs';
import { run } from '../../scripts/lib/run.mjs';

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
const { values } = parseArgs({
  options: { runs: { type: 'string', default: '10000' }, shards: { type: 'string', default: '20' } },
});
for (const [flag, value] of Object.entries(values)) requirePositiveInteger(`--${flag}`, value);
const shards = Number(values.shards);
const SWEEP = [
  'network',
  'sweep',
  'examples/networks/bursts.yaml',
  '--runs',
  values.runs,
  '--seed',
  String(FIRST_SEED),
];

const directory = mkdtempSync(join(tmpdir(), 'peerster-sweeps-'));
try {
  const [whole, killed] = [join(directory, 'whole'), join(directory, 'killed')];
  console.log('starting the uninterrupted sweep');
  const seconds = runWholeSweep(whole);
  console.log(`uninterrupted: ${values.runs} runs in ${seconds.toFixed(0)} s`);
  for (let shard = 1; shard <= shards; shard++) {
    console.log(`[${shard}/${shards}] starting a shard that may be killed`);
    await runAndKillShard(killed, shard, (1.5 * seconds) / shards);
  }
  const commands = await missingShards(killed);
  console.log(`${commands.length} of ${shards} shards were killed before they finished`);
  for (const [at, command] of commands.entries()) {
    console.log(`[${at + 1}/${commands.length}] resuming a shard`);
    peerster(command.split(' ').slice(1));
  }
  const isSame = readFileSync(join(whole, 'runs.csv')).equals(readFileSync(join(killed, 'runs.csv')));
  console.log(isSame ? 'the results are identical' : `the results differ; see ${directory}`);
  process.exitCode = isSame && commands.length > 0 ? 0 : 1;
} finally {
  if (process.exitCode === 0) rmSync(directory, { recursive: true });
}

function runWholeSweep(outputDirectory) {
  const startedAt = performance.now();
  peerster([...SWEEP, '--output-dir', outputDirectory]);
  return (performance.now() - startedAt) / 1_000;
}

/**
 * Starts one shard of the sweep and kills it after a random delay of up to `seconds` seconds, unless it finishes first.
 */
async function runAndKillShard(outputDirectory, shard, seconds) {
  const child = spawn(
    process.execPath,
    ['dist/peerster.cjs', ...SWEEP, '--output-dir', outputDirectory, '--shard', `${shard}/${shards}`],
    {
      stdio: 'ignore',
    },
  );
  const timer = setTimeout(() => child.kill('SIGKILL'), Math.random() * seconds * 1_000);
  await once(child, 'exit');
  clearTimeout(timer);
}

/** Returns the commands that `sweep merge` suggests for finishing the incomplete shards. */
async function missingShards(outputDirectory) {
  const { output } = await run(process.execPath, ['dist/peerster.cjs', 'network', 'sweep', 'merge', outputDirectory]);
  return output.split('\n').filter((line) => line.startsWith('peerster network sweep '));
}

/** Runs the program. Its progress and its errors go to standard error. */
function peerster(argv) {
  execFileSync(process.execPath, ['dist/peerster.cjs', ...argv], { stdio: ['ignore', 'ignore', 'inherit'] });
}
