// The flags of `peerster node` and their conversion to `NodeArguments`. The aliases are the spellings that the
// programs of the EPFL course (CS-438) use.

import { createHash, randomBytes } from 'node:crypto';
import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { type MetricsAddress, parseMetricsAddress } from '../../api/metrics/metrics-server.js';
import { type BindOptions, MAX_CONNECTION_LIMIT, parseOrigins } from '../../api/server/bind.js';
import { isStrategyName } from '../../core/dissemination/built-in-strategies.js';
import { LIMITS } from '../../core/protocol/limits.js';
import { SETTING_NAMES, type Settings, type SettingValue } from '../../core/protocol/settings.js';
import { resolveClusterOptions } from '../../node/cluster-options.js';
import { LOG_FORMATS, LOG_LEVELS, type LogFormat, type LogLevel } from '../../node/logging/log-options.js';
import {
  checkStrategyName,
  validateClusterMember,
  validateClusterName,
  validateStrategySettings,
} from '../../node/option-checks.js';
import type { Retention } from '../../node/storage/log/log-store.js';
import { SYNC_MODES } from '../../node/sync-mode.js';
import { listInterfaces } from '../../node/udp/addresses/interfaces.js';
import type { UdpNodeOptions } from '../../node/udp/open-udp-node.js';
import { mapStrategyPath } from '../../testbed/scenario/strategy-reference.js';
import { parseSetting } from '../../testbed/scenario/yaml/shape/setting-value.js';
import { roundToMilliseconds } from '../../testbed/scenario/yaml/shape/units.js';
import { DURATION_UNITS, parseQuantity, SIZE_UNITS, type Units } from '../../text/units.js';
import { type Flag, type FlagGroups, type FlagValues, parseInteger } from '../go-flags.js';
import { UsageError, withUsageErrors } from '../io.js';
import { parseTags } from '../tags.js';

