// The options and help of `peerster network run`. The implementation is loaded only when the command runs.

import { InvalidArgumentError } from 'commander';
import { ENGINE_KINDS } from '../../../testbed/scenario/scenario-node.js';
import { INPUT_LIMITS } from '../../../text/input-limits.js';
import type { Io } from '../../io.js';
import { Argument, Option, type Parser } from '../../parser/declarations.js';
import { ShortHelpParser } from '../../parser/short-help.js';
import { integerParser } from '../../parser/values.js';
import { addProgramOptions, EXTERNAL_NODE_OPTIONS } from '../../programs/options.js';
import { attachOption, firstSeedOption, listStrategies, overrideOption, STRATEGY_HELP } from '../options.js';
import type { RunFlags } from '../run-flags.js';

const RUN_EXAMPLES = `
Examples:
  peerster network run examples/networks/broadcast.yaml
  peerster network run examples/networks/cars.yaml --seed 7 --runs 20
  peerster network run examples/networks/broadcast.yaml --runs 20 --set coin=0.8
  peerster network run examples/networks/broadcast.yaml --compare tree,mongering --html strategies.html
  peerster network run fire.yaml --engine local --junit fire.xml --html fire.html
  peerster network run broadcast.yaml --directory ./submission --build 'go build' \\
      --node './Peerster -UIPort={ui} -gossipAddr={gossip} -name={name} -peers={peers}' \\
      --client ./client/client
  peerster network check fire.yaml

See docs/reference/network-file.md for the file format, docs/network.schema.json for its
JSON schema, and docs/guides/external-nodes.md for running external programs as nodes.

On real sockets, the traffic of every node is also checked against the
requirements in docs/reference/protocol.md (see docs/concepts/outcomes.md).

When a run fails, the command prints a link that replays it in a browser and shows
which messages are missing and why. It also prints the command that shrinks the run.

Exit status:
  0  PASS: all assertions and requirements held in every run
  1  FAIL: an assertion or requirement was violated, or a run ended with an error
  2  invalid network file or usage error
  3  INVALID: a check failed while the machine was overloaded or dropping
     datagrams, an assertion examined nothing, or the schedule did not finish`;

/** Creates the parser for `peerster network run`. */
export function createRunParser(io: Io): Parser {
  const commonOptions = ['--seed', '--runs', '--set', '--compare', '--engine', '--json', '--html'];
  const parser = new ShortHelpParser('run', commonOptions)
    .summary('run a network file and check its assertions')
    .description(
      'Runs the workload and timeline of a network file, checks its assertions, and prints metrics next to their theoretical lower bounds. ' +
        'Emulated runs are deterministic: the same seed reproduces the same run.',
    )
    .addArgument(new Argument('<file>', 'network file, or - for standard input').nonEmpty())
    .addOption(firstSeedOption())
    .addOption(
      new Option('--runs <number>', 'number of runs; emulated runs use all CPU cores')
        .argParser(integerParser(1, INPUT_LIMITS.runs.max))
        .default(1)
        .overridable(),
    )
    .addOption(
      new Option(
        '--repeat <number>',
        'repeat the run this many times with the same seed and print the pass rate with its 95% confidence interval (local and processes engines)',
      )
        .argParser(integerParser(1, INPUT_LIMITS.runs.max))
        .overridable()
        .excludes('--runs'),
    )
    .option('--invariants', 'check invariants after every step of every node (emulated engine only)')
    .optionsGroup('Network options:')
    .addOption(
      new Option('--strategy <strategy>', `${STRATEGY_HELP} (default: from the network file)`)
        .completes(listStrategies)
        .excludes('--node'),
    )
    .addOption(
      new Option(
        '--compare <strategies>',
        'run each of these dissemination strategies with the same seeds and compare the results, for example tree,mongering,./my-strategy.ts',
      )
        .argParser(parseStrategies)
        .completes(() => ['tree,mongering'])
        .excludes('--strategy', '--node'),
    )
    .addOption(overrideOption())
    .addOption(
      new Option('--engine <name>', 'engine that runs the nodes; overrides the network file').choices(ENGINE_KINDS),
    )
    .addOption(
      attachOption(
        'attach to the running nodes listed in this file; implies --engine attached (see docs/guides/attached-nodes.md)',
      ).excludes('--engine', '--node', '--custom-metrics'),
    )
    .optionsGroup('Output options:')
    .option('--json', 'print the full reports as JSON instead of text')
    .addOption(new Option('--junit <file>', 'write the results as JUnit XML').path())
    .addOption(new Option('--html <file>', 'write the report as an HTML page with charts').path())
    .addOption(
      new Option(
        '--deliveries <file>',
        'write the deliveries as CSV, one row per publication and per delivery; a comment on the first line records the version and the settings',
      ).path(),
    )
    .addOption(
      new Option(
        '--custom-metrics <file>',
        'write periodic per-node samples of the custom strategy metrics to a CSV file',
      ).path(),
    )
    .addOption(
      new Option('--pcap <dir>', 'write packet captures of the datagrams sent and received on all links')
        .path()
        .overridable(),
    )
    .option('--digest', 'print a SHA-256 digest of all packets and events in each run (emulated engine only)');
  return addProgramOptions(parser)
    .addOption(
      new Option(
        '--sandbox',
        'build and run external programs in a sandbox with access only to a copy of their directory and the loopback interface (Linux only)',
      )
        .protective()
        .excludes('--in-place')
        .helpGroup(EXTERNAL_NODE_OPTIONS),
    )
    .addHelpText('after', RUN_EXAMPLES)
    .action(async (file: string, flags: RunFlags) => (await import('./run-file.js')).runNetworkFile(file, flags, io));
}

/** Splits the value of --compare. The strategy names are validated later, when the strategies are loaded. */
function parseStrategies(text: string): readonly string[] {
  const strategies = text.split(',').map((strategy) => strategy.trim());
  if (strategies.length > 1 && !strategies.includes('')) return strategies;
  throw new InvalidArgumentError('must list at least two comma-separated strategies, for example tree,mongering');
}
