// The flags of `peerster node`, in the manner of the course's Go programs, and what they mean together.
import { createHash, randomBytes } from 'node:crypto';
import { hostname, networkInterfaces } from 'node:os';
import { resolve } from 'node:path';
import { type MetricsAddress, parseMetricsAddress } from '../../api/metrics/metrics-server.js';
import { type BindOptions, readOrigins } from '../../api/server/bind.js';
import { checkStrategyName, isStrategyName } from '../../core/dissemination/built-in-strategies.js';
import { SETTING_NAMES, validateStrategySettings } from '../../core/protocol/settings.js';
import { DURATION_UNITS, parseQuantity, SIZE_UNITS, type Units } from '../../core/units.js';
import { LOG_FORMATS, LOG_LEVELS, type LogFormat, type LogLevel } from '../../node/logging/log-options.js';
import { SYNC_MODES } from '../../node/storage/log/log-disk.js';
import type { Retention } from '../../node/storage/log/log-store.js';
import type { UdpNodeOptions } from '../../node/udp/open-udp-node.js';
import { mapStrategyPath } from '../../testbed/scenario/strategy-reference.js';
import { parseSetting } from '../../testbed/scenario/yaml/shape/setting-value.js';
import { type Flag, type FlagGroups, type FlagValues, parseInteger } from '../go-flags.js';
import { UsageError, withUsageErrors } from '../io.js';

