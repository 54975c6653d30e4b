// `peerster network`: the options and help of its subcommands. Each subcommand loads its implementation on demand, so
// that help and shell completion stay fast.

import { InvalidArgumentError } from 'commander';
import { type MetricsAddress, parseMetricsAddress } from '../../api/metrics/metrics-server.js';
import { MAX_CONNECTION_LIMIT } from '../../api/server/bind.js';
import { LIMITS } from '../../core/protocol/limits.js';
import { PLATFORMS, type Platform } from '../../testbed/deploy/rendered-network.js';
import { ENGINE_KINDS } from '../../testbed/scenario/scenario-node.js';
import { INPUT_LIMITS } from '../../text/input-limits.js';
import { type Command, checkNotEmpty, type Io, UsageError } from '../io.js';
import { commanderCommand } from '../parser/commander-command.js';
import { Argument, Option, Parser } from '../parser/declarations.js';
import { ShortHelpParser } from '../parser/short-help.js';
import { hostParser, integerParser, parseTimeLimit } from '../parser/values.js';
import { addProgramOptions, EXTERNAL_NODE_OPTIONS } from '../programs/options.js';
import { selectOutputFormat } from '../serving/output-format.js';
import { networkClientParsers } from './client/parsers.js';
import {
  attachOption,
  clusterOptions,
  DEFAULT_PORTS,
  delayOption,
  firstSeedOption,
  listStrategies,
  lossOption,
  overrideOption,
  STRATEGY_HELP,
  seedOption,
  strategyOption,
  TOPOLOGIES_HELP,
  topologyOption,
} from './options.js';
import type { RunFlags } from './read-network-file.js';
import type { RenderFlags } from './render.js';
import type { ServeFlags } from './serve.js';
import type { ShrinkFlags } from './shrink.js';
import type { ShrinkTestFlags } from './shrink-test/shrink-test.js';
import { createSweepParser } from './sweep/parser.js';
import type { UpFlags } from './up.js';
import { createWorkerParser } from './worker.js';

const NETWORK_EXAMPLES = `
Examples:
  peerster network up

Run "peerster help network COMMAND" for all options of a command.`;

const networkSubcommands = commanderCommand((io) => {
  const parser = new Parser('peerster network')
    .description(
      'Runs, tests and controls networks of gossip nodes. The management, inspection and fault injection commands require a server started by "up" or "serve".',
    )
    .addHelpText('after', NETWORK_EXAMPLES)
    .commandsGroup('Server commands:')
    .addCommand(upParser(io))
    .addCommand(serveParser(io))
    .commandsGroup('Network file commands:')
    .addCommand(createRunParser(io))
    .addCommand(createCheckParser(io))
    .addCommand(createSweepParser(io))
    .addCommand(shrinkParser(io))
    .addCommand(renderParser(io));
  for (const each of networkClientParsers(io)) parser.addCommand(each);
  return parser.addCommand(createWorkerParser(), { hidden: true });
});

/** Likely guesses for which a spelling suggestion would find nothing, or a command that changes the network. */
const SUGGESTED_COMMANDS: ReadonlyMap<string, string> = new Map([
  ['kill', 'crash'],
  ['start', 'up'],
  ['help', 'peerster help network'],
]);

/** The `peerster network` command. */
export const networkCommand: Command = Object.assign(
  async (argv: readonly string[], io: Io) => {
    if (argv.length === 0)
      throw new UsageError(
        'missing command; use "peerster network up" to start a network, "peerster network run" to run a network file, or --help to list all commands',
      );
    const suggestion = SUGGESTED_COMMANDS.get(argv[0] as string);
    if (suggestion !== undefined) throw new UsageError(`unknown command "${argv[0]}"; did you mean "${suggestion}"?`);
    return networkSubcommands(argv, io);
  },
  { parser: networkSubcommands.parser },
);

/**
 * Maximum number of nodes for `network up`. By default, each node has its own sockets and gRPC server on this machine.
 */
const MAX_UP_NODES = 300;

const UP_EXAMPLES = `
Examples:
  peerster network up
  peerster network up --once
  peerster network up --nodes 20 --topology regular:4 --delay 20-50 --loss 0.1
  peerster network up --nodes 5 --topology line --ui-port 12000 --plain
  peerster network up --engine emulated --nodes 50 --topology regular:4
  peerster network up --nodes 12 --join n1 --encrypted

${TOPOLOGIES_HELP}

Exit status: 0 after the demo (--once) or Ctrl-C; 1 if a message is not
delivered in time or the network fails to start; 2 for a usage error.`;

function parseNodeCount(text: string): number {
  if (/^\d+$/.test(text) && Number(text) > MAX_UP_NODES) {
    throw new InvalidArgumentError(
      `must be an integer between 2 and ${MAX_UP_NODES} because each node opens real sockets. To emulate a larger network, set "nodes: ${text}" in a network file and use "peerster network run"`,
    );
  }
  return integerParser(2, MAX_UP_NODES)(text);
}

