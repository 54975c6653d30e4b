// The flags of `peerster node` and their conversion to `NodeArguments`. The aliases are the spellings that the
// programs of the EPFL course (CS-438) use.

import { createHash, randomBytes } from 'node:crypto';
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { InvalidArgumentError } from 'commander';
import { type MetricsAddress, parseMetricsAddress } from '../../api/metrics/metrics-server.js';
import { type BindOptions, MAX_CONNECTION_LIMIT, parseOrigins } from '../../api/server/bind.js';
import { BUILT_IN_STRATEGIES, defaultStrategy, isStrategyName } from '../../core/dissemination/built-in-strategies.js';
import { LIMITS } from '../../core/protocol/limits.js';
import { toModeOptions } from '../../core/protocol/node-mode.js';
import { SETTING_NAMES, type Settings, type SettingValue } from '../../core/protocol/settings.js';
import { findClusterName, resolveClusterOptions } from '../../node/cluster-options.js';
import { LOG_FORMATS, LOG_LEVELS, type LogFormat, type LogLevel } from '../../node/logging/log-options.js';
import { checkStrategyName, findCourseFeature, validateStrategySettings } from '../../node/option-checks.js';
import type { Retention } from '../../node/storage/log/retention.js';
import { SYNC_MODES, type SyncMode } from '../../node/sync-mode.js';
import type { UdpNodeOptions } from '../../node/udp/open-udp-node.js';
import { listInterfaces } from '../../system/interfaces.js';
import { parseSetting } from '../../testbed/network-file/schema/setting-value.js';
import { roundToMilliseconds } from '../../testbed/network-file/schema/units.js';
import { mapStrategyPath } from '../../testbed/scenario/strategy-reference.js';
import { DURATION_UNITS, parseQuantity, SIZE_UNITS, type Units } from '../../text/units.js';
import { UsageError, withUsageErrors } from '../io.js';
import { Option, type Parser } from '../parser/declarations.js';
import { ShortHelpParser } from '../parser/short-help.js';
import { parseTags } from '../parser/tags.js';
import { hostParser, integerParser, optionalIntegerParser } from '../parser/values.js';
import { selectOutputFormat } from '../serving/output-format.js';