export const NODE_FLAG_GROUPS: FlagGroups = {
  'Gossip flags': [
    {
      name: 'name',
      placeholder: 'NAME',
      description:
        'name of the node, used as the origin of its messages (default: node-PORT-HASH, or a random name if the gossip port is 0)',
    },
    {
      name: 'gossip-addr',
      alias: 'gossipAddr',
      placeholder: 'IP:PORT',
      defaultValue: '127.0.0.1:5000',
      description:
        'UDP address to listen on for gossip; use 0.0.0.0:5000 if peers run on other machines; port 0 picks a free port',
    },
    {
      name: 'advertise',
      placeholder: 'HOST:PORT',
      description:
        'gossip address at which other machines reach this node, if different from --gossip-addr; needed behind NAT or a container bridge',
    },
    {
      name: 'peers',
      placeholder: 'IP:PORT,…',
      description:
        'comma-separated list of initial peers; can be repeated; a host name stands for all of its addresses',
    },
  ],
  'Cluster flags': [
    {
      name: 'join',
      placeholder: 'HOST:PORT,…',
      description:
        'join a cluster through these seeds and choose neighbors automatically; can be repeated; a host name stands for all of its addresses, which may include this node (see docs/guides/run-a-cluster.md)',
    },
    {
      name: 'cluster-key',
      placeholder: 'FILE',
      description:
        'encrypt and authenticate all gossip with the keys in this file, which is reloaded when it changes; see "peerster cluster-key" (default: no encryption)',
    },
    {
      name: 'tag',
      placeholder: 'KEY=VALUE',
      description:
        'tag that all members see in their member lists; can be repeated; the environment variable takes a comma-separated list',
    },
    {
      name: 'membership',
      description:
        'keep a member list and detect failures (default: true with --join, and in a cluster without --peers)',
    },
    {
      name: 'cluster',
      placeholder: 'NAME',
      description:
        'gossip only with nodes that have the same cluster name, with stronger delivery guarantees; see docs/concepts/clusters.md (default: "default" with --join or --cluster-key; otherwise no cluster, compatible with the EPFL course)',
    },
  ],
  'Protocol flags': [
    {
      name: 'strategy',
      placeholder: 'STRATEGY',
      description:
        'dissemination strategy: mongering, tree, simple, or the path to a custom strategy such as ./my-strategy.ts; see docs/guides/custom-strategies.md (default: tree with membership, otherwise mongering)',
    },
    {
      name: 'simple',
      description: 'broadcast every message to all peers, without rumor mongering; same as --strategy=simple',
    },
    {
      name: 'anti-entropy',
      alias: 'antiEntropy',
      placeholder: 'SECONDS',
      defaultValue: '1',
      description: 'interval between Status packets sent to a random peer; 0 disables anti-entropy',
    },
    {
      name: 'rtimer',
      placeholder: 'SECONDS',
      defaultValue: '0',
      description: 'interval between route rumors, which let other nodes learn a route to this node; 0 disables them',
    },
    {
      name: 'set',
      placeholder: 'NAME=VALUE,…',
      description: 'override protocol settings, for example coin=80%; can be repeated (see docs/reference/settings.md)',
    },
  ],
  'API and web UI flags': [
    {
      name: 'ui-port',
      alias: 'UIPort',
      placeholder: 'PORT',
      defaultValue: '10000',
      description: 'TCP port for the gRPC API; 0 picks a free port',
    },
    {
      name: 'ui-addr',
      alias: 'UIAddr',
      placeholder: 'ADDRESS',
      defaultValue: '127.0.0.1',
      description: 'bind address for UIPort and GUIPort',
    },
    {
      name: 'gui-port',
      alias: 'GUIPort',
      placeholder: 'PORT',
      description:
        'TCP port for the web UI and the JSON API; can be the same as UIPort; 0 picks a free port (default: disabled)',
    },
    {
      name: 'max-connections',
      placeholder: 'NUMBER',
      defaultValue: String(LIMITS.apiConnections),
      description:
        'maximum number of connections to UIPort and GUIPort with a call in progress, such as a watch; further callers receive RESOURCE_EXHAUSTED',
    },
    {
      name: 'public-url',
      placeholder: 'URL,…',
      description:
        'public URLs of the web UI if GUIPort is behind a proxy, for example https://lab.example.org (see docs/guides/secure-api.md)',
    },
    {
      name: 'tls',
      placeholder: 'DIR',
      variable: 'PEERSTER_NODE_TLS', // PEERSTER_TLS is reserved for the client's certificates.
      description:
        'serve UIPort and GUIPort over mutual TLS with the certificates in this directory (created if missing; see docs/guides/secure-api.md)',
    },
    {
      name: 'token-file',
      placeholder: 'FILE',
      variable: 'PEERSTER_NODE_TOKEN_FILE',
      description: 'accept the bearer tokens listed in this file (created if missing)',
    },
    {
      name: 'insecure',
      description:
        'allow UIPort and GUIPort to listen on a non-loopback address without TLS; use only in test environments',
    },
  ],
  'Storage flags': [
    {
      name: 'data',
      placeholder: 'DIR',
      description: 'persist the log, peers and files in this directory across restarts (default: no persistence)',
    },
    {
      name: 'sync',
      placeholder: 'MODE',
      defaultValue: 'always',
      description:
        'log sync mode: "always" syncs each message to disk before acknowledging it; "interval" syncs periodically, so a machine crash can lose the last 100 ms',
    },
    {
      name: 'retention-size',
      placeholder: 'SIZE',
      description:
        'maximum size of the log on disk, for example 500MB or 10GiB; the oldest messages are deleted first (default: no limit)',
    },
    {
      name: 'retention-age',
      placeholder: 'DURATION',
      description:
        'allow messages older than this to be deleted from the log on disk, for example 12h or 30d (default: no limit)',
    },
    {
      name: 'forget-peers',
      description: 'ignore the peers stored in the data directory; useful if addresses change between runs',
    },
  ],
  'File sharing flags': [
    {
      name: 'shared',
      placeholder: 'DIR',
      defaultValue: '_SharedFiles',
      description: 'directory containing the files that can be shared',
    },
    {
      name: 'downloads',
      placeholder: 'DIR',
      defaultValue: '_Downloads',
      description: 'directory for downloaded files',
    },
  ],
  'Output and monitoring flags': [
    {
      name: 'output',
      placeholder: 'FORMAT',
      description:
        "format of the events on standard output: text (the EPFL course's format) or none (default: text; with membership, text without the periodic status lines)",
    },
    { name: 'json', description: 'print events and logs as JSON, one object per line' },
    {
      name: 'log-level',
      placeholder: 'LEVEL',
      description: `minimum level to log to standard error: ${LOG_LEVELS.join(', ')} (default: warn, plus one info line at startup)`,
    },
    {
      name: 'log-format',
      placeholder: 'FORMAT',
      description: `log format: ${LOG_FORMATS.join(' or ')} (default: json with --json, otherwise pretty)`,
    },
    {
      name: 'metrics',
      placeholder: '[ADDRESS:]PORT',
      description:
        'serve Prometheus metrics (/metrics) and health probes (/livez, /readyz) over HTTP; the address defaults to loopback, and port 0 picks a free port (see docs/guides/monitoring.md)',
    },
    { name: 'v', description: 'print "Gossiper running" when the node is ready' },
    {
      name: 'ready',
      description: 'print a JSON line with the bound addresses when the node accepts calls, without waiting for a seed',
    },
  ],
  'Testing flags': [
    {
      name: 'seed',
      placeholder: 'NUMBER',
      description:
        'seed for random choices such as peer selection; secrets and IDs do not depend on it (default: random)',
    },
    {
      name: 'allow-attach',
      description:
        'allow "peerster network run --attach" to control this node and inject faults into its links; use only in test environments (see docs/guides/attached-nodes.md)',
    },
  ],
};