/** Creates the parser for `peerster network up`. */
function upParser(io: Io): Parser {
  const commonOptions = ['--nodes', '--topology', '--delay', '--loss', '--engine', '--once', '--plain', '--ui-port'];
  const parser = new ShortHelpParser('up', commonOptions)
    .summary('start a network, run a demo, and keep it running')
    .description(
      'Starts a network and runs a demo in which messages spread, the network is partitioned, and the partition heals. ' +
        'The nodes then keep running until you press Ctrl-C. By default, they run in this process on real sockets, each with its own UIPort. ' +
        'You can control the network through its API at any time (see docs/guides/control-networks.md).',
    )
    .option('--once', 'run the demo at full speed with plain text output, then exit')
    .option(
      '--plain',
      'print plain text instead of the live display (automatic if NO_COLOR is set or output is not a terminal)',
    )
    .addOption(
      new Option(
        '--timeout <seconds>',
        'time limit for a message to reach all nodes, in seconds or with a unit such as 2min',
      )
        .argParser(parseTimeLimit)
        .default(30)
        .overridable(),
    )
    .optionsGroup('Network options:')
    .addOption(new Option('--nodes <number>', 'number of nodes').argParser(parseNodeCount).default(10).overridable())
    .addOption(topologyOption('ring'))
    .addOption(delayOption('100-300', '100-300; 0 with --once'))
    .addOption(lossOption())
    .addOption(seedOption())
    .addOption(strategyOption(' (default: tree, or mongering in the course mode)'))
    .addOption(
      new Option(
        '--engine <name>',
        'engine that runs the nodes; defaults to processes with --node, attached with --attach, and local otherwise',
      ).choices(ENGINE_KINDS),
    )
    .addOption(
      attachOption(
        'attach to the running nodes listed in this file; use --nodes to choose how many (see docs/guides/attached-nodes.md)',
      ).excludes('--engine', '--node', '--ui-port'),
    );
  for (const option of clusterOptions()) parser.addOption(option);
  parser
    .optionsGroup('Port options:')
    .addOption(
      new Option(
        '--port <port>',
        `port for the network API and the web UI; 0 picks a free port (default: ${DEFAULT_PORTS.apiPort}, or a free port if it is in use)`,
      )
        .argParser(integerParser(0, 65_535))
        .overridable(),
    )
    .addOption(
      new Option(
        '--ui-port <port>',
        `first of the consecutive UIPorts to assign to the nodes, or 0 to pick free ports; requires the local engine (default: ${DEFAULT_PORTS.uiPort} if available)`,
      )
        .argParser(integerParser(0, 65_535))
        .overridable(),
    );
  return addProgramOptions(parser)
    .addHelpText('after', UP_EXAMPLES)
    .action(async (flags: UpFlags) => (await import('./up.js')).runUp(flags, io));
}

const SERVE_EXAMPLES = `
Examples:
  peerster network serve
  peerster network create --topology ring --nodes 20
  peerster send --address 10100 --node n1 "hello"
  peerster network run-until converged
  peerster watch --address 10100 --node n7 --from-beginning

See docs/guides/control-networks.md for how to control networks from the command line.

Exit status: 0 after Ctrl-C; 1 if the port cannot be opened; 2 for a usage error.`;

/** Creates the parser for `peerster network serve`. */
function serveParser(io: Io): Parser {
  const commonOptions = ['--port', '--host', '--tls', '--token-file', '--ready'];
  const parser = new ShortHelpParser('serve', commonOptions, { lastValueWins: true, listsVariables: true })
    .summary('serve the API that creates and controls networks')
    .description(
      'Serves the NetworkService API and the NodeService API of every node on a single port. Clients in any language can create and control networks that run in virtual time, on real sockets or as separate processes. The program of --node runs only in networks that select its engine: emulated for a stdio node, and processes otherwise. Ctrl-C stops all networks.',
    )
    .addOption(
      new Option('--port <port>', 'port to listen on; 0 picks a free port')
        .argParser(integerParser(0, 65_535))
        .default(DEFAULT_PORTS.apiPort),
    )
    .option('--host <address>', 'address to listen on', hostParser('--port'), '127.0.0.1')
    .option(
      '--public-url <url...>',
      'public URL of the web UI behind a reverse proxy, for example https://lab.example.org (see docs/guides/secure-api.md)',
    )
    .addOption(
      attachOption(
        'file that lists running nodes to attach to when a network does not specify an engine (see docs/guides/attached-nodes.md)',
      ),
    )
    .option(
      '--max-connections <number>',
      'maximum number of connections with a call in progress, such as a watch; further callers receive RESOURCE_EXHAUSTED',
      integerParser(1, MAX_CONNECTION_LIMIT),
      LIMITS.apiConnections,
    )
    .optionsGroup('Security options:')
    .addOption(
      new Option(
        '--tls <dir>',
        'enable TLS and require a client certificate from this directory (created if missing; see docs/guides/secure-api.md)',
      ).path(),
    )
    .addOption(
      new Option('--token-file <file>', 'accept bearer tokens listed in this file (created if missing)').path(),
    )
    .option('--insecure', 'allow a non-loopback --host without TLS (for test environments only)')
    .option(
      '--allow-programs',
      'allow clients to start external programs as nodes, which lets them run arbitrary commands',
    )
    .option(
      '--allow-strategies',
      'allow network files to load custom dissemination strategies, which run with the privileges of the server',
    )
    .optionsGroup('Monitoring options:')
    .option(
      '--metrics <[address:]port>',
      'serve Prometheus metrics (/metrics) and health probes (/livez, /readyz) over HTTP; the address defaults to loopback, and port 0 picks a free port (see docs/guides/monitoring.md)',
      parseMetrics,
    )
    .addOption(
      new Option('--output <format>', 'format of the startup message').choices(['text', 'none']).default('text'),
    )
    .option('--json', 'print the startup message and logs as JSON, one object per line')
    .option('--ready', 'print one line of JSON once the server is ready');
  return addProgramOptions(parser)
    .addHelpText('after', SERVE_EXAMPLES)
    .action(async (flags: ServeFlags) => {
      const json = selectOutputFormat(parser) === 'json';
      await (await import('./serve.js')).serve({ ...flags, json }, io);
    });
}