export const NODE_FLAG_GROUPS: FlagGroups = {
  'Gossip flags': [
    {
      name: 'name',
      value: 'NAME',
      about:
        'node name, used as the origin of its messages (default: node-PORT-HASH, derived from the machine and gossip address; random if the gossip port is 0)',
    },
    {
      name: 'gossipAddr',
      value: 'IP:PORT',
      fallback: '127.0.0.1:5000',
      about:
        'UDP address to listen on for gossip; use 0.0.0.0:5000 if peers run on other machines; port 0 picks a free port',
    },
    {
      name: 'advertise',
      value: 'IP:PORT',
      about: 'gossip address to advertise to other nodes, if different from -gossipAddr',
    },
    { name: 'peers', value: 'IP:PORT,…', about: 'comma-separated list of initial peers; host names are allowed' },
  ],
  'Protocol flags': [
    {
      name: 'strategy',
      value: 'STRATEGY',
      fallback: 'mongering',
      about:
        'dissemination strategy: mongering, tree, simple, or the path to a custom strategy such as ./my-strategy.ts; see docs/guides/custom-strategies.md',
    },
    {
      name: 'simple',
      about: 'broadcast every message to all peers, without rumor mongering; same as -strategy=simple',
    },
    {
      name: 'antiEntropy',
      value: 'SECONDS',
      fallback: '1',
      about: 'interval between Status packets sent to a random peer; 0 disables anti-entropy',
    },
    {
      name: 'rtimer',
      value: 'SECONDS',
      fallback: '0',
      about: 'interval between route rumors, which let other nodes learn a route to this node; 0 disables them',
    },
    {
      name: 'set',
      value: 'NAME=VALUE,…',
      about: 'override protocol settings, for example coin=80%; can be repeated (see docs/reference/settings.md)',
    },
  ],
  'API and web UI flags': [
    { name: 'UIPort', value: 'PORT', fallback: '10000', about: 'TCP port for the gRPC API; 0 picks a free port' },
    { name: 'UIAddr', value: 'ADDRESS', fallback: '127.0.0.1', about: 'bind address for UIPort and GUIPort' },
    {
      name: 'GUIPort',
      value: 'PORT',
      about:
        'TCP port for the web UI and the JSON API; can be the same as UIPort; 0 picks a free port (default: disabled)',
    },
    {
      name: 'public-url',
      value: 'URL,…',
      about:
        'public URLs of the web UI if GUIPort is behind a proxy, for example https://lab.example.org (see docs/guides/secure-api.md)',
    },
    {
      name: 'tls',
      value: 'DIR',
      variable: 'PEERSTER_NODE_TLS', // PEERSTER_TLS is the copy of who calls
      about:
        'serve UIPort and GUIPort over mutual TLS with the certificates in this directory (created if missing; see docs/guides/secure-api.md)',
    },
    {
      name: 'token-file',
      value: 'FILE',
      variable: 'PEERSTER_NODE_TOKEN_FILE',
      about: 'accept the bearer tokens listed in this file (created if missing)',
    },
    {
      name: 'insecure',
      about: 'allow UIPort and GUIPort to listen on a non-loopback address without TLS; use only in test environments',
    },
  ],
  'Storage flags': [
    {
      name: 'data',
      value: 'DIR',
      about: 'persist the log, peers and file chunks in this directory across restarts (default: no persistence)',
    },
    {
      name: 'sync',
      value: 'MODE',
      fallback: 'always',
      about:
        'log sync mode: "always" syncs each message to disk before acknowledging it; "interval" syncs periodically, so a machine crash can lose the last 100 ms',
    },
    {
      name: 'retention-size',
      value: 'SIZE',
      about:
        'maximum size of the log on disk, for example 500MB or 10GiB; the oldest messages are deleted first (default: no limit)',
    },
    {
      name: 'retention-age',
      value: 'DURATION',
      about:
        'allow messages older than this to be deleted from the log on disk, for example 12h or 30d (default: no limit)',
    },
    {
      name: 'forget-peers',
      about: 'ignore the peers stored in the data directory; useful if addresses change between runs',
    },
  ],
  'File sharing flags': [
    {
      name: 'shared',
      value: 'DIR',
      fallback: '_SharedFiles',
      about: 'directory containing the files that can be shared',
    },
    { name: 'downloads', value: 'DIR', fallback: '_Downloads', about: 'directory for downloaded files' },
  ],
  'Signing flags': [
    {
      name: 'sign',
      about:
        'sign outgoing messages and require valid signatures from nodes that sign theirs; same as -set=signatures=1',
    },
    {
      name: 'sign-key',
      value: 'FILE',
      about:
        'private signing key, created if missing (default: sign-key.pem in the data directory, or a new key on each start without -data)',
    },
    {
      name: 'trusted-keys',
      value: 'FILE',
      about:
        'accept only messages signed with the public keys in this file; see "peerster keys" (default: trust the first key seen for each name)',
    },
  ],
  'Output and monitoring flags': [
    {
      name: 'output',
      value: 'FORMAT',
      fallback: 'text',
      about:
        "format of the events on standard output: text (the EPFL course's format), json (one object per line) or none",
    },
    {
      name: 'log-level',
      value: 'LEVEL',
      about: `minimum level to log to standard error: ${LOG_LEVELS.join(', ')} (default: warn, plus one info line at startup)`,
    },
    {
      name: 'log-format',
      value: 'FORMAT',
      about: `log format: ${LOG_FORMATS.join(' or ')} (default: json with -output=json, otherwise pretty)`,
    },
    {
      name: 'metrics',
      value: '[ADDRESS:]PORT',
      about:
        'serve Prometheus metrics (/metrics) and health probes (/livez, /readyz) over HTTP; the address defaults to loopback, and port 0 picks a free port (see docs/guides/monitoring.md)',
    },
    { name: 'v', about: 'print "Gossiper running" when the node is ready' },
    { name: 'ready', about: 'print a JSON line with the bound addresses when the node is ready' },
  ],
  'Testing flags': [
    { name: 'seed', value: 'NUMBER', about: "seed for the node's random number generator (default: random)" },
    {
      name: 'allow-attach',
      about:
        'allow "peerster network run --attach" to control this node and inject faults into its links; use only in test environments (see docs/guides/attached-nodes.md)',
    },
  ],
};

export const NODE_FLAGS: readonly Flag[] = Object.values(NODE_FLAG_GROUPS).flat();

export const NODE_USAGE = `Usage: peerster node [FLAGS]

Runs a node until it receives SIGTERM or Ctrl-C. The node prints events to
standard output in the EPFL course's format (RUMOR, STATUS, PEERS, MONGERING, …)
and logs to standard error.
`;

export const NODE_NOTES = `Examples:
  peerster node -name=alice -UIPort=10000 -gossipAddr=127.0.0.1:5000
  peerster node -name bob -UIPort 10001 -gossipAddr 127.0.0.1:5001 \\
    -peers 127.0.0.1:5000,127.0.0.1:5002
  peerster node -UIPort=0 -gossipAddr=127.0.0.1:0 -ready \\
    -set=coin=0.3,ackTimeout=500

Exit status: 0 after SIGTERM, Ctrl-C or a Shutdown call; 1 if the node cannot
start (for example, because a port is in use); 2 for invalid flags.
`;