/** The options by help heading, in display order. */
const OPTION_GROUPS = {
  'Gossip options:': [
    new Option(
      '--name <name>',
      'name of the node, used as the origin of its messages (default: node-PORT-HASH, or a random name if the gossip port is 0)',
    ),
    new Option(
      '--gossip-addr <ip:port>',
      'UDP address to listen on for gossip; use 0.0.0.0:5000 if peers run on other machines; port 0 picks a free port; the alias also implies --course',
    )
      .alias('-gossipAddr')
      .default('127.0.0.1:5000'),
    new Option(
      '--advertise <host:port>',
      'gossip address at which other machines reach this node, if different from --gossip-addr; needed behind NAT or a container bridge',
    ),
    new Option(
      '--peers <ip:port,…>',
      'comma-separated list of initial peers; a host name stands for all of its addresses',
    ).repeatable(),
  ],
  'Cluster options:': [
    new Option(
      '--join <host:port,…>',
      'join a cluster through these seed nodes and choose neighbors automatically; a host name stands for all of its addresses, which may include this node (see docs/guides/run-a-cluster.md)',
    )
      .excludes('--no-membership')
      .repeatable(),
    new Option(
      '--cluster-key <file>',
      'encrypt and authenticate all gossip with the keys in this file, which is reloaded when it changes; see "peerster cluster-key" (default: no encryption)',
    )
      .path()
      .protective(),
    new Option(
      '--tag <key=value>',
      'tag that all members see in their member lists; the environment variable takes a comma-separated list',
    )
      .excludes('--no-membership')
      .repeatable(),
    new Option(
      '--membership',
      'keep a member list and detect failures (default: true with --join, and in a cluster without --peers)',
    ),
    new Option(
      '--cluster <name>',
      'gossip only with nodes that have the same cluster name; see docs/concepts/clusters.md (default: "default" with --join or --cluster-key, otherwise none)',
    ),
  ],
  'Protocol options:': [
    new Option(
      '--course',
      "use the EPFL course's packets, mongering and printed lines; a restart can then lose messages (see docs/concepts/course-mode.md); implied by --simple, --set=extensions=false and, unless a cluster option is given, the spelling -gossipAddr",
    ).excludes('--join', '--membership', '--cluster', '--cluster-key', '--tag'),
    new Option(
      '--strategy <strategy>',
      'dissemination strategy: mongering, tree, simple, or the path to a custom strategy such as ./my-strategy.ts; see docs/guides/custom-strategies.md (default: tree, or mongering with --course)',
    ).completes(() => Object.keys(BUILT_IN_STRATEGIES)),
    new Option(
      '--simple',
      'broadcast every message to all peers, without rumor mongering; same as --strategy=simple',
    ).excludes('--no-course', '--join', '--membership', '--cluster', '--cluster-key', '--tag', '--strategy'),
    new Option(
      '--anti-entropy <seconds>',
      'interval between Status packets sent to a random peer; 0 disables anti-entropy',
    )
      .alias('-antiEntropy')
      .argParser(parseIntervalMs)
      .default(1_000, '1'),
    new Option(
      '--rtimer <seconds>',
      'interval between route rumors, which let other nodes learn a route to this node; 0 disables them',
    )
      .argParser(parseIntervalMs)
      .default(0),
    new Option(
      '--set <name=value,…>',
      'override protocol settings, for example ackTimeout=500ms; takes precedence over --anti-entropy and --rtimer (see docs/reference/settings.md)',
    ).repeatable(),
  ],
  'API and web UI options:': [
    new Option('--ui-port <port>', 'TCP port for the gRPC API; 0 picks a free port')
      .alias('-UIPort')
      .argParser(integerParser(0, 65_535))
      .default(10_000),
    new Option('--ui-addr <address>', 'bind address for UIPort and GUIPort')
      .alias('-UIAddr')
      .argParser(hostParser('--ui-port'))
      .default('127.0.0.1'),
    new Option(
      '--gui-port <port>',
      'TCP port for the web UI and the JSON API; can be the same as UIPort; 0 picks a free port (default: disabled)',
    )
      .alias('-GUIPort')
      .argParser(optionalIntegerParser(65_535)),
    new Option(
      '--max-connections <number>',
      'maximum number of connections to UIPort and GUIPort with a call in progress, such as a watch; further callers receive RESOURCE_EXHAUSTED',
    )
      .argParser(integerParser(1, MAX_CONNECTION_LIMIT))
      .default(LIMITS.apiConnections),
    new Option(
      '--public-url <url,…>',
      'public URLs of the web UI if GUIPort is behind a proxy, for example https://lab.example.org (see docs/guides/secure-api.md)',
    ).repeatable(),
    // PEERSTER_TLS and PEERSTER_TOKEN_FILE hold a client's credentials, so a node must not read them.
    new Option(
      '--tls <dir>',
      'serve UIPort and GUIPort over mutual TLS with the certificates in this directory (created if missing; see docs/guides/secure-api.md)',
    )
      .path()
      .variable('PEERSTER_NODE_TLS'),
    new Option('--token-file <file>', 'accept the bearer tokens listed in this file (created if missing)')
      .path()
      .variable('PEERSTER_NODE_TOKEN_FILE'),
    new Option(
      '--insecure',
      'allow UIPort and GUIPort to listen on a non-loopback address without TLS; use only in test environments',
    ),
  ],
  'Storage options:': [
    new Option(
      '--data <dir>',
      'persist the log, peers and files in this directory across restarts (default: no persistence)',
    ).path(),
    new Option(
      '--sync <mode>',
      'log sync mode: "always" syncs each message to disk before acknowledging it; "interval" syncs periodically, so a machine crash can lose the last 100 ms',
    )
      .choices(SYNC_MODES)
      .default('always'),
    new Option(
      '--retention-size <size>',
      'size of the log to keep on disk, for example 500MB or 10GiB; the log exceeds it by up to one segment (default: no limit)',
    ),
    new Option(
      '--retention-age <duration>',
      'allow messages older than this to be deleted from the log on disk, for example 12h or 30d (default: no limit)',
    ),
    new Option(
      '--forget-peers',
      'ignore the peers stored in the data directory; useful if addresses change across restarts',
    ),
  ],
  'File sharing options:': [
    new Option('--shared <dir>', 'directory containing the files that can be shared').path().default('_SharedFiles'),
    new Option('--downloads <dir>', 'directory for downloaded files').path().default('_Downloads'),
  ],
  'Output and monitoring options:': [
    new Option(
      '--output <format>',
      "format of the events on standard output; text is the EPFL course's format (default: text with --course; otherwise one line per message on a terminal, and none elsewhere)",
    ).choices(['text', 'none']),
    new Option('--json', 'print events and logs as JSON, one object per line'),
    new Option(
      '--log-level <level>',
      'minimum level to log to standard error (default: warn, plus info lines for the start, readiness, the stop, and members that fail or return)',
    ).choices(LOG_LEVELS),
    new Option('--log-format <format>', 'log format (default: json with --json, otherwise pretty)').choices(
      LOG_FORMATS,
    ),
    new Option(
      '--metrics <[address:]port>',
      'serve Prometheus metrics (/metrics) and health probes (/livez, /readyz) over HTTP; the address defaults to loopback, and port 0 picks a free port (see docs/guides/monitoring.md)',
    ),
    new Option('-v', 'print "Gossiper running" when the node is ready'),
    new Option(
      '--ready',
      'print a JSON line with the bound addresses when the node accepts calls, without waiting for a seed node',
    ),
  ],
  'Testing options:': [
    new Option(
      '--seed <number>',
      'seed for random choices such as peer selection; secrets and IDs do not depend on it (default: random)',
    ).argParser(optionalIntegerParser(Number.MAX_SAFE_INTEGER)),
    new Option(
      '--ignore-env',
      "read no option from the environment, except --output and --log-level; isolates a test's node from the user's shell",
    ).disablesVariablesExcept('--output', '--log-level'),
    new Option(
      '--allow-attach',
      'allow "peerster network run --attach" to control this node and inject faults into its links; use only in test environments (see docs/guides/attached-nodes.md)',
    ),
  ],
};

