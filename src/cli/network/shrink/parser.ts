// The options and help of `peerster network shrink`. The implementation is loaded only when the command runs.

import { checkNotEmpty, type Io, UsageError } from '../../io.js';
import { Argument, Option, type Parser } from '../../parser/declarations.js';
import { ShortHelpParser } from '../../parser/short-help.js';
import { integerParser } from '../../parser/values.js';
import { addProgramOptions } from '../../programs/options.js';
import { listStrategies, overrideOption, STRATEGY_HELP } from '../options.js';
import type { ShrinkFlags } from './shrink-file.js';
import type { ShrinkTestFlags } from './shrink-test.js';

const SHRINK_EXAMPLES = `
Examples:
  peerster network shrink fire.yaml --seed 7
  peerster network shrink fire.yaml --seed 7 --invariants --timeout 5min --output small.yaml
  peerster network shrink -- pytest test_raft.py::test_safety --peerster-seed 9
  peerster network shrink --max-runs 50 -- 'cd raft && go test --peerster.seed=9'

When a run fails, "peerster network run" prints the command that shrinks it.
Shrinking removes nodes, links, messages, faults and steps for as long as the run
still fails in the same way: the same assertion or invariant is violated, and a late
message has the same time to arrive. The seed is kept because a different seed
produces a different run. Press Ctrl-C to stop and keep the smallest network so far.

If no smaller network is found, a file is written only if --output is set.

When a test with random faults fails, its report prints the command that shrinks it.
Shrinking repeats the test with fewer faults until each remaining fault is needed.
A run counts only if it fails with the same error, apart from numbers. The result
lists the faults, and has a replay command that selects them with PEERSTER_FAULTS.
Quote the whole command if it contains shell operators such as &&. Only --timeout,
--max-runs and --diagram apply to a test. Press Ctrl-C to keep the best result so far.

Exit status: 0 on success, even if nothing can be removed; 1 if the run does not
fail, or if a test has no random faults or cannot be reproduced; 2 for an invalid
file or a usage error.`;

/** The options of `peerster network shrink` that apply to a test. */
const SHRINK_TEST_OPTIONS = ['--timeout', '--max-runs', '--diagram'];

/** Matches the source file of a test, a pytest ID, or a quoted command line with options. */
const TEST_PATTERN = /\.(py|go|[cm]?[jt]s)(::|$)|\s--?[a-z]/;

/** Shrinks the test whose command follows `--`, or else a network file. */
async function runShrink(words: string[], flags: ShrinkFlags & ShrinkTestFlags, parser: Parser, io: Io): Promise<void> {
  // Commander removes `--` from the arguments, and its typings omit the original command line.
  const { rawArgs } = parser.parent as unknown as { rawArgs: string[] };
  const [file] = words;
  if (file === undefined)
    throw new UsageError('nothing to shrink: specify a network file, or -- and the replay command of a failed test');
  const misuse = (problem: string) =>
    new UsageError(`${problem}; to shrink a test, put -- in front of its replay command`);
  if (!rawArgs.includes('--')) {
    if (words.length > 1) throw misuse('too many arguments');
    checkNotEmpty('<file>', file);
    if (TEST_PATTERN.test(file)) throw misuse(`"${file}" is not a network file`);
    if (flags.maxRuns !== undefined) throw misuse('--max-runs applies only to a test');
    return (await import('./shrink-file.js')).shrinkNetworkFile(file, flags, io);
  }
  // In `shrink npm test -- -t name`, the user has forgotten the first `--`, and the remaining `--` belongs to the
  // test's command. Reject words before the separator instead of running the command without its `--`.
  if (words.length > rawArgs.length - rawArgs.indexOf('--') - 1) throw misuse(`unexpected "${file}" before --`);
  const misplaced = parser.options.find(
    (option) =>
      parser.getOptionValueSource(option.attributeName()) === 'cli' && !SHRINK_TEST_OPTIONS.includes(option.long ?? ''),
  );
  if (misplaced !== undefined)
    throw new UsageError(`${misplaced.long} applies only to a network file; put the options of the test after --`);
  return (await import('./shrink-test.js')).shrinkTest(words, flags, io);
}

/** Creates the parser for `peerster network shrink`. */
export function shrinkParser(io: Io): Parser {
  const commonOptions = ['--seed', '--invariants', '--timeout', '--max-runs', '--output'];
  const parser = new ShortHelpParser('shrink', commonOptions)
    .summary('find a minimal reproduction of a failed run or test')
    .usage('[options] <file> | [options] -- <command...>')
    .description(
      'Reduces a failing run to a minimal reproduction and writes it as a new network file. Nodes, links, messages and steps are removed as long as the same assertion, requirement or invariant still fails. External stdio nodes are supported (see docs/reference/stdio-protocol.md). Given the replay command of a test in any language, finds the random faults that the failure needs (see docs/guides/test-suites.md).',
    )
    .addArgument(
      new Argument(
        '[target...]',
        'network file, or - for standard input; after --, the replay command of a test',
      ).mayContainDashes('command'),
    )
    .addOption(
      new Option('--seed <number>', 'seed of the failing run (default: from the network file, or 1)')
        .argParser(integerParser(0, Number.MAX_SAFE_INTEGER))
        .overridable(),
    )
    .addOption(
      new Option('--strategy <strategy>', `${STRATEGY_HELP} (default: from the network file)`)
        .completes(listStrategies)
        .excludes('--node'),
    )
    .addOption(overrideOption())
    .option('--invariants', 'check invariants after every step of every node')
    .addOption(
      new Option(
        '--timeout <duration>',
        'time limit for the search (default: 1min for a file, none for a test)',
      ).overridable(),
    )
    .addOption(
      new Option('--max-runs <number>', 'maximum number of runs of a test (default: 200)')
        .argParser(integerParser(1, 1_000_000))
        .overridable(),
    )
    .optionsGroup('Output options:')
    .addOption(
      new Option(
        '--output <file>',
        'path of the reduced network file; - for standard output (default: NAME-minimal.yaml)',
      ).path(),
    )
    .addOption(
      new Option(
        '--diagram <file>',
        'write an SVG diagram of the events leading up to the first incorrect response from an external node, or of the shrunk run of a test',
      ).path(),
    );
  return addProgramOptions(parser)
    .addHelpText('after', SHRINK_EXAMPLES)
    .action((words: string[], flags: ShrinkFlags & ShrinkTestFlags) => runShrink(words, flags, parser, io));
}