function parseMetrics(text: string): MetricsAddress {
  try {
    return parseMetricsAddress(text, '--metrics');
  } catch (error) {
    throw new InvalidArgumentError((error as Error).message);
  }
}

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
    return (await import('./shrink.js')).shrinkNetworkFile(file, flags, io);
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
  return (await import('./shrink-test/shrink-test.js')).shrinkTest(words, flags, io);
}

/** Creates the parser for `peerster network shrink`. */
function shrinkParser(io: Io): Parser {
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

const RENDER_EXAMPLES = `
Examples:
  peerster network render kubernetes examples/networks/broadcast.yaml | kubectl apply --filename -
  peerster network render kubernetes examples/networks/broadcast.yaml --output-dir lab
  peerster network render compose broadcast.yaml --output-dir lab --image example.org/peerster:1.0

With --output-dir, the command also writes a node list for "peerster network run
--attach" and prints the commands to run next. See docs/guides/containers.md.`;

/** Creates the parser for `peerster network render`. */
function renderParser(io: Io): Parser {
  return new Parser('render')
    .summary('generate Kubernetes, Compose or Podman manifests')
    .description(
      'Generates manifests for the nodes in a network file without starting them. After you deploy the nodes, use "peerster network run --attach" to run the file against them.',
    )
    .addArgument(new Argument('<platform>', 'target platform').choices(PLATFORMS))
    .addArgument(new Argument('<file>', 'network file, or - for standard input').nonEmpty())
    .addOption(
      new Option(
        '--output-dir <dir>',
        'write the manifests and the node list to this directory (default: print the manifests to standard output)',
      )
        .path()
        .overridable(),
    )
    .addOption(overrideOption())
    .option('--image <image>', 'name of the container image built from examples/containers/Dockerfile', 'peerster')
    .addOption(
      new Option('--port <number>', 'first local port to forward to the node APIs (default: 20001)')
        .argParser(integerParser(1, 65_535))
        .overridable()
        .excludes('--tls'),
    )
    .addOption(
      new Option(
        '--tls <dir>',
        'expose the node APIs inside the cluster and require a client certificate from this directory (created if missing; kubernetes only)',
      )
        .path()
        .overridable()
        .conflicts('--insecure'),
    )
    .option('--insecure', 'expose the node APIs without TLS or authentication (for test environments only)')
    .addHelpText('after', RENDER_EXAMPLES)
    .action(async (platform: Platform, file: string, flags: RenderFlags) =>
      (await import('./render.js')).renderNetworkFile(platform, file, flags, io),
    );
}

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
function createRunParser(io: Io): Parser {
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
    .action(async (file: string, flags: RunFlags) =>
      (await import('./run/run-file.js')).runNetworkFile(file, flags, io),
    );
}

/** Splits the value of --compare. The strategy names are validated later, when the strategies are loaded. */
function parseStrategies(text: string): readonly string[] {
  const strategies = text.split(',').map((strategy) => strategy.trim());
  if (strategies.length > 1 && !strategies.includes('')) return strategies;
  throw new InvalidArgumentError('must list at least two comma-separated strategies, for example tree,mongering');
}

/** Creates the parser for `peerster network check`. */
function createCheckParser(io: Io): Parser {
  return new Parser('check')
    .summary('validate a network file')
    .description('Validates a network file and reports every error with its line number. Does not start any nodes.')
    .addArgument(new Argument('<file>', 'network file, or - for standard input').nonEmpty())
    .addHelpText('after', '\nExit status: 0 if the file is valid, 2 if it is invalid.')
    .action(async (file: string) => (await import('./run/run-file.js')).checkNetworkFile(file, io));
}