const DESCRIPTION = [
  "Runs a node until it receives SIGTERM or Ctrl-C. The node prints its messages if standard output is a terminal, and logs to standard error. With --course or --output=text, it prints events in the EPFL course's format (RUMOR, PEERS, MONGERING, …).",
  'Before it stops, the node hands over the messages that no remaining neighbor has, for at most 15 s (--set=drainTimeout=DURATION). A second signal ends the wait.',
  'Every option also works with one dash, and boolean options accept =true and =false. The aliases are the names that the EPFL course uses.',
].join('\n\n');

const COMMON_OPTIONS = [
  '--name',
  '--ui-port',
  '--gossip-addr',
  '--peers',
  '--gui-port',
  '--data',
  '--join',
  '--course',
];

const NOTES = `
Examples:
  peerster node --name=alice --ui-port=10000 --gossip-addr=127.0.0.1:5000
  peerster node --name bob --ui-port 10001 --gossip-addr 127.0.0.1:5001 \\
    --peers 127.0.0.1:5000,127.0.0.1:5002
  peerster node --name=alice --data=alice-data --gui-port=8080
  peerster node --ui-port=0 --gossip-addr=127.0.0.1:0 --ready \\
    --course --set=coin=0.3,ackTimeout=500ms
  peerster node --name=carol --gossip-addr=0.0.0.0:5000 --tag=role=worker \\
    --join=seeds.example.org:5000 --cluster-key=cluster.key

Exit status: 0 after SIGTERM, Ctrl-C or a Shutdown call; 1 if the node cannot
start (for example, because a port or its name is in use) or fails; 2 for
invalid flags; 69 if it stops on request with messages that its peers did not
take and that are not on disk.`;

/** Creates the parser of `peerster node`, without an action. */
export function createNodeParser(): Parser {
  const parser = new ShortHelpParser('peerster node', COMMON_OPTIONS, {
    lastValueWins: true,
    acceptsEmptyValues: true,
    sharesVariables: true,
    listsVariables: true,
  })
    .description(DESCRIPTION)
    .addHelpText('after', NOTES);
  for (const [heading, options] of Object.entries(OPTION_GROUPS))
    for (const option of options) parser.addOption(option.helpGroup(heading));
  return parser;
}

