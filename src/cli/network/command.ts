// `peerster network …`: its subcommands. Their options are read here; what does the work is loaded by the one that runs.
import { Argument, InvalidArgumentError, Option, Command as Parser } from 'commander';
import { type MetricsAddress, parseMetricsAddress } from '../../api/metrics/metrics-server.js';
import { PLATFORMS, type Platform } from '../../testbed/deploy/rendered-network.js';
import { ENGINE_KINDS } from '../../testbed/scenario/scenario-node.js';
import { addText, commanderCommand, integerParser, parseTimeLimit } from '../commander-command.js';
import { type Command, type Io, UsageError } from '../io.js';
import { networkClientParsers } from './client/parsers.js';
import type { BothRuns, DiffFlags } from './diff.js';
import {
  attachOption,
  CHANGE_OPTION,
  delayOption,
  FIRST_SEED_OPTION,
  LOSS_OPTION,
  SEED_OPTION,
  STRATEGY_HELP,
  strategyOption,
  TOPOLOGIES,
  topologyOption,
  withProgramFlags,
} from './options.js';
import type { RunFlags } from './read-network-file.js';
import type { RenderFlags } from './render.js';
import type { ServeFlags } from './serve.js';
import type { ShrinkFlags } from './shrink.js';
import { sweepParser, sweepWorkerParser } from './sweep/parser.js';
import type { UpFlags } from './up.js';

const networkSubcommands = commanderCommand((io) => {
  const parser = new Parser('peerster network')
    .description(
      'Runs networks of nodes on this machine. create and the commands below it control the networks of a running server.',
    )
    .addCommand(upParser(io))
    .addCommand(serveParser(io))
    .addCommand(runParser(io))
    .addCommand(checkParser(io))
    .addCommand(diffParser(io))
    .addCommand(sweepParser(io))
    .addCommand(shrinkParser(io))
    .addCommand(renderParser(io));
  for (const each of networkClientParsers(io)) parser.addCommand(each);
  return parser.addCommand(sweepWorkerParser(), { hidden: true });
});

/** `peerster network …`. */
export const networkCommand: Command = Object.assign(
  async (argv: readonly string[], io: Io) => {
    if (argv.length === 0)
      throw new UsageError(
        'give a command: peerster network up starts a network, peerster network run runs a file, peerster network --help lists all',
      );
    return networkSubcommands(argv, io);
  },
  { parser: networkSubcommands.parser },
);

/** Real sockets and a gRPC server each: more than this belongs on several machines. */
const MOST_REAL_NODES = 300;

const UP_EXAMPLES = `
Examples:
  peerster network up
  peerster network up --once
  peerster network up --nodes 20 --topology regular:4 --delay 20-50 --loss 0.1
  peerster network up --nodes 5 --topology line --ui-port 10000 --plain
  peerster network up --engine emulated --nodes 50 --topology regular:4
  peerster network up --record demo.svg

${TOPOLOGIES}

Exit status: 0 after the demo (--once, --record) or Ctrl-C; 1 if a message does
not spread in time or the network cannot start; 2 for bad flags.`;

function parseNodeCount(text: string): number {
  if (/^\d+$/.test(text) && Number(text) > MOST_REAL_NODES) {
    throw new InvalidArgumentError(
      `It must be a whole number from 2 to ${MOST_REAL_NODES}: real nodes take sockets. More are emulated: write "nodes: ${text}" into a network file for peerster network run.`,
    );
  }
  return integerParser(2, MOST_REAL_NODES)(text);
}

