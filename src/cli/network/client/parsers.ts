import { Option, Command as Parser } from 'commander';
import { FAULT_NAMES } from '../../../testbed/scenario/faults/fault.js';
import { ENGINE_KINDS } from '../../../testbed/scenario/scenario-node.js';
import { addCredentialOptions, addressOption, ConnectionOption, integerParser } from '../../commander-command.js';
import type { Io } from '../../io.js';
import { attachOption, strategyOption } from '../options.js';
import type { Handler, NetworkClientFlags } from './commands.js';

/** A command for a served network. Its handler is loaded only when it runs. */
interface CommandDefinition {
  readonly name: string;
  readonly about: string;
  /** Arguments in the syntax of commander, each with its description. */
  readonly args?: readonly (readonly [form: string, about: string])[];
  readonly options?: readonly Option[];
  readonly examples: readonly string[];
  readonly loadHandler: () => Promise<Handler<never>>;
}

const NODES_ARGUMENT = [['<nodes...>', 'names, ranges as n3..n7, or patterns as n*; "*" alone means all']] as const;
const FAULT_OPTIONS = [
  new Option('--id <name>', 'name by which the fault is healed'),
  new Option('--for <duration>', 'time after which it heals by itself, as 5s'),
] as const;

const loadCommands = () => import('./commands.js');