/** The parsed values of the options. Intervals are in milliseconds. */
interface NodeFlags {
  readonly name?: string;
  readonly gossipAddr: string;
  readonly advertise?: string;
  readonly peers?: readonly string[];
  readonly join?: readonly string[];
  readonly tag?: readonly string[];
  readonly membership?: boolean;
  readonly clusterKey?: string;
  readonly cluster?: string;
  readonly course?: boolean;
  readonly strategy?: string;
  readonly simple?: boolean;
  readonly antiEntropy: number;
  readonly rtimer: number;
  readonly set?: readonly string[];
  readonly uiPort: number;
  readonly uiAddr: string;
  readonly guiPort?: number | '';
  readonly maxConnections: number;
  readonly publicUrl?: readonly string[];
  readonly tls?: string;
  readonly tokenFile?: string;
  readonly insecure?: boolean;
  readonly data?: string;
  readonly sync: SyncMode;
  readonly retentionSize?: string;
  readonly retentionAge?: string;
  readonly forgetPeers?: boolean;
  readonly shared: string;
  readonly downloads: string;
  readonly output?: 'text' | 'none';
  readonly json?: boolean;
  readonly logLevel?: LogLevel;
  readonly logFormat?: LogFormat;
  readonly metrics?: string;
  readonly v?: boolean;
  readonly ready?: boolean;
  readonly seed?: number | '';
  readonly allowAttach?: boolean;
}

/** Reports whether an option is on the command line rather than in the environment, which several nodes may share. */
function isOnCommandLine(parser: Parser, name: keyof NodeFlags): boolean {
  return parser.getOptionValueSource(name) === 'cli';
}

/**
 * Parses the retention flags. An undefined value means no limit.
 *
 * @throws UsageError if a limit is invalid.
 */
export function parseRetention(size: string | undefined, age: string | undefined): Retention {
  return {
    bytes: parseLimit('--retention-size', size, SIZE_UNITS, '500MB or 10GiB'),
    age: parseLimit('--retention-age', age, DURATION_UNITS, '12h or 30d'),
  };
}

/** Parses a retention limit. The unit is required, because a number in the wrong unit could delete most of the log. */
function parseLimit(flag: string, text: string | undefined, units: Units, examples: string): number | undefined {
  if (text === undefined) return undefined;
  const limit = parseQuantity(text, units);
  if (limit !== undefined && limit > 0) return limit;
  throw new UsageError(
    `invalid ${flag} value "${text}": must be a positive number with a unit (${units.names}), for example ${examples}`,
  );
}

/** The options of `peerster node`, validated as far as possible without opening sockets or files. */
export interface NodeArguments
  extends Omit<UdpNodeOptions, 'connections' | 'memoryLimitBytes' | 'onDiagnostic' | 'strategy' | 'wrapSocket'> {
  readonly defaultName: string;
  readonly peers: readonly string[];
  readonly settings: Partial<Settings>;
  readonly ui: Omit<BindOptions, 'labels'>;
  /** Port of the web UI, or undefined if the web UI is disabled. */
  readonly guiPort: number | undefined;
  /** Public origins of the web UI behind a reverse proxy. */
  readonly origins: readonly string[];
  /** Name of a built-in strategy, or the absolute path of a custom strategy module. */
  readonly strategy: string;
  readonly verbose: boolean;
  readonly ready: boolean;
  /** Format of the events on standard output. */
  readonly output: NodeOutputFormat;
  readonly level: LogLevel;
  /** Whether to log the start, the stop and failed members. Only an explicit log level of warn or error suppresses them. */
  readonly logsLifecycle: boolean;
  readonly format: LogFormat;
  /** Address on which to serve Prometheus metrics and health probes, or undefined if they are disabled. */
  readonly metrics: MetricsAddress | undefined;
  /** Whether `peerster network run --attach` may take control of the node. */
  readonly allowsAttach: boolean;
}

/**
 * Formats for the events on standard output. `text` is the line format of the course's programs. `messages` is one line
 * per message, and only on a terminal.
 */
