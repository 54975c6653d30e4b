// The flags of `peerster node`, in the manner of the course's Go programs, and what they mean together.
import { createHash, randomBytes } from 'node:crypto';
import { hostname, networkInterfaces } from 'node:os';
import { resolve } from 'node:path';
import { type MetricsAddress, parseMetricsAddress } from '../../api/metrics/metrics-server.js';
import { type BindOptions, readOrigins } from '../../api/server/bind.js';
import { checkStrategyName, isStrategyName } from '../../core/dissemination/built-in-strategies.js';
import { checkSettingsOfStrategy, SETTING_NAMES } from '../../core/protocol/settings.js';
import { DURATION_UNITS, parseQuantity, SIZE_UNITS, type Units } from '../../core/units.js';
import { LOG_FORMATS, LOG_LEVELS, type LogFormat, type LogLevel } from '../../node/logging/log-options.js';
import { SYNC_MODES } from '../../node/storage/log/log-disk.js';
import type { Retention } from '../../node/storage/log/log-store.js';
import type { UdpNodeOptions } from '../../node/udp/open-udp-node.js';
import { mapStrategyPath } from '../../testbed/scenario/strategy-reference.js';
import { parseSetting } from '../../testbed/scenario/yaml/shape/setting-value.js';
import { type Flag, type FlagValues, parseInteger } from '../go-flags.js';
import { UsageError, withUsageErrors } from '../io.js';

export const NODE_FLAGS: readonly Flag[] = [
  { name: 'UIPort', value: 'PORT', fallback: '10000', about: 'port of the gRPC API; 0 for any free one' },
  { name: 'UIAddr', value: 'ADDRESS', fallback: '127.0.0.1', about: 'address that UIPort and GUIPort are opened on' },
  {
    name: 'tls',
    value: 'DIR',
    variable: 'PEERSTER_NODE_TLS', // PEERSTER_TLS is the copy of who calls
    about:
      'encrypt UIPort and GUIPort, and let in only who has a certificate of this directory; it is made if it is missing (docs/remote.md)',
  },
  {
    name: 'token-file',
    value: 'FILE',
    variable: 'PEERSTER_NODE_TOKEN_FILE',
    about: 'let in who sends one of the tokens in this file; it is made if it is missing',
  },
  {
    name: 'insecure',
    about:
      'allow an address for UIPort and GUIPort that other machines can reach, although nothing is encrypted: for laboratories',
  },
  {
    name: 'gossipAddr',
    value: 'IP:PORT',
    fallback: '127.0.0.1:5000',
    about: 'where to gossip over UDP: 0.0.0.0:5000 where peers are on other machines, port 0 for any free one',
  },
  { name: 'advertise', value: 'IP:PORT', about: 'the gossip address as other nodes see it, if it differs' },
  {
    name: 'name',
    value: 'NAME',
    about:
      'the origin of its messages (default "node-", the gossip port and a hash of machine and address; for port 0 a random name)',
  },
  { name: 'peers', value: 'IP:PORT,…', about: 'the first peers: addresses or host names' },
  { name: 'simple', about: 'simple mode, as -strategy=simple: every text goes to all peers, without mongering' },
  {
    name: 'strategy',
    value: 'STRATEGY',
    fallback: 'mongering',
    about:
      'how rumors spread: mongering, tree, simple, or a module with a strategy of your own, as ./my-strategy.ts (docs/strategies.md)',
  },
  {
    name: 'antiEntropy',
    value: 'SECONDS',
    fallback: '1',
    about: 'period of the Status sent to a random peer; 0 turns it off',
  },
  {
    name: 'rtimer',
    value: 'SECONDS',
    fallback: '0',
    about: 'period of the route rumors, from which others learn a route to this node; 0 for none',
  },
  { name: 'shared', value: 'DIR', fallback: '_SharedFiles', about: 'directory of the files that may be shared' },
  { name: 'downloads', value: 'DIR', fallback: '_Downloads', about: 'directory for downloads' },
  {
    name: 'data',
    value: 'DIR',
    about:
      'directory that keeps the log, the peers and the chunks of files for the next run of this node (default: none, it begins anew)',
  },
  {
    name: 'forget-peers',
    about: 'begin without the peers that -data has kept: for a network in which addresses change',
  },
  {
    name: 'sync',
    value: 'MODE',
    fallback: 'always',
    about:
      'when a message in -data counts as saved: always (synced), or interval (written; a crash of the machine may take the last 100 ms)',
  },
  {
    name: 'retention-size',
    value: 'SIZE',
    about: 'bytes that the log in -data may take, as 500MB or 10GiB; the oldest messages go (default: no limit)',
  },
  {
    name: 'retention-age',
    value: 'DURATION',
    about: 'age from which messages may go from -data, as 12h or 30d (default: no limit)',
  },
  {
    name: 'sign',
    about: 'sign messages, and take those of other nodes that sign only with their signatures (as -set=signatures=1)',
  },
  {
    name: 'sign-key',
    value: 'FILE',
    about:
      'the private key, made where it is missing (default: sign-key.pem in the directory of -data; without that a new one for each start)',
  },
  {
    name: 'trusted-keys',
    value: 'FILE',
    about:
      "take only messages signed with the public keys in this list (default: a name belongs to the first key seen); see 'peerster keys'",
  },
  {
    name: 'GUIPort',
    value: 'PORT',
    about:
      'port of the web page and of the API as JSON; it may be that of UIPort; 0 for any free one (default: no page)',
  },
  {
    name: 'public-url',
    value: 'URL,…',
    about:
      'where else browsers find the page, as https://lab.example.org, if a proxy stands in front of GUIPort (docs/remote.md)',
  },
  { name: 'v', about: 'print "Gossiper running" once the node is up' },
  { name: 'ready', about: 'print one line of JSON with the real addresses once the node is up' },
  { name: 'set', value: 'NAME=VALUE,…', about: 'protocol settings, as coin=80% (docs/settings.md); may be repeated' },
  { name: 'seed', value: 'NUMBER', about: "seed of the node's random choices (default: a random one)" },
  {
    name: 'log-level',
    value: 'LEVEL',
    fallback: 'warn',
    about: `least severe level that is logged to standard error: ${LOG_LEVELS.join(', ')}`,
  },
  {
    name: 'log-format',
    value: 'FORMAT',
    about: `format of that log: ${LOG_FORMATS.join(' or ')} (default: json with -output=json, else pretty)`,
  },
  {
    name: 'output',
    value: 'FORMAT',
    fallback: 'text',
    about:
      'what standard output has: text, the lines that course programs print; json, the same events as one object a line; or none',
  },
  {
    name: 'allow-attach',
    about:
      'let others take this node into runs of network files, with faults on its links: for laboratories (peerster network run --attach, docs/attached.md)',
  },
  {
    name: 'metrics',
    value: '[ADDRESS:]PORT',
    about:
      'serve /metrics for Prometheus, /livez and /readyz over HTTP (docs/monitoring.md); a port alone is open to this machine only, 0 is any free one',
  },
];

