// The arguments, options and help of the `peerster network` subcommands that call a network server. The handlers are in
// commands.ts, which is loaded only when one of these commands runs.

import { FAULT_NAMES } from '../../../testbed/scenario/faults/fault.js';
import { ENGINE_KINDS } from '../../../testbed/scenario/scenario-node.js';
import { INPUT_LIMITS } from '../../../text/input-limits.js';
import { addCredentialOptions, addressOption } from '../../connection/options.js';
import type { Io } from '../../io.js';
import { Argument, ConnectionOption, Option, Parser } from '../../parser/declarations.js';
import { ShortHelpParser } from '../../parser/short-help.js';
import { integerParser, readNumber } from '../../parser/values.js';
import { GENERAL_OPTIONS } from '../../programs/options.js';
import { attachOption, clusterOptions, DEFAULT_PORTS, listTopologies, strategyOption } from '../options.js';
import type { NetworkClientFlags, NetworkCommandHandler } from './commands.js';

/** The definition of a subcommand that calls a network server. */
interface CommandDefinition {
  readonly name: string;
  /** Heading under which `peerster network --help` lists the command. */
  readonly group: string;
  readonly summary: string;
  readonly args?: readonly Argument[];
  readonly options?: readonly Option[];
  /** The options that `--help` lists if the full help is too long (see `ShortHelpParser`). */
  readonly commonOptions?: readonly string[];
  /** Replaces the usual --network option, or omits it. */
  readonly network?: Option | false;
  readonly examples: readonly string[];
  readonly loadHandler: () => Promise<NetworkCommandHandler<never>>;
}

const MANAGEMENT = 'Management commands:';
const INSPECTION = 'Inspection commands:';
const FAULT_INJECTION = 'Fault injection commands:';

const NODES_ARGUMENT = [
  new Argument('<nodes...>', 'node names, ranges (n3..n7) or patterns (n*); "*" selects all nodes').completes('nodes'),
] as const;
const LINK_ARGUMENTS = [
  new Argument('<node>', 'node at one end of the link').completes('nodes'),
  new Argument('<peer>', 'node at the other end'),
] as const;
const FAULT_OPTIONS = [
  new Option('--id <name>', 'fault ID, for use with the heal command'),
  new Option('--for <duration>', 'heal the fault automatically after this duration, for example 5s').overridable(),
] as const;

function networkNameOption(): Option {
  return new ConnectionOption(
    '--network <network>',
    'network name; required if the server has more than one network',
  ).completes('networks');
}

const loadCommands = () => import('./commands.js');