export const NODE_FLAGS: readonly Flag[] = Object.values(NODE_FLAG_GROUPS).flat();

export const NODE_USAGE = `Usage: peerster node [FLAGS]

Runs a node until it receives SIGTERM or Ctrl-C. The node prints events to
standard output in the EPFL course's format (RUMOR, STATUS, PEERS, MONGERING, …)
and logs to standard error.

Before it stops, the node hands over the messages that no remaining neighbor
has, for at most 15 s (--set=drainTimeout=MS). A second signal ends the wait.
`;

export const NODE_HELP_FOOTER = `Examples:
  peerster node --name=alice --ui-port=10000 --gossip-addr=127.0.0.1:5000
  peerster node --name bob --ui-port 10001 --gossip-addr 127.0.0.1:5001 \\
    --peers 127.0.0.1:5000,127.0.0.1:5002
  peerster node --ui-port=0 --gossip-addr=127.0.0.1:0 --ready \\
    --set=coin=0.3,ackTimeout=500
  peerster node --name=carol --gossip-addr=0.0.0.0:5000 --tag=role=worker \\
    --join=seeds.example.org:5000 --cluster-key=cluster.key

Exit status: 0 after SIGTERM, Ctrl-C or a Shutdown call; 1 if the node cannot
start (for example, because a port or its name is in use), or stops with
messages that its cluster is missing and that are not on disk; 2 for invalid
flags.
`;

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
  /** Whether to print the periodic status exchanges, which would hide a cluster member's messages and warnings. */
  readonly printsStatus: boolean;
  readonly level: LogLevel;
  /** Whether to log the startup line. Only an explicit log level of warn or error suppresses it. */
  readonly logsStartup: boolean;
  readonly format: LogFormat;
  /** Address on which to serve Prometheus metrics and health probes, or undefined if they are disabled. */
  readonly metrics: MetricsAddress | undefined;
  /** Whether `peerster network run --attach` may take control of the node. */
  readonly allowsAttach: boolean;
}