/** What the flags for retention say; undefined: no limit. `dashes`: how the command's flags begin. Throws UsageError. */
export function parseRetention(dashes: '-' | '--', size: string | undefined, age: string | undefined): Retention {
  return {
    bytes: parseLimit(`${dashes}retention-size`, size, SIZE_UNITS, '500MB or 10GiB'),
    age: parseLimit(`${dashes}retention-age`, age, DURATION_UNITS, '12h or 30d'),
  };
}

/** Parses a retention limit. The unit is required, because a forgotten unit would delete most of the log. */
function parseLimit(flag: string, text: string | undefined, units: Units, examples: string): number | undefined {
  if (text === undefined) return undefined;
  const limit = parseQuantity(text, units);
  if (limit !== undefined && limit > 0) return limit;
  throw new UsageError(
    `invalid ${flag} value "${text}": must be a positive number with a unit (${units.names}), for example ${examples}`,
  );
}

/** The arguments of `peerster node`, checked as far as possible without opening anything. */
export interface NodeArguments
  extends Omit<UdpNodeOptions, 'connections' | 'memoryLimitBytes' | 'onDiagnostic' | 'strategy' | 'wrapSocket'> {
  readonly defaultName: string;
  readonly peers: readonly string[];
  readonly settings: Readonly<Record<string, number>>;
  readonly ui: Omit<BindOptions, 'labels'>;
  /** Where the web page is; undefined: nowhere. */
  readonly guiPort: number | undefined;
  /** Where else browsers find it. */
  readonly origins: readonly string[];
  /** The name of a dissemination strategy, or the absolute path of a user's module. */
  readonly strategy: string;
  readonly verbose: boolean;
  readonly ready: boolean;
  /** What standard output has. */
  readonly output: Output;
  readonly level: LogLevel;
  /** Whether to log the startup line. Only an explicit log level of warn or error suppresses it. */
  readonly logsStartup: boolean;
  readonly format: LogFormat;
  /** Where Prometheus and probes ask; undefined: nowhere. */
  readonly metrics: MetricsAddress | undefined;
  /** Whether others may take the node into their runs. */
  readonly allowsAttach: boolean;
}

/** What a node writes on standard output: the lines of the course programs, the same events as JSON, or none. */
const OUTPUTS = ['text', 'json', 'none'] as const;
export type Output = (typeof OUTPUTS)[number];

/** Throws UsageError. */
export function parseNodeArguments(values: FlagValues): NodeArguments {
  const output = parseChoice('output', OUTPUTS, values);
  const metrics = values.text('metrics') ?? '';
  const level = values.text('log-level') === undefined ? undefined : parseChoice('log-level', LOG_LEVELS, values);
  checkLogFlags(values);
  return {
    name: values.text('name'),
    defaultName: defaultName(values.text('gossipAddr') as string),
    gossipAddress: values.text('gossipAddr') as string,
    advertise: values.text('advertise'),
    forgetPeers: values.isOn('forget-peers'),
    peers: (values.text('peers') ?? '').split(',').filter((peer) => peer.trim() !== ''),
    settings: {
      antiEntropy: parseSeconds('antiEntropy', values),
      routeRumorInterval: parseSeconds('rtimer', values),
      ...(isSigning(values) && { signatures: 1 }),
      ...parseSettings(values.list('set')),
    },
    signing: { key: toAbsolute(values.text('sign-key')), trustedKeys: toAbsolute(values.text('trusted-keys')) },
    seed: parseOptionalNumber('seed', values, Number.MAX_SAFE_INTEGER),
    directories: {
      shared: values.text('shared') as string,
      downloads: values.text('downloads') as string,
      data: toAbsolute(values.text('data')),
    },
    sync: parseChoice('sync', SYNC_MODES, values),
    retention: parseRetention('-', values.text('retention-size'), values.text('retention-age')),
    ui: parseUi(values),
    guiPort: parseOptionalNumber('GUIPort', values, 65_535),
    origins: withUsageErrors(() =>
      readOrigins((values.text('public-url') ?? '').split(',').filter((origin) => origin !== '')),
    ),
    strategy: parseStrategy(values),
    verbose: values.isOn('v'),
    ready: values.isOn('ready'),
    output,
    level: level ?? 'warn',
    logsStartup: level !== 'warn' && level !== 'error',
    format:
      values.text('log-format') === undefined
        ? output === 'json'
          ? 'json'
          : 'pretty'
        : parseChoice('log-format', LOG_FORMATS, values),
    metrics: metrics === '' ? undefined : withUsageErrors(() => parseMetricsAddress(metrics, '-metrics')),
    allowsAttach: values.isOn('allow-attach'),
  };
}