/** In the order of the help. */
const COMMANDS: readonly CommandDefinition[] = [
  {
    name: 'create',
    about: 'create a network, named by --network',
    args: [['[file]', 'a network file, or - for standard input; or give --topology']],
    options: [
      new Option('--topology <topology>', 'topology, as ring or regular:4; peerster network up --help lists them'),
      new Option('--nodes <number>', 'number of nodes (default: 10)').argParser(integerParser(1, 10_000_000)),
      new Option('--engine <name>', 'what runs the nodes').choices(ENGINE_KINDS),
      new Option(
        '--storage',
        'the nodes keep their messages when they restart, and when their server does if it has --data',
      ),
      attachOption(', as the server reaches them'),
      new Option('--seed <number>', "seed of all random choices (default: the file's, or a random one)").argParser(
        integerParser(0, Number.MAX_SAFE_INTEGER),
      ),
      strategyOption(', which takes a server with --allow-strategies (default: as the file says, or tree)'),
    ],
    examples: [
      'create examples/networks/broadcast.yaml --seed 7',
      'create --topology regular:8 --nodes 100000 --network large',
    ],
    loadHandler: async () => (await loadCommands()).create,
  },
  {
    name: 'list',
    about: 'list the networks',
    examples: ['list', 'list --json | jq -r .name'],
    loadHandler: async () => (await loadCommands()).list,
  },
  {
    name: 'get',
    about: 'describe a network',
    options: [new Option('--nodes', 'list its nodes instead')],
    examples: ['get', 'get --network net2 --nodes'],
    loadHandler: async () => (await loadCommands()).get,
  },
  {
    name: 'delete',
    about: 'delete a network with all its nodes',
    args: [['[network]', 'which network, if there are several']],
    examples: ['delete', 'delete net2'],
    loadHandler: async () => (await loadCommands()).remove,
  },
  {
    name: 'advance',
    about: 'let time pass',
    args: [['<duration>', 'with a unit, as 500ms or 2s']],
    examples: ['advance 2s'],
    loadHandler: async () => (await loadCommands()).advance,
  },
  {
    name: 'run-until',
    about: 'let time pass until a condition holds',
    args: [['<condition...>', 'converged: all nodes hold all rumors; or rumor ORIGIN NUMBER: nodes hold this one']],
    options: [
      new Option(
        '--timeout <duration>',
        "limit in the network's time; exit status 1 if the condition does not hold by then",
      ).default('1min'),
      new Option('--at <nodes>', 'with rumor: which nodes (default: all that are up)'),
    ],
    examples: ['run-until converged', 'run-until rumor n1 1 --at n7,n8 --timeout 10s'],
    loadHandler: async () => (await loadCommands()).runUntil,
  },
  {
    name: 'watch',
    about: 'follow the events at nodes and on links until Ctrl-C',
    options: [
      new Option('--node <nodes>', 'only events at these nodes, as n1,n2'),
      new Option('--kind <kinds>', 'only these kinds: packet, accepted, node, link or fault'),
      new Option('--from-beginning', 'start with the oldest event that is kept'),
      new Option('--aggregate <duration>', 'sums over intervals of this length in place of events, as 1s'),
    ],
    examples: ['watch --kind accepted,fault', 'watch --aggregate 1s'],
    loadHandler: async () => (await loadCommands()).watch,
  },
  {
    name: 'explain',
    about: 'explain which rumors nodes lack, and why',
    args: [['[rumor...]', 'ORIGIN NUMBER NODE: why this node lacks this rumor']],
    examples: ['explain', 'explain n1 1 n7'],
    loadHandler: async () => (await loadCommands()).explain,
  },
  {
    name: 'report',
    about: "show a network's metrics next to their theoretical lower bounds",
    examples: ['report', 'report --json > report.json'],
    loadHandler: async () => (await loadCommands()).report,
  },
  {
    name: 'fault',
    about: 'add a fault',
    args: [
      ['<fault>', `${FAULT_NAMES.slice(0, -1).join(', ')} or ${FAULT_NAMES.at(-1)}`],
      ['[value]', 'as in a network file (docs/network-file.md): 20%, 20-80ms, "{ goodToBad: 3%, badToGood: 20% }"'],
    ],
    options: [
      new Option(
        '--on <nodes>',
        'only links of these nodes, as a,b or n*; or other links as in a network file: "{ between: [a, b] }"',
      ),
      new Option('--into <nodes>', 'only datagrams to these nodes'),
      new Option('--out-of <nodes>', 'only datagrams from these nodes'),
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
    about: 'partition a network into groups of nodes',
    args: [
      [
        '<groups...>',
        'each as a,b or n1..n5; they are cut off from one another, and a single one from all other nodes',
      ],
    ],
    options: [new Option('--one-way', 'cut only what earlier groups send to later ones'), ...FAULT_OPTIONS],
    examples: ['partition n1..n5', 'partition n1 n2', 'partition n1,n2 n3,n4 --for 10s'],
    loadHandler: async () => (await loadCommands()).partition,
  },
  {
    name: 'heal',
    about: 'heal faults',
    args: [['[ids...]', 'which faults (default: all)']],
    examples: ['heal', 'heal deaf'],
    loadHandler: async () => (await loadCommands()).heal,
  },
  {
    name: 'crash',
    about: 'stop nodes without warning',
    args: NODES_ARGUMENT,
    examples: ['crash n3', 'crash n3..n7'],
    loadHandler: async () => (await loadCommands()).nodesHandler('crashNodes', 'crashed'),
  },
  {
    name: 'restart',
    about: 'restart crashed nodes',
    args: NODES_ARGUMENT,
    options: [
      new Option('--memory <mode>', 'whether the nodes keep what they held').choices(['kept', 'lost']).default('kept'),
    ],
    examples: ['restart n3 --memory lost'],
    loadHandler: async () => (await loadCommands()).restart,
  },
  {
    name: 'pause',
    about: 'pause nodes until they are resumed',
    args: NODES_ARGUMENT,
    examples: ['pause n3'],
    loadHandler: async () => (await loadCommands()).nodesHandler('pauseNodes', 'paused'),
  },
  {
    name: 'resume',
    about: 'resume paused nodes',
    args: NODES_ARGUMENT,
    examples: ['resume n3'],
    loadHandler: async () => (await loadCommands()).nodesHandler('resumeNodes', 'resumed'),
  },
];

/** The parsers of all commands for a server of networks. */
export function networkClientParsers(io: Io): Parser[] {
  return COMMANDS.map((command) => toParser(command, io));
}

function toParser({ name, about, args = [], options = [], examples, loadHandler }: CommandDefinition, io: Io): Parser {
  const parser = new Parser(name)
    .summary(about)
    .description(`On a running server (peerster network serve or up): ${about}.`)
    .addOption(addressOption('address of the server', 10_100))
    .addOption(new ConnectionOption('--network <network>', 'which network, if there are several'))
    .option('--json', 'print the response as JSON')
    .addHelpText('after', `\nExamples:\n${examples.map((example) => `  peerster network ${example}`).join('\n')}`);
  addCredentialOptions(parser);
  for (const [form, description] of args) parser.argument(form, description);
  for (const option of options) parser.addOption(option);
  return parser.action(async (...given: unknown[]) => {
    const { callServer } = await loadCommands();
    const typed = given.slice(0, args.length).flat() as (string | undefined)[];
    const words = typed.filter((word) => word !== undefined);
    await callServer(parser.opts<NetworkClientFlags>(), io, (await loadHandler()) as Handler, words);
  });
}