/** `peerster network up`. */
function upParser(io: Io): Parser {
  return withProgramFlags(new Parser('up'))
    .summary('start a network, run a demo in it, and keep it up')
    .description(
      'Starts nodes on real sockets in this process, each with its own UIPort (--engine: elsewhere), and runs a demo: messages spread, the ' +
        'network is partitioned, and it heals. Then the nodes stay up until Ctrl-C. The network can be controlled through its port all the time.',
    )
    .option('--nodes <number>', 'number of nodes', parseNodeCount, 10)
    .addOption(topologyOption('ring'))
    .addOption(delayOption('100-300', '100-300; 0 with --once'))
    .addOption(LOSS_OPTION)
    .addOption(SEED_OPTION)
    .addOption(strategyOption().default('mongering'))
    .addOption(
      new Option(
        '--engine <name>',
        'what runs the nodes: sockets in this process, processes, virtual time, or nodes that run already (default: local; processes with --node, attached with --attach)',
      ).choices(ENGINE_KINDS),
    )
    .addOption(attachOption(' and are to be the nodes; --nodes says how many of them'))
    .option(
      '--port <port>',
      'port of the API of networks, see docs/networks.md; 0: any free one',
      integerParser(0, 65_535),
      0,
    )
    .option(
      '--ui-port <port>',
      'UIPort of the first node; the others follow; 0: any free ones',
      integerParser(0, 65_535),
      0,
    )
    .option(
      '--timeout <seconds>',
      'time limit for a message to reach all nodes, in seconds or with a unit (2min)',
      parseTimeLimit,
      30,
    )
    .option('--once', 'run the demo at full speed in plain lines, then exit')
    .option('--plain', 'print lines instead of pictures, as without a terminal or with NO_COLOR')
    .option('--record <file>', 'write the pictures to this file as an animated SVG, then exit')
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

How to control networks from a terminal: docs/networks.md.

Exit status: 0 after Ctrl-C; 1 if the port cannot be served; 2 for bad flags.`;

/** `peerster network serve`. */
function serveParser(io: Io): Parser {
  return withProgramFlags(new Parser('serve'))
    .summary('serve the API that creates and controls networks')
    .description(
      'Serves NetworkService, by which any language creates and controls networks in virtual time, on real sockets or as processes, and ' +
        'the NodeService of every node, all on one port. Ctrl-C ends all networks; with --data those with real sockets come back.',
    )
    .option('--port <port>', 'port to serve on; 0: any free one', integerParser(0, 65_535), 10_100)
    .option('--host <address>', 'address to serve on', '127.0.0.1')
    .option(
      '--tls <dir>',
      'encrypt the port, and let in only who has a certificate of this directory; it is made if it is missing (docs/remote.md)',
    )
    .option('--token-file <file>', 'let in who sends one of the tokens in this file; it is made if it is missing')
    .option(
      '--data <dir>',
      'keep networks with real sockets there, and bring them back with this server; it is made if it is missing',
    )
    .option(
      '--insecure',
      'allow a --host that other machines can reach, although nothing is encrypted: for laboratories',
    )
    .option(
      '--public-url <url...>',
      'where else browsers find the page, as https://lab.example.org, if a proxy stands in front (docs/remote.md)',
    )
    .option('--allow-programs', 'let requests start external programs as nodes: they can run any command')
    .option(
      '--allow-strategies',
      'let network files bring dissemination strategies of their own: code that runs with the rights of this server',
    )
    .addOption(attachOption('; the networks of requests that name no engine are made of them'))
    .option(
      '--metrics <[address:]port>',
      'serve /metrics for Prometheus, /livez and /readyz over HTTP (docs/monitoring.md); a port alone is open to this machine only, 0 is any free one',
      parseMetrics,
    )
    .addOption(
      new Option('--output <format>', 'what the server writes').choices(['text', 'json', 'none']).default('text'),
    )
    .option('--ready', 'print one line of JSON once the server is ready')
    .addHelpText('after', SERVE_EXAMPLES)
    .action(async (flags: ServeFlags) => (await import('./serve.js')).serve(flags, io));
}

function parseMetrics(text: string): MetricsAddress {
  try {
    return parseMetricsAddress(text, '--metrics');
  } catch (error) {
    throw new InvalidArgumentError(`${(error as Error).message}.`);
  }
}

const DIFF_EXAMPLES = `
Examples:
  peerster network diff fire.yaml --seed 1,2
  peerster network diff fire.yaml --strategy tree,mongering
  peerster network diff fire.yaml --set loss=0,5%
  peerster network diff fire.yaml minimal.yaml --json fire.json
  peerster network diff net.yaml --node 'python3 node.py' --seed 1,2
  peerster network diff net.yaml --node ./good --node ./mine

Both runs are played in virtual time, side by side. Of each node the datagrams that
it sends and gets are compared, with their times, and what users do at it.

An external program as a node answers over stdio: docs/stdio-nodes.md. More:
docs/comparing-runs.md.

Exit status, as that of diff: 0 the same run, 1 different ones, 2 trouble.`;

/** `peerster network diff`. */
function diffParser(io: Io): Parser {
  return new Parser('diff')
    .summary('show where two runs begin to differ')
    .description(
      'Plays two runs, A and B, and shows where they begin to differ: the first datagram or event that differs, what led to it at that node, and what ' +
        'followed from it. An option with two values, as 1,2, has the first for A and the second for B.',
    )
    .argument('<file>', 'a network file, or - for standard input')
    .argument('[other]', 'the network file of B (default: the same)')
    .option('--seed <numbers>', "seed of all random choices, or one for each (default: the file's, or 1)", parseSeeds)
    .option(
      '--strategy <strategies>',
      "how nodes spread rumors, or a strategy for each (default: the file's)",
      parsePair,
    )
    .option(
      '--set <name=value>',
      'changes the file: a setting, what links do, or a key of the file, as loss=5% for both runs or loss=0,5%; may be repeated',
      addText,
    )
    .option(
      '--node <command>',
      'command of an external program that is the nodes of both runs; given twice: of A, then of B',
      collect,
    )
    .option('--directory <dir>', 'directory of that program; likewise', collect)
    .option('--build <command>', 'shell command that builds it there; likewise', collect)
    .option('--engine <name>', "what runs the nodes: only emulated has runs that can be compared (default: the file's)")
    .option('--json <file>', 'write everything as JSON; - for standard output')
    .addHelpText('after', DIFF_EXAMPLES)
    .action(async (file: string, other: string | undefined, flags: DiffFlags) =>
      (await import('./diff.js')).diffFiles(file, other, flags, io),
    );
}

const parseSeed = integerParser(0, Number.MAX_SAFE_INTEGER);

function parseSeeds(text: string): BothRuns<number> {
  const [a, b] = parsePair(text);
  return [parseSeed(a), parseSeed(b)];
}

/** One value for both runs, or two with a comma between them. */
function parsePair(text: string): BothRuns<string> {
  const [a = '', b = a, ...more] = text.split(',').map((value) => value.trim());
  if (a !== '' && b !== '' && more.length === 0) return [a, b];
  throw new InvalidArgumentError(
    'Write one value for both runs, or two with a comma between them: the first for A, the second for B.',
  );
}

function collect(text: string, before: readonly string[] = []): readonly string[] {
  if (before.length < 2) return [...before, text];
  throw new InvalidArgumentError('There are two runs: give it at most twice.');
}

const SHRINK_EXAMPLES = `
Examples:
  peerster network shrink fire.yaml --seed 7
  peerster network shrink fire.yaml --seed 7 --invariants --timeout 5min --output small.yaml

A run that fails ends with the command that shrinks it. What is left fails in the
same way: the same assertion or invariant is broken, and a message that is late
had as much time. Everything else is taken away as long as that holds: nodes,
links, messages, faults and steps. The seed stays, for another one is another run.
Ctrl-C ends the search with the smallest network so far.

Exit status: 0 for a new file, or if nothing smaller is found, and none is written
unless --output names it; 1 if the run does not fail; 2 for an invalid file or bad flags.`;

/** `peerster network shrink`. */
function shrinkParser(io: Io): Parser {
  return withProgramFlags(new Parser('shrink'))
    .summary('find the smallest network that fails in the same way')
    .description(
      'Plays a network file with a seed that fails, in virtual time, and writes a new one with the fewest nodes, links, messages and steps that ' +
        'still break the same assertion, requirement or invariant in the same way. Nodes may be external stdio programs (docs/stdio-nodes.md).',
    )
    .argument('<file>', 'a network file, or - for standard input')
    .option(
      '--seed <number>',
      "seed of the run that fails (default: the file's, or 1)",
      integerParser(0, Number.MAX_SAFE_INTEGER),
    )
    .option('--strategy <strategy>', `${STRATEGY_HELP} (default: the file's)`)
    .addOption(CHANGE_OPTION)
    .option('--invariants', 'check invariants after every step of every node')
    .option('--timeout <duration>', 'how long to search', '1min')
    .option('--diagram <file>', 'draw the first wrong answer of an external node, and what led to it, as an SVG')
    .option(
      '--output <file>',
      'where to write the new network file; - for standard output (default: NAME-minimal.yaml)',
    )
    .addHelpText('after', SHRINK_EXAMPLES)
    .action(async (file: string, flags: ShrinkFlags) => (await import('./shrink.js')).shrinkFile(file, flags, io));
}

const RENDER_EXAMPLES = `
Examples:
  peerster network render kubernetes examples/networks/broadcast.yaml | kubectl apply --filename -
  peerster network render kubernetes examples/networks/broadcast.yaml --output-dir lab
  peerster network render compose broadcast.yaml --output-dir lab --image example.org/peerster:1.0

With --output-dir, the directory also has the list of nodes for peerster network run
--attach, and the next commands are printed: docs/clusters.md.`;

/** `peerster network render`. */
function renderParser(io: Io): Parser {
  return new Parser('render')
    .summary('write a network file as manifests for Kubernetes, Compose or podman')
    .description(
      'Writes the nodes of a network file as manifests. Once they run, peerster network run --attach plays the file on them. Nothing is started here.',
    )
    .addArgument(new Argument('<platform>', 'what runs the nodes').choices(PLATFORMS))
    .argument('<file>', 'a network file, or - for standard input')
    .option(
      '--output-dir <dir>',
      'write the manifests and the list of nodes into this directory (default: manifests on standard output)',
    )
    .addOption(CHANGE_OPTION)
    .option('--image <image>', 'the image of examples/containers/Dockerfile, as the platform finds it', 'peerster')
    .option(
      '--port <number>',
      "first of the ports of this machine that lead to the nodes' APIs (default: 20001)",
      integerParser(1, 65_535),
    )
    .addOption(
      new Option(
        '--tls <dir>',
        'open the APIs to the network of the cluster, for who has a certificate of this directory; it is made if it is missing (kubernetes)',
      ).conflicts('insecure'),
    )
    .option('--insecure', 'open them to everybody there, without encryption: for laboratories')
    .addHelpText('after', RENDER_EXAMPLES)
    .action(async (platform: Platform, file: string, flags: RenderFlags) =>
      (await import('./render.js')).renderFile(platform, file, flags, io),
    );
}

const EXAMPLES = `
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

The keys of a network file: docs/network-file.md; JSON schema:
docs/network.schema.json. External programs as nodes: docs/external-nodes.md.

On real sockets the traffic of every node is also checked against the
requirements of docs/protocol.md: docs/outcomes.md.

A failed run ends with a link, which plays it again in a browser and shows what
is missing and why, and with the command that finds the smallest case.

Exit status: 0 for PASS: every run kept all assertions and requirements; 1 for
FAIL: one was broken, or a run failed; 2 for an invalid file or bad flags; 3 for
INVALID: one was broken, but the machine was too slow or lost datagrams, so that
no node is to blame, or nothing shows whether an assertion was kept.`;

const SANDBOX_OPTION = new Option(
  '--sandbox',
  'build and run external programs in a sandbox: they see a copy of their directory, loopback, and nothing else (Linux)',
);

/** `peerster network run`. Its work is loaded only when it runs. */
export function runParser(io: Io): Parser {
  return withFileFlags(withProgramFlags(new Parser('run').addOption(attachOption('; goes with --engine attached'))))
    .summary('run a network file and check its assertions')
    .description(
      'Runs a network file: a network with its links, workload and timeline, and assertions on the result. A table shows the metrics next to ' +
        'their theoretical lower bounds. In virtual time the same seed gives the same run.',
    )
    .argument('<file>', 'a network file, or - for standard input')
    .addOption(FIRST_SEED_OPTION)
    .option('--runs <number>', 'number of runs', integerParser(1, 100_000), 1)
    .option(
      '--repeat <number>',
      'number of runs with the same seed; prints the share that passes with its 95 % interval (local, processes)',
      integerParser(1, 100_000),
    )
    .option('--strategy <strategy>', `${STRATEGY_HELP} (default: the file's)`)
    .option(
      '--compare <strategies>',
      'play everything by each of these dissemination strategies with the same seeds, as tree,mongering,./my-strategy.ts, and show them side by side',
      parseStrategies,
    )
    .addOption(CHANGE_OPTION)
    .addOption(new Option('--engine <name>', "what runs the nodes (default: the file's)").choices(ENGINE_KINDS))
    .addOption(SANDBOX_OPTION)
    .option('--digest', 'print a SHA-256 over all packets and events of each run (emulated)')
    .option('--invariants', 'check invariants after every step of every node (emulated)')
    .addHelpText('after', EXAMPLES)
    .action(async (file: string, flags: RunFlags) => (await import('./run/run-file.js')).runFile(file, flags, io));
}

/** Adds the options for what is written into files. */
function withFileFlags(parser: Parser): Parser {
  return parser
    .option('--json <file>', 'write the reports as JSON; - for standard output')
    .option('--junit <file>', 'write the results as JUnit XML')
    .option('--html <file>', 'write the report as an HTML page with charts')
    .option(
      '--deliveries <file>',
      'write a CSV row for each message at each node that has it at the end, below a line with # and the command',
    )
    .option(
      '--custom-metrics <file>',
      'write what a dissemination strategy of your own records as CSV: a row for each node, at equal steps of time',
    )
    .option('--pcap <dir>', 'write captures of all links: the datagrams sent, and those that arrived')
    .option('--shiviz <file>', 'write a log with vector clocks, which ShiViz draws as a diagram of who caused what');
}

/** Which strategies there are is checked when they are loaded. */
function parseStrategies(text: string): readonly string[] {
  const strategies = text.split(',').map((strategy) => strategy.trim());
  if (strategies.length > 1 && !strategies.includes('')) return strategies;
  throw new InvalidArgumentError('Name two strategies or more with commas between them, as tree,mongering.');
}

/** `peerster network check`. Its work is loaded only when it runs. */
export function checkParser(io: Io): Parser {
  return new Parser('check')
    .summary('list the mistakes in a network file')
    .description('Reads a network file and lists every mistake in it with its line. Nothing is started.')
    .argument('<file>', 'a network file, or - for standard input')
    .addHelpText('after', '\nExit status: 0 for a valid file, 2 for an invalid one.')
    .action(async (file: string) => (await import('./run/run-file.js')).checkFile(file, io));
}