export type NodeOutputFormat = 'messages' | 'text' | 'json' | 'none';

/** Converts the parsed flags to node options. Throws UsageError if a value is invalid or flags conflict. */
export function parseNodeArguments(parser: Parser): NodeArguments {
  const flags = parser.opts<NodeFlags>();
  const selectedOutput = selectOutputFormat(parser) as NodeOutputFormat | undefined;
  const { metrics = '', logLevel: level } = flags;
  checkStorageFlags(parser);
  if (isOnCommandLine(parser, 'publicUrl') && splitAddresses(flags.publicUrl).length > 0 && flags.guiPort === undefined)
    throw new UsageError('--public-url requires the web UI; add --gui-port=PORT');
  const peers = splitAddresses(flags.peers);
  const requested = {
    cluster: flags.cluster || undefined,
    join: splitAddresses(flags.join).map((address) => address.trim()),
    clusterKey: toAbsolute(flags.clusterKey),
    membership: readBoolean(parser, 'membership'),
    tags: parseTags(flags.tag ?? [], isOnCommandLine(parser, 'tag') ? 'cli' : 'env'),
  };
  // The course's scripts need the course mode but do not pass --course. They are recognized by `-gossipAddr`, the
  // course's spelling of the option, which they all use.
  const isCourseScript =
    parser.usedAliases.has('-gossipAddr') && findClusterName(requested) === undefined && !requested.membership;
  const course = readBoolean(parser, 'course') ?? (isCourseScript || undefined);
  const changes = parseSettings(flags.set);
  const overridesSet = (name: keyof NodeFlags) => isOnCommandLine(parser, name) && !isOnCommandLine(parser, 'set');
  const courseFeature = findCourseFeature(changes, flags.simple === true || flags.strategy === 'simple');
  const { mode, membership } = withUsageErrors(() =>
    resolveClusterOptions({ ...requested, course }, peers.length > 0, courseFeature),
  );
  const output = selectedOutput ?? (mode.kind === 'course' ? 'text' : 'messages');
  return {
    ...requested,
    ...toModeOptions(mode),
    membership,
    name: flags.name,
    defaultName: defaultName(flags.gossipAddr),
    gossipAddress: flags.gossipAddr,
    advertise: flags.advertise,
    forgetPeers: flags.forgetPeers === true,
    peers,
    settings: {
      antiEntropy: flags.antiEntropy,
      routeRumorInterval: flags.rtimer,
      ...changes,
      // --set overrides --anti-entropy and --rtimer. If the settings come from PEERSTER_SET instead, these two options
      // win, because the command line overrides the environment.
      ...(overridesSet('antiEntropy') && { antiEntropy: flags.antiEntropy }),
      ...(overridesSet('rtimer') && { routeRumorInterval: flags.rtimer }),
    },
    seed: flags.seed === '' ? undefined : flags.seed,
    directories: {
      shared: flags.shared,
      downloads: flags.downloads,
      data: toAbsolute(flags.data),
    },
    sync: flags.sync,
    retention: parseRetention(flags.retentionSize, flags.retentionAge),
    ui: parseUi(flags),
    guiPort: flags.guiPort === '' ? undefined : flags.guiPort,
    origins: withUsageErrors(() => parseOrigins(splitAddresses(flags.publicUrl))),
    strategy: parseStrategy(parser, defaultStrategy(mode)),
    verbose: flags.v === true,
    ready: flags.ready === true,
    output,
    level: level ?? 'warn',
    logsLifecycle: level !== 'warn' && level !== 'error',
    format: flags.logFormat ?? (output === 'json' ? 'json' : 'pretty'),
    metrics: metrics === '' ? undefined : withUsageErrors(() => parseMetricsAddress(metrics, '--metrics')),
    allowsAttach: flags.allowAttach === true,
  };
}

/** Returns the value of a boolean option, or undefined if neither a flag nor a variable sets it. */
function readBoolean(parser: Parser, name: 'course' | 'membership'): boolean | undefined {
  return parser.getOptionValueSource(name) === undefined ? undefined : parser.opts<NodeFlags>()[name] === true;
}