/** Formats for the events on standard output. `text` is the line format of the course's programs. */
export type NodeOutputFormat = 'text' | 'json' | 'none';

/** Returns the format that --json or --output selects, if any. Either flag overrides the variable of the other. */
function parseOutputFormat(values: FlagValues): NodeOutputFormat | undefined {
  const isJson = values.isEnabled('json');
  if (isJson && !values.isOnCommandLine('output')) return 'json';
  if (isJson && values.isOnCommandLine('json')) throw new UsageError('--json cannot be combined with --output');
  return values.get('output') === undefined ? undefined : parseChoice('output', ['text', 'none'] as const, values);
}

/** Converts the parsed flags to node options. Throws UsageError if a value is invalid or flags conflict. */
export function parseNodeArguments(values: FlagValues): NodeArguments {
  const selectedOutput = parseOutputFormat(values);
  const output = selectedOutput ?? 'text';
  const metrics = values.get('metrics') ?? '';
  const level = values.get('log-level') === undefined ? undefined : parseChoice('log-level', LOG_LEVELS, values);
  checkStorageFlags(values);
  const peers = splitAddresses(values.getAll('peers'));
  const requested = {
    cluster: values.get('cluster') || undefined,
    join: splitAddresses(values.getAll('join')).map((address) => address.trim()),
    clusterKey: toAbsolute(values.get('cluster-key')),
    membership: values.get('membership') === undefined ? undefined : values.isEnabled('membership'),
    tags: parseTags(values.getAll('tag'), values.isOnCommandLine('tag') ? 'cli' : 'env'),
  };
  const { cluster, membership } = withUsageErrors(() => resolveClusterOptions(requested, peers.length > 0));
  const parsed: NodeArguments = {
    ...requested,
    membership,
    name: values.get('name'),
    cluster: cluster && withUsageErrors(() => validateClusterName(cluster)),
    defaultName: defaultName(values.get('gossip-addr') as string),
    gossipAddress: values.get('gossip-addr') as string,
    advertise: values.get('advertise'),
    forgetPeers: values.isEnabled('forget-peers'),
    peers,
    settings: {
      antiEntropy: parseSeconds('anti-entropy', values),
      routeRumorInterval: parseSeconds('rtimer', values),
      ...parseSettings(values.getAll('set')),
    },
    seed: parseOptionalNumber('seed', values, Number.MAX_SAFE_INTEGER),
    directories: {
      shared: values.get('shared') as string,
      downloads: values.get('downloads') as string,
      data: toAbsolute(values.get('data')),
    },
    sync: parseChoice('sync', SYNC_MODES, values),
    retention: parseRetention(values.get('retention-size'), values.get('retention-age')),
    ui: parseUi(values),
    guiPort: parseOptionalNumber('gui-port', values, 65_535),
    origins: withUsageErrors(() => parseOrigins(splitAddresses(values.getAll('public-url')))),
    strategy: parseStrategy(values, membership ? 'tree' : 'mongering'),
    verbose: values.isEnabled('v'),
    ready: values.isEnabled('ready'),
    output,
    printsStatus: selectedOutput !== undefined || !membership,
    level: level ?? 'warn',
    logsStartup: level !== 'warn' && level !== 'error',
    format:
      values.get('log-format') === undefined
        ? output === 'json'
          ? 'json'
          : 'pretty'
        : parseChoice('log-format', LOG_FORMATS, values),
    metrics: metrics === '' ? undefined : withUsageErrors(() => parseMetricsAddress(metrics, '--metrics')),
    allowsAttach: values.isEnabled('allow-attach'),
  };
  withUsageErrors(() => validateClusterMember(cluster, parsed.settings, parsed.strategy === 'simple'));
  return parsed;
}

