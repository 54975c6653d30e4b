// `peerster network create`: creates a network (use --network to name it).

import { enumToString, stringToEnum } from '../../../../api/messages/enums.js';
import * as api from '../../../../gen/peerster/v1alpha/network.js';
import { ENGINE_KINDS, type EngineKind } from '../../../../testbed/scenario/scenario-node.js';
import { toAttachedMessage } from '../../../../testbed/server/network-messages.js';
import { formatCount } from '../../../../text/format.js';
import { INPUT_LIMITS } from '../../../../text/input-limits.js';
import { type Io, UsageError } from '../../../io.js';
import { Argument, Option } from '../../../parser/declarations.js';
import { integerParser, readNumber } from '../../../parser/values.js';
import { readAttachedNodes } from '../../attached-nodes.js';
import { attachOption, type ClusterFlags, clusterOptions, listTopologies, strategyOption } from '../../options.js';
import { parseScenario, readNetworkText } from '../../read-network-file.js';
import type { HandlerContext, HandlerOutput } from '../call-server.js';
import { clientSubcommand, networkNameOption } from '../subcommand.js';

export const networkCreateParser = clientSubcommand({
  name: 'create',
  summary: 'create a network (use --network to name it)',
  args: [
    new Argument('[file]', 'network file, or - for standard input; omit when using --topology, --join or --radio-range')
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
  run: create,
});

interface CreateFlags extends ClusterFlags {
  readonly topology?: string;
  readonly nodes?: number;
  readonly radioRange?: number;
  readonly engine?: EngineKind;
  readonly storage?: boolean;
  readonly attach?: string;
  readonly seed?: number;
  readonly strategy?: string;
  readonly cluster?: string;
}

/** Creates a network from a network file or a named topology. --network sets the name of the new network. */
async function create(
  { networks, network, flags, io }: HandlerContext<CreateFlags>,
  [file]: readonly string[],
): Promise<HandlerOutput> {
  const { engine = 'unspecified', topology, nodes, radioRange, seed, strategy = '' } = flags;
  const { join = [], membership = false, encrypted = false } = flags;
  if (file !== undefined && radioRange !== undefined)
    throw new UsageError(`--radio-range cannot be combined with a network file; set "mobility" in ${file}`);
  if ((file === undefined) === (topology === undefined && join.length === 0 && radioRange === undefined))
    throw new UsageError(
      'specify either a network file or --topology (with optional --nodes); --join replaces --topology, and so does --radio-range',
    );
  if (file !== undefined && (membership || encrypted))
    throw new UsageError(
      `--membership and --encrypted cannot be combined with a network file; set these keys in ${file}`,
    );
  if (file !== undefined && nodes !== undefined)
    throw new UsageError(`--nodes cannot be combined with a network file; set the number of nodes in ${file}`);
  if (file !== undefined && flags.storage)
    throw new UsageError(`--storage cannot be combined with a network file; set "storage: true" in ${file}`);
  const response = await networks.createNetwork({
    name: network,
    engine: stringToEnum(api.NetworkEngine, engine),
    ...(seed !== undefined && { seed: BigInt(seed) }),
    strategy,
    cluster: flags.cluster ?? '',
    course: flags.course === true,
    join: [...join],
    membership,
    encrypted,
    radioRange,
    storage: flags.storage ?? false,
    attached: readAttachedNodes(flags).map(toAttachedMessage),
    ...(file === undefined
      ? { shape: { $case: 'topology', value: { name: topology ?? '', nodes: nodes ?? 10 } } }
      : await readNetworkFileRequest(file, io)),
  });
  for (const note of response.notes) io.err(`note: ${note}\n`);
  const created = response.network as api.Network;
  const details = [
    formatCount(created.nodeCount, 'node'),
    formatCount(Number(created.linkCount), 'link'),
    enumToString(api.NetworkEngine, created.engine),
  ];
  return [api.Network.toJSON(created), `${created.name}: ${details.join(', ')}, seed ${created.seed}`];
}

/** Reads and validates a network file and the files that it references. Throws UsageError if any of them is invalid. */
async function readNetworkFileRequest(
  file: string,
  io: Io,
): Promise<Pick<api.CreateNetworkRequest, 'shape' | 'files'>> {
  const source = await readNetworkText(file, io);
  await parseScenario(source, [], io);
  return { shape: { $case: 'networkFile', value: source.text }, files: Object.fromEntries(source.sources.slice(1)) };
}