/**
 * Rejects storage flags that would have no effect without a data directory. Environment variables are exempt because
 * they may be intended for other nodes.
 */
function checkStorageFlags(parser: Parser): void {
  const option = OPTION_GROUPS['Storage options:'].find(
    (each) => parser.getOptionValueSource(each.attributeName()) === 'cli',
  );
  if (option !== undefined && parser.opts<NodeFlags>().data === undefined)
    throw new UsageError(`${option.long} requires a data directory; add --data=DIR`);
}

/** Splits comma-separated lists of addresses and drops the empty items. */
function splitAddresses(lists: readonly string[] = []): string[] {
  return lists.flatMap((list) => list.split(',')).filter((address) => address.trim() !== '');
}

function parseUi(flags: NodeFlags): NodeArguments['ui'] {
  return {
    host: flags.uiAddr,
    port: flags.uiPort,
    maxConnections: flags.maxConnections,
    insecure: flags.insecure === true,
    tls: toAbsolute(flags.tls),
    tokenFile: toAbsolute(flags.tokenFile),
  };
}

/**
 * Returns the default node name, `node-PORT-HASH`. Names must be unique, because two nodes with the same name would
 * publish conflicting rumors. The hash is therefore derived from the machine and the gossip address. The name is stable
 * across restarts unless the port is 0, in which case the name is random.
 */
function defaultName(gossipAddress: string): string {
  const port = gossipAddress.slice(gossipAddress.lastIndexOf(':') + 1);
  if (port === '0') return `node-${randomBytes(3).toString('hex')}`;
  const interfaces = Object.values(listInterfaces()).flatMap((each) => each ?? []);
  const external = interfaces.find(({ internal }) => !internal);
  const hash = createHash('sha256').update(`${hostname()} ${external?.mac} ${gossipAddress}`).digest('hex');
  return `node-${port}-${hash.slice(0, 6)}`;
}

/**
 * Returns the name of a built-in strategy, or the absolute path of a custom strategy module.
 *
 * @throws UsageError if the strategy is invalid or conflicts with --simple, or if --strategy is omitted and a setting
 *   requires another strategy.
 */
function parseStrategy(parser: Parser, fallback: string): string {
  const flags = parser.opts<NodeFlags>();
  const [strategy, isExplicit] = [flags.strategy ?? fallback, isOnCommandLine(parser, 'strategy')];
  if (flags.simple && isExplicit && strategy !== 'simple')
    throw new UsageError(`--simple cannot be combined with --strategy=${strategy}`);
  if (flags.simple) return 'simple';
  const checked = withUsageErrors(() => checkStrategyName(strategy));
  if (!isStrategyName(checked)) return mapStrategyPath(checked, resolve);
  if (!isExplicit)
    withUsageErrors(() =>
      validateStrategySettings(parseSettings(flags.set), checked, (needed) => `by default; add --strategy=${needed}`),
    );
  return checked;
}

function toAbsolute(path: string | undefined): string | undefined {
  return path === undefined ? undefined : resolve(path);
}

function parseIntervalMs(text: string): number {
  const ms = parseQuantity(text, DURATION_UNITS, 's');
  if (ms === undefined || ms > 3_600_000)
    throw new InvalidArgumentError('must be between 0 and 3600 seconds, for example 10 or 500ms');
  return roundToMilliseconds(ms);
}

function parseSettings(lists: readonly string[] = []): Partial<Settings> {
  const pairs = lists.flatMap((list) => list.split(',')).filter((pair) => pair !== '');
  return Object.fromEntries(pairs.map(parseSettingPair));
}

function parseSettingPair(pair: string): [string, SettingValue] {
  const [, name, value] = /^\s*([^=]+?)\s*=\s*(.*\S)\s*$/.exec(pair) ?? [];
  if (name === undefined || value === undefined)
    throw new UsageError(`invalid --set value "${pair}": must be NAME=VALUE, for example --set=ackTimeout=500ms`);
  const setting = SETTING_NAMES.find((each) => each === name);
  // An unknown name is passed through, and the node rejects it at startup.
  return [name, setting === undefined ? Number.NaN : withUsageErrors(() => parseSetting(setting, value))];
}