export const NODE_USAGE = `Usage: peerster node [FLAGS]

Runs one node until SIGTERM or Ctrl-C. Its events go to standard output in the
format of the course programs (RUMOR, STATUS, PEERS, MONGERING, …), its log to
standard error.
`;

export const NODE_NOTES = `Examples:
  peerster node -name=alice -UIPort=10000 -gossipAddr=127.0.0.1:5000
  peerster node -name bob -UIPort 10001 -gossipAddr 127.0.0.1:5001 -peers 127.0.0.1:5000,127.0.0.1:5002
  peerster node -UIPort=0 -gossipAddr=127.0.0.1:0 -ready -set=coin=0.3,ackTimeout=500

Exit status: 0 after SIGTERM, Ctrl-C or Shutdown; 1 if it cannot start (a busy
port, an impossible address); 2 for bad flags.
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
    `${flag} is "${text}"; it must be a positive number with a unit (${units.names}), for example ${examples}`,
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
    level: parseChoice('log-level', LOG_LEVELS, values),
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
    throw new UsageError(`-${flag} is about the log on disk, and this node has none: add -data=DIR`);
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
    throw new UsageError(`-simple and -strategy=${strategy} contradict one another: give one of them`);
  if (values.isOn('simple')) return 'simple';
  const checked = withUsageErrors(() => checkStrategyName(strategy));
  if (!isStrategyName(checked)) return mapStrategyPath(checked, resolve);
  if (!isTyped)
    withUsageErrors(() =>
      checkSettingsOfStrategy(
        parseSettings(values.list('set')),
        checked,
        (needed) => `unless told otherwise: add -strategy=${needed}`,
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
    throw new UsageError(`-${name} is "${text}"; it must be 0 to 3600 seconds, for example 10 or 500ms`);
  return Number(ms.toPrecision(12)); // removes the floating-point error of the unit conversion
}

function parseSettings(lists: readonly string[]): Record<string, number> {
  const pairs = lists.flatMap((list) => list.split(',')).filter((pair) => pair !== '');
  return Object.fromEntries(pairs.map(parseChange));
}

function parseChange(pair: string): [string, number] {
  const [, name, value] = /^\s*([^=]+?)\s*=\s*(.*\S)\s*$/.exec(pair) ?? [];
  if (name === undefined || value === undefined)
    throw new UsageError(`-set has "${pair}"; write NAME=VALUE, as -set=coin=80%`);
  const setting = SETTING_NAMES.find((each) => each === name);
  return [name, setting === undefined ? Number.NaN : withUsageErrors(() => parseSetting(setting, value))]; // a node refuses other names
}

function parseChoice<T extends string>(name: string, choices: readonly T[], values: FlagValues): T {
  const text = values.text(name) as string;
  const choice = choices.find((each) => each === text);
  if (choice === undefined) throw new UsageError(`-${name} is "${text}"; it must be one of ${choices.join(', ')}`);
  return choice;
}