/**
 * Rejects storage flags that would have no effect without a data directory. Environment variables are exempt because
 * they may be intended for other nodes.
 */
function checkStorageFlags(values: FlagValues): void {
  const flag = ['sync', 'retention-size', 'retention-age', 'forget-peers'].find((name) => values.isOnCommandLine(name));
  if (flag !== undefined && values.get('data') === undefined)
    throw new UsageError(`--${flag} requires a data directory; add --data=DIR`);
}

/** Splits comma-separated lists of addresses and drops the empty items. */
function splitAddresses(lists: readonly string[]): string[] {
  return lists.flatMap((list) => list.split(',')).filter((address) => address.trim() !== '');
}

function parseUi(values: FlagValues): NodeArguments['ui'] {
  return {
    host: values.get('ui-addr') as string,
    port: parseInteger('--ui-port', values.get('ui-port') as string, 0, 65_535),
    maxConnections: parseInteger('--max-connections', values.get('max-connections') as string, 1, MAX_CONNECTION_LIMIT),
    insecure: values.isEnabled('insecure'),
    tls: toAbsolute(values.get('tls')),
    tokenFile: toAbsolute(values.get('token-file')),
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
function parseStrategy(values: FlagValues, fallback: string): string {
  const [strategy, isExplicit] = [values.get('strategy') ?? fallback, values.isOnCommandLine('strategy')];
  if (values.isEnabled('simple') && isExplicit && strategy !== 'simple')
    throw new UsageError(`--simple cannot be combined with --strategy=${strategy}`);
  if (values.isEnabled('simple')) return 'simple';
  const checked = withUsageErrors(() => checkStrategyName(strategy));
  if (!isStrategyName(checked)) return mapStrategyPath(checked, resolve);
  if (!isExplicit)
    withUsageErrors(() =>
      validateStrategySettings(
        parseSettings(values.getAll('set')),
        checked,
        (needed) => `by default; add --strategy=${needed}`,
      ),
    );
  return checked;
}

function toAbsolute(path: string | undefined): string | undefined {
  return path === undefined ? undefined : resolve(path);
}

function parseOptionalNumber(name: string, values: FlagValues, max: number): number | undefined {
  const text = values.get(name);
  return text === undefined || text === '' ? undefined : parseInteger(`--${name}`, text, 0, max);
}

function parseSeconds(name: string, values: FlagValues): number {
  const text = values.get(name) as string;
  const ms = parseQuantity(text, DURATION_UNITS, 's');
  if (ms === undefined || ms > 3_600_000)
    throw new UsageError(
      `invalid --${name} value "${text}": must be between 0 and 3600 seconds, for example 10 or 500ms`,
    );
  return roundToMilliseconds(ms);
}

function parseSettings(lists: readonly string[]): Partial<Settings> {
  const pairs = lists.flatMap((list) => list.split(',')).filter((pair) => pair !== '');
  return Object.fromEntries(pairs.map(parseSettingPair));
}

function parseSettingPair(pair: string): [string, SettingValue] {
  const [, name, value] = /^\s*([^=]+?)\s*=\s*(.*\S)\s*$/.exec(pair) ?? [];
  if (name === undefined || value === undefined)
    throw new UsageError(`invalid --set value "${pair}": must be NAME=VALUE, for example --set=coin=80%`);
  const setting = SETTING_NAMES.find((each) => each === name);
  // An unknown name is passed through, and the node rejects it at startup.
  return [name, setting === undefined ? Number.NaN : withUsageErrors(() => parseSetting(setting, value))];
}

function parseChoice<T extends string>(name: string, choices: readonly T[], values: FlagValues): T {
  const text = values.get(name) as string;
  const choice = choices.find((each) => each === text);
  if (choice === undefined)
    throw new UsageError(`invalid --${name} value "${text}": must be one of ${choices.join(', ')}`);
  return choice;
}
