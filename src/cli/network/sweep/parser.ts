import { InvalidArgumentError, Option, Command as Parser } from 'commander';
import type { SweepShard } from '../../../testbed/runner/sweep/sweep-directory.js';
import { parseText } from '../../../testbed/scenario/yaml/shape/scalars.js';
import { fraction } from '../../../testbed/scenario/yaml/shape/units.js';
import { addText, integerParser } from '../../commander-command.js';
import { type Io, UsageError } from '../../io.js';
import { FIRST_SEED_OPTION } from '../options.js';
import type { SweepFlags } from './sweep.js';

const EXAMPLES = `
What can be varied: settings (coin, fanOut, ackTimeout: docs/settings.md), what links
do (loss, delay, duplication), and keys of the network file (nodes, topology,
strategy), with dots for what is inside: workload.every. Values are written as in a
network file; one with a comma in it stands in brackets or quotes.

Examples:
  peerster network sweep bursts.yaml --vary fanOut=1,2,3 --vary loss=0,5% --runs 100
  peerster network sweep bursts.yaml --vary 'delay=20 ms,20-50 ms,{ normal: { mean: 50 ms, jitter: 9 ms } }'
  peerster network sweep bursts.yaml --runs 10000 --output-dir bursts --shard 3/20
  peerster network sweep merge bursts

Shards are for several machines, which share the directory or bring their files together
in one. They count from 1 or from 0: 0/20 is the same shard as 20/20.

The same command again plays only what is missing; with fewer --runs the tables have
only these, and the others are kept. docs/scale.md has examples for
Slurm, Kubernetes, GitHub Actions and GNU parallel.

Exit status: 0 when all runs are played, whatever their outcomes; 1 when it was
stopped or a run could not be played; 2 for an invalid file, bad flags, or the directory
of another sweep.`;

/** `peerster network sweep`. Its work is loaded only when it runs. */
export function sweepParser(io: Io): Parser {
  return new Parser('sweep')
    .summary('run a network file with all combinations of varied values')
    .description(
      'Runs a network file with every combination of the varied values, each with the same seeds, on all processors of this machine, and writes a ' +
        'table with a row for each run.',
    )
    .argument('<file>', 'a network file, or - for standard input')
    .option('--vary <name=values>', 'what is varied, as loss=0,5%; may be repeated', addText)
    .option(
      '--runs <number>',
      'number of runs of each combination (default: 10; with --until at most 1000)',
      integerParser(1, 10_000_000),
    )
    .option(
      '--until <ci=fraction>',
      'end a combination before that once it is precise: ci=5% is when half the width of the 95 % interval of the median time to all deliveries is at most ' +
        '5 % of that median',
      parsePrecision,
    )
    .addOption(FIRST_SEED_OPTION)
    .option('--output-dir <dir>', 'directory for the results', 'sweep')
    .option('--shard <index/count>', 'play only this shard of the runs, as 3/20', parseShard)
    .option(
      '--jobs <number>',
      'runs that are played at the same time (default: one for each processor)',
      integerParser(1, 1_000),
    )
    .addOption(
      new Option(
        '--engine <name>',
        "what runs the nodes (default: the file's); real ones run one network at a time",
      ).choices(['emulated', 'local', 'processes']),
    )
    .addHelpText('after', EXAMPLES)
    .action(async (file: string, flags: SweepFlags) => (await import('./sweep.js')).sweep(file, flags, io))
    .addCommand(mergeParser(io));
}

function mergeParser(io: Io): Parser {
  return new Parser('merge')
    .summary('make one table of all shards')
    .description('Makes one table of all shards of a sweep, or says which of them are missing and how to play them.')
    .argument('<dir>', 'the directory of the sweep')
    .addHelpText(
      'after',
      '\nExit status: 0 for a complete table, 1 where runs are missing, 2 for shards that do not belong together.',
    )
    .action(async (directory: string) => (await import('./sweep.js')).merge(directory, io));
}

/** A process that plays runs for `peerster network sweep`. */
export function sweepWorkerParser(): Parser {
  return new Parser('sweep-worker').action(async () => {
    if (process.send === undefined) throw new UsageError('a worker is started by peerster network sweep, not by hand');
    await (await import('../../../testbed/runner/sweep/play-jobs.js')).runSweepWorker();
  });
}

/** Half the width of an interval, as a share of the median. */
function parsePrecision(text: string): number {
  const share = text.startsWith('ci=') ? parseText(fraction, text.slice(3)) : undefined;
  if (share === undefined || share === 0) throw new InvalidArgumentError('Write it as ci=5%, with a share above 0.');
  return share;
}

/** Machines of an array count from 0 or from 1: the last shard is also number 0. */
function parseShard(text: string): SweepShard {
  const [, shard, shards] = /^(\d{1,7})\/(\d{1,7})$/.exec(text)?.map(Number) ?? [];
  if (shard === undefined || shards === undefined || shards === 0 || shard > shards)
    throw new InvalidArgumentError('Write it as INDEX/COUNT, as 3/20. Shards count from 1, or from 0.');
  return { shard: shard === 0 ? shards : shard, shards };
}