/** The subcommands, in the order in which the help lists them. */
const COMMANDS: readonly CommandDefinition[] = [
  {
    name: 'create',
    group: MANAGEMENT,
    summary: 'create a network (use --network to name it)',
    args: [
      new Argument(
        '[file]',
        'network file, or - for standard input; omit when using --topology, --join or --radio-range',
      )
        .nonEmpty()
        .excludes('--topology', '--nodes', '--join', '--membership', '--storage'),
    ],
    options: [
      new Option(
        '--topology <topology>',
        'network topology, for example ring or regular:4 (see "peerster help network up" for the list)',
      ).completes(listTopologies),
      new Option('--nodes <number>', 'number of nodes (default: 10)')
        .overridable()
        .argParser(integerParser(1, INPUT_LIMITS.emulatedNodes.max)),
      new Option(
        '--radio-range <distance>',
        'link the nodes that the move command has placed while they are at most this far apart; without --topology, the network starts without links',
      )
        .argParser((text) => readNumber(text, '--radio-range'))
        .conflicts('--join'),
      new Option('--engine <name>', 'engine that runs the nodes').choices(ENGINE_KINDS),
      new Option('--storage', 'persist messages across node restarts'),
      attachOption(
        'attach to the running nodes listed in this file; the server must be able to reach them (see docs/guides/attached-nodes.md)',
      ).excludes('--engine'),
      new Option('--seed <number>', 'random seed (default: from the network file, or chosen at random)')
        .overridable()
        .argParser(integerParser(0, Number.MAX_SAFE_INTEGER)),
      strategyOption(
        '; custom strategies require a server started with --allow-strategies (default: from the network file, or tree)',
      ),
      new Option(
        '--cluster <name>',
        'name of the cluster that all nodes belong to (default: from the network file, or none)',
      ),
      ...clusterOptions(),
    ],
    // PEERSTER_NETWORK selects an existing network, so it must not name a new one.
    network: networkNameOption().variable(false),
    commonOptions: ['--topology', '--nodes', '--engine', '--seed', '--join', '--network', '--address'],
    examples: [
      'create examples/networks/broadcast.yaml --seed 7',
      'create --topology regular:8 --nodes 100000 --network large',
      'create --nodes 20 --join n1 --encrypted',
      'create --nodes 5 --radio-range 100',
    ],
    loadHandler: async () => (await loadCommands()).create,
  },
  {
    name: 'list',
    group: MANAGEMENT,
    summary: 'list networks',
    network: false,
    examples: ['list', 'list --json | jq -r .name'],
    loadHandler: async () => (await loadCommands()).list,
  },
  {
    name: 'get',
    group: MANAGEMENT,
    summary: 'describe a network',
    options: [new Option('--nodes', 'list the nodes of the network instead')],
    examples: ['get', 'get --network net2 --nodes'],
    loadHandler: async () => (await loadCommands()).get,
  },
  {
    name: 'delete',
    group: MANAGEMENT,
    summary: 'delete a network and all its nodes',
    args: [
      new Argument('[network]', 'network to delete; required if the server has more than one')
        .nonEmpty()
        .completes('networks'),
    ],
    examples: ['delete', 'delete net2'],
    loadHandler: async () => (await loadCommands()).remove,
  },
  {
    name: 'advance',
    group: MANAGEMENT,
    summary: 'run a network for a given duration',
    args: [new Argument('<duration>', 'duration with a unit, for example 500ms or 2s')],
    examples: ['advance 2s'],
    loadHandler: async () => (await loadCommands()).advance,
  },
  {
    name: 'run-until',
    group: MANAGEMENT,
    summary: 'run a network until a condition is met',
    args: [
      new Argument(
        '<condition...>',
        'condition to wait for: "converged" (every node has every rumor) or "rumor ORIGIN ID" (the rumor has been delivered; ORIGIN is NAME or NAME@EPOCH)',
      ).completes(() => ['converged', 'rumor']),
    ],
    options: [
      new Option(
        '--timeout <duration>',
        'timeout, measured in network time; exit with status 1 if the condition is not met in time',
      )
        .overridable()
        .default('1min'),
      new Option('--at <nodes>', 'nodes that must have the rumor (default: all running nodes)').completes('nodes'),
    ],
    examples: ['run-until converged', 'run-until rumor n1 1 --at n7,n8 --timeout 10s'],
    loadHandler: async () => (await loadCommands()).runUntil,
  },
  {
    name: 'add',
    group: MANAGEMENT,
    summary: 'add nodes to a network',
    args: [new Argument('[names...]', 'names of the new nodes (default: one node with a generated name, such as n11)')],
    options: [
      new Option('--neighbors <nodes>', 'link each new node to these nodes, for example n1,n2').completes('nodes'),
    ],
    examples: ['add late --neighbors n1,n2', 'add ann bob'],
    loadHandler: async () => (await loadCommands()).add,
  },
  {
    name: 'remove',
    group: MANAGEMENT,
    summary: 'remove nodes permanently',
    args: NODES_ARGUMENT,
    examples: ['remove n3', 'remove n3..n7'],
    loadHandler: async () => (await loadCommands()).createNodesHandler('removeNodes', 'removed'),
  },
  {
    name: 'link',
    group: MANAGEMENT,
    summary: 'link two nodes, which makes them peers',
    args: LINK_ARGUMENTS,
    examples: ['link n1 n5'],
    loadHandler: async () => (await loadCommands()).createLinkHandler('addLinks', 'linked'),
  },
  {
    name: 'unlink',
    group: MANAGEMENT,
    summary: 'remove the link between two nodes',
    args: LINK_ARGUMENTS,
    examples: ['unlink n1 n2'],
    loadHandler: async () => (await loadCommands()).createLinkHandler('removeLinks', 'unlinked'),
  },
  {
    name: 'move',
    group: MANAGEMENT,
    summary: 'move a node in a network that has a radio range',
    args: [
      new Argument('<node>', 'node to move').completes('nodes'),
      new Argument('<x>', 'first coordinate of the destination, in the unit of --radio-range'),
      new Argument('<y>', 'second coordinate of the destination'),
    ],
    options: [
      new Option(
        '--speed <distance>',
        'travel this distance per second of network time; the command does not wait for the arrival (default: place the node at once)',
      ).argParser((text) => readNumber(text, '--speed')),
    ],
    examples: ['move n1 0 0', 'move n1 300 -400 --speed 50'],
    loadHandler: async () => (await loadCommands()).move,
  },
  {
    name: 'watch',
    group: INSPECTION,
    summary: 'stream node and link events until interrupted',
    options: [
      new Option('--node <nodes>', 'show only events from these nodes, for example n1,n2').completes('nodes'),
      new Option('--kind <kinds>', 'show only these event kinds: packet, accepted, node, link, member or fault'),
      new Option('--from-beginning', 'start from the oldest retained event'),
      new Option(
        '--aggregate <duration>',
        'print totals per interval instead of individual events, for example 1s',
      ).overridable(),
    ],
    examples: ['watch --kind accepted,fault', 'watch --aggregate 1s'],
    loadHandler: async () => (await loadCommands()).watch,
  },
  {
    name: 'explain',
    group: INSPECTION,
    summary: 'explain why messages or downloads have not arrived',
    args: [
      new Argument(
        '[subject...]',
        'what to explain: "ORIGIN ID NODE" for a rumor, "private [ORIGIN [DESTINATION]]" or "download NODE [METAHASH]" (default: everything that has not arrived)',
      ),
    ],
    examples: ['explain', 'explain n1 1 n7', 'explain private n1 n7', 'explain download n7'],
    loadHandler: async () => (await loadCommands()).explain,
  },
  {
    name: 'report',
    group: INSPECTION,
    summary: "show a network's metrics and their lower bounds",
    examples: ['report', 'report --json > report.json'],
    loadHandler: async () => (await loadCommands()).report,
  },
  {
    name: 'fault',
    group: FAULT_INJECTION,
    summary: 'inject a fault, such as packet loss or delay',
    args: [
      new Argument('<fault>', `${FAULT_NAMES.slice(0, -1).join(', ')} or ${FAULT_NAMES.at(-1)}`).completes(
        () => FAULT_NAMES,
      ),
      new Argument(
        '[value]',
        'fault parameters in network file syntax (see docs/reference/network-file.md), for example 20%, 20-80ms, "{ goodToBad: 3%, badToGood: 20% }"',
      ),
    ],
    options: [
      new Option(
        '--on <nodes>',
        'affect only the links of these nodes (a,b or n*), or the links that match a selector such as "{ between: [a, b] }"',
      )
        .completes('nodes')
        .excludes('--into', '--out-of'),
      new Option('--into <nodes>', 'affect only datagrams sent to these nodes').completes('nodes').excludes('--out-of'),
      new Option('--out-of <nodes>', 'affect only datagrams sent by these nodes').completes('nodes'),
      ...FAULT_OPTIONS,
    ],
    examples: [
      'fault loss 20%',
      'fault delay 20-80ms --on n1,n2 --for 5s',
      'fault burstLoss "{ goodToBad: 3%, badToGood: 20% }"',
      'fault linkFailure --into n7 --id deaf',
    ],
    loadHandler: async () => (await loadCommands()).fault,
  },
  {
    name: 'partition',
    group: FAULT_INJECTION,
    summary: 'partition a network into groups of nodes',
    args: [
      new Argument(
        '<groups...>',
        'groups of nodes to isolate from each other, each written as a,b or n1..n5; the remaining nodes form one more group',
      ).completes('nodes'),
    ],
    options: [
      new Option('--one-way', 'block traffic in one direction only, from each group to the groups listed after it'),
      ...FAULT_OPTIONS,
    ],
    examples: ['partition n1..n5', 'partition n1 n2', 'partition n1,n2 n3,n4 --for 10s'],
    loadHandler: async () => (await loadCommands()).partition,
  },
  {
    name: 'heal',
    group: FAULT_INJECTION,
    summary: 'remove active faults and partitions',
    args: [new Argument('[ids...]', 'IDs of the faults to heal (default: all)')],
    examples: ['heal', 'heal deaf'],
    loadHandler: async () => (await loadCommands()).heal,
  },
  {
    name: 'crash',
    group: FAULT_INJECTION,
    summary: 'stop nodes abruptly, simulating a crash',
    args: NODES_ARGUMENT,
    examples: ['crash n3', 'crash n3..n7'],
    loadHandler: async () => (await loadCommands()).createNodesHandler('crashNodes', 'crashed'),
  },
  {
    name: 'restart',
    group: FAULT_INJECTION,
    summary: 'restart nodes, first crashing any that are running',
    args: NODES_ARGUMENT,
    options: [
      new Option('--memory <mode>', 'whether the nodes keep or lose their state')
        .choices(['kept', 'lost'])
        .default('lost'),
    ],
    examples: ['restart n3', 'restart n3 --memory kept'],
    loadHandler: async () => (await loadCommands()).restart,
  },
  {
    name: 'pause',
    group: FAULT_INJECTION,
    summary: 'pause nodes until they are resumed',
    args: NODES_ARGUMENT,
    examples: ['pause n3'],
    loadHandler: async () => (await loadCommands()).createNodesHandler('pauseNodes', 'paused'),
  },
  {
    name: 'resume',
    group: FAULT_INJECTION,
    summary: 'resume paused nodes',
    args: NODES_ARGUMENT,
    examples: ['resume n3'],
    loadHandler: async () => (await loadCommands()).createNodesHandler('resumeNodes', 'resumed'),
  },
];