/** Without a log on disk these flags would promise what the node does not do. Variables may be meant for other nodes. */
function checkLogFlags(values: FlagValues): void {
  const flag = ['sync', 'retention-size', 'retention-age', 'forget-peers'].find((name) => values.isTyped(name));
  if (flag !== undefined && values.text('data') === undefined)
    throw new UsageError(`-${flag} requires a data directory; add -data=DIR`);
}

function parseUi(values: FlagValues): NodeArguments['ui'] {
  return {
    host: values.text('UIAddr') as string,
    port: parseInteger('-UIPort', values.text('UIPort') as string, 0, 65_535),
    insecure: values.isOn('insecure'),
    tls: toAbsolute(values.text('tls')),
    tokenFile: toAbsolute(values.text('token-file')),
  };
}

/**
 * The gossip port, which people know, and a hash that distinguishes machines and addresses: two nodes of one name publish over one another.
 * The same in the next run; random where the system chooses the port.
 */
function defaultName(gossipAddress: string): string {
  const port = gossipAddress.slice(gossipAddress.lastIndexOf(':') + 1);
  if (port === '0') return `node-${randomBytes(3).toString('hex')}`;
  const cards = Object.values(networkInterfaces()).flatMap((each) => each ?? []);
  const card = cards.find(({ internal }) => !internal);
  const place = createHash('sha256').update(`${hostname()} ${card?.mac} ${gossipAddress}`).digest('hex');
  return `node-${port}-${place.slice(0, 6)}`;
}

/** The name of a strategy as it is, or where the module is. Throws UsageError, also for settings that do nothing without another strategy. */
function parseStrategy(values: FlagValues): string {
  const [strategy, isTyped] = [values.text('strategy') as string, values.isTyped('strategy')];
  if (values.isOn('simple') && isTyped && strategy !== 'simple')
    throw new UsageError(`-simple cannot be combined with -strategy=${strategy}`);
  if (values.isOn('simple')) return 'simple';
  const checked = withUsageErrors(() => checkStrategyName(strategy));
  if (!isStrategyName(checked)) return mapStrategyPath(checked, resolve);
  if (!isTyped)
    withUsageErrors(() =>
      validateStrategySettings(
        parseSettings(values.list('set')),
        checked,
        (needed) => `by default; add -strategy=${needed}`,
      ),
    );
  return checked;
}

/** Whoever names a file of keys wants signatures. */
function isSigning(values: FlagValues): boolean {
  return values.isOn('sign') || values.text('sign-key') !== undefined || values.text('trusted-keys') !== undefined;
}

function toAbsolute(path: string | undefined): string | undefined {
  return path === undefined ? undefined : resolve(path);
}

function parseOptionalNumber(name: string, values: FlagValues, max: number): number | undefined {
  const text = values.text(name);
  return text === undefined || text === '' ? undefined : parseInteger(`-${name}`, text, 0, max);
}

function parseSeconds(name: string, values: FlagValues): number {
  const text = values.text(name) as string;
  const ms = parseQuantity(text, DURATION_UNITS, 's');
  if (ms === undefined || ms > 3_600_000)
    throw new UsageError(
      `invalid -${name} value "${text}": must be between 0 and 3600 seconds, for example 10 or 500ms`,
    );
  return Number(ms.toPrecision(12)); // removes the floating-point error of the unit conversion
}

function parseSettings(lists: readonly string[]): Record<string, number> {
  const pairs = lists.flatMap((list) => list.split(',')).filter((pair) => pair !== '');
  return Object.fromEntries(pairs.map(parseChange));
}

function parseChange(pair: string): [string, number] {
  const [, name, value] = /^\s*([^=]+?)\s*=\s*(.*\S)\s*$/.exec(pair) ?? [];
  if (name === undefined || value === undefined)
    throw new UsageError(`invalid -set value "${pair}": must be NAME=VALUE, for example -set=coin=80%`);
  const setting = SETTING_NAMES.find((each) => each === name);
  return [name, setting === undefined ? Number.NaN : withUsageErrors(() => parseSetting(setting, value))]; // a node refuses other names
}

function parseChoice<T extends string>(name: string, choices: readonly T[], values: FlagValues): T {
  const text = values.text(name) as string;
  const choice = choices.find((each) => each === text);
  if (choice === undefined)
    throw new UsageError(`invalid -${name} value "${text}": must be one of ${choices.join(', ')}`);
  return choice;
}
