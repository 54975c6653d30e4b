// The options and help of `peerster network sweep`. The implementation in sweep.ts is loaded only when the command
// runs.

import { InvalidArgumentError } from 'commander';
import { parseText } from '../../../testbed/network-file/schema/scalars.js';
import { fraction } from '../../../testbed/network-file/schema/units.js';
import type { SweepShard } from '../../../testbed/runner/sweep/sweep-directory.js';
import { INPUT_LIMITS } from '../../../text/input-limits.js';
import type { Io } from '../../io.js';
import { Argument, Option, Parser } from '../../parser/declarations.js';
import { ShortHelpParser } from '../../parser/short-help.js';
import { integerParser } from '../../parser/values.js';
import { firstSeedOption, overrideOption } from '../options.js';
import type { SweepFlags } from './sweep.js';

const COMMON_OPTIONS = ['--vary', '--set', '--runs', '--until', '--seed', '--output-dir', '--shard'];

const EXAMPLES = `
You can vary settings (coin, fanOut, ackTimeout; see docs/reference/settings.md), link properties
(loss, delay, duplication) and network file keys (nodes, topology, strategy). Use dots
for nested keys, as in workload.every. Values use network file syntax. Enclose a value
that contains a comma in brackets or quotes.

Examples:
  peerster network sweep bursts.yaml --vary fanOut=1,2,3 --vary loss=0,5% --runs 100
  peerster network sweep bursts.yaml --vary 'delay=20 ms,20-50 ms,{ normal: { mean: 50 ms, jitter: 9 ms } }'
  peerster network sweep bursts.yaml --runs 10000 --output-dir bursts --shard 3/20
  peerster network sweep merge bursts

Use shards to split a sweep across machines. The machines can share the output directory,
or you can copy their files into one directory afterward. Shards can be numbered from 0
or from 1: 0/20 is the same shard as 20/20.

Rerunning the command executes only the missing runs. If you lower --runs, the extra
results are kept but omitted from the tables. See docs/guides/sweeps.md for examples with Slurm,
Kubernetes, GitHub Actions and GNU parallel.

Exit status: 0 if all runs completed, regardless of their outcomes; 1 if the sweep was
interrupted or a run could not be executed; 2 for an invalid file, a usage error, or an
output directory that belongs to another sweep.`;

/** Creates the parser for `peerster network sweep`. */
export function createSweepParser(io: Io): Parser {
  return new ShortHelpParser('sweep', COMMON_OPTIONS)
    .summary('run a network file over a grid of parameter values')
    .description(
      'Runs a network file for every combination of parameter values, using the same seeds for each combination and all CPU cores. ' +
        'Writes a table with one row per run.',
    )
    .addArgument(new Argument('<file>', 'network file, or - for standard input').nonEmpty())
    .addOption(
      new Option('--vary <name=values>', 'parameter to vary and its values, for example loss=0,5%')
        .repeatable()
        .setsOptions(),
    )
    .addOption(overrideOption())
    .addOption(
      new Option('--runs <number>', 'number of runs per combination (default: 10, or up to 1000 with --until)')
        .argParser(integerParser(1, INPUT_LIMITS.sweepRuns.max))
        .overridable(),
    )
    .option(
      '--until <ci=fraction>',
      'stop running a combination once its median time to full delivery is precise enough; for example, ci=5% requires a 95% confidence interval of ±5% or less',
      parsePrecision,
    )
    .addOption(firstSeedOption())
    .addOption(new Option('--output-dir <dir>', 'directory for the results').default('sweep').path().overridable())
    .option('--shard <index/count>', 'run only this shard of the sweep, for example 3/20', parseShard)
    .addOption(
      new Option('--jobs <number>', 'number of parallel runs (default: one per CPU core, or fewer if memory is short)')
        .argParser(integerParser(1, 1_000))
        .overridable(),
    )
    .addOption(
      new Option(
        '--engine <name>',
        'engine that runs the nodes; only the emulated engine supports parallel runs (default: from the network file)',
      ).choices(['emulated', 'local', 'processes']),
    )
    .addHelpText('after', EXAMPLES)
    .action(async (file: string, flags: SweepFlags) => (await import('./sweep.js')).sweep(file, flags, io))
    .addCommand(mergeParser(io));
}

function mergeParser(io: Io): Parser {
  return new Parser('merge')
    .summary('merge the results of all shards')
    .description(
      'Merges the results of all shards of a sweep into one table. If shards are missing, prints the commands that run them.',
    )
    .addArgument(new Argument('<dir>', 'output directory of the sweep').nonEmpty())
    .addHelpText(
      'after',
      '\nExit status: 0 if the table is complete, 1 if runs are missing, 2 if the shards belong to different sweeps.',
    )
    .action(async (directory: string) => (await import('./sweep.js')).merge(directory, io));
}

/** Parses `ci=FRACTION`, the target half-width of the confidence interval as a fraction of the median. */
function parsePrecision(text: string): number {
  const precision = text.startsWith('ci=') ? parseText(fraction, text.slice(3)) : undefined;
  if (precision === undefined || precision === 0)
    throw new InvalidArgumentError('must be ci=FRACTION with a fraction greater than 0, for example ci=5%');
  return precision;
}

/**
 * Parses INDEX/COUNT. Job schedulers number their tasks from 0 or from 1, so index 0 is an alias for the last shard.
 */
function parseShard(text: string): SweepShard {
  const [, shard, shards] = /^(\d{1,7})\/(\d{1,7})$/.exec(text)?.map(Number) ?? [];
  if (shard === undefined || shards === undefined || shards === 0 || shard > shards)
    throw new InvalidArgumentError('must be INDEX/COUNT, for example 3/20; shards can be numbered from 0 or from 1');
  return { shard: shard === 0 ? shards : shard, shards };
}