/** Creates the parsers of all subcommands that call a network server. */
export function networkClientParsers(io: Io): Parser[] {
  return COMMANDS.map((command) => toParser(command, io));
}

function toParser(
  {
    name,
    group,
    summary,
    args = [],
    options = [],
    commonOptions,
    network = networkNameOption(),
    examples,
    loadHandler,
  }: CommandDefinition,
  io: Io,
): Parser {
  const parser = (commonOptions === undefined ? new Parser(name) : new ShortHelpParser(name, commonOptions))
    .helpGroup(group)
    .summary(summary)
    .description(
      `${summary.charAt(0).toUpperCase()}${summary.slice(1)}. Requires a server started by "peerster network serve" or "peerster network up".`,
    )
    .addHelpText('after', `\nExamples:\n${examples.map((example) => `  peerster network ${example}`).join('\n')}`);
  for (const argument of args) parser.addArgument(argument);
  for (const option of options) parser.addOption(option);
  parser
    .option('--json', 'print the response as JSON')
    .optionsGroup('Connection options:')
    .addOption(addressOption('server address', DEFAULT_PORTS.apiPort));
  if (network !== false) parser.addOption(network);
  addCredentialOptions(parser).optionsGroup(GENERAL_OPTIONS);
  return parser.action(async (...given: unknown[]) => {
    const { callServer } = await loadCommands();
    const typed = given.slice(0, args.length).flat() as (string | undefined)[];
    const words = typed.filter((word) => word !== undefined);
    await callServer(parser.opts<NetworkClientFlags>(), io, (await loadHandler()) as NetworkCommandHandler, words);
  });
}
